// SilentSlew: how far a keeper that states no error may have slewed the clock since its last write.
// ntpd-rs slews by the clock's frequency. If it dies meanwhile, the kernel goes on with that
// frequency, which may be several times the assumed drift. Pure; owned by a clock source.
#pragma once

#include <algorithm>
#include <cmath>
#include <optional>

#include "hw/clock/system_clock_source.hpp"

namespace driftlock {

class SilentSlew {
 public:
  // `is_written`: the keeper has written the kernel's errors since the previous reading.
  void update(const KernelClockState& state, Nanoseconds now_ns, bool is_written) {
    const double age_s = static_cast<double>(state.max_error_ns) / kKernelGrowth_ppb + 1.0;
    const double gap_s = static_cast<double>(now_ns - read_at_ns_.value_or(now_ns)) * 1e-9;
    const double span_s = read_at_ns_ ? std::min(gap_s, age_s) : age_s;
    read_at_ns_ = now_ns;
    mean_ppb_ += (state.steering_ppb - mean_ppb_) * std::min(gap_s, 1.0) / kMemoryS;
    if (is_written) {
      usual_ppb_ = mean_ppb_;
      size_ns_ = 0.0;
    }
    // The kernel's phase-locked loop ends its slews by itself.
    if (!state.uses_pll) size_ns_ += std::fabs(state.steering_ppb - usual_ppb_) * span_s;
  }
  [[nodiscard]] Nanoseconds size_ns() const { return std::llround(size_ns_); }

 private:
  static constexpr double kKernelGrowth_ppb = 500'000.0;
  // A slew of 10 ms moves the mean by 5 ppm.
  static constexpr double kMemoryS = 2000.0;

  std::optional<Nanoseconds> read_at_ns_;
  double mean_ppb_ = 0.0;   // from 0, since the first readings may be those of a slew
  double usual_ppb_ = 0.0;  // the mean at the last write
  double size_ns_ = 0.0;
};

}  // namespace driftlock
