// RivalSteering: what to add to ptp4l's error while another daemon also slews the kernel's clock.
// Such a slew falsifies the path delay that ptp4l measures, and a late Sync can hide it. So all
// steering counts for as long as ptp4l's filters remember it. Owned by Ptp4lSource.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <deque>

#include "src/base/time.hpp"

namespace driftlock {

class RivalSteering {
 public:
  static constexpr std::size_t kSyncsKept = 18;  // ptp4l's 10 path delays, and then 8 offsets

  // `steered_ns`: the sum of all slews and steps of the clock. `has_rival`: the kernel has a slew
  // pending, which ptp4l never asks for.
  void add_sync(Nanoseconds steered_ns, bool has_rival) {
    syncs_.push_back({steered_ns, has_rival});
    if (syncs_.size() > kSyncsKept) syncs_.pop_front();
  }

  [[nodiscard]] Nanoseconds error_ns(Nanoseconds steered_ns) const {
    if (std::ranges::none_of(syncs_, &Sync::has_rival)) return 0;
    Nanoseconds most_ns = 0;
    for (const Sync& each : syncs_)
      most_ns = std::max(most_ns, std::abs(steered_ns - each.steered_ns));
    return most_ns;
  }

 private:
  struct Sync {
    Nanoseconds steered_ns = 0;
    bool has_rival = false;
  };
  std::deque<Sync> syncs_;
};

}  // namespace driftlock
