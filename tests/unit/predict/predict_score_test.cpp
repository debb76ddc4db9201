// Who becomes suspect, by which samples, and for what.
#include <gtest/gtest.h>

#include <functional>

#include "src/predict/predictor.hpp"

namespace driftlock {
namespace predict_score_test {

using Change = std::function<void(ClientSample&)>;

class Scoring : public ::testing::Test {
 protected:
  // Steps of a second. `change` is done to the first client's samples.
  const ClientScore& pass(int steps, const Change& change = {}) {
    for (int step = 0; step < steps; ++step) {
      now_ns_ += kSecond;
      std::vector<ClientSample> samples(clients_);
      for (std::size_t i = 0; i < samples.size(); ++i) samples[i] = ordinary(i + 1);
      if (change) change(samples.front());
      predictor_->judge(samples);
      if (predictor_->scores().front().suspect) ++suspect_steps_;
    }
    return predictor_->scores().front();
  }
  ClientSample ordinary(std::uint64_t session) {
    ClientSample sample;
    sample.session_id = session;
    sample.at_ns = now_ns_;
    sample.term_ms = 5000;
    sample.operations = sample.datagrams = 4 + static_cast<std::uint32_t>(random_.below(8));
    sample.probe_requests = sample.probe_replies = sample.operations;
    sample.hold = rough_log2(30 * kMillisecond) + 0.5F * static_cast<float>(random_.normal());
    sample.probe_latency = rough_log2(kMillisecond);
    return sample;
  }

