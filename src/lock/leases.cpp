#include "src/lock/leases.hpp"

namespace driftlock {

std::uint32_t Leases::term_us(Nanoseconds asked_ns) const {
  const Nanoseconds term_ns = std::clamp(asked_ns, options_.term_min_ns, options_.term_max_ns);
  constexpr Nanoseconds kMost = std::numeric_limits<std::uint32_t>::max();
  return static_cast<std::uint32_t>(
      std::clamp<Nanoseconds>((term_ns + kMicrosecond - 1) / kMicrosecond, 1, kMost));
}

bool Leases::can_begin(const wire::OpenRequest& request, const ClockReading& now) const {
  constexpr Nanoseconds kEnoughNs = 5 * kSecond;  // the fallback horizon is that far ahead
  const Nanoseconds asked_ns = request.term_ns == 0 ? kNever : Nanoseconds{request.term_ns};
  const Nanoseconds term_ns = std::min({asked_ns, options_.term_default_ns, kEnoughNs});
  return horizon() >= saturating_add(now.tai.latest, term_ns / 2);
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
  note_length(terms, session);
  roster_.session_began(index, terms.kind == TermKind::kFixed);
  extend(session, now, session.term_us);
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

Nanoseconds Leases::horizon_of_long(const Session& session) const {
  if (!roster_.renews_long(session)) return horizon();
  const Nanoseconds until_ns = long_renewals_ns_.load(std::memory_order_relaxed);
  return std::max(horizon(), saturating_add(until_ns, session.term_ns() + jumped_ns_));
}

}  // namespace driftlock
