// UnevenSteering: what to add to ptp4l's error if the kernel's clock is steered at a changing rate,
// as by a second time daemon. Owned by Ptp4lSource.
//
// ptp4l takes the clock's rate for right between a Sync and the next delay request. A wrong rate
// falsifies the path delay by what the clock gains in that time, and a late Sync can hide this.
// If the right rate lies between the slowest and the fastest that were seen, their difference
// bounds the gain. If it does not, the clock drifts steadily, and ptp4l's offsets show that.
#pragma once

#include <algorithm>
#include <deque>
#include <optional>

#include "src/base/time.hpp"

namespace driftlock {

class UnevenSteering {
 public:
  static constexpr std::size_t kSyncsKept = 18;  // ptp4l's 10 path delays, and then 8 offsets

  // `steered_ns`: the sum of all slews and steps of the clock.
  void add_sync(Nanoseconds steered_ns) {
    if (steered_ns_) gains_ns_.push_back(steered_ns - *steered_ns_);
    if (gains_ns_.size() > kSyncsKept) gains_ns_.pop_front();
    steered_ns_ = steered_ns;
  }

  [[nodiscard]] Nanoseconds error_ns() const {
    if (gains_ns_.empty()) return 0;
    const auto [least_ns, most_ns] = std::ranges::minmax(gains_ns_);
    return most_ns - least_ns;
  }

 private:
  std::optional<Nanoseconds> steered_ns_;  // at the latest Sync
  std::deque<Nanoseconds> gains_ns_;       // from each Sync to the next
};

}  // namespace driftlock
