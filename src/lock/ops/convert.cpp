// LockOperations: a reader-writer lock that is held changes its mode.
#include "src/lock/ops/lock_operations.hpp"

namespace driftlock {

using wire::Status;

void LockOperations::convert(std::uint32_t session, const wire::ConvertRequest& request,
                             std::uint64_t key_hash, RequestSlot& slot, const ClockReading& now) {
  const PermitsWanted permits = permits_of(request.mode, 0, 0);
  if (key_hash == 0 || permits.size != kRwPermits) {
    slot.status = Status::kBadRequest;
    return;
  }
  const std::uint32_t lock = ledger_.locks.find(key_hash, lock_named_by(request));
  const std::uint32_t claim = lock == kNil ? kNil : ledger_.holder_of(lock, session, request.token);
  if (claim == kNil || ledger_.locks.claim(claim).depth == 0) {
    slot.status = Status::kNotHeld;
    return;
  }
  if (ledger_.locks.lock(lock).permits_max != kRwPermits) {
    slot.status = Status::kModeConflict;
    return;
  }
  // A downgrade needs no right and is never refused, because its holder may already have acted on
  // it.
  const bool was_early = ledger_.locks.claim(claim).granted_early();
  const bool lowers = permits.wanted <= ledger_.locks.claim(claim).permits && !was_early;
  if (!lowers) {
    slot.status =
        take_backs_.has(request.token) ? Status::kBusy : authority_.ownership.may_grant(now, lock);
  } else if (ledger_.namespaces.fence(request.namespace_id) &&
             authority_.ownership.may_be_reclaimed(now, lock_named_by(request))) {
    // A client that took it over at the former owner may still reclaim.
    slot.status = Status::kMoving;
  }
  if (slot.status != Status::kOk) return;
  if (was_early) claims_.early.use(claim, 0, now);
  change_mode(claim, permits.wanted, request, slot, now);
  if (slot.status != Status::kOk || slot.state != SlotState::kAnswered) return;
  slot.granted = claims_.holds.answer_for(claim, key_hash);
  if (now.state != ClockState::kLost) extend_lease(session, now);
  ledger_.vacancies.add(lock);
  if (!was_early) return;
  queues_.serve(now);  // a waiting try-lock either fits beside the reader or is refused
  queues_.end_try(lock);
}

void LockOperations::change_mode(std::uint32_t claim, std::uint16_t wanted,
                                 const wire::ConvertRequest& request, RequestSlot& slot,
                                 const ClockReading& now) {
  LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.lock_of(claim);
  const Claim& holder = locks.claim(claim);
  const std::uint32_t head = locks.first_waiter(lock);
  if (ledger_.kept.is_kept(holder.token) || ledger_.resumes.may_resume(holder.session)) {
    // A stored hold keeps its token and its permits, also after a downgrade.
    if (wanted > holder.permits) slot.status = Status::kModeConflict;
  } else if (wanted <= holder.permits) {
    locks.change_permits(claim, wanted);
  } else if (locks.lock(lock).permits_used == holder.permits) {
    locks.change_permits(claim, wanted);
    // A new token, so that a resource can tell the writer from earlier readers.
    slot.former_low = claims_.holds.reissue(claim);
  } else if (request.wait_ns <= 0) {
    slot.status = Status::kBusy;
  } else if (head != kNil && locks.claim(head).wait_kind == WaitKind::kUpgrade) {
    slot.status = Status::kDeadlock;  // each would wait for the other to let go
  } else {
    const std::uint32_t waiter =
        claims_.waits.add(lock, holder.session,
                          {.permits = wanted,
                           .kind = WaitKind::kUpgrade,
                           .request_slot = request.slot,
                           .wait_ns = request.wait_ns,
                           .predicted_release_us = holder.predicted_release_us},
                          now);
    slot.waiter = waiter;
    if (waiter == kNil) {
      slot.status = Status::kFull;
    } else {
      slot.state = SlotState::kWaiting;
      slot.granted.token = holder.token;  // which hold is meant: its session may have several
    }
  }
}

}  // namespace driftlock
