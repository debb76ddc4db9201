#include "src/lock/leases.hpp"

namespace driftlock {
namespace {

constexpr Nanoseconds kSurveyNs = 500 * kMicrosecond;  // interval between surveys
// The disk is seconds ahead of what is needed: only the first lease of a new length waits for this.
constexpr Nanoseconds kSaturatedSurveyNs = 50 * kMillisecond;
constexpr Nanoseconds kYoungNs = 15 * kSecond;
// If a session has more claims, its long lease counts for all slots; scanning each claim would be
// slow.
constexpr std::uint32_t kLongClaimsMax = 16;

// A reclaim has no queue entry by which a survey could find it: only its answer tells.
bool has_reclaim_put_off(const SessionTable& sessions, std::uint32_t index) {
  for (std::uint8_t i = 0; i < sessions.at(index).slot_count; ++i) {
    const RequestSlot& slot = sessions.slot(index, i);
    if (slot.op == wire::Op::kReclaim && slot.status == wire::Status::kMoving) return true;
  }
  return false;
}

}  // namespace

std::uint32_t Leases::term_us(Nanoseconds asked_ns) const {
  const Nanoseconds term_ns = std::clamp(asked_ns, options_.term_min_ns, options_.term_max_ns);
  constexpr Nanoseconds kMost = std::numeric_limits<std::uint32_t>::max();
  return static_cast<std::uint32_t>(
      std::clamp<Nanoseconds>((term_ns + kMicrosecond - 1) / kMicrosecond, 1, kMost));
}

void Leases::begin(std::uint32_t index, Session& session, const wire::OpenRequest& request,
                   const ClockReading& now) {
  LeaseTerms& terms = terms_[index];
  terms = LeaseTerms{.renewed_in_round = reach_round_.load(std::memory_order_relaxed)};
  terms.wanted_us = session.term_us =
      term_us(request.term_ns == 0 ? options_.term_default_ns : request.term_ns);
  if (request.term_ns != 0) terms.kind = TermKind::kAsked;
  if ((request.flags & wire::kFixedTerm) != 0) terms.kind = TermKind::kFixed;
  // No program is left to enforce the longest hold of a detached lock.
  const Nanoseconds hold_max_ns =
      ledger_.namespaces.options(request.namespace_id).hold_max_ms * kMillisecond;
  if (terms.kind == TermKind::kFixed && hold_max_ns != 0)
    terms.wanted_us = session.term_us = std::min(session.term_us, term_us(hold_max_ns));
  session.lock_delay_ms = static_cast<std::uint16_t>(
      std::min<std::uint32_t>(request.lock_delay_ms, wire::kLockDelayMsMax));
  extend(session, now, session.term_us);
  // A returning client reclaims its locks at once.
  const Nanoseconds first_end_ns = std::max<Nanoseconds>(
      0, std::min(session.lease_end_ns, saturating_add(now.tai.latest, kYoungNs)));
  session.first_end_s = static_cast<std::uint32_t>(first_end_ns / kSecond + 1);
}

void Leases::begin_hand_over(const ClockReading& now) {
  constexpr Nanoseconds kMoveNs = 3 * kSecond;  // an election at the coordinator included
  constexpr Nanoseconds kPerHolderNs = 10 * kMicrosecond;  // to list, send and reclaim it
  const Nanoseconds span_ns = kMoveNs + kPerHolderNs * static_cast<Nanoseconds>(ledger_.holders());
  ++hand_over_;
  hand_over_until_ns_ =
      now.state == ClockState::kLost ? kNever : saturating_add(now.tai.latest, span_ns);
}

Nanoseconds Leases::end_to_hand_over(std::uint32_t index) {
  const Session& session = ledger_.sessions.at(index);
  terms_[index].hand_over = hand_over_;
  const bool renews = session.has_client() && session.state == SessionState::kActive;
  return saturating_add(std::max(session.lease_end_ns, renews ? hand_over_until_ns_ : kLongAgo),
                        delay_of(session) - jumped_ns_);
}

Nanoseconds Leases::capped_by_hand_over(const Session& session, Nanoseconds end_ns) const {
  const bool told = terms_[ledger_.sessions.find(session.id)].hand_over == hand_over_;
  return told ? std::min(end_ns, hand_over_until_ns_) : end_ns;
}

void Leases::clock_was_set(Nanoseconds by_ns) {
  ++clock_steps_;
  hand_over_until_ns_ = after_setting(hand_over_until_ns_, by_ns);
  if (options_.horizon_only_rises) return;
  end_wanted_ns_.store(after_setting(end_wanted(), by_ns), std::memory_order_relaxed);
}

bool Leases::survey_some(const ClockReading& now, bool saturated) {
  constexpr std::uint32_t kPerTurn = 64;
  if (survey_cursor_ == 0) {
    if (!is_due(surveyed_ns_, saturated ? kSaturatedSurveyNs : kSurveyNs, now)) return false;
    surveyed_ns_ = now.tai.latest;
  }
  const SessionTable& sessions = ledger_.sessions;
  const std::uint32_t end = std::min(survey_cursor_ + kPerTurn, sessions.used());
  for (; survey_cursor_ < end; ++survey_cursor_) survey_session(survey_cursor_, now);
  return survey_cursor_ >= sessions.used();
}

void Leases::end_survey() {
  needed_.store(survey_);
  surveys_.fetch_add(1, std::memory_order_release);
  survey_cursor_ = 0;
  survey_ = LeaseHorizon();
}

void Leases::survey_session(std::uint32_t index, const ClockReading& now) {
  const Session& session = ledger_.sessions.at(index);
  if (session.state == SessionState::kFree || session.state == SessionState::kLingering) return;
  const bool may_reclaim = options_.epoch > 1 && session.state == SessionState::kActive &&
                           session.first_end_s * kSecond >= now.tai.earliest;
  if (may_reclaim && has_reclaim_put_off(ledger_.sessions, index)) {
    survey_.raise_all(
        std::max(saturating_add(session.lease_end_ns, delay_of(session)), next_end(session, now)));
  }
  if (session.claims.empty()) {
    // Until then a returning client may count on locks that it has not reclaimed yet.
    const Nanoseconds first_end_ns = session.first_end_s * kSecond;
    if (session.state == SessionState::kActive && first_end_ns >= now.tai.earliest) {
      survey_.raise_all(saturating_add(first_end_ns, delay_of(session)));
    }
    return;
  }
  const Nanoseconds told_ns = saturating_add(session.lease_end_ns, delay_of(session));
  const bool renews = session.state == SessionState::kActive;
  const Nanoseconds end_ns = renews ? std::max(told_ns, next_end(session, now)) : told_ns;
  if (end_ns <= survey_.of_all()) return;
  // A lease within the default term does not count as long.
  if (end_ns <= saturating_add(now.tai.latest, options_.term_default_ns)) {
    return survey_.raise_all(end_ns);
  }
  const LockTable& locks = ledger_.locks;
  std::uint32_t budget = kLongClaimsMax;
  for (std::uint32_t i = locks.last_of_session(session.claims); i != kNil;
       i = locks.next_of_session(i)) {
    if (budget-- == 0) return survey_.raise_all(end_ns);
    // A session with a fixed term needs only the lease end that it was told.
    const bool settled = is_fixed(index) && locks.claim(i).holds();
    survey_.raise(ledger_.slot_of_lock(locks.lock_of(i)), settled ? told_ns : end_ns);
  }
}

LeaseHorizon Leases::given() const {
  LeaseHorizon given;
  const LockTable& locks = ledger_.locks;
  for (std::uint32_t index = 0; index < ledger_.sessions.used(); ++index) {
    const Session& session = ledger_.sessions.at(index);
    if (session.state != SessionState::kActive && session.state != SessionState::kDelayed) continue;
    // Skip sessions that hold nothing, and imported holds, whose lease ends are in the map.
    if (session.claims.empty() || !session.has_client()) continue;
    const Nanoseconds end_ns = saturating_add(session.lease_end_ns, delay_of(session));
    if (session.term_us * kMicrosecond <= options_.term_default_ns) {
      given.raise_all(end_ns);
      continue;
    }
    for (std::uint32_t i = locks.last_of_session(session.claims); i != kNil;
         i = locks.next_of_session(i)) {
      if (locks.claim(i).holds()) given.raise(ledger_.slot_of_lock(locks.lock_of(i)), end_ns);
    }
  }
  return given;
}

void Leases::set_horizon(const LeaseHorizon& horizon) {
  horizon_ns_.store(horizon.of_all(), std::memory_order_relaxed);
  if (options_.horizon_only_rises) return;  // a cluster has no per-slot horizons
  std::array<Nanoseconds, kSlotCount> ends_ns;
  ends_ns.fill(kLongAgo);
  for (const LeaseHorizon::SlotEnd& each : horizon.longer()) ends_ns[each.slot] = each.end_ns;
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    slot_horizons_ns_[i].store(ends_ns[i], std::memory_order_relaxed);
  }
}

Nanoseconds Leases::horizon_of(const Session& session) const {
  const Nanoseconds all_ns = horizon();
  if (options_.horizon_only_rises) return all_ns;
  const LockTable& locks = ledger_.locks;
  Nanoseconds least_ns = kNever;
  std::uint32_t budget = kLongClaimsMax;
  for (std::uint32_t i = locks.last_of_session(session.claims); i != kNil;
       i = locks.next_of_session(i)) {
    if (budget-- == 0) return all_ns;
    if (!locks.claim(i).holds()) continue;
    least_ns = std::min(least_ns, slot_horizon(ledger_.slot_of_lock(locks.lock_of(i))));
  }
  return least_ns == kNever ? all_ns : std::max(all_ns, least_ns);
}

}  // namespace driftlock