  std::size_t clients_ = 1;
  Random random_{7};
  Nanoseconds now_ns_ = 0;
  int suspect_steps_ = 0;
  std::optional<Predictor> predictor_{std::in_place, std::vector<const ProfileTable*>{},
                                      PredictorOptions{}};
};

TEST_F(Scoring, AnOrdinaryClientIsNotSuspectNorAfterOneOutlier) {
  EXPECT_TRUE(pass(3).warming);
  EXPECT_FALSE(pass(20'000).warming);
  pass(1, [](ClientSample& sample) {
    sample.hold = rough_log2(20 * kSecond);
    sample.late_us = 900'000;
  });
  pass(100);
  EXPECT_EQ(suspect_steps_, 0);
}

TEST_F(Scoring, ALastingChangeIsNamedWithItsCauseAndItsBeginningAndIsOverSoonAfterIt) {
  predictor_.emplace(std::vector<const ProfileTable*>{},
                     PredictorOptions{.detector = Detector::kTrend});
  const std::vector<std::pair<Feature, Change>> changes = {
      {Feature::kHold, [](ClientSample& each) { each.hold += 5.0F; }},
      {Feature::kPauses, [](ClientSample& each) { each.late_us = 700'000; }},
      {Feature::kPace, [](ClientSample& each) { each.operations = 20'000; }},
      {Feature::kProbeUnanswered, [](ClientSample& each) { each.probe_requests *= 2; }}};
  for (const auto& [cause, change] : changes) {
    EXPECT_FALSE(pass(600).suspect);
    const Nanoseconds began_ns = now_ns_;
    const ClientScore score = pass(15, change);
    EXPECT_TRUE(score.suspect) << to_string(cause);
    EXPECT_EQ(score.cause, cause);
    EXPECT_NEAR(static_cast<double>(score.trend.since_ns - began_ns), 1e9, 3e9);
    EXPECT_FALSE(pass(30).suspect) << to_string(cause);
  }
}

TEST_F(Scoring, SlowAnswersAreNoEvidenceIfManyClientsGetThem) {
  for (const std::size_t slow : {1, 5}) {
    Predictor predictor({}, {});
    for (int step = 0; step < 100; ++step) {
      now_ns_ += kSecond;
      std::vector<ClientSample> samples;
      for (std::size_t i = 0; i < 12; ++i) {
        samples.push_back(ordinary(i + 1));
        if (step > 80 && i < slow) samples.back().probe_latency = rough_log2(200 * kMillisecond);
      }
      predictor.judge(samples);
    }
    EXPECT_EQ(predictor.summary().suspects, slow == 1 ? 1 : 0);
  }
}

TEST_F(Scoring, ANewHabitBecomesUsual) {
  predictor_.emplace(std::vector<const ProfileTable*>{},
                     PredictorOptions{.detector = Detector::kTrend});
  pass(600);
  const Change slower = [](ClientSample& each) { each.hold += 5.0F; };
  EXPECT_TRUE(pass(20, slower).suspect);
  EXPECT_FALSE(pass(600, slower).suspect);
}

TEST_F(Scoring, ByDefaultAChangeOfWorkloadIsReportedAndOnlyPoorHealthIsSuspect) {
  pass(600);
  EXPECT_EQ(pass(20, [](ClientSample& each) { each.hold += 5.0F; }).workload.value().cause,
            Feature::kHold);
  EXPECT_FALSE(pass(600).workload);
  EXPECT_EQ(pass(20, [](ClientSample& each) { each.operations = 20'000; }).workload.value().cause,
            Feature::kPace);
  EXPECT_EQ(suspect_steps_, 0);
  EXPECT_TRUE(pass(15, [](ClientSample& each) { each.late_us = 700'000; }).suspect);
}

TEST_F(Scoring, OtherLocksAndNoLocksAreReported) {
  const auto asks_for = [this](std::uint64_t first, std::uint64_t count) {
    return [=, this](ClientSample& each) {
      for (; each.acquires < 3; ++each.acquires) {
        const std::uint64_t hash = Random(first + random_.below(count)).next();
        for (std::size_t i = 0; i < kMixBits; ++i)
          each.mix[i] += static_cast<std::uint16_t>(hash >> i & 1U);
      }
    };
  };
  for (int step = 0; step < 2000; ++step) ASSERT_FALSE(pass(1, asks_for(1, 5)).workload) << step;
  EXPECT_EQ(pass(20, asks_for(9, 1)).workload.value().cause, Feature::kMix);
  EXPECT_FALSE(pass(600, asks_for(9, 1)).workload);
  EXPECT_TRUE(pass(20).workload.value().has_stopped);
  EXPECT_EQ(suspect_steps_, 0);
}

TEST_F(Scoring, TheLongestDelayNamesThePlace) {
  const auto place = [this](std::uint16_t host_ms, int round_trip_ms, std::uint32_t node_ms) {
    const Change delayed = [=](ClientSample& each) {
      each.host = {.state = HostSigns::kRuns, .run_queue_ms = host_ms};
      each.probe_latency = rough_log2(round_trip_ms * kMillisecond);
      each.node_us = 1000 * node_ms;
    };
    return pass(20, delayed).delays.slow_place();
  };
  EXPECT_EQ(place(1, 2, 1), nullptr);
  EXPECT_STREQ(place(1, 21, 1), "on the path");
  EXPECT_STREQ(place(1, 21, 20), "at the node");
  EXPECT_STREQ(place(20, 2, 1), "in its host");
}

TEST_F(Scoring, SilenceNeedsNoPastButARenewalThatWasDue) {
  EXPECT_FALSE(pass(1, [](ClientSample& each) { each.silent_ms = 2000; }).suspect);
  const ClientScore score = pass(1, [](ClientSample& each) { each.silent_ms = 2600; });
  EXPECT_TRUE(score.suspect);
  EXPECT_EQ(score.cause, Feature::kSilence);
  EXPECT_EQ(score.trend.since_ns, now_ns_ - 2600 * kMillisecond);
  EXPECT_TRUE(pass(1, [](ClientSample& each) {
                each.conduct.slowest_answer_us = 1'200'000;
                each.conduct.unanswered = 2;
              }).suspect);
  EXPECT_FALSE(pass(1, [](ClientSample& each) {
                 each.silent_ms = 4000;
                 each.conduct.never_renews = 1;
               }).suspect);
}

TEST_F(Scoring, ForestAndSvmDecideOnceTheyHaveLearnt) {
  clients_ = 32;
  for (const Detector detector : {Detector::kForest, Detector::kSvm}) {
    predictor_.emplace(std::vector<const ProfileTable*>{},
                       PredictorOptions{.detector = detector, .alarm_rate = 1e-2});
    pass(200);
    const ClientScore score = pass(15, [](ClientSample& each) {
      each.hold += 5.0F;
      each.late_us = 700'000;
    });
    EXPECT_TRUE(score.suspect);
    EXPECT_NE(score.cause, Feature::kSilence);
  }
}

}  // namespace predict_score_test
}  // namespace driftlock
