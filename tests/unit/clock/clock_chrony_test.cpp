#include <gtest/gtest.h>

#include <vector>

#include "hw/clock/ntp/chrony_message.hpp"

namespace driftlock {
namespace clock_chrony_test {

// A reply as chronyd 4.3 sends it, with the fields that matter.
std::vector<std::uint8_t> reply(std::uint32_t sequence) {
  std::vector<std::uint8_t> bytes(kChronyTrackingBytes, 0);
  const auto put = [&](std::size_t at, std::uint32_t value) {
    for (std::size_t i = 0; i < 4; ++i) {
      bytes[at + i] = static_cast<std::uint8_t>(value >> (24 - 8 * i));
    }
  };
  bytes[0] = 6;
  bytes[1] = 2;
  put(4, 33U << 16 | 5U);
  put(16, sequence);
  put(28, 0x0A630001);  // reference id
  put(52, 2U << 16);    // stratum 2, no leap second
  // Numbers are coefficient * 2^(exponent - 25), 7 and 25 bits.
  put(68, (0U << 25) | 0x01800000);           // correction: -2^23 / 2^25 = -0.25 s
  put(92, ((128U - 8U) << 25) | (1U << 23));  // root delay: 2^23 / 2^33 = 2^-10 s
  put(96, ((128U - 9U) << 25) | (1U << 23));  // root dispersion: 2^-11 s
  return bytes;
}

TEST(ChronyMeasurements, BoundAClockThatARegressionHasLedAstray) {
  const ChronyTracking tracking{.reference_id = 1,
                                .leap_status = 0,
                                .correction_s = -1e-4,
                                .skew_ppm = 10.0,
                                .root_delay_s = 4e-4};
  const std::array upstreams{
      ChronyUpstream{.selected = true, .since_sample_s = 9, .measured_error_s = 1e-3},
      ChronyUpstream{.selected = true, .measured_error_s = 5e-3},
      ChronyUpstream{.selected = false, .measured_error_s = 1e-6}};
  EXPECT_EQ(judge_chrony(tracking).value() / kMicrosecond, 300);
  EXPECT_EQ(measured_chrony_error(tracking, upstreams) / kMicrosecond, 1200);
  EXPECT_EQ(measured_chrony_error(tracking, {}), 0);
}

TEST(ChronyMessage, ReadsTheTrackingReport) {
  const auto told = parse_chrony_tracking(reply(77), 77);
  ASSERT_TRUE(told);
  EXPECT_EQ(told->stratum, 2);
  EXPECT_EQ(told->leap_status, 0);
  EXPECT_DOUBLE_EQ(told->correction_s, -0.25);
  EXPECT_DOUBLE_EQ(told->root_delay_s, 1.0 / 1024);
  EXPECT_DOUBLE_EQ(told->root_dispersion_s, 1.0 / 2048);
  const auto error = judge_chrony(*told);
  ASSERT_TRUE(error.ok());
  EXPECT_EQ(error.value(), 250 * kMillisecond + 976'563);  // 0.25 + 2^-11 + 2^-11, rounded up
}

TEST(ChronyMessage, RefusesWhatIsNoAnswer) {
  EXPECT_FALSE(parse_chrony_tracking(reply(77), 78));
  for (const std::size_t at : {0, 1, 5, 7, 9}) {
    auto bytes = reply(77);
    ++bytes[at];
    EXPECT_FALSE(parse_chrony_tracking(bytes, 77)) << at;
  }
  auto bytes = reply(77);
  bytes.pop_back();
  EXPECT_FALSE(parse_chrony_tracking(bytes, 77));
}

TEST(ChronyMessage, ARequestIsAsLongAsTheReply) {
  const auto request = chrony_tracking_request(0x01020304);
  EXPECT_EQ(request[0], 6);
  EXPECT_EQ(request[1], 1);
  EXPECT_EQ(request[5], 33);
  EXPECT_EQ(request[8], 1);
  EXPECT_EQ(request[11], 4);
}

TEST(ChronyMessage, JudgesNobodyWhoFollowsNobody) {
  ChronyTracking tracking;
  tracking.reference_id = 0x0A630001;
  EXPECT_FALSE(judge_chrony(tracking).ok());  // leap status: not synchronized
  tracking.leap_status = 0;
  EXPECT_TRUE(judge_chrony(tracking).ok());
  tracking.root_dispersion_s = 20.0;
  EXPECT_FALSE(judge_chrony(tracking).ok());
  tracking.root_dispersion_s = 0.0;
  tracking.reference_id = 0x7F7F0101;
  EXPECT_FALSE(judge_chrony(tracking).ok());
}

TEST(ChronyMessage, ReadsWhenASourceWasLastHeard) {
  auto bytes = reply(5);
  bytes[5] = 15;
  bytes[7] = 3;
  bytes[49] = 6;    // polled each 64 s
  bytes[53] = 4;    // combined with the selected one
  bytes[63] = 200;  // s since its latest sample
  const auto upstream = parse_chrony_upstream(bytes, 5);
  ASSERT_TRUE(upstream);
  EXPECT_TRUE(upstream->selected);
  EXPECT_EQ(upstream->poll_log2_s, 6);
  EXPECT_EQ(upstream->since_sample_s, 200U);
  EXPECT_FALSE(parse_chrony_upstream(bytes, 6));
  EXPECT_FALSE(parse_chrony_upstream({bytes.data(), 63}, 5));
  EXPECT_FALSE(parse_chrony_count(bytes, 5));
  const auto request = chrony_upstream_request(7, 3);
  EXPECT_EQ(request[5], 15);
  EXPECT_EQ(request[23], 3);
}

TEST(ChronyMessage, ServersThatAreGoneAreNoReference) {
  const std::vector<ChronyUpstream> fresh{{true, 6, 30}, {false, 6, 0xFFFFFFFF}};
  EXPECT_FALSE(judge_chrony_silence(fresh).silent);
  EXPECT_EQ(judge_chrony_silence(fresh).overdue_s, 0.0);
  const std::vector<ChronyUpstream> late{{true, 6, 100}};  // one answer was lost
  EXPECT_FALSE(judge_chrony_silence(late).silent);
  EXPECT_EQ(judge_chrony_silence(late).overdue_s, 36.0);
  const std::vector<ChronyUpstream> gone{{true, 6, 400}};
  EXPECT_TRUE(judge_chrony_silence(gone).silent);
  const std::vector<ChronyUpstream> one_left{{true, 6, 400}, {true, 4, 10}};
  EXPECT_FALSE(judge_chrony_silence(one_left).silent);
  const std::vector<ChronyUpstream> unreachable{{false, 0, 25}};  // chronyd selects none any more
  EXPECT_TRUE(judge_chrony_silence(unreachable).silent);
}

}  // namespace clock_chrony_test
}  // namespace driftlock
