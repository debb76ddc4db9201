#include "src/lock/failover/lease_horizon.hpp"

#include <gtest/gtest.h>

#include "src/lock/failover/horizon_plan.hpp"

namespace driftlock::test {
namespace lease_horizon_test {

TEST(LeaseHorizon, ALongerLeaseCountsInItsSlot) {
  LeaseHorizon horizon(100);
  horizon.raise(5, 300);
  horizon.raise(5, 200);
  horizon.raise(6, 90);
  EXPECT_EQ(horizon.of(5), 300);
  EXPECT_EQ(horizon.of(6), 100);
  EXPECT_EQ(horizon.last(), 300);
  horizon.raise_all(400);
  EXPECT_EQ(horizon.of(5), 400);
  EXPECT_TRUE(horizon.longer().empty());
}

TEST(LeaseHorizon, WhereTooManyAreLongerTheLastCountsForAll) {
  LeaseHorizon horizon(100);
  for (std::uint16_t slot = 0; slot < LeaseHorizon::kSlotsMax; ++slot)
    horizon.raise(slot, 200 + slot);
  EXPECT_EQ(horizon.of_all(), 100);
  horizon.raise(1000, 150);
  for (std::uint16_t slot = 0; slot < LeaseHorizon::kSlotsMax; ++slot) {
    EXPECT_GE(horizon.of(slot), 200 + slot);
  }
  EXPECT_GE(horizon.of(1000), 150);
}

TEST(LeaseHorizon, OneCoversAnotherWhereItIsAsLateInEverySlot) {
  LeaseHorizon some(100);
  some.raise(5, 300);
  LeaseHorizon other(200);
  EXPECT_FALSE(some.covers(other));
  EXPECT_FALSE(other.covers(some));
  const LeaseHorizon least = some.capped_by(other);
  EXPECT_EQ(least.of(5), 200);
  EXPECT_EQ(least.of(6), 100);
  other.raise(some);
  EXPECT_TRUE(other.covers(some));
  EXPECT_TRUE(other.covers(least));
}

class HorizonPlanTest : public testing::Test {
 protected:
  static constexpr HorizonPlan::Steps kSteps{.ahead_ns = 40, .least_ns = 10, .worth_ns = 30};

  // As the thread does; returns what it wrote, if anything.
  std::optional<LeaseHorizon> turn(HorizonPlan& plan, const LeaseHorizon& needed) {
    const auto due = plan.look(needed, ++surveys_);
    if (due) plan.written(*due);
    EXPECT_TRUE(plan.on_disk().covers(plan.promised()));
    return due;
  }
  std::uint64_t surveys_ = 0;
};

TEST_F(HorizonPlanTest, TheDiskIsAheadOfWhatIsNeeded) {
  HorizonPlan plan(kSteps, LeaseHorizon(), true);
  EXPECT_EQ(turn(plan, LeaseHorizon(100)), LeaseHorizon(140));
  EXPECT_EQ(turn(plan, LeaseHorizon(130)), std::nullopt);
  EXPECT_EQ(turn(plan, LeaseHorizon(131)), LeaseHorizon(171));
}

TEST_F(HorizonPlanTest, ALongLeaseThatIsGivenUpLeavesTheDiskOnceTheEnginesHaveLooked) {
  HorizonPlan plan(kSteps, LeaseHorizon(), true);
  LeaseHorizon needed(100);
  needed.raise(7, 9000);
  ASSERT_TRUE(turn(plan, needed));
  EXPECT_EQ(plan.promised().of(7), 9040);
  EXPECT_EQ(turn(plan, LeaseHorizon(100)), std::nullopt);
  EXPECT_EQ(plan.promised().of(7), 140);  // promised no more, and still on the disk
  EXPECT_EQ(plan.on_disk().of(7), 9040);
  EXPECT_EQ(turn(plan, LeaseHorizon(100)), std::nullopt);
  EXPECT_EQ(turn(plan, LeaseHorizon(100)), LeaseHorizon(140));
}

TEST_F(HorizonPlanTest, WhatSomebodyStillNeedsStays) {
  HorizonPlan plan(kSteps, LeaseHorizon(), true);
  LeaseHorizon needed(100);
  needed.raise(7, 9000);
  ASSERT_TRUE(turn(plan, needed));
  EXPECT_EQ(turn(plan, LeaseHorizon(100)), std::nullopt);
  for (int i = 0; i < 4; ++i) EXPECT_EQ(turn(plan, needed), std::nullopt);
  EXPECT_EQ(plan.promised().of(7), 9040);
}

TEST_F(HorizonPlanTest, AClustersNeverFalls) {
  HorizonPlan plan(kSteps, LeaseHorizon(), false);
  ASSERT_TRUE(turn(plan, LeaseHorizon(9000)));
  for (int i = 0; i < 4; ++i) EXPECT_EQ(turn(plan, LeaseHorizon(100)), std::nullopt);
  EXPECT_EQ(plan.promised().of_all(), 9040);
}

TEST(HorizonPlan, RestartsDoNotAddUpTheirMargins) {
  const LeaseHorizon before(100 * kSecond);
  HorizonPlan plan({.ahead_ns = 4 * kSecond, .least_ns = kSecond, .worth_ns = 3 * kSecond}, before,
                   true);
  EXPECT_FALSE(plan.look(before, 1));
  EXPECT_EQ(plan.look(before.later_by(1), 2), before.later_by(4 * kSecond + 1));
}

TEST(HorizonPlan, AStepAheadForgetsNoLongLease) {
  HorizonPlan plan({.ahead_ns = 4 * kSecond, .least_ns = kSecond, .worth_ns = 3 * kSecond}, {},
                   true);
  plan.follow_clock(0, 1);
  plan.written(LeaseHorizon(64 * kSecond));
  EXPECT_FALSE(plan.awaits_survey(1));
  plan.follow_clock(100 * kSecond, 1);
  EXPECT_TRUE(plan.awaits_survey(2));
  EXPECT_FALSE(plan.look(LeaseHorizon(105 * kSecond), 2)) << "that survey began before the step";
  EXPECT_EQ(plan.look(LeaseHorizon(160 * kSecond), 3), LeaseHorizon(164 * kSecond));
}

TEST(HorizonPlan, AStepBackGainsNoTime) {
  HorizonPlan plan({.ahead_ns = 4 * kSecond, .least_ns = kSecond, .worth_ns = 3 * kSecond}, {},
                   true);
  plan.follow_clock(0, 1);
  plan.written(LeaseHorizon(100 * kSecond));
  plan.follow_clock(-3 * kSecond, 1);
  EXPECT_EQ(plan.promised(), LeaseHorizon(97 * kSecond));
  EXPECT_FALSE(plan.look(LeaseHorizon(99 * kSecond), 2)) << "that survey began before the step";
  EXPECT_EQ(plan.look(LeaseHorizon(97 * kSecond), 3), LeaseHorizon(101 * kSecond));
}

}  // namespace lease_horizon_test
}  // namespace driftlock::test
