#include "src/predict/one_class_svm.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <numbers>

namespace driftlock {
namespace {

constexpr double kLeastScale = 1e-12;
constexpr double kFarthest = 1e4;  // deviations: the kernel is 0 long before

// cos(2 pi turns) within 3e-6, by a polynomial after folding to a quarter turn: a library's cosine
// took half of the time of a score. |turns| below 2^21; beyond, the fraction is lost and any value
// do.
float cosine_of_turns(float turns) {
  // Adding and taking away 1.5 * 2^23 rounds to a whole number without a call.
  constexpr float kRound = 12582912.0F;
  const float whole = (turns + kRound) - kRound;
  const float x = 0.25F - std::fabs(turns - whole);  // cos(2 pi t) = sin(2 pi (1/4 - |t|))
  const float y = 2.0F * std::numbers::pi_v<float> * std::clamp(x, -0.25F, 0.25F);
  const float y2 = y * y;
  return y * (1.0F + y2 * (-1.0F / 6.0F + y2 * (1.0F / 120.0F +
                                                y2 * (-1.0F / 5040.0F + y2 * (1.0F / 362880.0F)))));
}

}  // namespace

OnlineOneClassSvm::OnlineOneClassSvm(std::size_t columns, std::uint64_t seed, double nu,
                                     double rate, std::size_t features)
    : columns_(columns),
      features_(features),
      nu_(nu),
      rate_(rate),
      directions_(features * columns),
      phases_(features),
      means_(columns),
      variances_(columns, 1.0),
      weights_(features),
      mapped_(features) {
  DRIFTLOCK_ASSERT(features % 4 == 0);
  Random random(seed);
  // Standard deviation sqrt(2 gamma) radians; kept in turns.
  const double deviation = std::sqrt(2.0 / static_cast<double>(columns)) / (2.0 * std::numbers::pi);
  for (float& direction : directions_) {
    direction = static_cast<float>(deviation * random.normal());
  }
  for (float& phase : phases_) phase = static_cast<float>(random.uniform());
}

OnlineOneClassSvm OnlineOneClassSvm::with_width(std::size_t columns, std::uint64_t seed, double nu,
                                                double width) {
  OnlineOneClassSvm svm(columns, seed, nu);
  svm.standardizes_ = false;
  svm.variances_.assign(columns, width * width / static_cast<double>(columns));
  // It starts as if it had learned some rows near the origin. From nothing, rho takes thousands of
  // rows to settle if nu is small.
  svm.map(std::vector<double>(columns));
  svm.weights_ = svm.mapped_;
  svm.rho_ = 0.7;
  svm.learnt_ = 128;
  return svm;
}

// Column by column, so that the inner loops run over the features and become vector instructions.
void OnlineOneClassSvm::map(std::span<const double> row) const {
  std::copy(phases_.begin(), phases_.end(), mapped_.begin());
  for (std::size_t i = 0; i < columns_; ++i) {
    const double off = (row[i] - means_[i]) / std::sqrt(std::max(variances_[i], kLeastScale));
    const auto x = static_cast<float>(std::clamp(off, -kFarthest, kFarthest));
    const float* direction = &directions_[i * features_];
    for (std::size_t f = 0; f < features_; ++f) mapped_[f] += direction[f] * x;
  }
  const float scale = std::sqrt(2.0F / static_cast<float>(features_));
  for (float& angle : mapped_) angle = scale * cosine_of_turns(angle);
}

double OnlineOneClassSvm::score(std::span<const double> row) const {
  map(row);
  // Four sums side by side, which the compiler may not split one into.
  std::array<float, 4> products{};
  for (std::size_t f = 0; f < features_; f += products.size()) {
    for (std::size_t k = 0; k < products.size(); ++k)
      products[k] += weights_[f + k] * mapped_[f + k];
  }
  return rho_ - static_cast<double>(products[0] + products[1] + products[2] + products[3]);
}

// Stochastic subgradient of the objective divided by nu, so that w is a weighted mean of the mapped
// points that lie outside or on the boundary: w += rate ([outside] phi / nu - w).
double OnlineOneClassSvm::learn(std::span<const double> row) {
  ++learnt_;
  const double rate = std::max(rate_, 1.0 / static_cast<double>(learnt_));
  const double before = score(row);
  const bool outside = before >= 0.0;
  const auto pull = static_cast<float>(outside ? rate / nu_ : 0.0);
  const float keep = 1.0F - static_cast<float>(rate);
  for (std::size_t f = 0; f < features_; ++f) weights_[f] = keep * weights_[f] + pull * mapped_[f];
  // rho follows the quantile nu of the products.
  rho_ += rate * (outside ? -(1.0 - nu_) : nu_);
  for (std::size_t i = 0; standardizes_ && i < columns_; ++i) {
    const double off = row[i] - means_[i];
    means_[i] += rate * off;
    if (learnt_ > 1) variances_[i] = (1.0 - rate) * (variances_[i] + rate * off * off);
  }
  return before;
}

}  // namespace driftlock
