// TokenBucket: a rate limiter with an average rate and a burst size. Pure: time is an argument.
#pragma once

#include <algorithm>

#include "src/base/time.hpp"

namespace driftlock {

struct TokenBucket {
  Nanoseconds filled_ns = kLongAgo;
  double tokens = 0.0;

  // Takes a token if one is available.
  [[nodiscard]] bool take(Nanoseconds now_ns, double per_second, double burst) {
    if (filled_ns == kLongAgo) {
      tokens = burst;
    } else if (now_ns > filled_ns) {
      tokens = std::min(burst, tokens + static_cast<double>(now_ns - filled_ns) / 1e9 * per_second);
    }
    filled_ns = now_ns;  // the clock may have been set back
    if (tokens < 1.0) return false;
    tokens -= 1.0;
    return true;
  }
};

}  // namespace driftlock
