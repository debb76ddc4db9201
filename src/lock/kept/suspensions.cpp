#include "src/lock/kept/suspensions.hpp"

#include <algorithm>
#include <utility>

#include "src/base/mark.hpp"
#include "src/lock/tables/wrapped_time.hpp"

namespace driftlock {
namespace {

constexpr Nanoseconds kUnrecordedMaxNs = 50 * kMillisecond;  // a shorter hold costs no write
constexpr Nanoseconds kCheckUnwantedNs = 10 * kMillisecond;
constexpr Nanoseconds kCheckWantedNs = 250 * kMicrosecond;
constexpr Nanoseconds kAskWaitersNs = 20 * kMillisecond;
constexpr Nanoseconds kHearingGapNs = 50 * kMillisecond;  // the rest of a longer gap is silence
constexpr std::uint32_t kWaitersAsked = 4;

Nanoseconds age_of(std::uint32_t since_us, const ClockReading& now) {
  return Nanoseconds{wrapped_us(now.tai.middle()) - since_us} * kMicrosecond;
}

}  // namespace

[[gnu::noinline]] void Suspensions::hear(std::uint32_t session, const ClockReading& now) {
  if (now.state == ClockState::kLost) return;
  heard_us_[session % heard_us_.size()] = wrapped_us(now.tai.middle());
  const Nanoseconds now_ns = steady(now.tai.middle());
  const Silence silence{now_ns, now_ns - std::min(now_ns, std::exchange(heard_ns_, now_ns))};
  hearing_ns_ += std::min(silence.length_ns, kHearingGapNs);
  if (return_by(silence, 0) > return_by(silence_, 0)) silence_ = silence;
}

// If no client was heard, the network may have failed instead of the holder. A silence of half a
// term lets no lease run out, and holders get as much time to return as it lasted longer.
Nanoseconds Suspensions::return_by(const Silence& silence, Nanoseconds term_ns) const {
  return saturating_add(silence.ended_ns,
                        std::min(silence.length_ns - term_ns / 2, ledger_.options.return_ns));
}

void Suspensions::turn(const ClockReading& now) {
  if (now.state == ClockState::kLost) return;
  ledger_.resumes.settle_unrecorded([&](UnrecordedHold& fresh) { return record(fresh, now); });
  out_.gauges.holds_unresumable.set(ledger_.resumes.unresumable());
}

// False if it is too early.
bool Suspensions::record(UnrecordedHold& fresh, const ClockReading& now) {
  const std::uint32_t claim = ledger_.locks.in_use(fresh.lock)
                                  ? ledger_.holder_of(fresh.lock, fresh.session, fresh.token)
                                  : kNil;
  if (claim == kNil || ledger_.kept.is_resumable(fresh.token)) return true;
  const SlotDuty& duty = authority_.ownership.duty_of_lock(fresh.lock);
  if (duty.state != DutyState::kServed || duty.awaits_kept) return false;
  const Nanoseconds term_ns = ledger_.sessions.at(fresh.session).term_ns();
  const Nanoseconds resume_ns = term_ns + ledger_.resumes.within_ns(fresh.session);
  if (duty.may_have_given(fresh.token)) {
    if (age_of(ledger_.locks.claim(claim).since_us, now) < std::min(term_ns / 4, kUnrecordedMaxNs))
      return false;
  } else {
    // The hold was reclaimed by its ticket alone, perhaps by a request that arrived after its
    // lease. The client of such a request has given up after resume_ns.
    fresh.reclaimed_ns = std::min(fresh.reclaimed_ns, steady(now.tai.latest));
    if (steady(now.tai.earliest) <= fresh.reclaimed_ns + resume_ns) return false;
  }
  KeptHold* hold = ledger_.kept.find(fresh.token);
  if (hold == nullptr && kept_.is_within_quota(ledger_.locks.namespace_of(fresh.lock)))
    hold = kept_.add(claim);
  if (hold == nullptr) {
    ledger_.resumes.note_unresumable(fresh.session);
    return true;
  }
  hold->stored.resume_ns = resume_ns;
  hold->is_deleted = false;
  ledger_.kept.note_change(*hold);
  return true;
}

void Suspensions::check(KeptHold& hold, const ClockReading& now) {
  Suspension& state = hold.suspension;
  const std::uint32_t lock = ledger_.locks.lock_of(hold.claim);
  const bool is_asked_for = state.was_tried || ledger_.locks.has_waiters(ledger_.queue_of(lock));
  ledger_.kept.set_due(hold, now.tai.earliest + (is_asked_for ? kCheckWantedNs : kCheckUnwantedNs));
  const Nanoseconds now_ns = steady(now.tai.middle());
  const wire::Status granting = authority_.ownership.may_grant(now, lock);
  if (granting != wire::Status::kOk && granting != wire::Status::kNotReady)
    state.return_by_ns = now_ns + ledger_.options.return_ns;
  if (granting != wire::Status::kOk) return;  // an earlier owner's lease may still run
  if (state.since_ns == kNever) {
    state.since_ns = steady(now.tai.latest);
    state.hearing_ns = hearing_ns_;
    state.since_us = wrapped_us(now.tai.middle());
  }
  const bool has_yielded = state.yield_version != 0 && hold.stored_version >= state.yield_version;
  if (has_yielded || steady(now.tai.earliest) - state.since_ns > hold.stored.resume_ns)
    return end(hold, now);
  if (!is_asked_for || hold.is_kept() || state.yield_version != 0) return;
  if (!state.was_tried && !(has_living_waiter(hold, now) && is_needed(lock))) return;
  // At a quiet node each new waiter ends a silence. The holder gets its time to return only once.
  const bool has_had_time =
      hearing_ns_ - state.hearing_ns > ledger_.options.return_ns + kHearingGapNs;
  if (!has_had_time && now_ns < return_by(silence_, state.term_ns)) return;
  if (now_ns < state.return_by_ns) return;
  DRIFTLOCK_MARK("suspended-hold-yields", true);
  ledger_.kept.yield(hold);
}

// Whether a waiter was heard since the suspension. The first waiters are asked to renew.
bool Suspensions::has_living_waiter(KeptHold& hold, const ClockReading& now) {
  const LockTable& locks = ledger_.locks;
  Suspension& state = hold.suspension;
  const bool asks = is_due(state.asked_ns, kAskWaitersNs, now) && !out_.pushes.crowded();
  if (asks) state.asked_ns = now.tai.latest;
  std::uint32_t waiter = locks.first_waiter(ledger_.queue_of(locks.lock_of(hold.claim)));
  for (std::uint32_t left = kWaitersAsked; waiter != kNil && left > 0; --left) {
    const std::uint32_t session = locks.claim(waiter).session;
    // The answers also show that the network works, so that no further silence is counted.
    if (asks) out_.pushes.ask_renewal(session, 0);
    if (age_of(heard_us_[session % heard_us_.size()], now) <= age_of(state.since_us, now))
      return true;
    waiter = locks.next_waiter(waiter);
  }
  return false;
}

// Whether the first waiter lacks permits even after the holds that yield already.
bool Suspensions::is_needed(std::uint32_t lock) const {
  const LockTable& locks = ledger_.locks;
  const std::uint32_t first = locks.first_waiter(ledger_.queue_of(lock));
  if (first == kNil) return false;
  int lacking =
      locks.lock(lock).permits_used + locks.claim(first).permits - locks.lock(lock).permits_max;
  ledger_.visit_suspended(lock, [&](const KeptHold& each) {
    if (each.suspension.yield_version != 0) lacking -= each.stored.permits;
  });
  return lacking > 0;
}

void Suspensions::end(KeptHold& hold, const ClockReading& now) {
  const HoldStep how = hold.suspension.is_forced ? HoldStep::kForced : HoldStep::kNotResumed;
  if (how == HoldStep::kNotResumed) out_.gauges.holds_not_resumed.add();
  ledger_.kept.stop_resuming(hold);
  if (!hold.is_kept()) kept_.end(hold, how, now);
}

}  // namespace driftlock
