// LeaderCheck: `lead --check`. A child of the front runs the check, so that it is no part of the
// job and never delays the keeper. The keeper learns whether the check keeps failing.
//
// A check begins in each interval, even if earlier ones still run, and is killed after three
// intervals. The check keeps failing if none has succeeded for three intervals.
#pragma once

#include <sys/types.h>

#include <array>

#include "hw/os/descriptor.hpp"
#include "src/command/run/hold_settings.hpp"
#include "src/command/signals.hpp"

namespace driftlock::cli {

class LeaderCheck {
 public:
  // In the front, before it forks the keeper. Without --check, nothing is ever run.
  explicit LeaderCheck(const HoldSettings& settings);
  [[nodiscard]] bool is_usable() const { return settings_.check.empty() || ends_[0].is_open(); }
  // In the front, after that fork.
  void start(pid_t keeper, const Signals& signals);

  // In the keeper. The checks get the job's variables DRIFTLOCK_*.
  void begin_checks() const;
  // True once in each interval while the check keeps failing. SIGCHLD announces that.
  [[nodiscard]] bool take_failure() const;

 private:
  const HoldSettings& settings_;
  std::array<Descriptor, 2> ends_;  // of the keeper, and of the checker
};

}  // namespace driftlock::cli
