// SteadyTime: the node's clock less the steps that it has made. A cluster node keeps all deadlines
// by this time, so a step moves none of them. docs/ownership.md, "Clocks that are set".
//
// Between nodes a deadline travels as a time of day. Clocks follow a step of their source one after
// the other, so for a while they differ by that step. But before it they agreed. Therefore:
//  - a node writes by the fastest time that its clock has recently shown;
//  - a node reads by the slowest time that its clock has recently shown, or a peer's clock shows;
//  - a reader waits at most for the time that was left at the writing, counted from the arrival.
// The first two rules make no wait too short, and the third makes none too long. If no clock was
// set, none of them changes a deadline by more than twice a datagram's transit.
#pragma once

#include <utility>

#include "src/base/time.hpp"
#include "src/cluster/clock_lead.hpp"

namespace driftlock::cluster {

// How far a clock is from the slowest and from the fastest time that it has recently shown.
struct RecentSteps {
  Nanoseconds ahead_ns = 0;
  Nanoseconds behind_ns = 0;
  friend bool operator==(const RecentSteps&, const RecentSteps&) = default;
};

// A lost reading stays lost.
[[nodiscard]] ClockReading later_by(ClockReading reading, Nanoseconds by_ns);

// When deadlines were written and arrived, and the offset that they have got so far.
struct Dating {
  Nanoseconds written_ns = 0;
  Nanoseconds arrival_ns = kNever;
  Nanoseconds shift_ns = kNever;  // kNever: there are no such deadlines
};

class SteadyTime {
 public:
  // Steps are forgotten this long after the last one. By then all clocks must have followed, and
  // all leases from before must have ended.
  static constexpr Nanoseconds kRememberedNs = 7200 * kSecond;

  // `before`: as of the clock that ClockReading::jumped_ahead_ns counts from.
  explicit SteadyTime(const RecentSteps& before)
      : slowest_ns_(-before.ahead_ns), fastest_ns_(before.behind_ns) {}

  // Converts the newest reading of the node's clock. `uptime_ns` dates arrivals while it is lost.
  ClockReading read(const ClockReading& of_day, Nanoseconds uptime_ns);
  [[nodiscard]] bool has_begun() const { return last_.state != ClockState::kLost; }
  // A step is measured only to within the clock's bounds. Returns by how much the steady time may
  // have fallen behind since the last call; 0 if there was no step.
  [[nodiscard]] Nanoseconds take_error() { return std::exchange(error_ns_, 0); }

  // The time of day less the steady time.
  [[nodiscard]] Nanoseconds jumped() const { return last_.jumped_ahead_ns; }
  [[nodiscard]] RecentSteps recent() const {
    return {jumped() - slowest_ns_, fastest_ns_ - jumped()};
  }
  [[nodiscard]] Nanoseconds spread() const { return fastest_ns_ - slowest_ns_; }

  // The offset for a deadline that this node sends, and the time of writing that goes with it.
  [[nodiscard]] Nanoseconds shift_out() const { return fastest_ns_; }
  [[nodiscard]] ClockReading stamp() const { return later_by(last_, fastest_ns_); }
  // The last reading was not later than this.
  [[nodiscard]] Nanoseconds arrival() const { return arrival_ns_; }
  // The offset for a received deadline. `written_ns`: its stamp's `earliest`; 0: not stated.
  [[nodiscard]] Nanoseconds shift_in(Nanoseconds written_ns, Nanoseconds arrival_ns) const;

  [[nodiscard]] Dating date(Nanoseconds written_ns) const {
    return {written_ns, arrival_ns_, shift_in(written_ns, arrival_ns_)};
  }
  // Without this call, a clock that was never compared counts as right in date_anew().
  void distrust() { is_distrusted_ = true; }
  [[nodiscard]] bool is_distrusted() const { return is_distrusted_; }
  // By how much the deadlines are later than they were dated, now that more is known of the clocks.
  [[nodiscard]] Nanoseconds date_anew(Dating& dating) const;

  // A stamp of a running peer has just arrived.
  void compare_with(const PeerStamp& stamp);
  void note_spread(NodeId node, Nanoseconds spread_ns) { lead_.note_spread(node, spread_ns); }
  void forget(NodeId node) { lead_.forget(node); }
  [[nodiscard]] bool was_compared() const { return lead_.is_known(); }
  // How far the time of day is ahead of the slowest time by which this node reads.
  [[nodiscard]] Nanoseconds ahead() const { return jumped() + slowest_shift(); }

 private:
  [[nodiscard]] Nanoseconds slowest_shift() const { return lead_.most(-slowest_ns_); }
  void follow_step(const ClockReading& now);

  ClockReading last_;  // steady; the last one that was not lost
  Nanoseconds last_uptime_ns_ = 0;
  Nanoseconds arrival_ns_ = kNever;
  Nanoseconds slowest_ns_;  // the least and the most of jumped()
  Nanoseconds fastest_ns_;
  Nanoseconds stepped_at_ns_ = kNever;
  Nanoseconds error_ns_ = 0;
  ClockLead lead_;
  bool is_distrusted_ = false;
};

}  // namespace driftlock::cluster
