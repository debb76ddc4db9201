#include <gtest/gtest.h>

#include <algorithm>
#include <string>
#include <vector>

#include "hw/clock/ntp/ntpd_source.hpp"

namespace driftlock {
namespace clock_ntpd_test {

std::vector<std::uint8_t> answer(std::uint16_t sequence, const std::string& text) {
  std::vector<std::uint8_t> message(12 + text.size(), 0);
  message[0] = 0x16;
  message[1] = 0x82;
  message[2] = static_cast<std::uint8_t>(sequence >> 8);
  message[3] = static_cast<std::uint8_t>(sequence);
  message[10] = static_cast<std::uint8_t>(text.size() >> 8);
  message[11] = static_cast<std::uint8_t>(text.size());
  std::copy(text.begin(), text.end(), message.begin() + 12);
  return message;
}

// As ntpsec 1.2 writes them.
const char* const kTold =
    "leap=00, stratum=3, refid=192.0.2.7, rootdelay=20.5, rootdisp=12.25,\r\n"
    "offset=-3.5, reftime=0xea000000.80000000";

TEST(Ntpd, TellsItsErrors) {
  const auto state = parse_ntpd_answer(answer(300, kTold), 300);
  ASSERT_TRUE(state);
  EXPECT_EQ(state->leap, 0);
  EXPECT_EQ(state->stratum, 3);
  EXPECT_EQ(state->reference, "192.0.2.7");
  EXPECT_DOUBLE_EQ(state->offset_s, -0.0035);
  EXPECT_EQ(state->updated_at, 0xEA000000U);
  // 10.25 + 12.25 + 3.5 ms, and 50 ppm of 100 s.
  EXPECT_NEAR(static_cast<double>(judge_ntpd(*state, 0xEA000064, 50'000.0).value()), 31e6, 1.0);
  EXPECT_FALSE(judge_ntpd(*state, 0xEA002000, 50'000.0).ok());  // its servers are gone
}

TEST(Ntpd, IsSilentAfterSixteenOfItsPolls) {
  for (const auto& [poll, silent_after_s] :
       std::vector<std::pair<std::string, std::uint32_t>>{{", tc=0", 64},
                                                          {", tc=3", 128},
                                                          {", tc=6", 1024},
                                                          {", tc=10", 4096},
                                                          {", tc=-1", 4096},
                                                          {", tc=1e99", 4096},
                                                          {"", 4096}}) {
    const auto state = parse_ntpd_answer(answer(1, kTold + poll), 1);
    ASSERT_TRUE(state) << poll;
    EXPECT_TRUE(judge_ntpd(*state, 0xEA000000 + silent_after_s, 50'000.0).ok()) << poll;
    EXPECT_FALSE(judge_ntpd(*state, 0xEA000001 + silent_after_s, 50'000.0).ok()) << poll;
  }
}

TEST(Ntpd, IsNoReferenceWhereItFollowsNone) {
  const std::string told = kTold;
  for (const auto& [from, to] : std::vector<std::pair<std::string, std::string>>{
           {"leap=00", "leap=11"}, {"stratum=3", "stratum=16"}, {"192.0.2.7", "127.127.1.0"}}) {
    std::string other = told;
    other.replace(other.find(from), from.size(), to);
    const auto state = parse_ntpd_answer(answer(1, other), 1);
    ASSERT_TRUE(state) << to;
    EXPECT_FALSE(judge_ntpd(*state, 0xEA000064, 50'000.0).ok()) << to;
  }
}

TEST(Ntpd, AnOrphanHasNoBoundEvenIfItHadAServerJustNow) {
  NtpdState state = parse_ntpd_answer(answer(1, kTold), 1).value();
  for (const char* reference : {"127.0.0.1", "LOOP"}) {
    state.reference = reference;
    EXPECT_FALSE(judge_ntpd(state, 0xEA000001, 50'000.0).ok()) << reference;
  }
}

TEST(Ntpd, AnUpdateThatNeverWasOrLiesAheadIsNotFresh) {
  NtpdState state = parse_ntpd_answer(answer(1, kTold), 1).value();
  EXPECT_TRUE(judge_ntpd(state, 0xEA000000 - 1, 50'000.0).ok());
  EXPECT_FALSE(judge_ntpd(state, 0xEA000000 - 86'400, 50'000.0).ok());
  state.updated_at = 0;
  for (const std::uint32_t now : {0xEA000000U, 5U}) {
    EXPECT_FALSE(judge_ntpd(state, now, 50'000.0).ok()) << now;
  }
}

TEST(Ntpd, WhatIsNoAnswerIsRefused) {
  const auto message = answer(7, kTold);
  EXPECT_FALSE(parse_ntpd_answer(message, 8));
  for (std::size_t size = 0; size < message.size(); ++size) {
    EXPECT_FALSE(parse_ntpd_answer({message.data(), size}, 7)) << size;
  }
  EXPECT_FALSE(parse_ntpd_answer(answer(7, "leap=00, stratum=3"), 7));
  auto refused = message;
  refused[1] |= 0x40;
  EXPECT_FALSE(parse_ntpd_answer(refused, 7));
}

}  // namespace clock_ntpd_test
}  // namespace driftlock
