#include "src/client/flights.hpp"

namespace driftlock::client {

Flight* Flights::find(OperationId id) {
  Flight* found = nullptr;
  for_each([&](Flight& flight) {
    if (flight.id == id) found = &flight;
  });
  return found;
}

std::size_t Flights::free_slot(const Operation& operation, bool renewing) const {
  const wire::Op op = operation.op;
  const auto free = [this](std::size_t slot) { return slots_[slot].flight.id == 0; };
  if (op == wire::Op::kRenew) return free(0) ? 0 : kNoSlot;
  const std::uint64_t others =
      ~busy_ & (~std::uint64_t{0} >> (wire::kSlotsMax - slots_.size())) & ~std::uint64_t{1};
  const auto found = static_cast<std::size_t>(std::countr_zero(others));  // none: kNoSlot
  if (!wire::may_wait(op)) return others == 0 && !renewing && free(0) ? 0 : found;
  if (operation.wait_ns == 0 || others == 0) return found;
  const auto count = static_cast<std::size_t>(std::popcount(others));
  if (count >= std::max<std::size_t>(slots_.size() / 2, 2)) return found;
  const bool same = any([&operation](const Flight& flight) {
    return flight.wait_ns > 0 && flight.record.op == wire::Op::kAcquire &&
           name_in(flight.record) == operation.name;
  });
  const std::size_t needed = same ? slots_.size() / 2 : std::min<std::size_t>(2, slots_.size() - 1);
  return count >= needed ? found : kNoSlot;
}

void Flights::place(Flight&& flight, std::size_t slot) {
  busy_ |= std::uint64_t{1} << slot;
  if (goes_first(flight.record.op, wire::Op::kAcquire)) changing_ |= std::uint64_t{1} << slot;
  Slot& at = slots_[slot];
  at.flight = std::move(flight);
  at.flight.record.slot = static_cast<std::uint8_t>(slot);
  at.flight.record.sequence = ++at.sequence;
}

Flight Flights::end(Flight& flight) {
  if (const std::size_t slot = flight.record.slot; in_slot(slot) == &flight) {
    busy_ &= ~(std::uint64_t{1} << slot);
    changing_ &= busy_;
  }
  const OperationId id = std::exchange(flight.id, 0);
  Flight ended = std::move(flight);
  ended.id = id;
  return ended;
}

bool Flights::place_beside(const Flight& flight) {
  const auto free =
      std::find_if(beside_.begin(), beside_.end(), [](const Flight& each) { return each.id == 0; });
  if (free != beside_.end()) {
    *free = flight;
  } else if (beside_.size() < kBesideMax) {
    beside_.push_back(flight);
  } else {
    return false;
  }
  return true;
}

void Flights::ask_again(Nanoseconds local_ns) {
  for_each([local_ns](Flight& flight) {
    if (!flight.is_unanswered() || flight.tries < 2) return;
    flight.tries = 1;
    flight.next_send_ns = std::min(flight.next_send_ns, local_ns);
  });
}

bool goes_first(wire::Op earlier, wire::Op later) {
  if (later == wire::Op::kAcquire && earlier == wire::Op::kRelease) return true;
  return earlier == wire::Op::kConvert && (later == wire::Op::kAcquire || wire::names_hold(later));
}

bool Flights::must_end_before(const Operation& operation, bool passes_release) const {
  for (std::uint64_t left = changing_; left != 0; left &= left - 1) {
    const wire::Request& record = slots_[std::countr_zero(left)].flight.record;
    if (!goes_first(record.op, operation.op) || (passes_release && record.op == wire::Op::kRelease))
      continue;
    if (record.namespace_id == operation.name.namespace_id && record.key == operation.name.bytes)
      return true;
  }
  return false;
}

bool Flights::ask_for(const wire::AcquireRequest& named) const {
  return any([name = name_in(named)](const Flight& flight) { return flight.asks_for(name); });
}

bool Flights::may_take_again(const LockName& name) const {
  return any([&name](const Flight& flight) {
    return flight.state != FlightState::kQueued && (flight.record.flags & wire::kOwnHold) == 0 &&
           flight.asks_for(name);
  });
}

bool Flights::may_change(const LockName& name) const {
  return any([&name](const Flight& flight) {
    return goes_first(flight.record.op, wire::Op::kAcquire) &&
           flight.state != FlightState::kQueued && name_in(flight.record) == name;
  });
}

}  // namespace driftlock::client
