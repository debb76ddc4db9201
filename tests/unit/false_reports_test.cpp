#include "src/cluster/false_reports.hpp"

#include <gtest/gtest.h>

namespace driftlock::cluster {
namespace {

TEST(FalseReports, ANodeThatIsHeardAsksOnceASecond) {
  FalseReports reports;
  EXPECT_TRUE(reports.allow(kSecond, 1));
  reports.note_question(kSecond);
  EXPECT_FALSE(reports.allow(1100 * kMillisecond, 2));
  EXPECT_FALSE(reports.allow(1900 * kMillisecond, 3));
  EXPECT_TRUE(reports.allow(2 * kSecond, 4));
}

TEST(FalseReports, ANodeThatHearsNobodyAsksSooner) {
  FalseReports reports;
  reports.note_question(kSecond);
  EXPECT_FALSE(reports.allow(1010 * kMillisecond, 1));
  EXPECT_TRUE(reports.allow(1210 * kMillisecond, 1));
}

TEST(FalseReports, AClockThatIsSetBackSilencesNothing) {
  FalseReports reports;
  reports.note_question(100 * kSecond);
  EXPECT_TRUE(reports.allow(kSecond, 1));
}

}  // namespace
}  // namespace driftlock::cluster
