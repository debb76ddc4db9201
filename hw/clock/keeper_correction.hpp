// KeeperCorrection: by how much a keeper that states no error has last moved a synchronized clock.
// systemd-timesyncd believes a single exchange, so a correction may be the error of that exchange.
// Pure; owned by a clock source.
#pragma once

#include <cstdlib>
#include <optional>

#include "hw/clock/system_clock_source.hpp"

namespace driftlock {

class KeeperCorrection {
 public:
  // `boot_time_ns`: when the machine started, by the system clock. Only a step moves it.
  void update(const KernelClockState& state, Nanoseconds boot_time_ns) {
    const Reading now{state.max_error_ns, boot_time_ns + state.slewing_ns};
    if (!state.synchronized || !last_) {
      size_ns_ = 0;
    } else if (now.max_error_ns < last_->max_error_ns) {  // the keeper has written
      const Nanoseconds moved_ns = std::abs(now.aim_ns - last_->aim_ns);
      size_ns_ = moved_ns <= kExchangeErrorMaxNs ? moved_ns : 0;
    }
    last_ = state.synchronized ? std::optional(now) : std::nullopt;
  }
  [[nodiscard]] Nanoseconds size_ns() const { return size_ns_; }

 private:
  // Half of the 10 s for which systemd-timesyncd waits for an answer.
  static constexpr Nanoseconds kExchangeErrorMaxNs = 5 * kSecond;

  struct Reading {
    Nanoseconds max_error_ns = 0;
    Nanoseconds aim_ns = 0;  // the boot time, plus the slew that remains
  };

  std::optional<Reading> last_;
  Nanoseconds size_ns_ = 0;
};

}  // namespace driftlock
