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
#include "src/predict/tail_calibrator.hpp"

namespace driftlock {

enum class Detector : std::uint8_t { kTrend, kForest, kSvm };

class LearntDetector {
 public:
  LearntDetector(Detector kind, const FeatureSet& features, std::uint64_t seed);

  // -ln P(an ordinary client scores as high). Nothing until there are enough samples for `rate`.
  [[nodiscard]] std::optional<double> judge(const ClientTrends& trends, double rate);
  // Learns from a random subset of the clients judged since the last call.
  void learn();
  [[nodiscard]] std::uint64_t learnt() const { return learnt_; }

 private:
  static constexpr std::size_t kLessonsMax = 64;
  struct Lesson {
    std::array<double, kFeatures> row{};
    double score = 0.0;
  };

  std::vector<Feature> columns_;
  std::variant<std::monostate, StreamingForest, OnlineOneClassSvm> model_;
  TailCalibrator tail_{65536, false};  // a fleet's scores move together with every load
  Random random_;
  std::vector<Lesson> lessons_;
  std::uint64_t offered_ = 0;
  std::uint64_t learnt_ = 0;
};

}  // namespace driftlock
