// Learning q and R online.
//
// A Kalman filter's gain depends on the ratios a = q1/R, b = q2/R, c = q3/R only. The bank holds
// one filter for each point of a coarse logarithmic grid of ratios, in units of the sampling
// interval T: a T, b T^3, c T^5 from "all noise is the source's" to "all noise is the
// oscillator's". With R = 1 in the filter, innovation nu and variance S, the maximum-likelihood
// scale is R = sum(nu^2/S) / n, and the log likelihood, concentrated over R,
//
//   L = -(n log R + sum log S) / 2.
//
// Weights are proportional to exp L (equal priors), with old samples discounted. What is published
// is the mixture: mean sum(w m), variance sum(w (R P + (m - mean)^2)), so that doubt about the
// noise itself shows. Flicker has no finite state; the mixture of memories of different length
// stands for it, as a sum of first-order processes does.
//
// While few innovations stand behind R, it is widened by the ratio of Student's to Gauss's
// quantile (two-sided 99.9%), so that a bound of k sigma covers from the first samples.
//
// Source: P. S. Maybeck, "Stochastic Models, Estimation and Control" vol. 2, ch. 10 (multiple model
// estimation); F. C. Schweppe, "Evaluation of likelihood functions for Gaussian signals", 1965.
#include "src/clock/filter_bank.hpp"

#include <algorithm>
#include <cmath>

#include "src/base/assert.hpp"
#include "src/clock/arrays.hpp"
#include "src/clock/kalman.hpp"

