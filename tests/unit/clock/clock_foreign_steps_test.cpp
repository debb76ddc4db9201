#include <gtest/gtest.h>

#include "hw/clock/foreign_steps.hpp"

namespace driftlock {
namespace clock_foreign_steps_test {

Interval booted(Nanoseconds ms) {
  return Interval::around(ms * kMillisecond, kMicrosecond);
}

TEST(ForeignSteps, CountUntilTheKeeperHasMeasuredOftenEnough) {
  ForeignSteps steps(2);
  EXPECT_EQ(steps.update(booted(0), 1e-5, 0.0), 0);
  EXPECT_EQ(steps.update(booted(150), 1e-5, 0.0), 150 * kMillisecond);
  EXPECT_EQ(steps.update(booted(150), 1e-5, 0.0), 150 * kMillisecond);
  EXPECT_EQ(steps.update(booted(150), 0.15, -0.15), 150 * kMillisecond);
  EXPECT_EQ(steps.update(booted(150), 0.01, 0.0), 0);
}

TEST(ForeignSteps, TheKeepersOwnAndLeapSecondsAreNone) {
  ForeignSteps steps(8);
  EXPECT_EQ(steps.update(booted(0), 1e-5, 0.0), 0);
  EXPECT_EQ(steps.update(booted(-3000), 3.0, 0.0), 0);
  EXPECT_EQ(steps.update(booted(-3000), 1e-5, 0.2), 0);
  EXPECT_EQ(steps.update(booted(-2800), 1e-5, 0.0), 0);
  EXPECT_EQ(steps.update(booted(-3800), 1e-5, 0.0), 0);
}

}  // namespace clock_foreign_steps_test
}  // namespace driftlock
