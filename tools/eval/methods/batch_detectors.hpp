// The detectors fitted to a whole data set at once: the reference for those that the node learns
// online. The One-Class SVM is libsvm's, with the objective of src/predict/one_class_svm.hpp.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <vector>

#include "src/predict/isolation_forest.hpp"
#include "src/predict/matrix.hpp"
#include "tools/eval/methods/tail_calibrator.hpp"

namespace driftlock {

class IsolationForest {
 public:
  IsolationForest(const Matrix& data, std::uint64_t seed, std::size_t trees = kForestTrees,
                  std::size_t sample = kForestSample);
  [[nodiscard]] double score(std::span<const double> row) const;

 private:
  std::vector<IsolationTree> trees_;
  double normal_path_;
};

// Subtracts the mean and divides by the deviation, column by column.
class Standardizer {
 public:
  explicit Standardizer(const Matrix& data);
  void apply(std::span<const double> row, std::span<double> out) const;

 private:
  std::vector<double> means_;
  std::vector<double> scales_;
};

class OneClassSvm {
 public:
  OneClassSvm(const Matrix& data, double nu);
  ~OneClassSvm();
  OneClassSvm(const OneClassSvm&) = delete;
  OneClassSvm& operator=(const OneClassSvm&) = delete;
  [[nodiscard]] double score(std::span<const double> row) const;

 private:
  struct Model;
  Standardizer standardizer_;
  std::unique_ptr<Model> model_;
};

class CombinedBatch {
 public:
  CombinedBatch(const Matrix& data, std::uint64_t seed, double nu);
  [[nodiscard]] double score(std::span<const double> row) const;

 private:
  IsolationForest forest_;
  OneClassSvm svm_;
  TailCalibrator forest_tail_;
  TailCalibrator svm_tail_;
};

}  // namespace driftlock
