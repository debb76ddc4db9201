// SteadyRate: whether a clock runs at its usual rate. That is the only sign of an offset if the
// keeper slews the clock and reports nothing (phc2sys). Pure; owned by one thread.
#pragma once

#include <cmath>
#include <optional>
#include <utility>

#include "src/base/time.hpp"

namespace driftlock {

class SteadyRate {
 public:
  // linuxptp's servo answers an offset of 1 s with 0.7 s/s, so 100 ppm means 143 us.
  static constexpr double kSlewing_ppb = 100'000.0;
  // No crystal needs a larger correction. Above it the clock is being slewed, even at the first
  // reading.
  static constexpr double kCrystal_ppb = 500'000.0;
  // A rate that lasts this long becomes the usual one.
  static constexpr Nanoseconds kNewUsualNs = 60 * kSecond;
  // A servo that overshoots has the usual rate for one update, with the clock still off.
  static constexpr Nanoseconds kSettlingNs = 3 * kSecond;

  // `idle_ns`: the time since the keeper's last update. A keeper that has stopped settles nothing.
  [[nodiscard]] bool update(double steering_ppb, Nanoseconds now_ns, Nanoseconds idle_ns = 0) {
    const bool is_unseen = follows_pause(now_ns);
    if (!is_usual(steering_ppb, now_ns) || is_unseen) settled_at_ns_ = now_ns + kSettlingNs;
    if (settled_at_ns_ && now_ns - idle_ns >= *settled_at_ns_) settled_at_ns_.reset();
    return !settled_at_ns_;
  }

 private:
  // While the node was paused, the keeper may have slewed the clock.
  [[nodiscard]] bool follows_pause(Nanoseconds now_ns) {
    const Nanoseconds gap_ns = now_ns - std::exchange(seen_ns_, now_ns).value_or(now_ns);
    const Nanoseconds before_ns = std::exchange(gap_ns_, gap_ns);
    return before_ns != 0 && gap_ns > kSecond && gap_ns > 4 * before_ns;
  }

  [[nodiscard]] bool is_usual(double steering_ppb, Nanoseconds now_ns) {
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

  std::optional<Nanoseconds> settled_at_ns_;  // none: it has settled
  std::optional<Nanoseconds> seen_ns_;
  Nanoseconds gap_ns_ = 0;  // between the last two readings
  bool known_ = false;
  double usual_ppb_ = 0.0;
  Nanoseconds off_since_ns_ = 0;
};

}  // namespace driftlock
