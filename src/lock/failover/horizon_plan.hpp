// HorizonPlan: which lease horizon belongs on the disk, and which the engines may promise up to
// meanwhile. It is laid down ahead of what is needed, and lowered again when a long lease is over
// or its holder has nothing any more. Owned by the thread that writes; it does not write itself.
//
// Invariant: what engines may promise is never later than what is on the disk, and the disk says
// less only after every engine has looked through its sessions since it was told to promise less.
#pragma once

#include <cstdint>
#include <optional>

#include "src/lock/failover/lease_horizon.hpp"

namespace driftlock {

class HorizonPlan {
 public:
  // One that has less than `least_ns` left of what is needed is laid down `ahead_ns` past that, and
  // one that is `worth_ns` later than that is lowered.
  struct Steps {
    Nanoseconds ahead_ns = 0;
    Nanoseconds least_ns = 0;
    Nanoseconds worth_ns = 0;
  };
  // falls: not in a cluster, where others go by what they were told.
  HorizonPlan(const Steps& steps, const LeaseHorizon& on_disk, bool falls)
      : steps_(steps), falls_(falls), disk_(on_disk), promised_(on_disk), inherited_(on_disk) {}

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
  LeaseHorizon inherited_;                   // from earlier incarnations; never past disk_
  std::optional<std::uint64_t> lowered_by_;  // the survey that tells what was promised before
};

}  // namespace driftlock
