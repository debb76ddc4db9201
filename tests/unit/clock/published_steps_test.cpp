// The count of steps follows the published bound, whatever the node's own source does.
#include "src/clock/published_steps.hpp"

#include <gtest/gtest.h>

namespace driftlock {
namespace published_steps_test {

class Steps : public testing::Test {
 protected:
  // Both times are relative to the true one. The source has counted its own steps.
  double count_s(Nanoseconds own_ns, Interval published_ns) {
    now_ns_ += 100 * kMillisecond;
    ClockSnapshot own = snapshot(near(own_ns));
    own.jumped_ahead_ns = own_ns;
    ClockSnapshot published = snapshot(published_ns);
    steps_.count(own, published);
    return static_cast<double>(published.jumped_ahead_ns) / 1e9;
  }
  static Interval near(Nanoseconds off_ns) { return Interval::around(off_ns, kMillisecond); }

 private:
  [[nodiscard]] ClockSnapshot snapshot(Interval off_ns) const {
    return {.anchor_ticks = static_cast<std::uint64_t>(now_ns_),
            .hard_earliest_ns = now_ns_ + off_ns.earliest,
            .hard_latest_ns = now_ns_ + off_ns.latest,
            .lost_ns = 250 * kMillisecond,
            .state = ClockState::kSync};
  }

  Nanoseconds now_ns_ = 100'000 * kSecond;
  PublishedSteps steps_;
};

TEST_F(Steps, CountOnceWhetherTheSourceStepsFirstOrLast) {
  constexpr Nanoseconds kStepNs = 900 * kSecond;
  EXPECT_EQ(count_s(0, near(0)), 0.0);
  EXPECT_EQ(count_s(kStepNs, {0, kStepNs}), 0.0);
  EXPECT_EQ(count_s(kStepNs, near(0)), 0.0);
  // Each step errs forward by the bound's width.
  EXPECT_NEAR(count_s(kStepNs, near(kStepNs)), 900.002, 0.001);
  EXPECT_NEAR(count_s(kStepNs, near(0)), 0.004, 0.001);
  EXPECT_NEAR(count_s(0, near(0)), 0.004, 0.001);
}

// The thread stands still between its first sample and the comparison, or within the comparison.
TEST(StepsBeforeTheStart, NoPauseCountsAsAStepBack) {
  constexpr Nanoseconds kSampledNs = 100'000 * kSecond;
  for (const Nanoseconds step_ns : {-900 * kSecond, Nanoseconds{0}, 900 * kSecond}) {
    for (Nanoseconds pause_ns = kMicrosecond; pause_ns <= 10 * kSecond; pause_ns *= 10) {
      for (const Nanoseconds within_ns : {Nanoseconds{0}, pause_ns}) {
        const Nanoseconds now_ns = kSampledNs + pause_ns;
        PublishedSteps steps;
        steps.continue_from([&] { return Interval::around(now_ns, kMicrosecond); },
                            [&] { return static_cast<std::uint64_t>(now_ns + within_ns); });
        ClockSnapshot sampled{.anchor_ticks = kSampledNs,
                              .hard_earliest_ns = kSampledNs + step_ns - kMicrosecond,
                              .hard_latest_ns = kSampledNs + step_ns + kMicrosecond,
                              .lost_ns = 250 * kMillisecond,
                              .state = ClockState::kSync};
        steps.count(ClockSnapshot(sampled), sampled);
        EXPECT_GE(sampled.jumped_ahead_ns, step_ns) << pause_ns;
        EXPECT_LE(sampled.jumped_ahead_ns, step_ns + within_ns + 3 * kMicrosecond) << pause_ns;
      }
    }
  }
}

TEST_F(Steps, ASmallOneCountsAlthoughTheBoundHasCoveredIt) {
  constexpr Nanoseconds kStepNs = 200 * kMillisecond;
  EXPECT_EQ(count_s(0, {-kMillisecond, kStepNs}), 0.0);
  EXPECT_NEAR(count_s(kStepNs, near(kStepNs)), 0.2, 0.001);
  EXPECT_NEAR(count_s(kStepNs, {kStepNs - kMillisecond, 2 * kStepNs}), 0.2, 0.001);
  EXPECT_NEAR(count_s(kStepNs, near(2 * kStepNs)), 0.402, 0.001) << "the peers have stepped";
}

TEST_F(Steps, AMoveByWayOfAWideBoundCounts) {
  constexpr Nanoseconds kStepNs = 200 * kMillisecond;
  EXPECT_EQ(count_s(0, near(0)), 0.0);
  EXPECT_EQ(count_s(kStepNs, near(0)), 0.0) << "the node goes by its peers";
  EXPECT_EQ(count_s(kStepNs, {-kMillisecond, kStepNs + kMillisecond}), 0.0);
  EXPECT_NEAR(count_s(kStepNs, near(kStepNs)), 0.202, 0.001);
  EXPECT_NEAR(count_s(kStepNs, {-kMillisecond, kStepNs + kMillisecond}), 0.202, 0.001);
  EXPECT_NEAR(count_s(kStepNs, near(0)), 0.004, 0.001);
}

TEST_F(Steps, ASourceThatReturnsToItsPeersIsNoStep) {
  constexpr Nanoseconds kStepNs = 200 * kMillisecond;
  EXPECT_EQ(count_s(0, near(0)), 0.0);
  EXPECT_EQ(count_s(kStepNs, near(0)), 0.0) << "the node goes by its peers";
  EXPECT_EQ(count_s(kStepNs, {-kMillisecond, kStepNs + kMillisecond}), 0.0);
  EXPECT_EQ(count_s(0, {-kMillisecond, kStepNs + kMillisecond}), 0.0);
  EXPECT_EQ(count_s(0, near(0)), 0.0);
}

}  // namespace published_steps_test
}  // namespace driftlock
