#include "src/cluster/move_pace.hpp"

#include <gtest/gtest.h>

#include <chrono>

namespace driftlock::cluster {
namespace move_pace_test {

using namespace std::chrono_literals;

struct Drain {
  Duration took{};
  Duration longest_reclaim{};  // from a hand-over to its last reclaim
  int hand_overs = 0;
};

// 340 slots move. Each session learns of a move in five round trips, and then reclaims 255 locks in
// each.
Drain drain(std::uint64_t sessions, std::uint64_t holds_each, Duration round_trip,
            bool answers = true) {
  MovePace pace(5s);
  Drain drain;
  const SteadyInstant start{1000 * kSecond};
  SteadyInstant now = start;
  std::uint64_t reclaims = 77;
  for (std::uint64_t left = 340; left != 0; ++drain.hand_overs) {
    const std::uint64_t slots =
        std::min({left, std::uint64_t{128},
                  pace.slots_max({left, sessions * holds_each * left / 340}, now)});
    std::uint64_t holds = holds_each * slots / 340;
    left -= slots;
    pace.begin({slots, sessions * holds, holds}, now);
    drain.longest_reclaim =
        std::max(drain.longest_reclaim, round_trip * static_cast<int>(5 + holds / 255));
    for (int trip = 0; pace.hear(reclaims, now), pace.waits(now); ++trip) {
      now = now + round_trip;
      const std::uint64_t batch = trip < 5 || !answers ? 0 : std::min<std::uint64_t>(holds, 255);
      holds -= batch;
      reclaims += sessions * batch;
    }
  }
  drain.took = now - start;
  return drain;
}

TEST(MovePace, ADistantClientReclaimsEachHandOverWithinItsLease) {
  for (const Duration round_trip : {20ms, 160ms, 400ms}) {
    for (const std::uint64_t holds : {2'000, 20'000, 100'000})
      EXPECT_LT(drain(1, holds, round_trip).longest_reclaim, 3300ms)
          << holds << " " << round_trip.count();
  }
}

TEST(MovePace, ANearClientSoonGetsLargeHandOvers) {
  EXPECT_LE(drain(1, 333'000, 200us).hand_overs, 8);
}

TEST(MovePace, ManySmallSessionsAreNotWaitedFor) {
  const Drain many = drain(3000, 100, 160ms, false);
  EXPECT_EQ(many.took, 0s);
  EXPECT_LE(many.hand_overs, 4);
}

TEST(MovePace, ASilentClientIsWaitedForHalfATermAtATime) {
  const Drain silent = drain(1, 2000, 100ms, false);
  EXPECT_LE(silent.took, silent.hand_overs * 2500ms);
}

}  // namespace move_pace_test
}  // namespace driftlock::cluster
