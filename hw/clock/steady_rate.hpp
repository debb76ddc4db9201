// SteadyRate: whether a clock runs at its usual rate. A keeper that slews a clock by its frequency
// and says nothing of the offset (phc2sys) shows it that way alone. Pure; owned by one thread.
#pragma once

#include <cmath>

#include "src/base/time.hpp"

namespace driftlock {

class SteadyRate {
 public:
  // Of a servo that answers an offset of 1 s with 0.7 s/s (linuxptp's), 100 ppm are 143 us.
  static constexpr double kSlewing_ppb = 100'000.0;
  // No crystal needs more: the clock is slewed, and what came first was not usual.
  static constexpr double kCrystal_ppb = 500'000.0;
  // A rate kept up for so long is the crystal's.
  static constexpr Nanoseconds kNewUsualNs = 60 * kSecond;

  [[nodiscard]] bool update(double steering_ppb, Nanoseconds now_ns) {
    constexpr double kMemory = 64.0;
    if (std::fabs(steering_ppb) > kCrystal_ppb) return false;
    if (!known_) usual_ppb_ = steering_ppb;
    known_ = true;
    if (std::fabs(steering_ppb - usual_ppb_) <= kSlewing_ppb) {
      usual_ppb_ += (steering_ppb - usual_ppb_) / kMemory;
      off_since_ns_ = 0;
      return true;
    }
    if (off_since_ns_ == 0) off_since_ns_ = now_ns;
    if (now_ns - off_since_ns_ > kNewUsualNs) known_ = false;
    return false;
  }

 private:
  bool known_ = false;
  double usual_ppb_ = 0.0;
  Nanoseconds off_since_ns_ = 0;
};

}  // namespace driftlock
