// OwnershipLease: until when this node may serve its slots, and the horizon up to which it may give
// leases to clients. Owned by the Tenure. docs/ownership.md maps its rules to the model.
//
// The lease is carried in two ways, and the later end counts:
//  - Written: the node's record at the coordinator says until when it may serve. A taker reads the
//    record, waits until its own `earliest` is past that end, and swaps the map on condition that
//    neither the map nor the record has changed. A renewal is on condition that the map has not.
//  - Promised: every peer that has standing, the right to take over, has promised not to do so
//    before that instant. Promises carry until `grace` after the last confirmation: a renewal,
//    or a question at which all these peers have vouched for this node (vouching.hpp).
//
// A peer is left out if its standing had ended at the last renewal. When it writes again it takes
// nothing over for `grace`, and a swap that it sent earlier fails, since the renewal changed this
// node's record.
//
// A lease that has ended is only interrupted: promises restore it. After `grace` without a
// confirmation it has lapsed, and only the coordinator restores it.
#pragma once

#include <cstdint>
#include <deque>

#include "src/cluster/member/member_options.hpp"
#include "src/cluster/member/peers.hpp"

namespace driftlock::cluster {

class OwnershipLease {
 public:
  // One round of questions to the peers.
  struct Question {
    std::uint64_t sequence = 0;
    Nanoseconds lease_end_ns = kLongAgo;  // kLongAgo: no promise is asked for
    Nanoseconds horizon_ns = kLongAgo;
    Nanoseconds asked_at_ns = kLongAgo;  // `earliest`
    Nanoseconds lead_ns = 0;             // see watchers.hpp

    // The same question to a peer that is to promise further ahead. A peer repeats the sequence
    // number, so its top bit tells both nodes which of the two questions is meant.
    static constexpr std::uint64_t kWithLead = std::uint64_t{1} << 63;
    [[nodiscard]] Question with_lead() const {
      return {sequence | kWithLead, saturating_add(lease_end_ns, lead_ns),
              saturating_add(horizon_ns, lead_ns), asked_at_ns, lead_ns};
    }
  };
  // A record that the coordinator has written.
  struct Renewal {
    Nanoseconds asked_at_ns = kLongAgo;  // `earliest`
    Nanoseconds lease_end_ns = kLongAgo;
    Nanoseconds stands_until_ns = kLongAgo;
    Nanoseconds horizon_ns = kLongAgo;
    std::int64_t revision = 0;
  };
  enum class Change : std::uint8_t { kNone, kEnded, kRestored };

  OwnershipLease(const MemberOptions& options, Peers& peers) : options_(options), peers_(peers) {}

  [[nodiscard]] Nanoseconds end() const {
    const bool is_void = written_.lease_end_ns <= void_through_ns_;
    return std::max(is_void ? kLongAgo : written_.lease_end_ns, carried_until());
  }
  [[nodiscard]] bool is_in_force(const ClockReading& now) const {
    return !lapsed_ && now.tai.latest < end();
  }
  // From when it counts as steady: after a gap, the gap's length later. kNever during a gap.
  [[nodiscard]] Nanoseconds steady_from() const { return steady_from_ns_; }
  [[nodiscard]] Change check(const ClockReading& now);
  [[nodiscard]] bool lapsed() const { return lapsed_; }
  // True if it has lapsed just now.
  [[nodiscard]] bool check_lapse(const ClockReading& now);
  void resume() { lapsed_ = false; }
  // The coordinator was restored: nothing that it confirmed counts.
  void forget();
  // The clock has stepped, and the steady time may have fallen behind by `error_ns`. The lease is
  // interrupted until it is renewed or promised anew, which tells the others of the horizon too.
  void follow_step(Nanoseconds jumped_ns, Nanoseconds error_ns);
  [[nodiscard]] Nanoseconds steps_followed() const { return jumped_ns_; }

