// The table of operations: the properties that the engine, fast path, backlog and clients look up.
// A new operation is a number and a row here, its record in requests.hpp, and its place in
// Engine::serve(), or in Questions::tell() if it changes nothing.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>

namespace driftlock::wire {

enum class Op : std::uint8_t {
  kNone = 0,
  kOpen = 1,   // begin a session (OpenRequest/OpenReply)
  kRenew = 2,  // extend the lease of the session and so of all its locks
  kAcquire = 3,
  kRelease = 4,
  kQuery = 5,          // the state of one lock; needs no request slot
  kTime = 6,           // the node's clock; needs no request slot
  kClose = 7,          // end the session: every lock is released, every wait ends
  kCancel = 8,         // give up the acquire sent in another slot, whether it has arrived or not
  kConvert = 9,        // change the mode of a reader-writer lock that is held
  kAcquireGroup = 10,  // several locks, all or nothing; takes several records (GroupKey)
  kReclaim = 11,       // after a restart: reclaim a held lock by its ticket
  kMore = 12,          // further bytes of the record before
  kAskRenewal = 13,    // pushed by the node: renew now, to show that the client is alive
  // Push: a lock granted early, named by a further record. Request: it is in use; keep it.
  kAdvance = 14,
  // Push: a lock granted early is recalled. Request: it is given back unused.
  kRecall = 15,
  kProbeReport = 16,  // what a client host's probe has seen of one session (ProbeReport)
  kSlotMap = 17,      // in a cluster: a part of the map of slots; needs no request slot
  kHeld = 18,         // the locks that the client's key holds (HeldRecord); needs no request slot
  kDescribe = 19,     // who the client is, or a lock's full name, for people; needs no request slot
  kReclaimComplete = 20,  // the client has reclaimed all that it holds here; needs no request slot
  // Push: a parked request is to be asked again. Request: its place is given up.
  kPlace = 21,
  kWitness = 22,   // from a host's agent, outside any session: a client's signs, or its death
  kStepDown = 23,  // pushed by the node: please release the hold with this token
};
inline constexpr std::size_t kOpCount = 24;

// What a client must be allowed in the lock's namespace.
enum class Right : std::uint8_t {
  kUnstated,  // invalid in a row
  kNone,      // it concerns only what the client has already
  kWatch,
  kByMember,  // kByMode, for each lock of a group
  kByMode,    // to read for a shared lock, else to write
  kToRaise,   // write access, except for a downgrade, which is never refused
};

struct OperationRow {
  Op op = Op::kNone;
  const char* name = "";    // in metrics and messages
  bool uses_slot = false;   // sent in a request slot, numbered there, and acted on once
  bool names_lock = false;  // by namespace and key; served by the owner of the lock's slot
  bool names_hold = false;  // by its token, as HoldFields has it
  bool may_wait = false;    // may be answered kQueued, and occupies its request slot until granted
  bool is_upkeep = false;   // keeps or ends what is held: goes before new work on a busy node
  bool takes_more = false;  // kMore records follow; its first own byte has their number
  Right right = Right::kUnstated;
};

inline constexpr std::array<OperationRow, kOpCount> kOperations{{
    {.op = Op::kNone, .name = "none", .right = Right::kNone},
    {.op = Op::kOpen, .name = "open", .right = Right::kNone},
    {.op = Op::kRenew,
     .name = "renew",
     .uses_slot = true,
     .is_upkeep = true,
     .right = Right::kNone},
    {.op = Op::kAcquire,
     .name = "acquire",
     .uses_slot = true,
     .names_lock = true,
     .may_wait = true,
     .right = Right::kByMode},
    {.op = Op::kRelease,
     .name = "release",
     .uses_slot = true,
     .names_lock = true,
     .names_hold = true,
     .is_upkeep = true,
     .right = Right::kNone},
    // If further records follow, the answer also lists holders and waiters.
    {.op = Op::kQuery,
     .name = "query",
     .names_lock = true,
     .takes_more = true,
     .right = Right::kWatch},
    {.op = Op::kTime, .name = "time", .right = Right::kNone},
    {.op = Op::kClose,
     .name = "close",
     .uses_slot = true,
     .is_upkeep = true,
     .right = Right::kNone},
    {.op = Op::kCancel,
     .name = "cancel",
     .uses_slot = true,
     .is_upkeep = true,
     .right = Right::kNone},
    {.op = Op::kConvert,
     .name = "convert",
     .uses_slot = true,
     .names_lock = true,
     .names_hold = true,
     .may_wait = true,
     .is_upkeep = true,
     .right = Right::kToRaise},
    // Its locks are named in the records that follow, and judged one by one.
    {.op = Op::kAcquireGroup,
     .name = "acquire_group",
     .uses_slot = true,
     .may_wait = true,
     .takes_more = true,
     .right = Right::kByMember},
    // If further records follow, they name its holds (ReclaimEntry).
    {.op = Op::kReclaim,
     .name = "reclaim",
     .uses_slot = true,
     .names_lock = true,
     .names_hold = true,
     .is_upkeep = true,
     .takes_more = true,
     .right = Right::kByMode},
    {.op = Op::kMore, .name = "more", .right = Right::kNone},
    {.op = Op::kAskRenewal, .name = "ask renewal", .right = Right::kNone},
    {.op = Op::kAdvance,
     .name = "advance",
     .uses_slot = true,
     .names_lock = true,
     .names_hold = true,
     .is_upkeep = true,
     .right = Right::kNone},
    {.op = Op::kRecall,
     .name = "recall",
     .uses_slot = true,
     .names_lock = true,
     .names_hold = true,
     .is_upkeep = true,
     .right = Right::kNone},
    {.op = Op::kProbeReport, .name = "probe_report", .uses_slot = true, .right = Right::kNone},
    {.op = Op::kSlotMap, .name = "slot_map", .takes_more = true, .right = Right::kNone},
    {.op = Op::kHeld, .name = "held", .takes_more = true, .right = Right::kNone},
    {.op = Op::kDescribe, .name = "describe", .takes_more = true, .right = Right::kNone},
    {.op = Op::kReclaimComplete,
     .name = "reclaim_complete",
     .is_upkeep = true,
     .right = Right::kNone},
    {.op = Op::kPlace,
     .name = "place",
     .uses_slot = true,
     .is_upkeep = true,
     .right = Right::kNone},
    {.op = Op::kWitness, .name = "witness", .is_upkeep = true, .right = Right::kNone},
    {.op = Op::kStepDown, .name = "step_down", .right = Right::kNone},
}};

static_assert(std::ranges::count(kOperations, Right::kUnstated, &OperationRow::right) == 0,
              "every operation says which right it takes");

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
constexpr Right right_of(Op op) {
  const auto number = static_cast<std::size_t>(op);
  return number < kOpCount ? kOperations[number].right : Right::kNone;
}

}  // namespace driftlock::wire
