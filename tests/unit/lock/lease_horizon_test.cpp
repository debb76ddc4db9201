#include "src/lock/failover/lease_horizon.hpp"

#include <gtest/gtest.h>

#include <chrono>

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
  other.raise(some);
  EXPECT_TRUE(other.covers(some));
}

class HorizonPlanTest : public testing::Test {
 protected:
  static constexpr HorizonPlan::Steps kSteps{std::chrono::seconds(4), std::chrono::seconds(1)};

  // As the thread does, at that steady second. Returns the second that it wrote for all slots.
  static std::optional<Nanoseconds> turn(HorizonPlan& plan, Nanoseconds now_s, Nanoseconds needed_s,
                                         Nanoseconds steps_s = 0) {
    const ClockNow now({Interval::around((now_s + steps_s) * kSecond, 0), 0, ClockState::kSync, 0,
                        steps_s * kSecond});
    const auto due = plan.look(now, {needed_s * kSecond}, false);
    if (!due) return std::nullopt;
    plan.written({}, [](SteadyInstant) {});
    return due->of_all() / kSecond;
  }
};

TEST_F(HorizonPlanTest, TheDiskIsAheadOfWhatIsNeeded) {
  HorizonPlan plan(kSteps, {}, {});
  EXPECT_EQ(turn(plan, 95, 100), 104);
  EXPECT_EQ(turn(plan, 98, 103), std::nullopt);
  EXPECT_EQ(turn(plan, 99, 104), 108);
}

// Each write takes `write_s`. Returns for how many seconds the disk lacked the needed horizon.
int seconds_behind(HorizonPlan& plan, Nanoseconds& now_s, Nanoseconds for_s, Nanoseconds write_s) {
  int behind = 0;
  Nanoseconds written_at_s = kNever;
  for (const Nanoseconds end_s = now_s + for_s; now_s < end_s || written_at_s != kNever; ++now_s) {
    const ClockNow now({Interval::around(now_s * kSecond, 0), 0, ClockState::kSync});
    const SteadyInstant needed{(now_s + 5) * kSecond};
    if (written_at_s == kNever && plan.look(now, needed, false)) written_at_s = now_s + write_s;
    if (now_s >= written_at_s) {
      plan.written(Duration(write_s * kSecond), [](SteadyInstant) {});
      written_at_s = kNever;
    }
    behind += plan.usual() < needed ? 1 : 0;
  }
  return behind;
}

TEST_F(HorizonPlanTest, ASlowDiskIsWrittenFurtherAhead) {
  for (const Nanoseconds write_s : {1, 2, 3, 5}) {
    HorizonPlan plan(kSteps, {}, {});
    Nanoseconds now_s = 100;
    seconds_behind(plan, now_s, 20, write_s);
    EXPECT_EQ(seconds_behind(plan, now_s, 300, write_s), 0) << write_s;
  }
}

TEST_F(HorizonPlanTest, AHangRaisesTheHorizonOnlyWithinALimitAndForAWhile) {
  HorizonPlan plan(kSteps, {}, {});
  Nanoseconds now_s = 100;
  seconds_behind(plan, now_s, 1, 600);
  seconds_behind(plan, now_s, 1, 0);
  EXPECT_LE(plan.usual().ns, (now_s + 5 + 18) * kSecond);
  seconds_behind(plan, now_s, 150, 0);
  EXPECT_LE(plan.usual().ns, (now_s + 5 + 4) * kSecond);
}

TEST_F(HorizonPlanTest, TheHorizonForAllSlotsNeverFalls) {
  HorizonPlan plan(kSteps, {}, {});
  ASSERT_EQ(turn(plan, 95, 9000), 9004);
  EXPECT_EQ(turn(plan, 96, 101), std::nullopt);
  EXPECT_EQ(plan.usual().ns, 9004 * kSecond);
}

TEST_F(HorizonPlanTest, RestartsDoNotAddUpTheirMargins) {
  HorizonPlan plan(kSteps, {LeaseHorizon(104 * kSecond)}, {});
  EXPECT_EQ(turn(plan, 96, 101), std::nullopt);
}

TEST_F(HorizonPlanTest, AStepOfTheClockMovesNoHorizon) {
  HorizonPlan plan(kSteps, {}, {});
  ASSERT_EQ(turn(plan, 95, 100), 104);
  EXPECT_EQ(turn(plan, 96, 101, 100), std::nullopt);
  EXPECT_EQ(turn(plan, 99, 104, -3), 108);
}

TEST_F(HorizonPlanTest, LeasesThatWereNotRecordedCountFromTheFirstReading) {
  HorizonPlan plan(kSteps, {LeaseHorizon(104 * kSecond), std::chrono::seconds(60)}, {});
  EXPECT_EQ(turn(plan, 96, 101), 156);
  EXPECT_EQ(turn(plan, 100, 105), 156);
}

}  // namespace lease_horizon_test
}  // namespace driftlock::test
