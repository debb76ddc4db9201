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

#include "src/base/after_uptime.hpp"
#include "src/clock/snapshot.hpp"

namespace driftlock {

class PublishedSteps {
 public:
  // Also counts a step from before the first snapshot. `expected` tells what the clock would show
  // now without one. `ticks` reads the counter; without it, "now" is the snapshot's anchor.
  void continue_from(std::function<Interval()> expected,
                     std::function<std::uint64_t()> ticks = nullptr) {
    expected_ = std::move(expected);
    ticks_ = std::move(ticks);
  }
  // Sets `published.jumped_ahead_ns`. `own` is the same snapshot before its adjustment.
  void count(const ClockSnapshot& own, ClockSnapshot& published) {
    const ClockReading now = read_clock(published, published.anchor_ticks);
    if (now.state != ClockState::kLost) {
      const Nanoseconds own_ns = own.jumped_ahead_ns - std::exchange(own_ns_, own.jumped_ahead_ns);
      if (const auto expected = std::exchange(expected_, nullptr)) {
        count_before_first(expected(), published);
      } else if (!seen_) {
        sum_ns_ += own_ns;
      } else {
        count_since(*seen_, published.anchor_ticks, now.tai, own_ns);
      }
      published.jumped_ahead_ns = sum_ns_;
      remember(published, now.tai);
    }
    published.jumped_ahead_ns = sum_ns_;
  }
  // The tick counter was disrupted, so earlier snapshots say nothing about the present.
  void forget() { seen_.reset(); }

 private:
  // Snapshots with a bound, since the last gap. A bound can move without a gap to the last one: it
  // widens at one end, and later narrows at the other. So the tightest ends are kept too.
  struct Seen {
    ClockSnapshot last;
    ClockSnapshot best_earliest;
    ClockSnapshot best_latest;
  };

  // What `then` says of the time at `ticks`, with the steps that were counted since.
  [[nodiscard]] Interval carried(const ClockSnapshot& then, std::uint64_t ticks) const {
    const Interval time = read_clock(then, ticks).tai;
    const Nanoseconds by_ns = sum_ns_ - then.jumped_ahead_ns;
    return {saturating_add(time.earliest, by_ns), saturating_add(time.latest, by_ns)};
  }

  [[nodiscard]] Interval best_of(const Seen& seen, std::uint64_t ticks) const {
    return {carried(seen.best_earliest, ticks).earliest, carried(seen.best_latest, ticks).latest};
  }

  // The counter is read after `expected`, or the time since the sample would count as a step back.
  void count_before_first(const Interval& expected, const ClockSnapshot& published) {
    count_gap(expected, read_clock(published, ticks_ ? ticks_() : published.anchor_ticks).tai);
  }

  void count_since(const Seen& seen, std::uint64_t ticks, const Interval& found,
                   Nanoseconds own_ns) {
    // A small step hides in a bound that has covered both times.
    const Interval last = carried(seen.last, ticks);
    const Nanoseconds half_widths_ns = saturating_add(last.half_width(), found.half_width());
    const bool may_hide = found.overlaps(last) && std::abs(own_ns) / 2 <= half_widths_ns;
    // But a source that steps back to the time of the peers moves nothing.
    const Interval before = best_of(seen, ticks);
    const Interval stepped{saturating_add(before.earliest, own_ns),
                           saturating_add(before.latest, own_ns)};
    if (may_hide && (found.overlaps(stepped) || !found.overlaps(before))) sum_ns_ += own_ns;
    count_gap(best_of(seen, ticks), found);
  }

  void count_gap(const Interval& expected, const Interval& found) {
    if (found.overlaps(expected)) return;
    sum_ns_ += found.latest - expected.earliest;
    seen_.reset();
  }

  void remember(const ClockSnapshot& published, const Interval& found) {
    if (!seen_) seen_ = {published, published, published};
    seen_->last = published;
    if (found.earliest >= carried(seen_->best_earliest, published.anchor_ticks).earliest)
      seen_->best_earliest = published;
    if (found.latest <= carried(seen_->best_latest, published.anchor_ticks).latest)
      seen_->best_latest = published;
  }

  std::function<Interval()> expected_;
  std::function<std::uint64_t()> ticks_;
  std::optional<Seen> seen_;
  Nanoseconds own_ns_ = 0;  // the source's count at the last snapshot with a bound
  Nanoseconds sum_ns_ = 0;
};

}  // namespace driftlock