namespace driftlock {
namespace {

// Variance of what is not known at the start, against R = 1: as good as infinite, and small enough
// for double precision in the Joseph form.
constexpr double kDiffuse = 1e8;
constexpr double kSmallest = 1e-12;  // ns^2: samples that fit exactly
constexpr int kManySamples = 1'000'000'000;

// Powers of ten from low to high.
std::vector<double> decades(double low, double high, double step) {
  std::vector<double> values;
  const int steps = static_cast<int>(std::lround((high - low) / step));
  for (int i = 0; i <= steps; ++i) values.push_back(std::pow(10.0, low + i * step));
  return values;
}

template <int kStates>
std::vector<ProcessNoise> grid(double interval_s) {
  const double t3 = interval_s * interval_s * interval_s;
  const double t5 = t3 * interval_s * interval_s;
  std::vector<ProcessNoise> noises;
  if constexpr (kStates == 2) {
    for (const double a : decades(-8, 2, 1)) {
      for (const double b : decades(-16, 0, 0.5)) noises.push_back({a / interval_s, b / t3, 0.0});
    }
  } else {
    for (const double a : decades(-8, 2, 2.5)) {
      for (const double b : decades(-16, -1, 3)) {
        for (const double c : decades(-24, -3, 3)) {
          noises.push_back({a / interval_s, b / t3, c / t5});
        }
      }
    }
  }
  return noises;
}

// (t_n / t_infinity)^2 at 99.95%, where t_n is Student's quantile with n degrees of freedom.
double student_widening(double n) {
  constexpr double kTable[] = {37'400, 37'400, 92.3, 15.4, 6.85, 4.36,
                               3.28,   2.70,   2.35, 2.11, 1.94};
  constexpr std::size_t kLast = std::size(kTable) - 1;
  if (n >= static_cast<double>(kLast)) return 1.0 + 7.5 / (n - 2.0);
  return kTable[static_cast<std::size_t>(std::max(n, 0.0))];
}

}  // namespace

template <int kStates>
struct BankMember {
  KalmanFilter<kStates> filter;  // in units where R = 1
  ProcessNoise noise;            // over R
};

template <int kStates>
FilterBank<kStates>::FilterBank(const FilterBankOptions& options, Use use)
    : options_(options), use_(use) {
  DRIFTLOCK_ASSERT(options.interval_s > 0.0 && options.memory >= 16.0);
  for (const ProcessNoise& noise : grid<kStates>(options.interval_s))
    members_.push_back({{}, noise});
  variance_.resize(members_.size());
  start(0.0);
}

template <int kStates>
FilterBank<kStates>::FilterBank(const FilterBank& other) = default;
template <int kStates>
FilterBank<kStates>::FilterBank(FilterBank&& other) noexcept = default;
template <int kStates>
FilterBank<kStates>& FilterBank<kStates>::operator=(const FilterBank& other) = default;
template <int kStates>
FilterBank<kStates>& FilterBank<kStates>::operator=(FilterBank&& other) noexcept = default;
template <int kStates>
FilterBank<kStates>::~FilterBank() = default;

template <int kStates>
void FilterBank<kStates>::start(double offset_ns) {
  using Vector = typename KalmanFilter<kStates>::Vector;
  const Vector state = offset_ns * Vector::Unit(0);
  Vector variance = Vector::Ones();
  double unit = kDiffuse;
  for (int i = 1; i < kStates; ++i) {
    unit /= options_.interval_s * options_.interval_s;
    variance(i) = unit;
  }
  for (Member& member : members_) member.filter.reset(state, variance);
  squares_.assign(members_.size(), 0.0);
  log_variance_.assign(members_.size(), 0.0);
  weight_.assign(members_.size(), 1.0 / static_cast<double>(members_.size()));
  count_ = 0.0;
  observed_ = 1;
  mixture_.reset();
}

template <int kStates>
void FilterBank<kStates>::coast(double dt_s) {
  DRIFTLOCK_ASSERT(dt_s >= 0.0);
  const typename KalmanFilter<kStates>::Step step(dt_s);
  for (Member& member : members_) member.filter.predict(step, member.noise);
  mixture_.reset();
}

// Memory grows with age, a quarter of it, so that a disturbed start is soon forgotten.
template <int kStates>
void FilterBank<kStates>::observe(double offset_ns, double relative_noise) {
  const double discount =
      1.0 - 1.0 / std::min(options_.memory, 8.0 + static_cast<double>(observed_) / 4.0);
  const bool informative = observed_ >= kStates;
  for (std::size_t i = 0; i < size(); ++i) {
    KalmanFilter<kStates>& filter = members_[i].filter;
    const Innovation innovation = filter.innovation(offset_ns, relative_noise);
    if (informative) squares_[i] = squares_[i] * discount + innovation.nis();
    variance_[i] = innovation.variance_ns2;
    filter.update(innovation, relative_noise);
  }
  if (informative) {
    if (use_ == Use::kMixture) {
      as_array(log_variance_) =
          as_array(log_variance_) * discount + coarse_log(as_array(variance_));
    }
    count_ = count_ * discount + 1.0;
    weigh();
  }
  observed_ = std::min(observed_ + 1, kManySamples);
  mixture_.reset();
}

// Bounded, so that one true step of the clock does not pass for noise.
template <int kStates>
void FilterBank<kStates>::learn(double offset_ns, double relative_noise) {
  constexpr double kMostNis = 100.0;
  if (observed_ < kStates) return;
  for (std::size_t i = 0; i < size(); ++i) {
    const Innovation innovation = members_[i].filter.innovation(offset_ns, relative_noise);
    squares_[i] += std::min(innovation.nis(), kMostNis * learned(i));
    variance_[i] = innovation.variance_ns2;
  }
  as_array(log_variance_) += coarse_log(as_array(variance_));
  count_ += 1.0;
  weigh();
  mixture_.reset();
}

template <int kStates>
void FilterBank<kStates>::weigh() {
  per_square_ = student_widening(count_) / count_;
  if (use_ == Use::kMembers) return;
  auto weight = as_array(weight_);
  const auto r = (as_array(squares_) * (1.0 / count_)).max(kSmallest);
  const Eigen::ArrayXd log_r = coarse_log(r * (1.0 / r.minCoeff()));
  weight = -0.5 * (count_ * log_r + as_array(log_variance_));
  weight = coarse_exp(weight - weight.maxCoeff());
  weight *= 1.0 / weight.sum();
}

template <int kStates>
void FilterBank<kStates>::restart_offset(double offset_ns, double frequency_variance) {
  for (std::size_t i = 0; i < size(); ++i) {
    members_[i].filter.restart_offset(offset_ns, 1.0, frequency_variance / learned(i));
  }
  mixture_.reset();
}

template <int kStates>
double FilterBank<kStates>::learned(std::size_t index) const {
  return count_ > 0.0 ? std::max(squares_[index] / count_, kSmallest) : 1.0;
}

template <int kStates>
double FilterBank<kStates>::scale(std::size_t index, double prior_ns2) const {
  if (count_ < 1.0) return prior_ns2;
  const double widened = squares_[index] * per_square_;
  return count_ < 4.0 && learned(index) <= prior_ns2 ? std::min(widened, prior_ns2) : widened;
}

template <int kStates>
ForecastCurve FilterBank<kStates>::member_curve(std::size_t index, double prior_ns2) const {
  const Member& member = members_[index];
  ForecastCurve curve{member.filter.forecast_mean(), member.filter.forecast_variance(member.noise)};
  const double unit = scale(index, prior_ns2);
  for (double& v : curve.variance) v *= unit;
  return curve;
}

template <int kStates>
ForecastMean FilterBank<kStates>::member_mean(std::size_t index) const {
  return members_[index].filter.forecast_mean();
}

template <int kStates>
void FilterBank<kStates>::write_means(ForecastMeans& means, std::size_t first) const {
  DRIFTLOCK_ASSERT(first + size() <= means[0].size());
  for (std::size_t k = 0; k < size(); ++k) {
    const ForecastMean mean = member_mean(k);
    for (std::size_t i = 0; i < mean.size(); ++i) means[i][first + k] = mean[i];
  }
}

template <int kStates>
auto FilterBank<kStates>::mix(double prior_ns2) const -> Mixture {
  constexpr double kNegligible = 1e-9;
  double kept = 0.0;
  ForecastCurve curve;
  double measurement_ns2 = 0.0;
  for (std::size_t k = 0; k < size(); ++k) {
    if (weight_[k] <= kNegligible) continue;
    kept += weight_[k];
    const ForecastMean mean = member_mean(k);
    for (std::size_t i = 0; i < mean.size(); ++i) curve.mean[i] += weight_[k] * mean[i];
    measurement_ns2 += weight_[k] * scale(k, prior_ns2);
  }
  for (double& each : curve.mean) each /= kept;
  for (std::size_t k = 0; k < size(); ++k) {
    if (weight_[k] > kNegligible) curve.blend(weight_[k], member_curve(k, prior_ns2), curve.mean);
  }
  return {prior_ns2, curve, measurement_ns2};
}

template <int kStates>
auto FilterBank<kStates>::mixture(double prior_ns2) const -> const Mixture& {
  DRIFTLOCK_ASSERT(use_ == Use::kMixture);
  if (!mixture_ || mixture_->prior_ns2 != prior_ns2) mixture_ = mix(prior_ns2);
  return *mixture_;
}

template <int kStates>
ForecastCurve FilterBank<kStates>::curve(double prior_ns2) const {
  return mixture(prior_ns2).curve;
}

template <int kStates>
double FilterBank<kStates>::measurement_variance(double prior_ns2) const {
  return mixture(prior_ns2).measurement_ns2;
}

template <int kStates>
ProcessNoise FilterBank<kStates>::process_noise() const {
  ProcessNoise mean;
  if (count_ <= 0.0) return mean;
  for (std::size_t i = 0; i < size(); ++i) {
    const double unit = weight_[i] * squares_[i] / count_;
    mean.q1 += unit * members_[i].noise.q1;
    mean.q2 += unit * members_[i].noise.q2;
    mean.q3 += unit * members_[i].noise.q3;
  }
  return mean;
}

template class FilterBank<2>;
template class FilterBank<3>;

}  // namespace driftlock
