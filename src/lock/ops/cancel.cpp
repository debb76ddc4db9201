// LockOperations: cancel, of a request that waits, was granted meanwhile, or has not arrived.
#include <algorithm>

#include "src/base/mark.hpp"
#include "src/lock/ops/lock_operations.hpp"

namespace driftlock {

using wire::Status;

namespace {

bool went_with_its_slot(const RequestSlot& slot) {
  return slot.state == SlotState::kAnswered && wire::acquires_one(slot.op) &&
         slot.status == Status::kWrongOwner && slot.elsewhere.endpoint == 0 &&
         slot.elsewhere.epoch_or_token != 0;
}

}  // namespace

void LockOperations::cancel(std::uint32_t session, const wire::CancelRequest& request,
                            RequestSlot& slot, const ClockReading& now) {
  const auto sequence = static_cast<std::uint32_t>(request.other_sequence);
  if (request.other_slot >= ledger_.sessions.at(session).slot_count ||
      request.other_slot == request.slot) {
    slot.status = Status::kBadRequest;
    return;
  }
  RequestSlot& other = ledger_.sessions.slot(session, request.other_slot);
  const bool waits = other.state == SlotState::kWaiting;
  if (sequence == other.sequence + 1 && !waits) {
    // The cancelled request has not arrived. If it does, it finds this answer.
    ledger_.groups.release(other);
    other = RequestSlot{};
    other.sequence = sequence;
    other.op = wire::Op::kAcquire;
    other.status = Status::kCancelled;
    other.state = SlotState::kCancelledAhead;
  } else if (sequence != other.sequence || !wire::may_wait(other.op)) {
    slot.status = Status::kStaleSequence;
  } else if (waits && other.op == wire::Op::kAcquireGroup) {
    claims_.groups.end(other.group, Status::kCancelled, false);
  } else if (waits) {
    queues_.end(other.waiter, Status::kCancelled, false);
  } else if (was_granted(other)) {
    if (is_moving(session, other)) {
      slot.status = Status::kMoving;
      return;
    }
    give_back_granted(session, other, now);
    // The client must ignore early grants below this token.
    slot.granted.token = other.granted.token;
    const bool is_divided =
        other.op == wire::Op::kAcquireGroup && ledger_.groups.at(other.group).is_divided();
    slot.granted.ticket = is_divided ? 1 : 0;
    other.status = Status::kCancelled;
    other.granted = {};
  } else if (went_with_its_slot(other)) {
    DRIFTLOCK_MARK("cancel-of-a-moved-grant", true);
    slot.status = Status::kNotHeld;  // the grant stands, at its new owner
  }
}

// Whether an acquire or a group was granted. Part of a group may have moved to another owner since.
bool LockOperations::was_granted(const RequestSlot& slot) {
  if (slot.state != SlotState::kAnswered || slot.op == wire::Op::kConvert) return false;
  const bool divided = slot.op == wire::Op::kAcquireGroup && slot.status == Status::kWrongOwner &&
                       slot.group != kNil;
  return slot.status == Status::kOk || divided;
}

void LockOperations::give_back_granted(std::uint32_t session, const RequestSlot& granted,
                                       const ClockReading& now) {
  if (granted.op != wire::Op::kAcquireGroup) {
    return claims_.holds.give_back_token(session, claims_.holds.held_under(granted), now);
  }
  const LockGroup group = ledger_.groups.at(granted.group);
  for (std::size_t i = 0; i < group.count; ++i) {
    claims_.holds.give_back_token(session, group.token_of(i), now);
  }
}

// Whether the request's grant is being handed over, or has been and is not dropped yet. The next
// owner would keep it despite a cancel here.
bool LockOperations::is_moving(std::uint32_t session, const RequestSlot& granted) const {
  if (!ledger_.options.clustered) return false;
  const auto gives = [this, &granted](std::uint64_t token) {
    if (granted.op != wire::Op::kAcquireGroup) return claims_.holds.held_under(granted) == token;
    const LockGroup& group = ledger_.groups.at(granted.group);
    for (std::size_t i = 0; i < group.count; ++i) {
      if (group.token_of(i) == token) return true;
    }
    return false;
  };
  const LockTable& locks = ledger_.locks;
  for (std::uint32_t i = locks.last_of_session(ledger_.sessions.at(session).claims); i != kNil;
       i = locks.next_of_session(i)) {
    const bool moving =
        authority_.ownership.duty_of_lock(locks.lock_of(i)).state != DutyState::kServed;
    if (moving && gives(locks.claim(i).token)) return true;
  }
  return false;
}

}  // namespace driftlock
