// PublishedSteps: counts the steps of the bound that a node publishes after gossip has adjusted it.
// Pure; owned by the clock thread.
//
// Leases and kept locks are shifted by ClockReading::jumped_ahead_ns. The source's own count does
// not do for that: a node whose source is far off publishes its peers' time. That time stays if the
// source steps, and steps if the peers' sources do. In doubt the count errs forward, which only
// makes a lock last longer.
#pragma once

#include <cstdlib>
#include <functional>
#include <optional>
#include <utility>

#include "src/clock/snapshot.hpp"

namespace driftlock {

// What a clock that has shown `then` shows after `passed_ns` of the machine's uptime.
[[nodiscard]] inline Interval after_uptime(const Interval& then, Nanoseconds passed_ns) {
  const Nanoseconds drift_ns = passed_ns / 1000;
  return {saturating_add(then.earliest, passed_ns - drift_ns),
          saturating_add(then.latest, passed_ns + drift_ns)};
}

class PublishedSteps {
 public:
  // Also counts a step from before the first snapshot. `expected` tells what the clock would show
  // now without one.
  void continue_from(std::function<Interval()> expected) { expected_ = std::move(expected); }
  // Sets `published.jumped_ahead_ns`. `own` is the same snapshot before its adjustment.
  void count(const ClockSnapshot& own, ClockSnapshot& published) {
    const ClockReading now = read_clock(published, published.anchor_ticks);
    if (now.state != ClockState::kLost) {
      const Nanoseconds own_ns = own.jumped_ahead_ns - std::exchange(own_ns_, own.jumped_ahead_ns);
      if (const auto expected = std::exchange(expected_, nullptr))
        sum_ns_ = step_ns(expected(), now.tai, 0) - own_ns;
      sum_ns_ +=
          last_ ? step_ns(read_clock(*last_, published.anchor_ticks).tai, now.tai, own_ns) : own_ns;
      count_gradual_move(published, now.tai);
      last_ = published;
    }
    published.jumped_ahead_ns = sum_ns_;
  }
  // The tick counter was disrupted, so earlier snapshots say nothing about the present.
  void forget() { last_ = lowest_ = std::nullopt; }

 private:
  // A bound can move ahead without a gap: it widens at one end, and later narrows at the other. But
  // no duration may seem longer than it was, from an earlier `latest` to the present `earliest`.
  void count_gradual_move(const ClockSnapshot& published, const Interval& found) {
    if (lowest_) {
      const Interval then = read_clock(*lowest_, published.anchor_ticks).tai;
      const auto moved = [this](Nanoseconds time_ns) {
        return saturating_add(time_ns, sum_ns_ - lowest_->jumped_ahead_ns);
      };
      if (found.earliest > moved(then.latest)) sum_ns_ += found.earliest - moved(then.earliest);
      if (found.latest > moved(then.latest)) return;
    }
    lowest_ = published;
    lowest_->jumped_ahead_ns = sum_ns_;
  }

  [[nodiscard]] static Nanoseconds step_ns(const Interval& expected, const Interval& found,
                                           Nanoseconds own_ns) {
    if (!found.overlaps(expected)) return found.latest - expected.earliest;
    // A small step hides in a bound that has covered both times.
    const Nanoseconds half_widths_ns = saturating_add(expected.half_width(), found.half_width());
    return std::abs(own_ns) / 2 <= half_widths_ns ? own_ns : 0;
  }

  std::function<Interval()> expected_;
  std::optional<ClockSnapshot> last_;  // the latest one that had a bound
  Nanoseconds own_ns_ = 0;             // the source's count at that time
  Nanoseconds sum_ns_ = 0;
  std::optional<ClockSnapshot> lowest_;  // the one with the lowest `latest`, less its steps
};

}  // namespace driftlock
