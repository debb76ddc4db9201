// What a program reports about itself, from its call to the datagram that a node reads.
#include "src/agent/self_reports.hpp"

#include <gtest/gtest.h>

#include <cmath>

#include "src/wire/witness.hpp"

namespace driftlock::self_reports_test {

using Answer = ProgramReport::Answer;

ProcessUsage progress_at(const SelfReports& reports, Nanoseconds now_ns) {
  Usage usage;
  reports.add_to(usage, now_ns);
  return usage.kernel;
}

TEST(SelfReports, TheAllowedSilenceIsLearnedFromThreeReportsUnlessTheProgramStatesIt) {
  SelfReports reports;
  for (const int second : {100, 101, 108}) {
    EXPECT_EQ(progress_at(reports, second * kSecond).progress_allowed_ms, 0);
    EXPECT_EQ(reports.take(ProgramReport::of_progress(0).value(), second * kSecond),
              Answer::kTaken);
  }
  EXPECT_EQ(progress_at(reports, 110 * kSecond).progress_allowed_ms, 70'000);
  EXPECT_EQ(progress_at(reports, 110 * kSecond).progress_silent_ms, 2000);
  EXPECT_EQ(reports.take(ProgramReport::of_progress(2 * kSecond).value(), 111 * kSecond),
            Answer::kTaken);
  EXPECT_EQ(progress_at(reports, 112 * kSecond).progress_allowed_ms, 2000);
}

TEST(SelfReports, AnInnerRunEndsASilenceAndShortensNoDeadline) {
  SelfReports reports;
  reports.take_inner_progress(ProgramReport::of_progress(kSecond).value(), 0);
  EXPECT_EQ(progress_at(reports, 9 * kSecond).progress_allowed_ms, 0);
  EXPECT_EQ(reports.take(ProgramReport::of_progress(5 * kSecond).value(), 0), Answer::kTaken);
  reports.take_inner_progress(ProgramReport::of_progress(kSecond).value(), 8 * kSecond);
  EXPECT_EQ(progress_at(reports, 9 * kSecond).progress_silent_ms, 1000);
  EXPECT_EQ(progress_at(reports, 9 * kSecond).progress_allowed_ms, 5000);
  reports.take_inner_progress(ProgramReport::of_progress(30 * kSecond).value(), 9 * kSecond);
  EXPECT_EQ(progress_at(reports, 9 * kSecond).progress_allowed_ms, 30'000);
}

TEST(SelfReports, FourResourcesReachTheNodeAndAFifthIsRefused) {
  SelfReports reports;
  for (const char* name : {"heap", "fifteen letters", "c", "d", "heap"})
    EXPECT_EQ(reports.take(ProgramReport::of_usage(name, 3, 4).value(), 0), Answer::kTaken);
  EXPECT_EQ(reports.take(ProgramReport::of_usage("e", 3, 4).value(), 0), Answer::kTooManyResources);
  Usage usage;
  usage.kernel.process = 7;
  reports.add_to(usage, 0);
  const std::vector<std::uint8_t> datagram = Will{}.report_to(0, {}, usage);
  ASSERT_EQ(wire::check_request(datagram), wire::Reject::kNone);
  const Usage arrived = wire::usage_in_report(datagram.data());
  EXPECT_EQ(arrived.kernel.process, 7);
  EXPECT_EQ(arrived.name(kKernelResources + 1).view(), "fifteen letters");
  EXPECT_EQ(arrived.amount(kKernelResources + 1).share(), 0.75F);
  EXPECT_EQ(wire::usage_in_report(Will{}.report_to(0, {}).data()).kernel.process, 0);
}

TEST(ProgramReport, WrongArgumentsAndMessagesAreRefused) {
  EXPECT_FALSE(ProgramReport::of_usage("", 1, 2).ok());
  EXPECT_FALSE(ProgramReport::of_usage("sixteen letters.", 1, 2).ok());
  EXPECT_FALSE(ProgramReport::of_usage("heap", -1, 2).ok());
  EXPECT_FALSE(ProgramReport::of_usage("heap", NAN, 2).ok());
  EXPECT_FALSE(ProgramReport::of_usage("heap", 1, 0).ok());
  EXPECT_FALSE(ProgramReport::of_progress(kMillisecond).ok());
  auto bytes = std::bit_cast<std::array<std::uint8_t, 32>>(ProgramReport::of_progress(0).value());
  EXPECT_TRUE(ProgramReport::decode(bytes));
  EXPECT_FALSE(ProgramReport::decode(std::span(bytes).first(31)));
  bytes[4] = 3;
  EXPECT_FALSE(ProgramReport::decode(bytes));
}

}  // namespace driftlock::self_reports_test
