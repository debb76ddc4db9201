// Clocks of the simulated machines. Each is a function of true time that its owner cannot see
// through: a counter with a rate of its own, and for the node an interval that contains the truth,
// which is the contract that everything else rests on.
#pragma once

#include <algorithm>
#include <cmath>
#include <functional>
#include <utility>

#include "src/base/random.hpp"
#include "src/clock/published_steps.hpp"
#include "tests/sim/simulator/events.hpp"

namespace driftlock::sim {

// A counter of nanoseconds that runs at `rate` of true time, and never steps.
class RateClock {
 public:
  explicit RateClock(Nanoseconds start_ns) : base_local_ns_(start_ns) {}

  [[nodiscard]] Nanoseconds at(Nanoseconds true_ns) const {
    return base_local_ns_ +
           static_cast<Nanoseconds>(static_cast<double>(true_ns - base_true_ns_) * rate_);
  }
  // The first true instant at which the counter shows `local_ns`.
  [[nodiscard]] Nanoseconds when(Nanoseconds local_ns) const {
    const double span = static_cast<double>(local_ns - base_local_ns_) / rate_;
    if (span > 1e17) return kNever / 2;
    Nanoseconds found = base_true_ns_ + static_cast<Nanoseconds>(span);
    while (at(found) < local_ns) ++found;
    return found;
  }
  void set_rate(Nanoseconds true_ns, double rate) {
    base_local_ns_ = at(true_ns);
    base_true_ns_ = true_ns;
    rate_ = rate;
  }

 private:
  Nanoseconds base_true_ns_ = 0;
  Nanoseconds base_local_ns_;
  double rate_ = 1.0;
};

// The node's: a counter, and the snapshots that its clock thread publishes.
class NodeTime {
 public:
  static constexpr Nanoseconds kLostNs = 600 * kMillisecond;  // a half width
  struct View {
    ClockSnapshot snapshot;
    [[nodiscard]] ClockReading at(std::uint64_t ticks) const { return read_clock(snapshot, ticks); }
  };

  NodeTime(const Events& events, Random random, double drift, Nanoseconds half_width_ns)
      : events_(events), random_(random), half_width_ns_(half_width_ns), counter_(kSecond) {
    counter_.set_rate(0, 1.0 + drift);
    publish();
  }

  [[nodiscard]] std::uint64_t ticks() const {
    return static_cast<std::uint64_t>(counter_.at(events_.now_ns()));
  }
  [[nodiscard]] View view() const { return {snapshot_}; }
  [[nodiscard]] Nanoseconds nanoseconds(std::uint64_t ticks) const {
    return static_cast<Nanoseconds>(ticks);
  }
  [[nodiscard]] ClockReading read() const { return view().at(ticks()); }

  // What the clock thread does now and then.
  void publish() {
    if (holdover) return;
    own_ = honest();
    snapshot_ = own_;
    lie(own_);
    if (!adjust_) return;
    ClockSnapshot adjusted = own_;
    if (adjust_(adjusted)) snapshot_ = adjusted;  // else it is out of the contract: no lie is told
    steps_.count(own_, snapshot_);
  }
  // A cluster node starts. `expected`: see PublishedSteps::continue_from().
  void restart(std::function<Interval()> expected) {
    steps_ = {};
    steps_.continue_from(std::move(expected));
    step(0);
  }
  // The clock shows `by_ns` more from now on. The clock thread sees that.
  void step(Nanoseconds by_ns) {
    off_ns_ += by_ns;
    const bool in_holdover = std::exchange(holdover, false);
    publish();
    holdover = in_holdover;
  }
  [[nodiscard]] Nanoseconds off_ns() const { return off_ns_; }
  // The source's own word.
  [[nodiscard]] const ClockSnapshot& own() const { return own_; }
  // What the cluster's clocks do to it; false where they cannot.
  using Adjust = std::function<bool(ClockSnapshot&)>;
  void adjust_by(Adjust adjust) { adjust_ = std::move(adjust); }
  static constexpr double kGrowth = 2e-4;    // of the bound in holdover
  static constexpr double kDriftMax = 1e-4;  // of the counter: below kGrowth

  // Set by faults.
  Nanoseconds suspect_ns = 0;
  Nanoseconds doubted_ns = 0;  // a step that is not believed yet: the bound covers both times
  bool holdover = false;
  bool lost = false;
  // The source is off, and does not know: by so much at once, or growing for `grows_ns`.
  struct Lie {
    Nanoseconds off_ns = 0;
    Nanoseconds since_ns = 0;
    Nanoseconds grows_ns = 0;
  };
  Lie lies;

 private:
  void lie(ClockSnapshot& snapshot) const {
    if (lies.off_ns == 0 || events_.source_has_stepped) return;  // no majority would be right
    const double part = lies.grows_ns == 0
                            ? 1.0
                            : std::min(1.0, static_cast<double>(events_.now_ns() - lies.since_ns) /
                                                static_cast<double>(lies.grows_ns));
    const auto off_ns = static_cast<Nanoseconds>(part * static_cast<double>(lies.off_ns));
    snapshot.anchor_tai_ns += off_ns;
    snapshot.hard_earliest_ns += off_ns;
    snapshot.hard_latest_ns += off_ns;
  }
  [[nodiscard]] ClockSnapshot honest() {
    ClockSnapshot snapshot;
    const Nanoseconds half_width_ns = std::max(half_width_ns_, suspect_ns);
    // As wrong as it may be, as often as not.
    const double wrong = random_.chance(0.5) ? random_.both_ways() : random_.chance(0.5) ? 1 : -1;
    snapshot.anchor_ticks = ticks();
    snapshot.anchor_tai_ns = events_.true_tai() + off_ns_ +
                             static_cast<Nanoseconds>(wrong * static_cast<double>(half_width_ns));
    snapshot.hard_earliest_ns =
        snapshot.anchor_tai_ns - half_width_ns + std::min<Nanoseconds>(doubted_ns, 0);
    snapshot.hard_latest_ns =
        snapshot.anchor_tai_ns + half_width_ns + std::max<Nanoseconds>(doubted_ns, 0);
    snapshot.min_tai_ns_per_tick = 1.0 - kGrowth;
    snapshot.max_tai_ns_per_tick = 1.0 + kGrowth;
    snapshot.lost_ns = kLostNs;
    snapshot.holdover_after_ns = 500 * kMillisecond;
    // Errors as large as the bound are common here.
    snapshot.variance[0] = std::pow(static_cast<double>(half_width_ns) / 4.0, 2.0);
    snapshot.state = lost                                ? ClockState::kLost
                     : suspect_ns > 0 || doubted_ns != 0 ? ClockState::kSuspect
                                                         : ClockState::kSync;
    snapshot.jumped_ahead_ns = off_ns_;
    return snapshot;
  }

  const Events& events_;
  Random random_;
  Nanoseconds half_width_ns_;
  RateClock counter_;
  Nanoseconds off_ns_ = 0;
  PublishedSteps steps_;
  ClockSnapshot own_;
  ClockSnapshot snapshot_;
  Adjust adjust_;
};

}  // namespace driftlock::sim
