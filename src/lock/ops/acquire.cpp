// LockOperations: acquire.
#include "src/lock/ops/lock_operations.hpp"

namespace driftlock {
namespace {

using wire::Status;

// Backstop, longer than any early grant: a try-lock wakes when the early grant ends.
constexpr Nanoseconds kTryWaitNs = 60 * kSecond;

void note_size(const LockTable& locks, std::uint64_t key_hash, const LockKey& name,
               RequestSlot& slot) {
  if (slot.status == Status::kModeConflict)
    slot.lock_size = locks.lock(locks.find(key_hash, name)).permits_max;
}

Nanoseconds waiting_since(const wire::AcquireRequest& repeated) {
  return wire::as<wire::RepeatedWaitRequest>(repeated).waiting_since_ns;
}

// 0 for a RepeatedWaitRequest and a ParkedAcquireRequest, which have no prediction.
std::uint32_t predicted_release_of(const wire::AcquireRequest& request) {
  const bool states_it = (request.flags & (wire::kWaitedBefore | wire::kFromPlace)) == 0;
  return states_it ? predicted_us(request.predicted_release_ns) : 0;
}

}  // namespace

PermitsWanted permits_of(wire::Mode mode, std::uint16_t permits, std::uint16_t permits_max) {
  switch (mode) {
    case wire::Mode::kExclusive:
      return {kRwPermits, kRwPermits};
    case wire::Mode::kShared:
      return {1, kRwPermits};
    case wire::Mode::kSemaphore:
      if (permits <= permits_max && permits_max < kRwPermits) return {permits, permits_max};
      break;
  }
  return {};
}

[[gnu::noinline]] Status LockOperations::may_rank(std::uint32_t session,
                                                  const wire::AcquireRequest& request) const {
  if (wire::priority_of(request) > wire::kPriorityMax) return Status::kBadRequest;
  const RankRights& rights = ledger_.keyring.ranks(ledger_.sessions.at(session).client_id);
  const bool may = wire::priority_of(request) <= rights.priority_max &&
                   (rights.may_ask_to_yield || (request.flags & wire::kAsksYield) == 0);
  return may ? Status::kOk : Status::kDenied;
}

// Quotas, and the policy of the lock's namespace.
Status LockOperations::admit(const Asked& asked, const ClockReading& now) {
  const std::uint32_t session = asked.session;
  const wire::AcquireRequest& request = asked.request;
  // A take-over cannot wait in the queue until it is covered: others would go first.
  if (!asked.covered && (request.flags & wire::kTakeOver) != 0) {
    return Status::kMoving;
  }
  const std::uint64_t client_id = ledger_.sessions.at(session).client_id;
  const Nanoseconds now_ns = now.tai.middle();
  const bool within = ledger_.clients.may_ask(session, client_id, now_ns) &&
                      ledger_.namespaces.admit_acquire(request.namespace_id, now_ns) &&
                      ledger_.namespaces.admit_session(request.namespace_id, session);
  return within ? Status::kOk : Status::kQuota;
}

[[gnu::flatten]] void LockOperations::acquire(std::uint32_t session,
                                              const wire::AcquireRequest& request,
                                              std::uint64_t key_hash, RequestSlot& slot,
                                              const ClockReading& now) {
  const PermitsWanted permits = permits_of(request.mode, request.permits, request.permits_max);
  if (key_hash == 0 || permits.wanted == 0) {
    slot.status = Status::kBadRequest;
    return;
  }
  [[assume(request.key_length <= wire::kKeyBytesMax)]];  // or it would have no hash
  if ((request.flags & wire::kTakeOver) != 0 && !ledger_.namespaces.fence(request.namespace_id)) {
    slot.status = Status::kDenied;
    return;
  }
  if (wire::priority_of(request) != 0) [[unlikely]] {
    slot.status = may_rank(session, request);
    if (slot.status != Status::kOk) return;
  }
  const LockKey name = lock_named_by(request);
  const Asked asked{session,
                    request,
                    key_hash,
                    permits.wanted,
                    permits.size,
                    authority_.ownership.may_grant(now, name),
                    authority_.leases.covers(session, key_hash, name)};
  if (asked.granting == Status::kNotReady) {
    slot.granted = {0, static_cast<std::uint64_t>(
                           authority_.ownership.leases_until(authority_.ownership.duty_of(name)))};
  }
  // A waiting acquire may wait until the node is ready. Without a clock its deadline cannot be
  // judged.
  if (asked.granting != Status::kOk &&
      (asked.granting == Status::kClockLost || request.wait_ns == 0)) {
    slot.status = asked.granting;
    return;
  }
  if ((request.flags & wire::kFromPlace) != 0 && return_to_place(asked, slot, now)) return;
  slot.status = admit(asked, now);
  if (slot.status == Status::kOk) claim_lock(asked, permits, slot, now);
}

void LockOperations::claim_lock(const Asked& asked, const PermitsWanted& permits, RequestSlot& slot,
                                const ClockReading& now) {
  const std::uint32_t session = asked.session;
  const std::uint64_t key_hash = asked.key_hash;
  const LockKey name = lock_named_by(asked.request);
  if ((asked.request.flags & wire::kResizes) != 0) resize(key_hash, name, permits.size, now);
  std::uint32_t lock = ledger_.find_or_create(key_hash, name, permits.size, slot.status);
  // An idle semaphore has forgotten its former size, which unchanged programs still state.
  if (lock != kNil && (asked.request.flags & wire::kResizes) != 0) {
    resize(key_hash, name, permits.size, now);
    lock = ledger_.find_or_create(key_hash, name, permits.size, slot.status);
  }
  if (lock != kNil && permits.wanted > ledger_.locks.lock(lock).permits_max) {
    slot.status = Status::kModeConflict;  // the semaphore was cut
    note_size(ledger_.locks, key_hash, name, slot);
    return ledger_.forget_if_idle(lock, key_hash);
  }
  if (lock == kNil) return note_size(ledger_.locks, key_hash, name, slot);
  const std::uint32_t held = permits.size == kRwPermits ? taken_before(lock, asked) : kNil;
  if (held != kNil) {
    take_again(held, asked, slot, now);
  } else if (!ledger_.clients.may_claim(session, ledger_.sessions.at(session).client_id, 1)) {
    slot.status = Status::kQuota;
  } else {
    claims_.early.note_asked(key_hash, lock, session, now);
    const bool takes_over = (asked.request.flags & wire::kTakeOver) != 0 &&
                            asked.granting == Status::kOk &&
                            suspects_.may_take_over(lock, session, permits.wanted);
    if (takes_over) suspects_.take_over(lock, session);
    const LockRecord& state = ledger_.locks.lock(lock);
    const bool blocked = state.permits_used + permits.wanted > state.permits_max;
    if (blocked && !ledger_.suspects.none() && suspects_.take_from(lock, now) != 0) {
      queues_.serve(now);  // earlier waiters go first; their waits may end and leave the lock idle
      lock = ledger_.find_or_create(key_hash, name, permits.size, slot.status);
      if (lock == kNil) return;
    }
    take_or_wait(lock, asked, takes_over, slot, now);
  }
  if (slot.status == Status::kOk && slot.state == SlotState::kAnswered) {
    extend_lease(session, now);
  } else {
    ledger_.forget_if_idle(lock, key_hash);
  }
}

[[gnu::noinline]] void LockOperations::resize(std::uint64_t key_hash, const LockKey& name,
                                              std::uint16_t size, const ClockReading& now) {
  const LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.find(key_hash, name);
  const std::uint16_t before = lock == kNil ? size : locks.lock(lock).permits_max;
  if (lock == kNil || before == kRwPermits || size == kRwPermits || before == kPoolPermits) return;
  kept_.store_size(name, size, before, now);
  if (before == size) return ledger_.resize(lock, size);
  queues_.resize(lock, size, now);
}

// Acquires a lock that the session already holds, or was granted early.
void LockOperations::take_again(std::uint32_t held, const Asked& asked, RequestSlot& slot,
                                const ClockReading& now) {
  Claim& holder = ledger_.locks.claim(held);
  if (holder.granted_early()) {
    const std::uint32_t lock = ledger_.locks.lock_of(held);
    ledger_.set_priority(held, wire::priority_of(asked.request));
    claims_.early.cross(held, now);
    holder.predicted_release_us = predicted_release_of(asked.request);
    if (asked.wanted != kRwPermits) {
      ledger_.locks.change_permits(held, asked.wanted);
      ledger_.vacancies.add(lock);  // a waiting try-lock may fit beside this hold
      queues_.serve(now);
    }
    queues_.end_try(lock);
  } else {
    slot.status = reenter(held, asked.wanted);
  }
  if (slot.status == Status::kOk) slot.granted = claims_.holds.answer_for(held, asked.key_hash);
}

std::uint32_t LockOperations::taken_before(std::uint32_t lock, const Asked& asked) const {
  if ((asked.request.flags & wire::kOwnHold) == 0) return ledger_.holder_of(lock, asked.session);
  // No caller in the session uses the early grant yet.
  const std::uint32_t early = claims_.early.on(lock);
  return early != kNil && ledger_.locks.claim(early).session == asked.session ? early : kNil;
}

Status LockOperations::reenter(std::uint32_t claim, std::uint16_t permits) {
  Claim& holder = ledger_.locks.claim(claim);
  if (holder.depth == 0) return Status::kBusy;                 // its group is not complete yet
  if (holder.permits < permits) return Status::kModeConflict;  // an upgrade is another operation
  if (holder.depth == 0xFF) return Status::kFull;
  ++holder.depth;
  return Status::kOk;
}

void LockOperations::take_or_wait(std::uint32_t lock, const Asked& asked, bool takes_over,
                                  RequestSlot& slot, const ClockReading& now) {
  const LockRecord& state = ledger_.locks.lock(lock);
  const bool free = state.permits_used + asked.wanted <= std::min(state.permits_max, asked.size) &&
                    (!ledger_.locks.has_waiters(lock) || takes_over);
  if (free && asked.granting == Status::kOk && asked.covered) {
    const std::uint32_t claim = claims_.holds.grant(lock, asked.session, asked.wanted,
                                                    predicted_release_of(asked.request), now);
    if (claim == kNil) {
      slot.status = Status::kFull;
      return;
    }
    if (wire::priority_of(asked.request) != 0) [[unlikely]]
      ledger_.set_priority(claim, wire::priority_of(asked.request));
    const bool has_waited = (asked.request.flags & wire::kWaitedBefore) != 0;
    ledger_.begin_use(claim, HoldStep::kGranted,
                      has_waited ? waited_before_us(waiting_since(asked.request), now) : 0);
    slot.granted = claims_.holds.answer_for(claim, asked.key_hash);
    out_.events.add(LockEvent::Kind::kGranted, asked.key_hash, asked.session, now);
  } else if (asked.request.wait_ns == 0 && !free &&
             (claims_.early.on(lock) == kNil || ledger_.locks.has_waiters(lock))) {
    // Behind waiters for a lock that nobody is known to hold, the outcome is open: they may give
    // up, or an early grant may be in use. The same applies until suspended holds have yielded or
    // resumed. The client asks again in a moment.
    const bool may_yield = ledger_.want_suspended(lock, asked.wanted);
    const bool is_held = state.permits_used != 0 && claims_.early.on(lock) == kNil && !may_yield;
    slot.status = is_held ? Status::kBusy : Status::kMoving;
  } else {
    wait(lock, asked, slot, now);
    if (free) ledger_.vacancies.put_off(lock);
  }
}

void LockOperations::wait(std::uint32_t lock, const Asked& asked, RequestSlot& slot,
                          const ClockReading& now) {
  // A try-lock waits only for the recall of an early grant, or for the roster.
  const bool tries = asked.request.wait_ns == 0;
  const bool waited = (asked.request.flags & wire::kWaitedBefore) != 0;
  const bool parks = !tries && (asked.request.flags & wire::kMayPark) != 0;
  const bool for_early = tries && claims_.early.on(lock) != kNil;
  // A short wait for a free lock must not fail where a try would succeed.
  const LockRecord& state = ledger_.locks.lock(lock);
  const bool lacks_only_cover =
      asked.granting == Status::kOk && !ledger_.locks.has_waiters(lock) &&
      state.permits_used + asked.wanted <= std::min(state.permits_max, asked.size);
  const Nanoseconds least_ns = lacks_only_cover ? kCoverNs : 0;
  const Nanoseconds wait_ns = !tries      ? std::max(duration_of(asked.request.wait_ns), least_ns)
                              : for_early ? kTryWaitNs
                                          : kCoverNs;
  const std::uint32_t claim =
      claims_.waits.add(lock, asked.session,
                        {.permits = asked.wanted,
                         .kind = parks       ? WaitKind::kParked
                                 : for_early ? WaitKind::kTry
                                             : WaitKind::kPlain,
                         .request_slot = asked.request.slot,
                         .wait_ns = wait_ns,
                         .predicted_release_us = predicted_release_of(asked.request),
                         .since_ns = waited ? waiting_since(asked.request) : kNever,
                         .priority = wire::priority_of(asked.request),
                         .is_candidate = wire::stands_by(asked.request),
                         .is_try = tries},
                        now);
  if (claim == kNil) {
    slot.status = Status::kFull;
    return;
  }
  out_.events.add_queued(asked.key_hash, asked.session, now);
  if (asked.wish != nullptr) claims_.pools.begin_wait(claim, *asked.wish);
  if ((asked.request.flags & wire::kAsksYield) != 0 && !tries && ledger_.priority_of(claim) != 0)
    claims_.yields.begin(claim, ClockNow(now));
  if (wire::stands_by(asked.request))
    ledger_.sessions.origin(ledger_.sessions.at(asked.session)).stands_by = true;
  if (parks) return claims_.waits.answer_parked(claim, slot);
  slot.begin_wait(claim, asked.size);
}

// False if the place is gone: the acquire is then a fresh one.
[[gnu::noinline]] bool LockOperations::return_to_place(const Asked& asked, RequestSlot& slot,
                                                       const ClockReading& now) {
  const std::uint32_t claim = claims_.waits.parked_at(
      asked.session, wire::as<wire::ParkedAcquireRequest>(asked.request).place);
  if (claim == kNil) return false;
  const std::uint32_t lock = ledger_.locks.lock_of(claim);
  const KeyText key = ledger_.key_of(lock);
  const auto item = slot.op == wire::Op::kAcquireItem ? ItemKey::parse(key.view()) : std::nullopt;
  const bool is_its_lock =
      ledger_.locks.find(asked.key_hash, lock_named_by(asked.request)) == lock ||
      (item && item->pool == as_text(asked.request.key_bytes()));
  if (!is_its_lock || ledger_.locks.claim(claim).permits != asked.wanted) {
    slot.status = Status::kBadRequest;
  } else if (queues_.has_turn(claim) && asked.granting == Status::kOk) {
    claims_.waits.unpark(claim, asked.request.slot, duration_of(asked.request.wait_ns), now);
    slot.begin_wait(claim, asked.size);
  } else {
    claims_.waits.answer_parked(claim, slot);
  }
  ledger_.vacancies.add(lock);
  return true;
}

void LockOperations::leave(std::uint32_t session, const wire::LeaveRequest& request) {
  const std::uint32_t claim = claims_.waits.parked_at(session, request.place);
  if (claim != kNil) queues_.end(claim, Status::kCancelled, false);
}

}  // namespace driftlock
