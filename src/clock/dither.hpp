// Dither: noise for readings that repeat. A source of coarse resolution (whole nanoseconds of a
// good clock, microseconds of a poor one) repeats its value, so the filters learn zero noise and
// reject the first change. Uniform noise of half a unit either way models the quantization error.
// Pure; owned by the estimator. Invariant: readings that do not repeat pass unchanged.
#pragma once

#include <algorithm>
#include <cmath>
#include <cstdint>

namespace driftlock {

class Dither {
 public:
  // A reading as the filters should see it.
  [[nodiscard]] double apply(double offset_ns) {
    const double change = std::fabs(offset_ns - latest_ns_);
    const bool repeated = known_ && change < kSame_ns;
    if (known_) repeats_ += ((repeated ? 1.0 : 0.0) - repeats_) / kMemory;
    if (known_ && !repeated) {
      // The unit is the smallest change seen. It slowly grows back, so old changes are forgotten.
      unit_ns_ = unit_ns_ == 0.0 ? change : std::min(unit_ns_ * kForgetting, change);
    }
    known_ = true;
    latest_ns_ = offset_ns;
    if (repeats_ < kOften) return offset_ns;
    return offset_ns + (next_uniform() - 0.5) * (unit_ns_ == 0.0 ? kUnseenUnit_ns : unit_ns_);
  }

 private:
  static constexpr double kSame_ns = 1e-5;
  static constexpr double kUnseenUnit_ns = 1.0;  // until a reading has changed
  static constexpr double kMemory = 16.0;
  static constexpr double kOften = 0.1;
  static constexpr double kForgetting = 1.01;

  // Marsaglia's xorshift64: deterministic, so that runs can be repeated.
  double next_uniform() {
    state_ ^= state_ << 13;
    state_ ^= state_ >> 7;
    state_ ^= state_ << 17;
    return static_cast<double>(state_ >> 11) * 0x1p-53;
  }

  bool known_ = false;
  double latest_ns_ = 0.0;
  double repeats_ = 0.0;  // share of readings that repeat the one before
  double unit_ns_ = 0.0;  // 0 = nothing has changed yet
  std::uint64_t state_ = 0x9E3779B97F4A7C15;
};

}  // namespace driftlock
