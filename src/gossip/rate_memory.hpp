// RateMemory: the range of TAI's rate against the local oscillator, as learned before any
// suspicion. Owned by the gossip thread. Invariant: a runaway source cannot displace the stored
// range for kSpanNs, or at all while it is suspect. So the peers' statements are aged by a rate
// that is independent of the suspect clock.
#pragma once

#include <algorithm>

#include "src/base/time.hpp"
#include "src/gossip/gossip.hpp"

namespace driftlock {

class RateMemory {
 public:
  static constexpr Nanoseconds kSpanNs = 2 * kSecond;

  // `calm`: the clock is not suspected. Returns the range that holds all that is remembered.
  LocalRate learn(const LocalRate& rate, bool calm, Nanoseconds local_ns) {
    if (!begun_) older_ = newer_ = rate;
    if (!begun_ || (calm && local_ns - turned_ns_ >= kSpanNs)) {
      older_ = newer_;
      newer_ = rate;
      turned_ns_ = local_ns;
      begun_ = true;
    }
    return {std::min({rate.least, newer_.least, older_.least}),
            std::max({rate.most, newer_.most, older_.most})};
  }

 private:
  bool begun_ = false;
  LocalRate older_;
  LocalRate newer_;
  Nanoseconds turned_ns_ = 0;
};

}  // namespace driftlock
