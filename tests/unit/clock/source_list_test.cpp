// Which of a machine's sources serves, through the incidents of a rack.
#include "src/clock/source_list.hpp"

#include <gtest/gtest.h>

namespace driftlock {
namespace source_list_test {

struct Script {
  std::string name;
  Nanoseconds error_ns = 0;
  Nanoseconds off_ns = 0;
  ErrorBasis basis = ErrorBasis::kStated;
  bool answers = true;
  bool may_copy_phc = false;
};

class Scripted final : public ClockSource {
 public:
  Scripted(const Script& script, const Nanoseconds& now_ns) : script_(script), now_ns_(now_ns) {}
  [[nodiscard]] Result<ClockSample> sample() override {
    if (!script_.answers) return Error{script_.name + " is silent"};
    const auto ticks = static_cast<std::uint64_t>(now_ns_);
    return ClockSample{ticks, ticks, now_ns_ + script_.off_ns, script_.error_ns, 0, 0.0, 0.0, true};
  }
  [[nodiscard]] std::string name() const override { return script_.name; }
  [[nodiscard]] ClockEvidence evidence() const override {
    ClockEvidence evidence;
    evidence.reference = {"master", script_.name == "ptp"};
    evidence.basis = script_.basis;
    evidence.may_copy_phc = script_.may_copy_phc;
    return evidence;
  }

 private:
  const Script& script_;
  const Nanoseconds& now_ns_;
};

class Sources : public testing::TestWithParam<bool> {
 protected:
  Sources() {
    list_.add(std::make_unique<Scripted>(ptp_, now_ns_));
    list_.add(std::make_unique<Scripted>(ntp_, now_ns_));
  }

  // The source that serves after that time, or "none". Its interval must hold the true time.
  std::string serving(Nanoseconds after_ns = 2 * kSecond) {
    now_ns_ += after_ns;
    const Result<ClockSample> sample = list_.sample();
    if (!sample.ok()) return "none";
    EXPECT_LE(std::abs(sample->tai_ns - now_ns_), sample->max_error_ns);
    error_ns_ = sample->max_error_ns;
    return list_.name();
  }

  const bool has_phc_ = GetParam();
  Script ptp_{"ptp", 10 * kMicrosecond};
  Script ntp_{"ntp", kMillisecond};
  Nanoseconds now_ns_ = 1'000 * kSecond;
  Nanoseconds error_ns_ = 0;
  SourceList list_{{.holdover_ns = 100 * kSecond, .first_is_phc = has_phc_}};
};

INSTANTIATE_TEST_SUITE_P(WithAndWithoutPhc, Sources, testing::Bool());

TEST_P(Sources, TheNodeFallsBackAndReturns) {
  ptp_.answers = false;
  EXPECT_EQ(serving(), "ntp");
  EXPECT_EQ(list_.states().at(0).trouble, "ptp is silent");
  ptp_.answers = true;
  EXPECT_EQ(serving(), "ptp");
  ptp_.answers = false;
  EXPECT_EQ(serving(100 * kMillisecond), "none") << "one missed answer changes no source";
  EXPECT_EQ(serving(), "ntp");
  ptp_ = {"ptp", 25 * kMillisecond};
  EXPECT_EQ(serving(), "ntp");
}

TEST_P(Sources, ASwitchThatHasLostItsGrandmasterIsNeverBelieved) {
  EXPECT_EQ(serving(), "ptp");
  ptp_.basis = ErrorBasis::kFreeMaster;
  ptp_.off_ns = 500 * kMicrosecond;
  EXPECT_EQ(serving(), "ntp");
  ntp_.answers = false;
  EXPECT_EQ(serving(), "none");
  EXPECT_EQ(serving(1'000 * kSecond), "none");
}

TEST_P(Sources, AMasterThatAlwaysRanFreeYieldsToAStatementAndItsHoldover) {
  ptp_.basis = ErrorBasis::kFreeMaster;
  ntp_.basis = ErrorBasis::kAssumed;
  EXPECT_EQ(serving(), "ptp");
  ntp_.basis = ErrorBasis::kStated;
  EXPECT_EQ(serving(), "ntp");
  ntp_.answers = false;
  EXPECT_EQ(serving(), "none");
  EXPECT_EQ(serving(100 * kSecond), "ptp");
}

TEST_P(Sources, AnyKeptClockRefutesAFreeMaster) {
  ptp_ = {"ptp", kMillisecond, 37 * kSecond, ErrorBasis::kFreeMaster};
  ntp_ = {"ntp", 100 * kMillisecond, 0, ErrorBasis::kAssumed};
  EXPECT_EQ(serving(), "ntp");
  EXPECT_EQ(error_ns_, ntp_.error_ns);
}

TEST_P(Sources, TwoStatementsThatExcludeEachOtherAreBothCovered) {
  for (Script* const wrong : {&ptp_, &ntp_}) {
    wrong->off_ns = 40 * kMillisecond;
    EXPECT_EQ(serving(), "ptp");
    EXPECT_GT(error_ns_, 40 * kMillisecond);
    EXPECT_NE(list_.evidence().contradiction, "");
    wrong->off_ns = 0;
  }
}

TEST_P(Sources, OneThatJumpsFarCountsOnlyOnceTheOtherFollows) {
  for (const auto& [wrong, right] : {std::pair(&ptp_, &ntp_), std::pair(&ntp_, &ptp_)}) {
    EXPECT_EQ(serving(), "ptp");
    wrong->off_ns = 37 * kSecond;
    for (int sample = 0; sample < 100; ++sample) EXPECT_EQ(serving(), right->name);
    EXPECT_EQ(error_ns_, right->error_ns);
    EXPECT_TRUE(list_.evidence().contradiction.starts_with(wrong->name + " has jumped by 37000"));
    wrong->off_ns = 0;
  }
  ptp_.off_ns = ntp_.off_ns = 900 * kSecond;
  EXPECT_EQ(list_.sample()->tai_ns, now_ns_ + 900 * kSecond);
  EXPECT_EQ(list_.evidence().contradiction, "");
}

TEST_P(Sources, AMeasurementOfTheKernelsClockRefutesItsAssumedError) {
  ntp_ = {"ntp", 100 * kMillisecond, 500 * kMillisecond, ErrorBasis::kAssumed};
  EXPECT_EQ(serving(), "ptp");
  EXPECT_EQ(error_ns_ == ptp_.error_ns, !has_phc_);
}

TEST_P(Sources, ACopyOfThePhcIsNoFallback) {
  ptp_.answers = false;
  ntp_.may_copy_phc = true;
  EXPECT_EQ(serving(), has_phc_ ? "none" : "ntp");
}

}  // namespace source_list_test
}  // namespace driftlock
