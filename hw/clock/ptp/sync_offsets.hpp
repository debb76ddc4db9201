// SyncOffsets: how far off a clock under ptp4l may be, by the offsets of its last Syncs. A single
// one may be too small by the time that its Sync was held up. Pure; owned by one thread.
#pragma once

#include <algorithm>
#include <array>
#include <cmath>

#include "src/base/time.hpp"

namespace driftlock {

class SyncOffsets {
 public:
  static constexpr std::size_t kKept = 8;

  // Call once per Sync, however often ptp4l reports it.
  void add(double offset_ns) { offsets_ns_[next_++ % kKept] = offset_ns; }

  // The clock drifts while no Sync comes, so the offsets from before say nothing about it.
  void interrupt() { fresh_from_ = next_ + kKept; }
  // False from interrupt() until all kept offsets are newer.
  [[nodiscard]] bool are_fresh() const { return next_ >= fresh_from_; }

  // The servo corrects up to the largest of them in one interval, and keeps that rate until the
  // next Sync comes.
  [[nodiscard]] double worst_ns(Nanoseconds since_sync_ns, double interval_ns) const {
    const double intervals = static_cast<double>(since_sync_ns) / interval_ns;
    return largest_ns() * std::max(intervals, 1.0);
  }

  // If ptp4l only measures, add() gets the changes of its offset. The delay of Syncs may rise in
  // several steps before ptp4l's filtered path delay follows, so those changes count together.
  // Returns how much that adds to worst_ns().
  [[nodiscard]] double accumulated_ns() const {
    double sum_ns = 0.0;
    double most_ns = 0.0;
    for (std::size_t age = 1; age <= kKept; ++age) {
      sum_ns += offsets_ns_[(next_ + kKept - age) % kKept];
      most_ns = std::max(most_ns, std::fabs(sum_ns));
    }
    return std::max(most_ns - largest_ns(), 0.0);
  }

 private:
  [[nodiscard]] double largest_ns() const {
    const auto [least, most] = std::ranges::minmax(offsets_ns_);
    return std::max(-least, most);
  }

  std::array<double, kKept> offsets_ns_{};
  std::size_t next_ = 0;
  std::size_t fresh_from_ = 0;
};

}  // namespace driftlock
