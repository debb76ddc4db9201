// Looks up the properties of an operation, for the engine, the fast path, the backlog and clients.
#pragma once

#include <cstddef>
#include <cstdint>

#include "src/wire/generated/operation_rows.hpp"

namespace driftlock::wire {

namespace operations_internal {

// A bit mask of the operations for which `member` is true; the lcore tests it for every record.
constexpr std::uint32_t mask(bool OperationRow::*member) {
  static_assert(kOpCount <= 32);
  std::uint32_t bits = 0;
  for (std::size_t i = 0; i < kOpCount; ++i) {
    if (kOperations[i].op != static_cast<Op>(i)) throw "rows are in the order of Op";
    if (kOperations[i].*member) bits |= std::uint32_t{1} << i;
  }
  return bits;
}
template <bool OperationRow::*kMember>
constexpr bool is(Op op) {
  constexpr std::uint32_t kMask = mask(kMember);
  const auto number = static_cast<std::size_t>(op);
  return number < kOpCount && (kMask >> number & 1) != 0;
}

}  // namespace operations_internal

// False for an unknown operation.
constexpr bool uses_slot(Op op) {
  return operations_internal::is<&OperationRow::uses_slot>(op);
}
constexpr bool names_lock(Op op) {
  return operations_internal::is<&OperationRow::names_lock>(op);
}
constexpr bool names_hold(Op op) {
  return operations_internal::is<&OperationRow::names_hold>(op);
}
constexpr bool may_wait(Op op) {
  return operations_internal::is<&OperationRow::may_wait>(op);
}
constexpr bool is_upkeep(Op op) {
  return operations_internal::is<&OperationRow::is_upkeep>(op);
}
constexpr bool takes_more(Op op) {
  return operations_internal::is<&OperationRow::takes_more>(op);
}
constexpr bool acquires_one(Op op) {
  return op == Op::kAcquire || op == Op::kAcquireItem;
}
constexpr Right right_of(Op op) {
  const auto number = static_cast<std::size_t>(op);
  return number < kOpCount ? kOperations[number].right : Right::kNone;
}

}  // namespace driftlock::wire
