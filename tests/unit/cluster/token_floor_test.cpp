#include "src/cluster/member/token_floor.hpp"

#include <gtest/gtest.h>

namespace driftlock::cluster {
namespace {

class TokenFloorTest : public testing::Test {
 protected:
  static constexpr Nanoseconds kNowNs = 1'800'000'000 * kSecond;
  static constexpr std::uint64_t kClock = token_at({kNowNs});
  static constexpr std::uint32_t kToday = epoch_around(kClock);

  // Gives slot 0 that epoch at that time, and returns the first token.
  std::uint64_t move(std::uint32_t epoch, Nanoseconds now_ns = kNowNs) {
    ClockReading now;
    now.tai = {now_ns, now_ns};
    SlotMap next = map_;
    next.slots[0].epoch = epoch;
    next.first_token = floor_.first_token_for(next, map_, ClockNow(now));
    map_ = next;
    floor_.follow(map_, {now_ns});
    return map_.first_token;
  }

  TokenFloor floor_{Incarnation{}};
  SlotMap map_;
};

TEST_F(TokenFloorTest, ARangeInThePastIsUsedAsItIs) {
  EXPECT_EQ(move(kToday - 1), 0U);
  EXPECT_EQ(floor_.end_at({kNowNs}), first_token_of(kToday));
}

TEST_F(TokenFloorTest, MovesCostNoTimeOfTokens) {
  EXPECT_EQ(move(kToday), first_token_of(kToday));
  for (std::uint32_t moves = 1; moves <= 2000; ++moves) {
    const Nanoseconds now_ns = kNowNs + moves * kSecond / 100;
    ASSERT_EQ(move(kToday + moves, now_ns), token_at({now_ns}));
  }
}

TEST_F(TokenFloorTest, ABoundThatNarrowsLowersNoToken) {
  ASSERT_EQ(move(kToday + 5), kClock);
  map_.first_token = kClock + kSecond / 4;  // another node's map, seen with a wide bound
  floor_.follow(map_, {kNowNs + kSecond});
  EXPECT_GT(move(kToday + 6, kNowNs + kSecond / 10), kClock + kSecond / 4);
}

TEST_F(TokenFloorTest, TokensThatWereGivenUnderAWideBoundCount) {
  ASSERT_EQ(move(kToday + 5), kClock);
  const std::uint64_t given = floor_.pace().end_at({kNowNs + kSecond});
  floor_.note_given(given);
  EXPECT_GE(move(kToday + 6, kNowNs + kSecond / 10), given);
}

TEST_F(TokenFloorTest, AClockThatIsBehindLowersNoToken) {
  ASSERT_EQ(move(kToday + 5), kClock);
  EXPECT_GT(move(kToday + 6, kNowNs - 10 * kSecond), kClock);
  EXPECT_EQ(move(kToday + 7, kNowNs - 3600 * kSecond), 0U);
  EXPECT_EQ(move(kToday + 8), 0U) << "the service is ahead now";
  EXPECT_EQ(move(kToday + 100, kNowNs + 10 * tokens_end_of(0)), kClock + 10 * tokens_end_of(0));
}

TEST_F(TokenFloorTest, AClockThatIsYearsAheadDragsNoTokenAlong) {
  ASSERT_EQ(move(kToday + 5), kClock);
  EXPECT_EQ(move(kToday + 6, kNowNs + Nanoseconds{3650} * 86'400 * kSecond), 0U);
  EXPECT_EQ(floor_.end_at({kNowNs}), tokens_end_of(kToday + 6));
}

TEST_F(TokenFloorTest, TheFormerOwnersRecordCounts) {
  ASSERT_EQ(move(kToday + 5), kClock);
  NodeRecord former;
  former.lease_end_tai_ns = kNowNs;
  former.tokens_end = kClock + 20 * kSecond;
  floor_.outlast(former, {kNowNs});
  EXPECT_EQ(move(kToday + 6), former.tokens_end);
}

}  // namespace
}  // namespace driftlock::cluster
