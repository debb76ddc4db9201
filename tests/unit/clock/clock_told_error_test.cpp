#include <gtest/gtest.h>

#include "hw/clock/told_error.hpp"

namespace driftlock {
namespace clock_told_error_test {

constexpr Nanoseconds kStart = 100 * kSecond;

// As the kernel has it: what was written at some time, and 500 us for each second that began since.
Nanoseconds grown(Nanoseconds written_ns, Nanoseconds written_at, Nanoseconds now) {
  return written_ns + (now / kSecond - written_at / kSecond) * 500 * kMicrosecond;
}

// Reads ten times a second while somebody writes that error each `every_ns`; false once it is told.
bool stays_silent(Nanoseconds error_ns, Nanoseconds every_ns) {
  ToldError told;
  for (Nanoseconds at = kStart; at < kStart + 300 * kSecond; at += 100 * kMillisecond) {
    told.update(grown(error_ns, at / every_ns * every_ns, at), at);
    if (told.told()) return false;
  }
  return true;
}

TEST(ToldError, WhoWritesNothingBut0TellsNone) {
  for (const Nanoseconds every_ms : {300, 1000, 1300, 2700, 16'000, 64'000, 2'048'000}) {
    EXPECT_TRUE(stays_silent(0, every_ms * kMillisecond)) << every_ms;
  }
}

TEST(ToldError, WhoWritesAnErrorTellsIt) {
  for (const Nanoseconds every_ms : {300, 1000, 16'000, 64'000}) {
    EXPECT_FALSE(stays_silent(kMillisecond, every_ms * kMillisecond)) << every_ms;
  }
}

TEST(ToldError, CoversAnUnknownRateAtFirstAndASlewThatWasLeftRunning) {
  const auto after = [](Nanoseconds span_ns, double steering_ppb) {
    ToldError told;
    told.update(300 * kMillisecond, kSecond, 10'000.0);
    for (Nanoseconds at = 0; at <= span_ns; at += kSecond)
      told.update(grown(5 * kMillisecond, 0, at), 2 * kSecond + at, steering_ppb);
    return told.grown_ns(2 * kSecond + span_ns, 50'000.0);
  };
  EXPECT_EQ(after(64 * kSecond, 10'000.0), 32 * kMillisecond);
  EXPECT_EQ(after(999 * kSecond, 10'000.0), 64 * kMillisecond);
  EXPECT_EQ(after(999 * kSecond, 100'000.0), 140 * kMillisecond);
}

TEST(ToldError, GrowsByTheOscillatorsDriftBetweenLongPolls) {
  ToldError told;
  told.update(300 * kMillisecond, kStart - kSecond);
  const Nanoseconds end = kStart + 1'023 * kSecond;
  for (Nanoseconds at = kStart; at <= end; at += 100 * kMillisecond) {
    told.update(grown(5 * kMillisecond, kStart, at), at);
  }
  ASSERT_TRUE(told.told());
  EXPECT_EQ(told.written_ns(), 5 * kMillisecond);
  EXPECT_EQ(told.drifted_ns(end, 50'000.0), 51'200 * kMicrosecond);
  told.update(900 * kMillisecond, end + 100 * kMillisecond);  // more than it had grown to
  EXPECT_EQ(told.written_ns(), 900 * kMillisecond);
}

}  // namespace clock_told_error_test
}  // namespace driftlock
