// DiskWatch: whether this node's disk keeps the lease horizon ahead of its clients. No lease is
// given past the horizon on disk, so a disk that hangs or fails ends all leases one term later. The
// node must hand its slots over before that. Owned by the ClusterNode.
#pragma once

#include <algorithm>
#include <utility>

#include "src/base/time.hpp"

namespace driftlock::cluster {

inline constexpr const char* kDiskIsBehindText =
    "the disk of node.state_directory hangs or fails, so leases cannot be extended: this node "
    "hands "
    "its slots over";

class DiskWatch {
 public:
  explicit DiskWatch(Nanoseconds term_ns) : term_ns_(term_ns) {}

  // Time is counted turn by turn, so that a pause of the whole process or a step of the clock
  // counts as one turn.
  void turn(Nanoseconds disk_horizon_ns, const ClockReading& now) {
    if (now.state == ClockState::kLost) return;  // no horizon is written
    const Nanoseconds before_ns = std::exchange(turned_ns_, now.tai.middle());
    const bool lags = disk_horizon_ns < saturating_add(now.tai.latest, term_ns_);
    if (lags == is_behind_) {
      differs_for_ns_ = 0;
      return;
    }
    differs_for_ns_ += std::clamp<Nanoseconds>(saturating_add(turned_ns_, -before_ns), 0, kTurnNs);
    if (differs_for_ns_ < (lags ? std::min(kPatienceNs, term_ns_ / 4) : kRecoveryNs)) return;
    is_behind_ = lags;
    differs_for_ns_ = 0;
  }
  [[nodiscard]] bool is_behind() const { return is_behind_; }

 private:
  static constexpr Nanoseconds kTurnNs = 25 * kMillisecond;
  static constexpr Nanoseconds kPatienceNs = 500 * kMillisecond;
  // Longer than between two writes of the horizon, so that a slow disk does not come and go.
  static constexpr Nanoseconds kRecoveryNs = 6 * kSecond;

  Nanoseconds term_ns_;
  Nanoseconds turned_ns_ = 0;
  Nanoseconds differs_for_ns_ = 0;
  bool is_behind_ = false;
};

}  // namespace driftlock::cluster
