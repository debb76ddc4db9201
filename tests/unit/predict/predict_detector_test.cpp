#include <gtest/gtest.h>

#include <cmath>

#include "src/predict/isolation_forest.hpp"
#include "src/predict/one_class_svm.hpp"
#include "tools/eval/methods/batch_detectors.hpp"
#include "tools/eval/methods/combined_score.hpp"
#include "tools/eval/methods/evaluation.hpp"
#include "tools/eval/methods/tail_calibrator.hpp"

namespace driftlock {
namespace predict_detector_test {

// A cloud of normals; every fiftieth row lies on a shell around it.
struct Cloud {
  Matrix rows{3};
  std::vector<bool> strange;

  explicit Cloud(std::uint64_t seed, std::size_t count = 2000) {
    Random random(seed);
    for (std::size_t i = 0; i < count; ++i) {
      const bool outlier = i % 50 == 49;
      std::array<double, 3> row{random.normal(), 10.0 * random.normal(), 5.0};
      if (outlier) row[i / 50 % 2] += (i / 50 % 2 == 0 ? 6.0 : 60.0);
      rows.add(row);
      strange.push_back(outlier);
    }
  }
};

template <typename Detector>
double auc_of(const Cloud& cloud, const Detector& detector) {
  std::vector<double> scores;
  for (std::size_t i = 0; i < cloud.rows.rows(); ++i) {
    scores.push_back(detector.score(cloud.rows.row(i)));
  }
  return roc_auc(scores, cloud.strange);
}

TEST(Evaluation, AreaCountsTiesHalf) {
  const std::vector<double> scores = {0.1, 0.4, 0.4, 0.9};
  EXPECT_DOUBLE_EQ(roc_auc(scores, {false, false, true, true}), 0.875);
  EXPECT_DOUBLE_EQ(roc_auc(scores, {true, true, false, false}), 0.125);
  EXPECT_DOUBLE_EQ(quantile_of({3.0, 1.0, 2.0, 4.0}, 0.5), 2.5);
  EXPECT_DOUBLE_EQ(quantile_of({3.0, 1.0, 2.0, 4.0}, 1.0), 4.0);
}

TEST(IsolationForest, FindsTheShellAndIsFixedBySeed) {
  const Cloud cloud(1);
  const IsolationForest forest(cloud.rows, 7);
  EXPECT_GT(auc_of(cloud, forest), 0.97);
  const IsolationForest same(cloud.rows, 7);
  const IsolationForest other(cloud.rows, 8);
  EXPECT_EQ(forest.score(cloud.rows.row(0)), same.score(cloud.rows.row(0)));
  EXPECT_NE(forest.score(cloud.rows.row(0)), other.score(cloud.rows.row(0)));
}

// Equation 1 of the paper: c(256) is 10.2448.
TEST(IsolationForest, MeanPathIsThePapers) {
  EXPECT_NEAR(mean_search_path(256), 10.2448, 1e-3);
  EXPECT_EQ(mean_search_path(1), 0.0);
  EXPECT_EQ(mean_search_path(2), 1.0);
}

TEST(IsolationForest, RowsAllAlikeAreNotSplit) {
  Matrix rows(2);
  for (int i = 0; i < 300; ++i) rows.add(std::array<double, 2>{1.0, 2.0});
  const IsolationForest forest(rows, 1);
  EXPECT_NEAR(forest.score(rows.row(0)), 0.5, 1e-6);
}

TEST(StreamingForest, ForgetsWhatHasPassed) {
  StreamingForest forest(1, 1, 512);
  Random random(2);
  const auto feed = [&](double middle) {
    for (int i = 0; i < 2000; ++i) forest.learn(std::array<double, 1>{middle + random.normal()});
  };
  const std::array<double, 1> near_zero{0.0};
  const std::array<double, 1> near_hundred{100.0};
  EXPECT_EQ(forest.score(near_zero), 0.5);
  feed(0.0);
  EXPECT_GT(forest.score(near_hundred), forest.score(near_zero) + 0.1);
  feed(100.0);
  EXPECT_GT(forest.score(near_zero), forest.score(near_hundred) + 0.1);
}

TEST(OneClassSvm, BatchAndOnlineFindTheShell) {
  const Cloud cloud(3);
  const OneClassSvm batch(cloud.rows, 0.5);
  EXPECT_GT(auc_of(cloud, batch), 0.97);
  OnlineOneClassSvm online(3, 1, 0.5);
  for (std::size_t i = 0; i < cloud.rows.rows(); ++i) online.learn(cloud.rows.row(i));
  EXPECT_GT(auc_of(cloud, online), 0.95);
}

TEST(OneClassSvm, LeavesNuOfTheRowsOutside) {
  const Cloud cloud(4);
  const OneClassSvm svm(cloud.rows, 0.2);
  OnlineOneClassSvm online(3, 1, 0.2);
  for (std::size_t i = 0; i < cloud.rows.rows(); ++i) online.learn(cloud.rows.row(i));
  double outside = 0.0;
  double outside_online = 0.0;
  for (std::size_t i = 0; i < cloud.rows.rows(); ++i) {
    outside += svm.score(cloud.rows.row(i)) > 0.0;
    outside_online += online.score(cloud.rows.row(i)) > 0.0;
  }
  EXPECT_NEAR(outside / static_cast<double>(cloud.rows.rows()), 0.2, 0.02);
  EXPECT_NEAR(outside_online / static_cast<double>(cloud.rows.rows()), 0.2, 0.06);
}

// Tails of three kinds: light, heavy and bounded.
TEST(TailCalibrator, KeepsTheRateAskedFor) {
  const auto draw = [](int kind, Random& random) {
    if (kind == 0) return random.normal();
    if (kind == 1) return std::pow(1.0 - random.uniform(), -0.3);
    return std::sqrt(random.uniform());
  };
  for (int kind = 0; kind < 3; ++kind) {
    Random random(10 + static_cast<std::uint64_t>(kind));
    TailCalibrator calibrator(20000);
    for (int i = 0; i < 20000; ++i) calibrator.learn(draw(kind, random));
    for (const double rate : {1e-2, 1e-3, 1e-4}) {
      constexpr int kDraws = 400'000;
      double alarms = 0.0;
      for (int i = 0; i < kDraws; ++i) alarms += calibrator.alarm(draw(kind, random), rate);
      // At a hard edge, what was not counted is not promised: it stays silent there.
      const double least = kind != 2 || rate > 5e-4 ? rate / 2.0 : -1.0;
      EXPECT_GT(alarms / kDraws, least) << "kind " << kind;
      EXPECT_LT(alarms / kDraws, rate * 2.0) << "kind " << kind;
    }
    EXPECT_EQ(calibrator.drifts(), 0U);
  }
}

// It merges what is new into what was in order; only the last `window` scores may count.
TEST(TailCalibrator, KnowsTheLastWindowAlone) {
  constexpr std::size_t kWindow = 3000;
  constexpr std::size_t kScores = 10'007;
  Random random(5);
  std::vector<double> scores(kScores);
  for (double& score : scores) score = std::round(100.0 * random.normal()) / 100.0;  // with ties
  TailCalibrator all(kWindow);
  for (const double score : scores) all.learn(score);
  all.refit();
  TailCalibrator last(kWindow);
  for (std::size_t i = kScores - kWindow; i < kScores; ++i) last.learn(scores[i]);
  last.refit();
  ASSERT_EQ(all.drifts(), 0U);
  for (double score = -4.0; score < 6.0; score += 0.01) {
    ASSERT_DOUBLE_EQ(all.strangeness(score), last.strangeness(score)) << score;
  }
}

TEST(TailCalibrator, SilentUntilItKnowsEnoughAndAfterDrift) {
  Random random(1);
  TailCalibrator calibrator(4096);
  for (int i = 0; i < 1000; ++i) calibrator.learn(random.normal());
  EXPECT_FALSE(calibrator.alarm(100.0, 1e-4));
  EXPECT_TRUE(calibrator.alarm(100.0, 1e-2));
  for (int i = 0; i < 4000; ++i) calibrator.learn(random.normal());
  for (int i = 0; i < 1500; ++i) calibrator.learn(50.0 + random.normal());
  EXPECT_GE(calibrator.drifts(), 1U);
  EXPECT_FALSE(calibrator.alarm(50.0, 1e-2));
}

TEST(CombinedStream, ExplainsByFeature) {
  CombinedStream model(4, 1, 0.5);
  Random random(5);
  std::array<double, 4> row{};
  for (int i = 0; i < 4000; ++i) {
    for (double& value : row) value = random.normal();
    model.learn(row);
  }
  row = {0.1, -0.2, 9.0, 0.3};
  const double score = model.score(row);
  EXPECT_GT(model.strangeness(score), 4.6);
  EXPECT_TRUE(model.alarm(score, 1e-2));
  EXPECT_EQ(model.explain(row).front().feature, 2U);
  row = {0.1, -0.2, 0.5, 0.3};
  EXPECT_FALSE(model.alarm(model.score(row), 1e-2));
}

}  // namespace predict_detector_test
}  // namespace driftlock
