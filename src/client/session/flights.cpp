#include "src/client/session/flights.hpp"
#include "src/base/mark.hpp"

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
  if (op == wire::Op::kRenew) return is_busy(0) ? kNoSlot : 0;
  const std::uint64_t others = free_others();
  if (others == 0) {
    const bool is_brief = op != wire::Op::kAcquireGroup && operation.wait_ns == 0;
    const std::size_t brief = is_brief ? free_brief_slot() : kNoSlot;
    return brief == kNoSlot && !wire::may_wait(op) && !renewing && !is_busy(0) ? 0 : brief;
  }
  const auto found = static_cast<std::size_t>(std::countr_zero(others));
  if (!wire::may_wait(op) || operation.wait_ns == 0) return found;
  if (!is_crowded() || must_park(operation) || must_poll(operation)) return found;
  const auto count = static_cast<std::size_t>(std::popcount(others));
  const bool same = any([&operation](const Flight& flight) {
    return flight.wait_ns > 0 && flight.record.op == wire::Op::kAcquire &&
           name_in(flight.record) == operation.name;
  });
  const std::size_t needed = std::max(same ? wait_slots() / 2 : 0, free_to_wait());
  return count >= needed ? found : kNoSlot;
}

Need need_of(const Operation& operation) {
  const wire::Op op = operation.op;
  if (!wire::uses_slot(op)) return Need::kBeside;
  if (op == wire::Op::kRenew || op == wire::Op::kConvert) return Need::kOwnRule;
  if (!wire::may_wait(op)) return Need::kAnySlot;
  if (op == wire::Op::kAcquireGroup) return Need::kSlotForGroup;
  return operation.wait_ns == 0 ? Need::kSlotToTry : Need::kSlotToWait;
}

bool Flights::has_room(Need need, bool renewing) const {
  switch (need) {
    case Need::kBeside:
      return beside_.size() < kBesideMax || std::ranges::count(beside_, 0U, &Flight::id) != 0;
    case Need::kAnySlot:
      return free_others() != 0 || free_brief_slot() != kNoSlot || (!renewing && !is_busy(0));
    case Need::kSlotToTry:
      return free_others() != 0 || free_brief_slot() != kNoSlot;
    case Need::kSlotToWait:
    case Need::kSlotForGroup:
      return free_others() != 0;
    case Need::kOwnRule:
      break;
  }
  return true;
}

void Flights::place(std::size_t slot) {
  DRIFTLOCK_ASSERT(!is_busy(slot));
  Flight& flight = slots_[slot].flight;
  DRIFTLOCK_ASSERT_IN_TESTS(slot != 0 || !wire::may_wait(flight.record.op));
  const wire::Op op = flight.record.op;
  const bool acquires = op == wire::Op::kAcquire || op == wire::Op::kAcquireGroup;
  busy_.insert(slot);
  unsent_.insert(slot);
  if (op == wire::Op::kRelease) releasing_.insert(slot);
  if (op == wire::Op::kConvert) converting_.insert(slot);
  if (acquires && (flight.record.flags & wire::kOwnHold) == 0) taking_again_.insert(slot);
  give_up_ns_ = std::min(give_up_ns_, flight.give_up_ns);
  flight.record.slot = static_cast<std::uint8_t>(slot);
  flight.record.sequence = ++slots_[slot].sequence;
}

OperationId Flights::end(Flight& flight) {
  if (const std::size_t slot = flight.record.slot; in_slot(slot) == &flight) {
    busy_.erase(slot);
    unsent_.erase(slot);
    releasing_.erase(slot);
    converting_.erase(slot);
    taking_again_.erase(slot);
  }
  return std::exchange(flight.id, 0);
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
  give_up_ns_ = std::min(give_up_ns_, flight.give_up_ns);
  due_ns_ = std::min(due_ns_, flight.next_send_ns);
  return true;
}

void Flights::find_due(Nanoseconds local_ns) {
  due_ns_ = kNever;
  busy_.any([&](std::size_t slot) {
    const Nanoseconds at_ns = slots_[slot].flight.next_send_ns;
    if (at_ns <= local_ns) {
      unsent_.insert(slot);
    } else {
      due_ns_ = std::min(due_ns_, at_ns);
    }
    return false;
  });
}

Nanoseconds Flights::wake_at(bool may_send) const {
  // With this many flights, an early wake-up costs less than the exact time.
  if (may_send && busy_.exceeds_first_word() && unsent_.empty())
    return std::min(due_ns_, give_up_ns_);
  Nanoseconds at_ns = kNever;
  for_each([&](const Flight& flight) {
    if (may_send) at_ns = std::min(at_ns, flight.next_send_ns);
    if (flight.asker != Asker::kNobody) at_ns = std::min(at_ns, flight.give_up_ns);
  });
  return at_ns;
}

void Flights::ask_again(Nanoseconds local_ns) {
  for_each([&](Flight& flight) {
    if (!flight.is_unanswered() || flight.tries < 2) return;
    flight.tries = 1;
    send_at(flight, std::min(flight.next_send_ns, local_ns));
  });
}

bool goes_first(wire::Op earlier, wire::Op later) {
  if (later == wire::Op::kAcquire && earlier == wire::Op::kRelease) return true;
  return earlier == wire::Op::kConvert && (later == wire::Op::kAcquire || wire::names_hold(later));
}

bool Flights::must_end_before(const Operation& operation, bool passes_release) const {
  DRIFTLOCK_MARK("taken-again-during-a-conversion", operation.op == wire::Op::kAcquire &&
                                                        !converting_.empty() &&
                                                        may_change(operation.name));
  const bool after_releases = !passes_release && goes_first(wire::Op::kRelease, operation.op);
  const bool after_conversions = goes_first(wire::Op::kConvert, operation.op);
  const auto is_same = [&](const Flight& flight) {
    if (flight.record.namespace_id != operation.name.namespace_id) return false;
    if (!operation.is_for_item()) return flight.record.key == operation.name.bytes;
    const auto item = ItemKey::parse(as_text(flight.record.key_bytes()));
    return item && item->pool == operation.name.text();
  };
  return (after_releases && any_in(releasing_, is_same)) ||
         (after_conversions && any_in(converting_, is_same));
}

bool Flights::ask_for(const LockName& name) const {
  return any([&name](const Flight& flight) { return flight.asks_for(name); });
}

bool Flights::is_queueing(const LockName& name) const {
  return any_in(busy_, [&name](const Flight& flight) {
    return flight.state == FlightState::kAsked && flight.wait_ns > 0 && flight.asks_for(name);
  });
}

bool Flights::may_take_again(const LockName& name) const {
  return any_in(taking_again_, [&name](const Flight& flight) {
    return flight.state != FlightState::kQueued && flight.asks_for(name);
  });
}

std::vector<LockName> Flights::locks_taken_again() const {
  std::vector<LockName> names;
  taking_again_.any([&](std::size_t slot) {
    const Flight& flight = slots_[slot].flight;
    if (flight.state == FlightState::kQueued) return false;
    if (flight.group.empty()) names.push_back(name_in(flight.record));
    for (const GroupMember& member : flight.group) names.push_back(member.name);
    return false;
  });
  return names;
}

bool Flights::may_change(const LockName& name) const {
  const auto changes = [&name](const Flight& flight) {
    return flight.state != FlightState::kQueued && name_in(flight.record) == name;
  };
  return any_in(releasing_, changes) || any_in(converting_, changes);
}

}  // namespace driftlock::client
