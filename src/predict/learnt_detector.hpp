// LearntDetector: an isolation forest or a one-class SVM over the features of all clients, with
// its scores calibrated to tail probabilities. Owned by the predictor thread; pure.
#pragma once

#include <array>
#include <optional>
#include <variant>
#include <vector>

#include "src/predict/features.hpp"
#include "src/predict/isolation_forest.hpp"
#include "src/predict/one_class_svm.hpp"
#include "src/predict/score.hpp"
#include "src/predict/tail_calibrator.hpp"

namespace driftlock {

class LearntDetector {
 public:
  LearntDetector(Detector kind, const FeatureSet& features, std::uint64_t seed);

  // Whether it has seen enough samples to judge at this rate of false alarms.
  [[nodiscard]] bool is_ready(double rate) const { return tail_.reaches(rate); }
  // -ln P(an ordinary client scores as high).
  [[nodiscard]] double judge(const ClientTrends& trends);
  void offer(const ClientTrends& trends);
  // Learns from a random subset of the clients offered since the last call.
  void learn();
  [[nodiscard]] std::uint64_t learnt() const { return learnt_; }

 private:
  static constexpr std::size_t kLessonsMax = 64;
  using Lesson = std::array<double, kFeatures>;
  [[nodiscard]] Lesson row_of(const ClientTrends& trends) const;
  [[nodiscard]] double score(const Lesson& lesson);

  std::vector<Feature> columns_;
  std::variant<std::monostate, StreamingForest, OnlineOneClassSvm> model_;
  TailCalibrator tail_{65536, false};  // a fleet's scores move together with every load
  Random random_;
  std::vector<Lesson> lessons_;
  std::uint64_t offered_ = 0;
  std::uint64_t learnt_ = 0;
};

}  // namespace driftlock
