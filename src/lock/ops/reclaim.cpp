// LockOperations: a client reclaims a lock by its ticket, after a restart, a move or a suspension.
#include <algorithm>

#include "src/lock/failover/ticket.hpp"
#include "src/lock/ops/lock_operations.hpp"

namespace driftlock {

using wire::Status;

bool LockOperations::proves(const wire::ReclaimRequest& request, std::uint64_t client_id,
                            std::uint64_t key_hash, const Proof& proof) const {
  const auto [permits, priority] = proof;
  const std::uint64_t token = request.token;
  const std::uint64_t ticket = request.ticket;
  if (ticket ==
      make_ticket(ledger_.options.ticket_key, client_id, key_hash, token, permits, priority))
    return true;
  return std::any_of(
      ledger_.options.former_ticket_keys.begin(), ledger_.options.former_ticket_keys.end(),
      [&](const FormerTicketKey& former) {
        const std::uint64_t hash = LockTable::hash_under(former.hash_seed, lock_named_by(request));
        return ticket == make_ticket(former.key, client_id, hash, token, permits, priority);
      });
}

// A client does not state its hold's priority, so each is tried. After a downgrade a client may
// have only its exclusive ticket.
LockOperations::Proof LockOperations::proof_of(const wire::ReclaimRequest& request,
                                               const PermitsWanted& permits,
                                               std::uint64_t client_id,
                                               std::uint64_t key_hash) const {
  const bool shares = permits.size == kRwPermits && permits.wanted != kRwPermits;
  for (std::uint8_t priority = 0; priority <= wire::kPriorityMax; ++priority) {
    if (proves(request, client_id, key_hash, {permits.wanted, priority}))
      return {permits.wanted, priority};
    if (shares && proves(request, client_id, key_hash, {kRwPermits, priority}))
      return {kRwPermits, priority};
  }
  return {};
}

bool LockOperations::is_held(std::uint64_t key_hash, const LockKey& name,
                             std::uint64_t token) const {
  const LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.find(key_hash, name);
  return lock != kNil && ledger_.holder_under(lock, token) != kNil;
}

// Whether this owner has granted the hold to that session. Its reclaim then changes no lease.
bool LockOperations::stays_in(std::uint32_t session, std::uint64_t key_hash, const LockKey& name,
                              std::uint64_t token) const {
  const SlotDuty& duty = authority_.ownership.duty_of(name);
  if (duty.first_token == 0 || !duty.may_have_given(token)) return false;
  const std::uint32_t lock = ledger_.locks.find(key_hash, name);
  return lock != kNil && ledger_.holder_of(lock, session, token) != kNil;
}

// A token from a lane does not show its epoch. So after a change of the map, a client may reclaim a
// hold that has stayed here.
Status LockOperations::may_confirm(std::uint32_t session, const LockKey& name,
                                   std::uint64_t key_hash, std::uint64_t token) const {
  const std::uint32_t lock = ledger_.locks.find(key_hash, name);
  const std::uint32_t own = lock == kNil ? kNil : ledger_.holder_under(lock, token);
  if (own == kNil) return Status::kNotHeld;
  DRIFTLOCK_MARK("reclaimed-where-it-was-granted", true);
  return is_superseded(session, ledger_.locks.claim(own).session) ? Status::kMoving : Status::kOk;
}

Status LockOperations::may_reclaim(std::uint32_t session, const wire::ReclaimRequest& request,
                                   std::uint64_t key_hash, std::uint64_t held_as,
                                   const ClockReading& now) const {
  const LockKey name = lock_named_by(request);
  const SlotDuty& duty = authority_.ownership.duty_of(name);
  if (ledger_.kept.is_forced(request.token)) return Status::kNotHeld;
  const bool is_own = duty.may_have_given(request.token);
  if (is_own && duty.first_token == 0) return Status::kDenied;
  if (now.state == ClockState::kLost) return Status::kClockLost;
  if (is_own) return may_confirm(session, name, key_hash, request.token);
  const bool released =
      !authority_.ownership.may_be_reclaimed(now, name) && !is_held(key_hash, name, held_as);
  // Every lease of the incarnation before is over, this one too.
  const bool over = now.tai.earliest > authority_.ownership.leases_until(duty);
  if (over || released) return Status::kNotHeld;
  const std::uint32_t lock = ledger_.locks.find(key_hash, name);
  const std::uint32_t own = lock == kNil ? kNil : ledger_.holder_under(lock, held_as);
  // A late request must not move the hold to a session that the client no longer renews.
  const bool is_late = own != kNil && is_superseded(session, ledger_.locks.claim(own).session);
  return is_late ? Status::kMoving : Status::kOk;
}

// Whether the client has opened `by_session` after `session`.
bool LockOperations::is_superseded(std::uint32_t session, std::uint32_t by_session) const {
  const Session& own = ledger_.sessions.at(session);
  std::uint32_t newer = session;
  ledger_.sessions.visit_incarnation(own.client_id, ledger_.sessions.origin(own).client_life,
                                     [&](std::uint32_t each) {
                                       if (each == session || each == by_session) newer = each;
                                     });
  return newer != session;
}

// may_reclaim() for a client that may resume. A hold has never ended if it has a record, or if it
// has been in this table since its grant.
Status LockOperations::may_resume(std::uint32_t session, const wire::ReclaimRequest& request,
                                  std::uint64_t key_hash, const ClockReading& now) {
  constexpr Nanoseconds kRetryNs = 100 * kMillisecond;
  if (ledger_.kept.is_forced(request.token)) return Status::kNotHeld;
  if (now.state == ClockState::kLost) return Status::kClockLost;
  const LockKey name = lock_named_by(request);
  const std::uint64_t token = request.token;
  const std::uint32_t lock = ledger_.locks.find(key_hash, name);
  const std::uint32_t own = lock == kNil ? kNil : ledger_.holder_under(lock, token);
  if (own != kNil && is_superseded(session, ledger_.locks.claim(own).session))
    return Status::kMoving;
  if (KeptHold* const hold = ledger_.kept.find(token); hold != nullptr && hold->is_resumable()) {
    DRIFTLOCK_MARK("resumed-while-yielding", hold->suspension.yield_version != 0);
    ledger_.kept.stop_yielding(*hold);
    // The reclaim may still be put off until its lease is covered.
    hold->suspension.return_by_ns = std::max(hold->suspension.return_by_ns,
                                             authority_.leases.steady(now.tai.middle()) + kRetryNs);
    return Status::kOk;
  }
  const SlotDuty& duty = authority_.ownership.duty_of(name);
  if (own != kNil && duty.may_have_given(token)) return Status::kOk;
  const bool has_lease = (request.flags & wire::kResumes) == 0;
  if (has_lease && may_reclaim(session, request, key_hash, token, now) == Status::kOk)
    return Status::kOk;
  return duty.awaits_kept ? Status::kMoving : Status::kNotHeld;
}

// Makes room for a reclaim under this token.
void LockOperations::make_room(std::uint32_t lock, std::uint64_t token, std::uint16_t wanted) {
  const LockTable& locks = ledger_.locks;
  // A hold with the same token is this client's, from an older session or a repeated reclaim.
  // Replacing it affects no other client.
  const std::uint32_t own = ledger_.holder_under(lock, token);
  if (own != kNil && locks.claim(own).granted_early()) claims_.early.forget(own);
  if (own != kNil) ledger_.remove_holder(own, HoldStep::kMoved);
  // A ticket outlives its hold, so a client may show one for a lock that it released and that
  // another client holds under a higher token. The higher token wins, except in a semaphore, which
  // has room for both.
  if (locks.lock(lock).permits_max != kRwPermits) return;
  for (std::uint32_t i = locks.first_holder(lock);
       i != kNil && locks.lock(lock).permits_used + wanted > kRwPermits;) {
    const std::uint32_t next = locks.next_holder(i);
    if (locks.claim(i).token < token) {
      if (locks.claim(i).granted_early()) claims_.early.forget(i);
      ledger_.kept.stop_keeping(locks.claim(i).token);
      claims_.holds.revoke(i);
    }
    i = next;
  }
}

// A waiter may have created the lock's record again, in another mode.
void LockOperations::end_waits_of_another_mode(std::uint64_t key_hash, const LockKey& name,
                                               std::uint16_t size, const ClockReading& now) {
  const std::uint32_t lock = ledger_.locks.find(key_hash, name);
  if (lock == kNil || ledger_.locks.lock(lock).permits_max == size ||
      ledger_.locks.lock(lock).permits_used != 0) {
    return;
  }
  queues_.end_all(lock, Status::kModeConflict);
  queues_.serve(now);
}

void LockOperations::reclaim(std::uint32_t session_index, const wire::ReclaimRequest& request,
                             std::uint64_t key_hash, RequestSlot& slot, const ClockReading& now) {
  const PermitsWanted permits = permits_of(request.mode, request.permits, request.permits_max);
  if (key_hash == 0 || permits.wanted == 0) {
    slot.status = Status::kBadRequest;
    return;
  }
  const LockKey name = lock_named_by(request);
  const std::uint64_t token = request.token;
  const std::uint64_t client_id = ledger_.sessions.at(session_index).client_id;
  const auto [proven, priority] = proof_of(request, permits, client_id, key_hash);
  const std::uint64_t held_as = is_held(key_hash, name, token) ? token : transfers_.newest(token);
  slot.status = proven == 0 ? Status::kDenied
                : ledger_.resumes.may_resume(session_index)
                    ? may_resume(session_index, request, key_hash, now)
                    : may_reclaim(session_index, request, key_hash, held_as, now);
  // The slot has been away since the hold was revoked. The client is about to hear of its loss, and
  // would then leave the reclaimed hold behind.
  if (slot.status == Status::kOk && out_.losses.has(session_index, token))
    slot.status = Status::kNotHeld;
  if (slot.status != Status::kOk) return;
  if (!stays_in(session_index, key_hash, name, token) &&
      !authority_.leases.covers_reclaim(session_index, key_hash, name)) {
    slot.status = Status::kMoving;  // the client retries
    return;
  }
  end_waits_of_another_mode(key_hash, name, permits.size, now);
  const std::uint32_t lock =
      ledger_.find_or_create(key_hash, name, permits.size, slot.status, LockRight::kPromised);
  if (lock == kNil) return;
  // Until the answer arrives, the client relies on the hold's current lease. So it must not be
  // replaced by one that a horizon has cut shorter.
  if (const std::uint32_t own = ledger_.holder_under(lock, held_as);
      own != kNil && !stays_in(session_index, key_hash, name, token)) {
    const Nanoseconds former_ns =
        ledger_.sessions.at(ledger_.locks.claim(own).session).lease_end_ns;
    extend_lease(session_index, now);
    const Session& session = ledger_.sessions.at(session_index);
    if (session.lease_end_ns < std::min(former_ns, now.tai.latest + session.term_ns())) {
      slot.status = Status::kMoving;
      return;
    }
  }
  make_room(lock, held_as, permits.wanted);
  const std::uint32_t claim = ledger_.add_earlier_holder(lock, session_index, permits.wanted,
                                                         permits.size, token, slot.status);
  if (claim == kNil) return ledger_.forget_if_idle(lock);
  // Count the session in the namespace if its quota allows.
  static_cast<void>(ledger_.namespaces.admit_session(request.namespace_id, session_index));
  ledger_.locks.claim(claim).since_us = wrapped_us(now.tai.middle());
  ledger_.set_priority(claim, priority);
  const bool resumes = (request.flags & wire::kResumes) != 0;
  ledger_.begin_use(claim, resumes ? HoldStep::kAfterSuspension : HoldStep::kResumed);
  (resumes ? out_.gauges.holds_resumed : out_.gauges.reclaims).add();
  queues_.end_try(lock);
  slot.granted = {
      token, make_ticket(ledger_.options.ticket_key, client_id, key_hash, token, proven, priority)};
  extend_lease(session_index, now);
}

}  // namespace driftlock
