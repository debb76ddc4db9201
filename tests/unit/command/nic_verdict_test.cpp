// The findings of `driftlock accept-nic` that only a NIC with stamps, or a faulty one, gives.
#include <gtest/gtest.h>

#include <algorithm>

#include "src/command/nic/verdict.hpp"

namespace driftlock::cli {
namespace nic_verdict_test {

using doctor::Level;

class NicVerdict : public testing::Test {
 protected:
  NicVerdict() {
    figures_.pings.count = figures_.pings.nic_stamps = 320;
    figures_.sent = 10'000;
  }
  [[nodiscard]] Level level_of(const std::string& check) const {
    const doctor::Findings findings = judge_trial(figures_, node_);
    return findings
        .at(std::ranges::find(findings, check, &doctor::Finding::check) - findings.begin())
        .level;
  }

  TrialFigures figures_;
  NodeAccount node_{"hardware", {5000, 5000}};
};

TEST_F(NicVerdict, StampsMustLieWithinTheirRoundTrips) {
  EXPECT_EQ(level_of("stamps"), Level::kGood);
  figures_.pings.early_stamps = 1;
  EXPECT_EQ(level_of("stamps"), Level::kGood);
  figures_.pings.early_stamps = 100;
  EXPECT_EQ(level_of("stamps"), Level::kError);
}

TEST_F(NicVerdict, StampsThatTheNodeReplacesAreAWarning) {
  figures_.pings.nic_stamps = 0;
  EXPECT_EQ(level_of("stamps"), Level::kWarning);
  node_.stamp_source = "tsc";
  EXPECT_EQ(level_of("stamps"), Level::kNote);
}

TEST_F(NicVerdict, AnIdleLcoreIsAnError) {
  EXPECT_EQ(level_of("queues"), Level::kGood);
  node_.datagrams[1] = 0;
  EXPECT_EQ(level_of("queues"), Level::kError);
}

TEST_F(NicVerdict, ManyRepeatedRequestsAreAWarning) {
  figures_.repeated = 10;
  EXPECT_EQ(level_of("losses"), Level::kGood);
  figures_.repeated = 500;
  EXPECT_EQ(level_of("losses"), Level::kWarning);
}

}  // namespace nic_verdict_test
}  // namespace driftlock::cli