  // The written lease. `round_trip_ns`: of the last request to the coordinator.
  [[nodiscard]] bool has_news(const NodeRecord& self) const;
  [[nodiscard]] Nanoseconds renewal_due(const ClockReading& now) const;
  void extend(NodeRecord& self, Nanoseconds round_trip_ns, const ClockReading& now);
  void confirm(const Renewal& renewal, const ClockReading& now);
  [[nodiscard]] const Renewal& written() const { return written_; }

  [[nodiscard]] bool has_standing(const ClockReading& now) const {
    return !lapsed_ && now.tai.latest < written_.stands_until_ns;
  }
  // `latest`, and the record's revision, when the standing last began after a gap.
  [[nodiscard]] Nanoseconds standing_since() const { return standing_since_ns_; }
  [[nodiscard]] std::int64_t standing_revision() const { return standing_revision_; }

  // Promises. `wants`: false if the node could not use any.
  [[nodiscard]] Question ask(bool wants, const ClockReading& now);
  // `knows_its_map`: the peer knows no newer map than this node.
  void promised(PeerState& peer, std::uint64_t sequence, bool knows_its_map,
                const ClockReading& now);

  // Whether the coordinator's confirmation is overdue, so that the peers should vouch.
  [[nodiscard]] bool misses_coordinator(const ClockReading& now) const;
  // The largest in any record of this node that the coordinator may have.
  [[nodiscard]] std::uint16_t majority() const { return majority_; }
  // Whether this node and the peers that it asks are enough to go on without the coordinator.
  [[nodiscard]] bool is_among_majority() const;
  void vouched(PeerState& peer, std::uint64_t sequence, Nanoseconds horizon_ns);
  [[nodiscard]] Nanoseconds vouched_at() const { return vouched_at_ns_; }

  // The horizon is written and promised like the lease, and never falls.
  [[nodiscard]] Nanoseconds horizon() const { return horizon_ns_; }
  [[nodiscard]] Nanoseconds horizon_wanted() const { return horizon_wanted_ns_; }
  void want_horizon(Nanoseconds lease_end_wanted_ns, const ClockReading& now);
  void raise_horizon();
  // A swap that may be applied passes this horizon to the next owner, so it stays until
  // uncap_horizon().
  Nanoseconds cap_horizon() { return horizon_cap_ns_ = std::min(horizon_cap_ns_, horizon_ns_); }
  void uncap_horizon() { horizon_cap_ns_ = kNever; }

 private:
  [[nodiscard]] Nanoseconds grace_ends() const;
  [[nodiscard]] Nanoseconds carried_until() const;
  [[nodiscard]] Nanoseconds promises_late_at(const ClockReading& now) const;
  [[nodiscard]] bool hears_all(const ClockReading& now) const;
  void forget_promises();

  const MemberOptions& options_;
  Peers& peers_;
  Renewal written_;
  Nanoseconds jumped_ns_ = 0;
  Nanoseconds void_through_ns_ = kLongAgo;  // the last lease end that was written before a step
  Nanoseconds vouched_at_ns_ = kLongAgo;    // by all peers with standing
  Nanoseconds vouched_horizon_ns_ = kLongAgo;
  Nanoseconds promised_at_ns_ = kLongAgo;  // `middle` when the latest promise arrived
  std::uint16_t majority_ = 0;
  NodeRecord last_asked_;  // the record of the latest renewal
  bool lapsed_ = true;
  Nanoseconds steady_from_ns_ = kNever;
  Nanoseconds gap_since_ns_ = kNever;
  Nanoseconds standing_since_ns_ = kNever;
  std::int64_t standing_revision_ = 0;
  std::uint64_t sequence_ = 0;
  std::deque<Question> asked_;  // the latest ones
  Nanoseconds horizon_wanted_ns_ = kLongAgo;
  Nanoseconds horizon_ns_ = kLongAgo;
  Nanoseconds horizon_cap_ns_ = kNever;
};

}  // namespace driftlock::cluster
