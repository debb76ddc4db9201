// Leases: each session's lease end and term. Owned by one lcore, except for the lease horizon,
// which another thread raises.
//
// Invariant: a lease's end never goes back, and none is promised past the horizon, which a next
// incarnation of the node, or the next owner of a slot, knows of.
#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <limits>
#include <memory_resource>
#include <utility>
#include <vector>

#include "src/lock/engine_options.hpp"
#include "src/lock/failover/lease_horizon.hpp"
#include "src/lock/failover/roster.hpp"
#include "src/lock/lease_clock.hpp"
#include "src/lock/session_order.hpp"
#include "src/lock/tables/ledger.hpp"
#include "src/wire/requests.hpp"
#include "src/wire/slots.hpp"

namespace driftlock {

// Converts an unsigned duration from the wire.
inline Nanoseconds duration_of(std::uint64_t wire_ns) {
  return static_cast<Nanoseconds>(std::min(wire_ns, static_cast<std::uint64_t>(kNever)));
}

// How long a try-lock waits for its session to be on the roster.
inline constexpr Nanoseconds kCoverNs = 500 * kMillisecond;

class Leases {
 public:
  Leases(const EngineOptions& options, const Ledger& ledger, Roster& roster,
         std::pmr::memory_resource* memory)
      : options_(options),
        ledger_(ledger),
        roster_(roster),
        terms_(options.sessions.sessions_max, memory) {}

  // Call first in every turn. Returns the clock's step since the last call (negative: back), by
  // which all stored lease ends must be shifted.
  [[nodiscard]] Nanoseconds look_at_clock(const ClockReading& now) {
    if (now.state != ClockState::kLost) jumped_ns_ = now.jumped_ahead_ns;
    roster_.know_time(now);
    const Nanoseconds by_ns = clock_.was_set(now);
    if (by_ns != 0) clock_was_set(by_ns);
    hides_ends_ = now.state == ClockState::kLost && clock_steps_ != 0;
    return by_ns;
  }
  // True if no answer may state a lease's end. A lost clock puts no time into an answer, so a
  // client that has not heard of the last step would read the end by the clock before that step.
  [[nodiscard]] bool hides_ends() const { return hides_ends_; }
  // The engine and the other threads exchange steady times: the time of day less this. See
  // cluster::SteadyTime.
  [[nodiscard]] Nanoseconds jumped() const { return jumped_ns_; }
  [[nodiscard]] unsigned clock_steps() const { return clock_steps_; }
  // See LeaseClock.
  [[nodiscard]] Nanoseconds steady(Nanoseconds tai_ns) const { return clock_.steady(tai_ns); }

  // Whether the horizon allows a useful first lease. After a pause of the node or of its clock, the
  // horizon is behind for a moment, and a lock would be in jeopardy as soon as it is granted.
  [[nodiscard]] bool can_begin(const wire::OpenRequest& request, const ClockReading& now) const;
  void begin(std::uint32_t index, Session& session, const wire::OpenRequest& request,
             const ClockReading& now);
  // The client asks for another term; 0: as it was.
  void want_term(std::uint32_t index, std::uint64_t term_ns) {
    if (term_ns == 0) return;
    terms_[index].wanted_us = term_us(duration_of(term_ns));
    if (!is_fixed(index)) terms_[index].kind = TermKind::kAsked;
    note_length(terms_[index], ledger_.sessions.at(index));
  }
  [[nodiscard]] std::uint32_t wanted_us(std::uint32_t index) const {
    return terms_[index].wanted_us;
  }
  [[nodiscard]] TermKind term_kind(std::uint32_t index) const { return terms_[index].kind; }
  // Whether the session has a fixed term and does not answer requests to renew.
  [[nodiscard]] bool is_fixed(std::uint32_t index) const {
    return term_kind(index) == TermKind::kFixed;
  }

  // See ClientReach::round(). writer: the cluster thread.
  void set_reach_round(std::uint8_t round) { reach_round_.store(round, std::memory_order_relaxed); }
  // True if the session has renewed before in this round. A client renews again only after an
  // answer, so the client has then heard this node since the round began.
  [[nodiscard]] bool note_renewal(std::uint32_t index) {
    const std::uint8_t round = reach_round_.load(std::memory_order_relaxed);
    return std::exchange(terms_[index].renewed_in_round, round) == round;
  }

