// PublishedSteps: counts the steps of the bound that a node publishes after gossip has adjusted it.
// Pure; owned by the clock thread.
//
// Leases and kept locks are shifted by ClockReading::jumped_ahead_ns. The source's own count does
// not do for that: a node whose source is far off publishes its peers' time. That time stays if the
// source steps, and steps if the peers' sources do. In doubt the count errs forward, which only
// makes a lock last longer.
#pragma once

#include <cstdlib>
#include <optional>
#include <utility>

#include "src/clock/snapshot.hpp"

namespace driftlock {

class PublishedSteps {
 public:
  // Sets `published.jumped_ahead_ns`. `own` is the same snapshot before its adjustment.
  void count(const ClockSnapshot& own, ClockSnapshot& published) {
    const ClockReading now = read_clock(published, published.anchor_ticks);
    if (now.state != ClockState::kLost) {
      const Nanoseconds own_ns = own.jumped_ahead_ns - std::exchange(own_ns_, own.jumped_ahead_ns);
      const bool is_ahead = published.hard_earliest_ns > own.hard_latest_ns;
      const bool moves_ahead = !std::exchange(is_ahead_of_source_, is_ahead) && is_ahead;
      sum_ns_ += last_ ? step_ns(read_clock(*last_, published.anchor_ticks).tai, now.tai, own_ns,
                                 moves_ahead)
                       : own_ns;
      last_ = published;
    }
    published.jumped_ahead_ns = sum_ns_;
  }
  // The tick counter was disrupted, so earlier snapshots say nothing about the present.
  void forget() { last_.reset(); }

 private:
  [[nodiscard]] static Nanoseconds step_ns(const Interval& expected, const Interval& found,
                                           Nanoseconds own_ns, bool moves_ahead) {
    if (found.latest < expected.earliest) return found.latest - expected.earliest;
    if (found.earliest > expected.latest || (moves_ahead && found.earliest > expected.earliest))
      return found.earliest - expected.earliest;
    // A small step hides in a bound that has covered both times.
    const Nanoseconds hidden_max_ns = 2 * (expected.half_width() + found.half_width());
    return std::abs(own_ns) <= hidden_max_ns ? own_ns : 0;
  }

  std::optional<ClockSnapshot> last_;  // the latest one that had a bound
  Nanoseconds own_ns_ = 0;             // the source's count at that time
  Nanoseconds sum_ns_ = 0;
  bool is_ahead_of_source_ = false;
};

}  // namespace driftlock
