#include "src/lock/failover/tokens.hpp"

#include <gtest/gtest.h>

#include <set>
#include <utility>

#include "src/lock/tables/far_tokens.hpp"

namespace driftlock {
namespace {

constexpr std::uint64_t kIn2027 = token_at({1'800'000'000 * kSecond});

bool survives_a_double(std::uint64_t token) {
  return static_cast<std::uint64_t>(static_cast<double>(token)) == token;
}

TEST(Tokens, OwnersThatShareAFirstTokenGiveNoTokenTwice) {
  for (const std::uint64_t first : {std::uint64_t{UINT32_MAX - 9}, kIn2027 + 1, 60 * kIn2027}) {
    std::set<std::uint64_t> given;
    for (const std::uint32_t owner : {0U, 1U, 2U}) {
      std::bitset<kSlotCount> lanes;
      for (std::uint32_t slot = owner; slot < (owner == 2 ? 3 : kSlotCount); slot += 3)
        lanes.set(slot);
      TokenCounter counter;
      counter.set_lanes(lanes, first);
      std::uint64_t last = first - 1;
      for (int i = 0; i < 5000; ++i) {
        const std::uint64_t token = counter.next_in_lanes();
        ASSERT_GT(token, std::exchange(last, token));
        ASSERT_TRUE(survives_a_double(token)) << token;
        ASSERT_NE(static_cast<std::uint32_t>(token), UINT32_MAX);
        ASSERT_TRUE(given.insert(token).second) << token;
      }
    }
  }
}

TEST(Tokens, ALowerFirstTokenLowersNothing) {
  TokenCounter counter;
  counter.set_lanes(std::bitset<kSlotCount>().set(), kIn2027);
  const std::uint64_t token = counter.next_in_lanes();
  counter.set_lanes({}, 0);
  counter.set_lanes(std::bitset<kSlotCount>().set(7), kIn2027 / 2);
  EXPECT_GT(counter.next_in_lanes(), token);
}

TEST(Tokens, ALowHalfTellsATokenAlsoAcrossAJump) {
  FarTokens far;
  for (const std::uint64_t distance : {4ULL, 4ULL * kSecond, 3600ULL * kSecond}) {
    const std::uint64_t first = kIn2027 + distance;
    const std::uint64_t second = first + distance;
    far.note(first, second);
    far.note(second, first);
    EXPECT_EQ(far.after(first, static_cast<std::uint32_t>(second)), second);
    EXPECT_EQ(far.before(second, static_cast<std::uint32_t>(first)), first);
  }
}

TEST(Tokens, ThePaceIsHalfThatOfTheClock) {
  const TokenPace pace{kIn2027, {10 * kSecond}};
  EXPECT_EQ(pace.end_at({9 * kSecond}), kIn2027);
  EXPECT_EQ(pace.end_at({12 * kSecond}), kIn2027 + kSecond);
  EXPECT_EQ(TokenPace{}.end_at({12 * kSecond}), 0U);
}

}  // namespace
}  // namespace driftlock
