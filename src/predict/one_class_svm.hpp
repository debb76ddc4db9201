// One-Class SVM with a Gaussian kernel, learned online by random Fourier features.
//   minimize |w|^2 / 2 - rho + 1/(nu n) sum max(0, rho - <w, phi(x)>)
// score = rho - <w, phi(x)>: higher is more unusual, 0 at the boundary that leaves about nu of the
// data outside. Features are standardized first; gamma = 1 / columns.
// Sources: B. Schoelkopf et al., "Estimating the support of a high-dimensional distribution", 2001;
// A. Rahimi, B. Recht, "Random features for large-scale kernel machines", 2007.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <vector>

#include "src/base/random.hpp"
#include "src/predict/matrix.hpp"

namespace driftlock {

// Learns one point at a time and forgets at the rate of its step: the last 1/rate points count.
class OnlineOneClassSvm {
 public:
  OnlineOneClassSvm(std::size_t columns, std::uint64_t seed, double nu, double rate = 1.0 / 2048,
                    std::size_t features = 256);
  // For columns of one unit, centred on 0: they are not standardized, and gamma = 1 / width^2.
  [[nodiscard]] static OnlineOneClassSvm with_width(std::size_t columns, std::uint64_t seed,
                                                    double nu, double width);
  [[nodiscard]] double score(std::span<const double> row) const;
  // <w, phi(x)> / rho: 1 at the boundary, and near 0 far outside.
  [[nodiscard]] double similarity(std::span<const double> row) const {
    return 1.0 - score(row) / rho_;
  }
  // Returns the row's score from before the update.
  double learn(std::span<const double> row);

 private:
  void map(std::span<const double> row) const;

  const std::size_t columns_;
  const std::size_t features_;
  const double nu_;
  const double rate_;
  // Single precision: a score is a mean over many features, and twice as many fit an instruction.
  std::vector<float> directions_;  // columns x features, in turns
  std::vector<float> phases_;      // in turns
  std::vector<double> means_;      // of the columns, forgetting
  std::vector<double> variances_;
  std::vector<float> weights_;
  mutable std::vector<float> mapped_;  // of the last row looked at
  double rho_ = 0.0;
  std::uint64_t learnt_ = 0;
  bool standardizes_ = true;
};

}  // namespace driftlock
