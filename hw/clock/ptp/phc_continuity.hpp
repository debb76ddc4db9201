// PhcContinuity: whether a PHC has run on undisturbed since ptp4l's last Sync. A driver sets its
// clock anew when it resets the NIC, and ptp4l states the old offset until the next Sync. Pure;
// owned by Ptp4lSource.
#pragma once

#include <cstdlib>
#include <optional>

#include "src/clock/witness.hpp"

namespace driftlock {

class PhcContinuity {
 public:
  // `sync_ns`: names ptp4l's last Sync. `steered_ppb`: the most that ptp4l can steer the clock by.
  void add(const ClockSample& reading, std::int64_t sync_ns, double steered_ppb,
           double ns_per_tick) {
    if (unmeasured_since_ != sync_ns) unmeasured_since_.reset();
    if (last_) {
      const double gap_ns =
          static_cast<double>(reading.ticks_after - last_->ticks_after) * ns_per_tick;
      // Over a long pause, a step cannot be told from the clocks' drift.
      const bool was_paused = gap_ns_ != 0.0 && gap_ns > 1e9 && gap_ns > 4 * gap_ns_;
      const Nanoseconds apart_ns = compare_with_witness(reading, *last_, ns_per_tick).apart_ns;
      if (was_paused || static_cast<double>(apart_ns) > steered_ppb * gap_ns * 1e-9)
        unmeasured_since_ = sync_ns;
      gap_ns_ = gap_ns;
    }
    last_ = reading;
  }
  [[nodiscard]] bool is_measured() const { return !unmeasured_since_; }

 private:
  std::optional<ClockSample> last_;
  double gap_ns_ = 0.0;                           // before the last reading
  std::optional<std::int64_t> unmeasured_since_;  // the last Sync before a step
};

}  // namespace driftlock
