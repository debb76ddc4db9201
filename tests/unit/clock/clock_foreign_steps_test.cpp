#include <gtest/gtest.h>

#include "hw/clock/foreign_steps.hpp"

namespace driftlock {
namespace clock_foreign_steps_test {

constexpr Nanoseconds kAfterLeapNs = (1'483'228'800 + 37) * kSecond;  // 1 January 2017, in TAI

Interval booted(Nanoseconds ms) {
  return Interval::around(ms * kMillisecond, kMicrosecond);
}

TEST(ForeignSteps, CountUntilTheKeeperHasMeasuredOftenEnough) {
  ForeignSteps steps(2);
  EXPECT_EQ(steps.update(booted(0), kAfterLeapNs, 1e-5, 0.0), 0);
  EXPECT_EQ(steps.update(booted(150), kAfterLeapNs, 1e-5, 0.0), 150 * kMillisecond);
  EXPECT_EQ(steps.update(booted(150), kAfterLeapNs, 1e-5, 0.0), 150 * kMillisecond);
  EXPECT_EQ(steps.update(booted(150), kAfterLeapNs, 0.15, -0.15), 150 * kMillisecond);
  EXPECT_EQ(steps.update(booted(150), kAfterLeapNs, 0.01, 0.0), 0);
}

TEST(ForeignSteps, TheKeepersOwnAndLeapSecondsAreNone) {
  ForeignSteps steps(8);
  EXPECT_EQ(steps.update(booted(0), kAfterLeapNs, 1e-5, 0.0), 0);
  EXPECT_EQ(steps.update(booted(-3000), kAfterLeapNs, 3.0, 0.0), 0);
  EXPECT_EQ(steps.update(booted(-3000), kAfterLeapNs, 1e-5, 0.2), 0);
  EXPECT_EQ(steps.update(booted(-2800), kAfterLeapNs, 1e-5, 0.0), 0);
  EXPECT_EQ(steps.update(booted(-3800), kAfterLeapNs, 1e-5, 0.0), 0);
}

TEST(ForeignSteps, ASecondAtAnotherTimeIsNoLeapSecond) {
  for (const Nanoseconds later_s : {-60, 600, 86'400}) {
    ForeignSteps steps(8);
    const Nanoseconds tai_ns = kAfterLeapNs + later_s * kSecond;
    EXPECT_EQ(steps.update(booted(0), tai_ns, 1e-5, 0.0), 0);
    EXPECT_EQ(steps.update(booted(-1000), tai_ns, 1e-5, 0.0), kSecond) << later_s;
  }
}

}  // namespace clock_foreign_steps_test
}  // namespace driftlock
