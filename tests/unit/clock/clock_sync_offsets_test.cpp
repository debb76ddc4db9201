#include <gtest/gtest.h>

#include "hw/clock/ptp/delay_doubt.hpp"
#include "hw/clock/ptp/sync_offsets.hpp"
#include "hw/clock/ptp/uneven_steering.hpp"

namespace driftlock {
namespace clock_sync_offsets_test {

TEST(UnevenSteering, ASteadyRateCostsNothingAndASlewCountsWhilePtp4lRemembersIt) {
  UnevenSteering steering;
  Nanoseconds steered_ns = 0;
  const auto sync_after = [&](Nanoseconds gain_ns) { steering.add_sync(steered_ns += gain_ns); };
  for (int i = 0; i < 3; ++i) sync_after(20'000);
  EXPECT_EQ(steering.error_ns(), 0);
  sync_after(-300'000);
  for (std::size_t i = 0; i < UnevenSteering::kSyncsKept; ++i) {
    EXPECT_EQ(steering.error_ns(), 320'000);
    sync_after(20'000);
  }
  EXPECT_EQ(steering.error_ns(), 0);
}

TEST(SyncOffsets, NoneFromBeforeAnOutageCounts) {
  SyncOffsets offsets;
  offsets.add(10.0);
  offsets.interrupt();
  for (std::size_t i = 0; i < SyncOffsets::kKept; ++i) {
    EXPECT_FALSE(offsets.are_fresh());
    offsets.add(10.0);
  }
  EXPECT_TRUE(offsets.are_fresh());
}

// ptp4l with software stamps in the lab, while it settled. The last Sync was held up: the clock was
// still 4 ms off. Then the link was cut.
TEST(SyncOffsets, ASyncThatWasHeldUpDoesNotStandAlone) {
  SyncOffsets offsets;
  for (const double each : {-6'900'922, -5'772'057, -3'598'008, -4'327'701, -987'394})
    offsets.add(each);
  EXPECT_EQ(offsets.worst_ns(0, 1e9), 6'900'922);
}

TEST(SyncOffsets, TheyCountOnceMoreForEachIntervalWithoutASync) {
  SyncOffsets offsets;
  offsets.add(-100);
  EXPECT_EQ(offsets.worst_ns(kSecond, 1e9), 100);
  EXPECT_EQ(offsets.worst_ns(5 * kSecond, 1e9), 500);
  EXPECT_EQ(offsets.worst_ns(kSecond, 1e9 / 8), 800);
}

TEST(SyncOffsets, ChangesInOneDirectionCountTogether) {
  SyncOffsets changes;
  for (const double each : {400, -400, 400, -400}) changes.add(each);
  EXPECT_EQ(changes.accumulated_ns(), 0);
  for (const double each : {300, 300, 300}) changes.add(each);
  EXPECT_EQ(changes.worst_ns(0, 1e9) + changes.accumulated_ns(), 900);
}

TEST(SyncOffsets, OnlyNewSyncsDisplaceOldOnes) {
  SyncOffsets offsets;
  offsets.add(1'000);
  for (std::size_t i = 1; i < SyncOffsets::kKept; ++i) offsets.add(10);
  EXPECT_EQ(offsets.worst_ns(0, 1e9), 1'000);
  offsets.add(10);
  EXPECT_EQ(offsets.worst_ns(0, 1e9), 10);
}

TEST(DelayDoubt, ASyncThatIsHeldUpCountsWhileTheDelayMayBeOlder) {
  DelayDoubt doubt;
  doubt.add_sync(0, 0, 100);
  for (std::size_t i = 1; i < DelayDoubt::kSyncsKept; ++i) {
    doubt.add_sync(700, 100, 100);
    EXPECT_EQ(doubt.held_up_ns(), 700);
  }
  doubt.add_sync(700, 100, 100);
  EXPECT_EQ(doubt.held_up_ns(), 0);
  doubt.add_sync(1000, 100, 100);
  doubt.add_sync(1001 + DelayDoubt::kHeldUpMostNs, 100, 100);
  EXPECT_EQ(doubt.held_up_ns(), 300);
}

}  // namespace clock_sync_offsets_test
}  // namespace driftlock