  // The horizon must cover the lock delay too, in case this node fails.
  void want_horizon(const Session& session, Nanoseconds lease_end_ns) {
    const Nanoseconds end_ns = saturating_add(lease_end_ns, delay_of(session) - jumped_ns_);
    if (end_ns > end_wanted()) end_wanted_ns_.store(end_ns, std::memory_order_relaxed);
  }
  // Counted from `latest`, so that a client that counts the term from sending is never later.
  void extend(Session& session, const ClockReading& now, std::uint32_t by_us) {
    const Nanoseconds wanted_ns = saturating_add(now.tai.latest, Nanoseconds{by_us} * kMicrosecond);
    want_horizon(session, wanted_ns);
    Nanoseconds until_ns = horizon();
    if (wanted_ns > until_ns) until_ns = horizon_of_long(session);
    if (hand_over_until_ns_ != kNever) [[unlikely]]
      until_ns = capped_by_hand_over(session, until_ns);
    session.lease_end_ns = std::max(session.lease_end_ns, std::min(wanted_ns, until_ns));
  }

  // The next owner is told each holder's lease end. Until a client learns of the move, it applies a
  // renewal here to all its locks. So renewals are capped at that end until end_hand_over().
  void begin_hand_over(const ClockReading& now);
  [[nodiscard]] Nanoseconds end_to_hand_over(std::uint32_t index);
  void end_hand_over() { hand_over_until_ns_ = kNever; }

  // Whether a successor would know of the lease under which this lock is granted. If not, the grant
  // must wait briefly.
  [[nodiscard]] bool covers(std::uint32_t session, std::uint64_t key_hash,
                            const LockKey& name) const {
    return roster_.admit(session, key_hash, name);
  }
  // covers() for a reclaim. While a slot is being reclaimed, the roster of its former owner lists
  // the clients that still have a lease. A client that may resume may have none.
  [[nodiscard]] bool covers_reclaim(std::uint32_t session, std::uint64_t key_hash,
                                    const LockKey& name) const {
    return covers(session, key_hash, name) ||
           (!roster_.vouches_for(slot_of(name)) && !ledger_.resumes.may_resume(session));
  }
  // covers() for a waiter, whose lock is already on the roster.
  [[nodiscard]] bool covers_waiter(std::uint32_t session) const {
    return roster_.is_confirmed(session);
  }

  // The latest lease ends that this node has given to current holders.
  [[nodiscard]] LeaseHorizon given() const;

  // Both are steady times. writer: one other thread, once the disk has them; reader: the lcore.
  void set_horizon(Nanoseconds end_ns) { horizon_ns_.store(end_ns, std::memory_order_relaxed); }
  // See HorizonPlan::written().
  void set_long_renewals(Nanoseconds until_ns) {
    long_renewals_ns_.store(until_ns, std::memory_order_relaxed);
  }
  [[nodiscard]] Nanoseconds horizon() const {
    return saturating_add(horizon_ns_.load(std::memory_order_relaxed), jumped_ns_);
  }
  // The latest lease end that a client has asked for, promised or not. writer: the lcore.
  [[nodiscard]] Nanoseconds end_wanted() const {
    return end_wanted_ns_.load(std::memory_order_relaxed);
  }
  // The longest term plus lock delay that any session has had. writer: the lcore.
  [[nodiscard]] Nanoseconds longest() const { return longest_ns_.load(std::memory_order_relaxed); }

 private:
  struct LeaseTerms {
    std::uint32_t wanted_us = 0;  // the session has a shorter term until the standbys know of this
    TermKind kind = TermKind::kDefault;
    std::uint8_t renewed_in_round = 0;  // the open counts as the first renewal
    std::uint16_t hand_over = 0;        // the last hand-over that reported its lease end
  };

  [[nodiscard]] std::uint32_t term_us(Nanoseconds asked_ns) const;
  [[nodiscard]] static Nanoseconds delay_of(const Session& session) {
    return session.lock_delay_ms * kMillisecond;
  }
  void note_length(const LeaseTerms& terms, const Session& session) {
    const Nanoseconds length_ns = terms.wanted_us * kMicrosecond + delay_of(session);
    if (length_ns > longest()) longest_ns_.store(length_ns, std::memory_order_relaxed);
  }
  [[nodiscard]] Nanoseconds horizon_of_long(const Session& session) const;
  [[nodiscard]] Nanoseconds capped_by_hand_over(const Session& session, Nanoseconds end_ns) const;
  void clock_was_set(Nanoseconds by_ns);

  const EngineOptions& options_;
  const Ledger& ledger_;
  Roster& roster_;
  LeaseClock clock_;
  Nanoseconds jumped_ns_ = 0;
  bool hides_ends_ = false;
  unsigned clock_steps_ = 0;
  std::pmr::vector<LeaseTerms> terms_;  // by session
  std::atomic<Nanoseconds> horizon_ns_{kNever};
  std::atomic<Nanoseconds> long_renewals_ns_{kLongAgo};
  std::atomic<Nanoseconds> end_wanted_ns_{kLongAgo};
  std::atomic<Nanoseconds> longest_ns_{0};
  Nanoseconds hand_over_until_ns_ = kNever;
  std::uint16_t hand_over_ = 0;
  std::atomic<std::uint8_t> reach_round_{0};
};

}  // namespace driftlock
