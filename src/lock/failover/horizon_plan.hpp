// HorizonPlan: decides which lease horizon to write to disk, and which one the engines may use
// meanwhile. The horizon is written ahead of need, and lowered when a long lease ends or its
// session holds nothing. Owned by the writing thread; it does no I/O itself.
//
// Invariant: the engines' horizon is never later than the one on disk. The one on disk is lowered
// only after every engine has scanned its sessions under the lower horizon.
#pragma once

#include <cstdint>
#include <optional>

#include "src/lock/failover/lease_horizon.hpp"

namespace driftlock {

class HorizonPlan {
 public:
  // A horizon less than `least_ns` past the needed one is raised to `ahead_ns` past it. A horizon
  // `worth_ns` later than that target is lowered.
  struct Steps {
    Nanoseconds ahead_ns = 0;
    Nanoseconds least_ns = 0;
    Nanoseconds worth_ns = 0;
  };
  // `falls`: the horizon may be lowered. False in a cluster, whose other nodes rely on it.
  HorizonPlan(const Steps& steps, const LeaseHorizon& on_disk, bool falls)
      : steps_(steps), falls_(falls), disk_(on_disk), promised_(on_disk), inherited_(on_disk) {}

  // At a single node, call before look(), with ClockReading::jumped_ahead_ns. A next incarnation
  // moves the horizon on disk by the clock's steps, so a step back gains no time.
  void follow_clock(Nanoseconds jumped_ns, std::uint64_t surveys);
  [[nodiscard]] Nanoseconds jumped() const { return jumped_ns_; }
  // While this is true, nothing may be written: on_disk() can be too short by the last step.
  [[nodiscard]] bool awaits_survey(std::uint64_t surveys) const { return surveys < followed_by_; }
  // What is to be written now, if anything. `surveys`: how many each engine has made.
  [[nodiscard]] std::optional<LeaseHorizon> look(const LeaseHorizon& needed, std::uint64_t surveys);
  void written(const LeaseHorizon& horizon) {
    disk_ = promised_ = horizon;
    inherited_ = inherited_.capped_by(horizon);
  }
  [[nodiscard]] const LeaseHorizon& on_disk() const { return disk_; }
  // To be told to the engines after each look() and written().
  [[nodiscard]] const LeaseHorizon& promised() const { return promised_; }

 private:
  [[nodiscard]] std::optional<LeaseHorizon> lower(const LeaseHorizon& due,
                                                  const LeaseHorizon& least, std::uint64_t surveys);

  Steps steps_;
  bool falls_;
  LeaseHorizon disk_;
  LeaseHorizon promised_;
  LeaseHorizon inherited_;  // from earlier incarnations; never past disk_
  // The first survey that covers all leases from before the lowering.
  std::optional<std::uint64_t> lowered_by_;
  Nanoseconds jumped_ns_ = kLongAgo;
  std::uint64_t followed_by_ = 0;  // the first survey that began after the last step
};

}  // namespace driftlock
