// What the predictor says of one run after another under a lock, and what it remembers of them.
#include <gtest/gtest.h>

#include <cmath>
#include <functional>

#include "src/predict/predictor.hpp"

namespace driftlock::test::predict_runs_test {

constexpr int kAlertSeconds = 15;

// The seconds of a run at which something happened first; 0: it never did.
struct Story {
  int named = 0;
  int alerted = 0;
  int stepped_down = 0;
  int backed_off = 0;
  int failed = 0;
  Feature cause = Feature::kSilence;
};

using Course = std::function<void(int second, ClientSample& sample)>;

Course uses(const std::function<double(int)>& share_at, Resource resource = Resource::kMemory) {
  return [=](int second, ClientSample& sample) {
    sample.run.usage.kernel[resource] = {static_cast<float>(1e6 * share_at(second)), 1e6F};
  };
}

Course fills(double share, int seconds) {
  return uses([=](int at) { return share * std::min(at, seconds) / seconds; });
}

class Runs : public ::testing::Test {
 protected:
  // A leader with a healthy candidate. It ends if it reaches a limit, or obeys a request.
  Story lead(int seconds, const Course& course, bool obeys = true) {
    ClientSample sample;
    sample.session_id = sample.run.client_life = ++runs_ << 32U;
    sample.host.state = HostSigns::kRuns;
    sample.run.lock = lock_;
    sample.run.holds = sample.run.usage.kernel.process = 1;
    Story story;
    for (int at = 1, suspect_s = 0; at <= seconds && !(obeys && story.stepped_down != 0); ++at) {
      sample.at_ns = now_ns_ += kSecond;
      sample.run.usage.kernel.set_age(at);
      course(at, sample);
      if (std::ranges::any_of(sample.run.usage.kernel.amounts, [](const Amount& each) {
            return each.used > each.limit && !each.is_refused();
          })) {
        story.failed = at;
        predictor_->note_failure(sample.run.client_life);
        break;
      }
      predictor_->judge({&sample, 1});
      const ClientScore& score = predictor_->scores().front();
      suspect_s = score.suspect ? suspect_s + 1 : 0;
      add(score, at, suspect_s, story);
      if (score.is_failing && sample.run.holds != 0) predictor_->note_step_down(sample.session_id);
    }
    for (int step = 0; step < 3; ++step) predictor_->judge({});
    return story;
  }

  // What follows happens at another node, which has copied the records of this one.
  void move() {
    const RunMemory::Changes changes = predictor_->runs().changes(0, 1000);
    predictor_ =
        std::make_unique<Predictor>(std::vector<const ProfileTable*>{}, PredictorOptions{});
    for (const RunRecord& each : changes.records) predictor_->runs().note(each);
  }
  void take_another_lock() { ++lock_; }
  [[nodiscard]] const ForecastTally& tally() const { return predictor_->summary().forecasts; }

 private:
  static void add(const ClientScore& score, int at, int suspect_s, Story& story) {
    const auto note = [at](int& first, bool happens) {
      first = first == 0 && happens ? at : first;
    };
    if (score.suspect) story.cause = score.cause;
    note(story.named, score.suspect);
    note(story.alerted, suspect_s > kAlertSeconds);
    note(story.stepped_down, score.is_failing);
    note(story.backed_off, score.warning && score.warning->backs_off);
  }

