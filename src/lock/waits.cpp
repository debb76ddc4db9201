#include "src/lock/waits.hpp"

#include <utility>

namespace driftlock {
namespace {

// How long after a start waiters regain their places.
constexpr Nanoseconds kComebackNs = 60 * kSecond;
constexpr std::uint32_t kPassedMax = 1024;  // the most waiters that a returning one may overtake
constexpr Nanoseconds kCallAgainNs = 20 * kMillisecond;  // a push may be lost
constexpr Nanoseconds kDueNs = 20 * kMillisecond;
constexpr Nanoseconds kRecountNs = 100 * kMillisecond;

}  // namespace

std::uint32_t Waits::add(std::uint32_t lock, std::uint32_t session, const Wanted& wanted,
                         const ClockReading& now) {
  const std::uint32_t claim = ledger_.add_waiter(lock, session, wanted.permits, wanted.kind);
  if (claim == kNil) return kNil;
  Claim& waiter = ledger_.locks.claim(claim);
  waiter.request_slot = wanted.request_slot;
  waiter.since_us = wrapped_us(now.tai.middle()) - waited_before_us(wanted.since_ns, now);
  waiter.predicted_release_us = wanted.predicted_release_us;
  if (wanted.kind == WaitKind::kParked) {
    waiter.parked_as = ++parked_;
    waiter.is_deadlocked = 0;
  } else {
    set_deadline(claim, wanted.wait_ns, now);
  }
  ledger_.set_priority(claim, wanted.priority);
  const bool is_not_passed = wanted.is_try || wanted.kind == WaitKind::kUpgrade;
  ranks_.enter(claim, is_not_passed ? Ranks::kNotPassed : wanted.priority, wanted.is_candidate);
  // A restart loses the queues. For a while, returning waiters regain their places.
  if (wanted.since_ns < began_ns_ && now.tai.earliest < saturating_add(began_ns_, kComebackNs)) {
    waiter.since_us = wrapped_us(wanted.since_ns);
    put_before_later(claim);
  }
  early_.want_back(lock, now);
  return claim;
}

void Waits::set_deadline(std::uint32_t claim, Nanoseconds wait_ns, const ClockReading& now) {
  const std::uint32_t timer = timer_of(claim);
  deadlines_[timer] = saturating_add(authority_.leases.steady(now.tai.latest), wait_ns);
  const bool is_wide = now.state != ClockState::kLost && now.tai.half_width() > kRecountNs;
  const Nanoseconds wait_ms = wait_ns / kMillisecond + 1;
  recounted_ms_[timer] = is_wide && wait_ms < UINT32_MAX ? static_cast<std::uint32_t>(wait_ms) : 0;
  recount(timer, now);
}

// A wait counts from `latest`, which is far ahead while the bound covers a step. If the bound
// narrows, the wait ends sooner by counting anew.
void Waits::recount(std::uint32_t timer, const ClockReading& now) {
  Nanoseconds& deadline_ns = deadlines_[timer];
  if (recounted_ms_[timer] == 0) return timers_.schedule(timer, deadline_ns);
  const Nanoseconds wait_ns = recounted_ms_[timer] * kMillisecond;
  const Nanoseconds earliest_ns = authority_.leases.steady(now.tai.earliest);
  deadline_ns = std::min(deadline_ns, authority_.leases.steady(now.tai.latest) + wait_ns);
  if (earliest_ns + wait_ns >= deadline_ns) recounted_ms_[timer] = 0;
  timers_.schedule(timer, std::min(deadline_ns, earliest_ns + kRecountNs));
}

// A step back under a wide bound sets the steady time back by the bound's width. The next recount
// would come that much later.
void Waits::clock_was_set(const ClockReading& now) {
  for (std::uint32_t claim = ledger_.locks.locks_max(); claim < ledger_.locks.claim_index_end();
       ++claim) {
    const std::uint32_t timer = timer_of(claim);
    if (recounted_ms_[timer] != 0 && timers_.scheduled(timer) &&
        ledger_.locks.claim(claim).wait_kind != WaitKind::kParked)
      recount(timer, now);
  }
}

std::uint32_t Waits::parked_at(std::uint32_t session, std::uint64_t place) const {
  const auto claim = static_cast<std::uint32_t>(place >> 32U);
  if (claim >= ledger_.locks.claim_index_end()) return kNil;
  const Claim& waiter = ledger_.locks.claim(claim);
  const bool is_parked = !waiter.holds() && waiter.wait_kind == WaitKind::kParked;
  return waiter.session == session && is_parked && place_of(claim) == place ? claim : kNil;
}

void Waits::answer_parked(std::uint32_t claim, RequestSlot& slot) {
  const Claim& waiter = ledger_.locks.claim(claim);
  timers_.cancel(timer_of(claim));
  deadlines_[timer_of(claim)] = kNever;  // not called
  slot.status = wire::Status::kParked;
  slot.parked = {place_of(claim), evictions_of(waiter.session).count, waiter.is_deadlocked};
}

void Waits::call(std::uint32_t claim, const ClockReading& now) {
  if (deadlines_[timer_of(claim)] != kNever) return;
  set_deadline(claim, ledger_.sessions.at(ledger_.locks.claim(claim).session).term_ns(), now);
  push_call(claim, now);
}

void Waits::push_call(std::uint32_t claim, const ClockReading& now) {
  out_.pushes.call(ledger_.locks.claim(claim).session, place_of(claim));
  timers_.schedule(timer_of(claim), authority_.leases.steady(now.tai.earliest) + kCallAgainNs);
}

void Waits::unpark(std::uint32_t claim, std::uint8_t request_slot, Nanoseconds wait_ns,
                   const ClockReading& now) {
  Claim& waiter = ledger_.locks.claim(claim);
  waiter.wait_kind = WaitKind::kPlain;
  waiter.request_slot = request_slot;
  waiter.predicted_release_us = 0;
  set_deadline(claim, wait_ns, now);
}

void Waits::limit_try(std::uint32_t claim, const ClockReading& now) {
  Claim& waiter = ledger_.locks.claim(claim);
  if (waiter.wait_kind != WaitKind::kTry || now.state == ClockState::kLost) return;
  waiter.wait_kind = WaitKind::kPlain;
  set_deadline(claim, kCoverNs, now);
}

// The others keep their order, whatever their times say: the clock may have been set between them.
void Waits::put_before_later(std::uint32_t claim) {
  LockTable& locks = ledger_.locks;
  const std::uint32_t since_us = locks.claim(claim).since_us;
  std::uint32_t budget = kPassedMax;
  for (std::uint32_t i = locks.first_waiter(locks.lock_of(claim)); i != claim && budget-- > 0;
       i = locks.next_waiter(i)) {
    const Claim& other = locks.claim(i);
    const bool later = static_cast<std::int32_t>(other.since_us - since_us) > 0;
    if (later && ranks_.of(i) == ranks_.of(claim)) return locks.move_before(claim, i);
  }
}

void Waits::note_deadlock(const LockKey& name, std::uint64_t running_client) {
  const LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.find(locks.hash(name), name);
  if (lock == kNil) return;
  std::uint32_t budget = kPassedMax;
  for (std::uint32_t i = locks.first_waiter(lock); i != kNil && budget-- > 0;
       i = locks.next_waiter(i)) {
    const Claim& waiter = locks.claim(i);
    const Session& session = ledger_.sessions.at(waiter.session);
    if (ledger_.sessions.origin(session).client_life + session.client_id != running_client)
      continue;
    if (waiter.wait_kind != WaitKind::kParked) {
      ledger_.sessions.slot(waiter.session, waiter.request_slot).status = wire::Status::kDeadlock;
    } else {
      ledger_.locks.claim(i).is_deadlocked = 1;
      out_.pushes.call(waiter.session, place_of(i));
    }
  }
}

void Waits::note_failure(std::uint32_t claim, wire::Status status) {
  using enum wire::Status;
  const Claim& waiter = ledger_.locks.claim(claim);
  const bool goes_on_elsewhere = status == kWrongOwner || status == kMoving;
  if (goes_on_elsewhere || status == kBusy || waiter.wait_kind == WaitKind::kTry) return;
  // A client may cancel at its own deadline, just before the node's.
  const bool is_due = waiter.wait_kind != WaitKind::kParked &&
                      deadlines_[timer_of(claim)] < authority_.leases.steady(turn_.latest) + kDueNs;
  const HoldStep step = status == kTimeout || (status == kCancelled && is_due)
                            ? HoldStep::kWaitTimedOut
                        : status == kCancelled    ? HoldStep::kWaitCancelled
                        : status == kSessionEnded ? HoldStep::kWaitAbandoned
                                                  : HoldStep::kWaitRefused;
  ledger_.note_step(claim, step);
  const auto waited_us = static_cast<std::int32_t>(wrapped_us(turn_.middle()) - waiter.since_us);
  out_.times.of(ledger_.locks.namespace_of(ledger_.locks.lock_of(claim)))
      .waited.record(std::max(waited_us, 0) * kMicrosecond);
}

void Waits::end(std::uint32_t claim, wire::Status status, bool push) {
  note_failure(claim, status);
  const Claim waiter = ledger_.locks.claim(claim);
  DRIFTLOCK_ASSERT(waiter.wait_kind != WaitKind::kGroup);
  if (waiter.wait_kind == WaitKind::kParked) {
    remove(claim);
    if (!push) return;
    Evictions& evictions = evictions_of(waiter.session);
    ++evictions.count;
    if (std::exchange(evictions.is_told, false)) out_.pushes.ask_renewal(waiter.session, 0);
    return;
  }
  RequestSlot& slot = ledger_.sessions.slot(waiter.session, waiter.request_slot);
  const bool tried = waiter.wait_kind == WaitKind::kTry && status == wire::Status::kTimeout;
  remove(claim);
  slot.state = SlotState::kAnswered;
  slot.status = tried ? wire::Status::kBusy : status;
  // The wait's own data there would be read as the new owner's address.
  if (status == wire::Status::kWrongOwner) slot.elsewhere = {0, 0};
  slot.waiter = kNil;
  if (push) out_.pushes.answer(waiter.session, waiter.request_slot, slot.sequence);
}

}  // namespace driftlock
