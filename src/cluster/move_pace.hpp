// MovePace: how many slots the next hand-over takes, and when it may begin. A moved lock keeps the
// lease that it had until its client reclaims it, and a session reclaims only a few hundred locks
// in a round trip. So if a session has more, a hand-over is as large as its client has shown it can
// manage, and the next one waits for its reclaims. Pure; owned by the ClusterNode.
#pragma once

#include <cstdint>
#include <optional>

#include "src/base/instants.hpp"

namespace driftlock::cluster {

class MovePace {
 public:
  // A session reclaims this many locks at once, so they need no pacing.
  static constexpr std::uint64_t kAtOnce = 255;

  struct Size {
    std::uint64_t slots = 0;
    std::uint64_t holds = 0;
    std::uint64_t of_one_session = 0;  // the most holds that any session has
  };

  explicit MovePace(Duration term) : term_(term) {}

  // `all`: the giver's slots and holds.
  [[nodiscard]] std::uint64_t slots_max(const Size& all, SteadyInstant now) const;
  // The holders of a hand-over are sent now.
  void begin(const Size& size, SteadyInstant now);
  // The receiver's count of all its reclaims so far.
  void hear(std::uint64_t reclaims, SteadyInstant now);
  // Whether the last hand-over's clients are still reclaiming.
  [[nodiscard]] bool waits(SteadyInstant now) const;

 private:
  static constexpr std::uint64_t kFirstHolds = 2 * kAtOnce;

  [[nodiscard]] bool is_recent(SteadyInstant now) const { return now < progress_at_ + term_ * 2; }

  const Duration term_;
  Size last_;
  std::uint64_t holds_max_ = kFirstHolds;  // of one session, in the next hand-over
  std::optional<std::uint64_t> reclaims_before_;
  std::uint64_t reclaimed_ = 0;
  SteadyInstant began_at_;
  SteadyInstant progress_at_;
};

}  // namespace driftlock::cluster