  std::unique_ptr<Predictor> predictor_ =
      std::make_unique<Predictor>(std::vector<const ProfileTable*>{}, PredictorOptions{});
  std::uint64_t runs_ = 0;
  LockPrint lock_ = 1;
  Nanoseconds now_ns_ = 0;
};

TEST_F(Runs, AWarmUpNeitherAlertsNorStepsDown) {
  for (const int seconds : {3, 10, 25, 100, 1000, 10'000}) {
    for (const double share : {0.5, 0.8, 0.9}) {
      take_another_lock();
      const Story story = lead(seconds + 100, fills(share, seconds));
      EXPECT_EQ(story.alerted + story.stepped_down, 0) << share << " in " << seconds;
    }
  }
}

TEST_F(Runs, AWarmUpInLongStepsDoesNotAlertWhileItsNextStepIsOverdue) {
  const Story story =
      lead(600, uses([](int at) { return 0.15 * std::min(at / 40 + 1, 6) - 0.03; }));
  EXPECT_GT(story.named, 0);
  EXPECT_EQ(story.alerted + story.stepped_down, 0);
}

TEST_F(Runs, AWarmUpThatLevelsOffDoesNotAlert) {
  for (const double pace_s : {10.0, 100.0, 1000.0}) {
    take_another_lock();
    const auto approaches = [=](int at) {
      return std::floor(1000 * (1 - std::exp(-at / pace_s))) / 1024;
    };
    const Story story = lead(static_cast<int>(10 * pace_s), uses(approaches));
    EXPECT_EQ(story.alerted + story.stepped_down, 0) << pace_s;
  }
}

TEST_F(Runs, AServiceNearTwoLimitsIsStoppedOnce) {
  const Course service = [](int at, ClientSample& sample) {
    uses([](int age) { return std::min(age / 100.0, 0.98); }, Resource::kDescriptors)(at, sample);
    fills(0.98, 200)(at, sample);
  };
  EXPECT_GT(lead(400, service).stepped_down, 0);
  for (int run = 0; run < 3; ++run) EXPECT_EQ(lead(400, service).stepped_down, 0);
}

TEST_F(Runs, ASuccessorThatHasRunOutAndLivesOnAlerts) {
  const Course limps = uses([](int at) { return std::min(at / 100.0, 1.0); });
  EXPECT_GT(lead(400, limps).stepped_down, 0);
  const Story second = lead(400, limps);
  EXPECT_EQ(std::pair(second.named, second.stepped_down), std::pair(100, 0));
  EXPECT_GT(second.alerted, 0);
}

Course is_refused_from(int second) {
  return [=](int at, ClientSample& sample) {
    uses([](int) { return 0.3; })(at, sample);
    if (at >= second) sample.run.usage.kernel[Resource::kMemory].set_refused();
  };
}

TEST_F(Runs, AFailureThatHasArrivedStopsEveryRun) {
  ASSERT_GT(lead(300, fills(1.1, 220)).stepped_down, 0);
  for (int run = 0; run < 3; ++run) EXPECT_EQ(lead(100, is_refused_from(40)).stepped_down, 40);
}

TEST_F(Runs, ALeaderThatJumpsToItsLastDescriptorStepsDownUnlessItRecovers) {
  EXPECT_EQ(lead(100, uses([](int at) { return at == 40 ? 1.0 : 0.1; }, Resource::kDescriptors))
                .stepped_down,
            0);
  EXPECT_EQ(lead(100, uses([](int at) { return at < 40 ? 0.1 : 1.0; }, Resource::kDescriptors))
                .stepped_down,
            42);
}

TEST_F(Runs, TwoFailuresInARowOutweighAHealthyPast) {
  for (int run = 0; run < 8; ++run) lead(300, fills(0.98, 100), false);
  for (int run = 0; run < 2; ++run) EXPECT_GT(lead(300, fills(2.001, 200), false).failed, 0);
  const Story third = lead(300, fills(2.001, 200), false);
  EXPECT_LT(third.alerted, third.failed - 20);
  EXPECT_GT(third.alerted, 0);
}

TEST_F(Runs, EarlierFailuresStopNoMendedRelease) {
  for (const int seconds : {10, 20, 200}) {
    take_another_lock();
    for (int run = 0; run < 3; ++run) EXPECT_GT(lead(300, fills(1.5, seconds), false).failed, 0);
    EXPECT_EQ(lead(300, fills(0.9, seconds)).stepped_down, 0) << seconds;
  }
}

TEST_F(Runs, AHeapThatIsCollectedAndANoisyPlateauAreHealthy) {
  Random random(3);
  const Story heap = lead(3000, uses([](int at) { return 0.3 + at % 20 * 0.03; }));
  const Story plateau = lead(30'000, uses([&](int) { return 0.96 + 0.003 * random.normal(); }));
  for (const Story& each : {heap, plateau}) EXPECT_EQ(each.alerted + each.stepped_down, 0);
}

TEST_F(Runs, ALeakOfAnyResourceIsNamedFromSecondsToDays) {
  const std::array kinds{std::pair(Resource::kMemory, Feature::kMemory),
                         std::pair(Resource::kParentMemory, Feature::kMemory),
                         std::pair(Resource::kHostMemory, Feature::kHostMemory),
                         std::pair(Resource::kAddressSpace, Feature::kAddressSpace),
                         std::pair(Resource::kDescriptors, Feature::kDescriptors),
                         std::pair(Resource::kThreads, Feature::kThreads),
                         std::pair(Resource::kDisk, Feature::kDisk)};
  const std::array lengths{200'000, 20'000, 2000, 200, 100, 60, 20};
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    const double lasts = lengths[i] + 0.5;
    const Story story =
        lead(lengths[i] + 1, uses([=](int at) { return at / lasts; }, kinds[i].first), false);
    EXPECT_EQ(story.cause, kinds[i].second);
    EXPECT_GE(story.failed - story.named, std::max(8, lengths[i] / 20)) << lasts;
    EXPECT_GT(story.stepped_down, story.failed - std::max(25, lengths[i] / 99)) << lasts;
  }
}

TEST_F(Runs, ASlowLeakOfMemoryStepsDownBeforeTheKernelKillsJustBelowTheLimit) {
  EXPECT_NEAR(lead(1000, uses([](int at) { return 0.98 + at / 43'200.0; })).stepped_down, 432, 5);
}

TEST_F(Runs, AnEvenLeakOfTwelveHoursAlertsAnHourAhead) {
  const Story story =
      lead(44'000, uses([](int at) { return at < 43'000 ? at / 43'200.0 : 2.0; }), false);
  EXPECT_GT(story.alerted, 0);
  EXPECT_GT(story.failed - story.alerted, 3600);
  EXPECT_GT(tally().count(ForecastOutcome::kWithin), 2 * tally().count(ForecastOutcome::kEarlier));
}

TEST_F(Runs, ALeakInStepsOrUnderASawtoothIsNamed) {
  Random random(5);
  for (const int period : {7, 60, 900}) {
    const auto in_steps = [&](int at) {
      return 0.1 + 0.07 * std::floor(at / static_cast<double>(period)) + 1e-4 * random.uniform();
    };
    const auto under_teeth = [=](int at) {
      return 0.03 * at / period + 0.3 * (at % period) / period;
    };
    for (const Course& course : {uses(in_steps), uses(under_teeth)}) {
      take_another_lock();
      const Story story = lead(100'000, course, false);
      EXPECT_GT(story.named, 0) << period;
      EXPECT_GE(story.failed - story.named, 5) << period;
    }
  }
}

TEST_F(Runs, AServiceNearItsLimitIsStoppedOnceAndThenTrustedAtEveryNode) {
  const Course service = fills(0.98, 200);
  EXPECT_GT(lead(400, service).stepped_down, 0);
  move();
  const Story second = lead(400, service);
  EXPECT_EQ(second.named + second.stepped_down, 0);
  EXPECT_GT(second.backed_off, 0);
  move();
  const Story third = lead(400, service);
  EXPECT_EQ(third.named + third.stepped_down + third.backed_off, 0);
  take_another_lock();
  EXPECT_GT(lead(400, service).stepped_down, 0);
}

TEST_F(Runs, AFailureConfirmsTheLeakAndBringsTheNextWarningForward) {
  const Course leak = fills(2.001, 400);
  const Story first = lead(400, leak);
  EXPECT_GT(lead(400, leak).failed, 0);
  const Story third = lead(400, leak);
  EXPECT_LT(third.named, first.named - 60);
  EXPECT_GT(third.stepped_down, 0);
}

TEST_F(Runs, ARunThatFailedNearItsLimitWithoutATrendIsNoSurvivor) {
  EXPECT_EQ(lead(100, uses([](int at) { return at < 50 ? 0.99 : 1.1; })).failed, 50);
  EXPECT_GT(lead(400, fills(0.98, 200)).stepped_down, 0);
}

TEST_F(Runs, ALateFailureSaysNothingAgainstTheNextWarmUp) {
  const Course warms_up_and_leaks =
      uses([](int at) { return std::min(0.04 * at, 0.8 + at / 1e4); });
  EXPECT_GT(lead(3000, warms_up_and_leaks, false).failed, 0);
  const Story next = lead(50, warms_up_and_leaks);
  EXPECT_EQ(next.alerted + next.stepped_down, 0);
}

TEST_F(Runs, IntervalsComeToHoldFourOfFiveFailures) {
  Random random(11);
  for (int run = 0; run < 150; ++run) {
    take_another_lock();
    double share = 0.3;
    const double rate = 0.002 * std::exp(random.normal());
    lead(100'000, uses([&](int) { return share += rate * random.exponential(); }), false);
  }
  const auto within = static_cast<double>(tally().count(ForecastOutcome::kWithin));
  const auto missed = static_cast<double>(tally().count(ForecastOutcome::kEarlier) +
                                          tally().count(ForecastOutcome::kLater));
  EXPECT_NEAR(within / (within + missed), Forecast::kConfidence, 0.06);
  take_another_lock();
  lead(100, fills(0.85, 20));
  EXPECT_GT(tally().count(ForecastOutcome::kRefuted), 0);
}

// One in three runs fails, whatever the uncalibrated probability says.
TEST(Calibration, ProbabilitiesComeToMatchTheOutcomes) {
  Random random(3);
  ForecastTally tally;
  for (int run = 0; run < 3000; ++run) {
    StatedForecast stated{.forecast = {.probability = run % 2 == 0 ? 0.55F : 0.8F}};
    tally.calibrate(stated.forecast);
    if (random.chance(1.0 / 3)) {
      tally.add_failure({&stated, 1}, 0.0);
    } else {
      tally.add_survival({&stated, 1});
    }
  }
  const ForecastTally::Quarter& second = tally.quarters()[1];
  EXPECT_GT(second.scored, 2500U);
  EXPECT_NEAR(second.expected / static_cast<double>(second.came_true), 1.0, 0.1);
}

// Every leak steps down, so only the healthy runs have an outcome.
TEST(Calibration, StepDownsDoNotMakeFailuresSeemRare) {
  ForecastTally tally;
  Forecast forecast;
  for (int run = 0; run < 1000; ++run) {
    forecast.probability = 0.5F;
    tally.calibrate(forecast);
    const StatedForecast stated{.forecast = forecast};
    if (run % 2 == 0) {
      tally.add_averted({&stated, 1}, {.probability = 0.9F});
    } else {
      tally.add_survival({&stated, 1});
    }
  }
  EXPECT_NEAR(forecast.probability, 0.45, 0.05);
}

TEST_F(Runs, OnlyAQuotaThatWasCutIsAReasonToLeave) {
  const auto quota_from = [](int second, bool holds) {
    return [=](int at, ClientSample& sample) {
      sample.run.holds = holds ? 1 : 0;
      sample.host.processor_limit = at >= second ? 300 : 0;
      sample.host.throttled = holds && at >= 30 ? 9000 : 0;
      sample.host.run_queue_ms = holds && at >= 30 ? 2000 : 0;
    };
  };
  EXPECT_EQ(lead(100, quota_from(2, true)).named, 0);
  EXPECT_GT(lead(100, quota_from(30, true)).stepped_down, 0);
  EXPECT_EQ(lead(100, quota_from(30, true)).stepped_down, 0) << "its successor was cut too";
  const Story waiter = lead(100, quota_from(30, false));
  EXPECT_GT(waiter.stepped_down, 0) << "it is no healthy candidate";
  EXPECT_EQ(waiter.named, 0);
}

TEST_F(Runs, AHolderWithoutProgressStepsDownButAnIdleCandidateIsHealthy) {
  const auto hangs = [](int silent_from, int holds_from) {
    return [=](int at, ClientSample& sample) {
      sample.run.holds = at >= holds_from ? 1 : 0;
      sample.run.usage.kernel.progress_allowed_ms = 10'000;
      sample.run.usage.kernel.progress_silent_ms = 1000 * std::max(at - silent_from, 0);
    };
  };
  EXPECT_EQ(lead(108, hangs(5, 100)).named, 0);
  const Story hung = lead(100, hangs(30, 0));
  EXPECT_EQ(std::tuple(hung.cause, hung.named, hung.stepped_down),
            std::tuple(Feature::kProgress, 41, 51));
  const Story successor = lead(4000, hangs(30, 0));
  EXPECT_EQ(std::tuple(successor.named, successor.backed_off, successor.stepped_down),
            std::tuple(41, 41, 3600));
  EXPECT_EQ(lead(100, hangs(30, 0)).stepped_down, 0);
  EXPECT_EQ(lead(100, hangs(30, 0)).stepped_down, 51) << "one run was left alone";
  move();
  EXPECT_LT(lead(100, hangs(-1000, 2)).named, 10) << "it hung before its lock moved here";
}

TEST_F(Runs, ACommandThatStaysStoppedStepsDownEachTime) {
  const auto stopped = [](bool works) {
    return [=](int at, ClientSample& sample) {
      sample.host.state = at > 20 ? HostSigns::kStopped : HostSigns::kRuns;
      sample.run.usage.kernel.processor_ms = works ? at : 0;
    };
  };
  EXPECT_EQ(lead(100, stopped(true)).stepped_down, 0) << "it runs between two reports";
  EXPECT_EQ(lead(100, stopped(false)).stepped_down, 30);
  EXPECT_EQ(lead(100, stopped(false)).stepped_down, 30);
}

TEST_F(Runs, NumbersThatNoAgentWouldSendAreHarmless) {
  Random random(13);
  const std::array<float, 8> odd{0, -1, NAN, INFINITY, -INFINITY, 1e38F, 1e-40F, 1};
  Predictor predictor({}, {});
  for (int step = 1; step < 3000; ++step) {
    std::array<ClientSample, 6> samples;
    for (std::size_t i = 0; i < samples.size(); ++i) {
      samples[i].session_id = i + 1;
      samples[i].at_ns = step * kSecond;
      ProcessUsage& usage = samples[i].run.usage.kernel;
      usage.process = 1 + step / 500;
      usage.age_s = random.chance(0.002) ? static_cast<std::uint32_t>(random.next()) : step;
      usage.resident_bytes = odd[random.below(odd.size())];
      for (Amount& each : usage.amounts)
        each = {odd[random.below(odd.size())], odd[(i + step / 100) % odd.size()]};
    }
    EXPECT_TRUE(std::isfinite(predictor.judge(samples).score_mean));
  }
}

TEST(RunMemory, RecordsMergeAlikeInAnyOrderAndStayBounded) {
  std::array<RunRecord, 3> records{
      {{.subject = 1, .run = 1, .noted_tai_ns = 3, .peak = 0.9F, .age_s = 50},
       {.subject = 1, .run = 1, .noted_tai_ns = 2, .age_s = 49, .end = RunEnd::kSteppedDown},
       {.subject = 1, .run = 2, .noted_tai_ns = 1, .peak = 0.7F, .age_s = 900}}};
  const auto earlier = [](const auto& a, const auto& b) { return a.noted_tai_ns < b.noted_tai_ns; };
  std::ranges::sort(records, earlier);
  RunMemory memory;
  do {
    memory = {};
    for (const RunRecord& each : records) memory.note(each);
    const Precedents found = memory.precedents({.subject = 1, .run = 3, .peak = 0.6F});
    EXPECT_EQ(std::pair(found.survived, found.stepped_down), std::pair(1, true));
  } while (std::ranges::next_permutation(records, earlier).found);

  for (std::uint32_t i = 10; i < 100; ++i) memory.note({.subject = 1, .run = i, .noted_tai_ns = i});
  EXPECT_EQ(memory.size(), RunMemory::kRunsPerSubjectMax);
  const std::uint64_t last = memory.changes(0, 1000).last;
  memory.note(records[0]);
  EXPECT_TRUE(memory.changes(last, 1000).records.empty()) << "what was forgotten is not passed on";
  for (std::uint64_t i = 2; i < 2 * RunMemory::kSubjectsMax; ++i) memory.note({.subject = i});
  EXPECT_EQ(memory.size(), RunMemory::kSubjectsMax);
}

}  // namespace driftlock::test::predict_runs_test
