#include "src/command/clock/analysis/confidence.hpp"

namespace driftlock::cli {
namespace {

// Computed on the residuals of a line fit; kMissing if there are too few values.
double lag1_autocorrelation(std::vector<double> values) {
  constexpr std::size_t kPairsMin = 28;
  const Line line = fit_line(
      values.size(), [&](std::size_t k) { return std::pair(static_cast<double>(k), values[k]); });
  double squares = 0.0;
  double products = 0.0;
  std::size_t pairs = 0;
  for (std::size_t k = 0; k < values.size(); ++k) {
    values[k] -= line.at(static_cast<double>(k));
    if (k == 0 || std::isnan(values[k] + values[k - 1])) continue;
    squares += (values[k] * values[k] + values[k - 1] * values[k - 1]) / 2;
    products += values[k] * values[k - 1];
    ++pairs;
  }
  return pairs < kPairsMin || squares == 0.0 ? kMissing : products / squares;
}

// Every m-th value is differenced until it is stationary.
std::optional<int> identify_noise(const std::vector<double>& phase, std::size_t m) {
  std::vector<double> values;
  for (std::size_t k = 0; k < phase.size(); k += m) values.push_back(phase[k]);
  for (int differences = 0;; ++differences) {
    const double r = lag1_autocorrelation(values);
    if (std::isnan(r)) return std::nullopt;
    const double delta = r / std::max(1.0 + r, 0.01);
    if (delta < 0.25 || differences == 2) {
      return std::clamp(2 - 2 * differences - static_cast<int>(std::lround(2 * delta)), -2, 2);
    }
    for (std::size_t k = 1; k < values.size(); ++k) values[k - 1] = values[k] - values[k - 1];
    values.pop_back();
  }
}

// Generalized autocovariance, except for a factor, of the phase averaged over `width` and
// differenced `order` times; lag and width in units of tau.
double autocovariance(int noise, int order, double width, double lag) {
  const auto inner = [&](double t) {
    if (order > 0) return autocovariance(noise, order - 1, width, t);
    const double power = std::pow(std::fabs(t), 3 - noise);
    return noise % 2 == 0 || t == 0.0 ? power : power * std::log(std::fabs(t));
  };
  const double step = order > 0 ? 1.0 : width;
  return 2 * inner(lag) - inner(lag - step) - inner(lag + step);
}

struct Estimator {
  int order;
  bool modified;
};

// Beyond 64 terms in a tau, more of them tell nothing new, unless each has noise of its own.
double degrees_of_freedom(Estimator estimator, int noise, std::size_t m, std::size_t terms) {
  const double steps = std::min(static_cast<double>(m), 64.0);
  const double count = std::max(static_cast<double>(terms) * steps / static_cast<double>(m), 1.0);
  const double width = estimator.modified ? 1.0 : 1.0 / steps;
  const double variance = autocovariance(noise, estimator.order, width, 0.0);
  double sum = 1.0;
  for (int j = 1; j < std::min(count, (estimator.order + 1) * steps); ++j) {
    const double correlation = autocovariance(noise, estimator.order, width, j / steps) / variance;
    sum += 2 * (1 - j / count) * correlation * correlation;
  }
  return (noise == 2 && !estimator.modified ? static_cast<double>(terms) : count) / sum;
}

// Chi-square's quantiles by the cube-root approximation of Wilson and Hilferty.
Estimate with_interval(double deviation, double freedom) {
  const double spread = 2.0 / (9.0 * std::max(freedom, 1.0));
  const auto limit = [&](double z) {
    return deviation * std::pow(1 - spread + z * std::sqrt(spread), -1.5);
  };
  return {deviation, limit(1.0), limit(-1.0)};
}

Estimate percentile_mtie(const PhaseStretches& stretches, std::size_t m) {
  constexpr double kShare = 0.95;
  std::vector<double> ranges;
  for (const std::vector<double>& x : stretches) {
    for (std::size_t k = 0; k + m < x.size(); k += m + 1) {
      if (std::isnan(x[k] + x[k + m])) continue;
      double low = x[k];
      double high = x[k];
      for (std::size_t i = k + 1; i <= k + m; ++i) {
        low = std::min(low, x[i]);
        high = std::max(high, x[i]);
      }
      ranges.push_back(high - low);
    }
  }
  if (ranges.size() < 40) return {};
  const double doubt = std::sqrt(kShare * (1 - kShare) / static_cast<double>(ranges.size()));
  return {quantile(ranges, kShare), quantile(ranges, kShare - doubt),
          quantile(ranges, kShare + doubt)};
}

}  // namespace

std::vector<StabilityPoint> estimate_stability(const PhaseStretches& stretches_ns,
                                               double interval_s) {
  std::vector<StabilityPoint> points;
  int noise = 0;
  for (const Deviations& at : analyze_stability(stretches_ns, 1e-9, interval_s)) {
    noise = identify_noise(longest_of(stretches_ns), at.averaging).value_or(noise);
    const auto estimate = [&](double deviation, Estimator estimator, std::size_t terms) {
      return with_interval(deviation, degrees_of_freedom(estimator, noise, at.averaging, terms));
    };
    points.push_back({.tau_s = at.tau_s,
                      .noise = noise,
                      .adev = estimate(at.oadev, {2, false}, at.oadev_terms),
                      .hdev = estimate(at.hdev, {3, false}, at.hdev_terms),
                      .tdev_ns = estimate(at.tdev_s * 1e9, {2, true}, at.mdev_terms),
                      .mtie_ns = at.mtie_s * 1e9,
                      .mtie95_ns = percentile_mtie(stretches_ns, at.averaging)});
  }
  return points;
}

const char* noise_name(int noise) {
  constexpr const char* kNames[] = {"random-walk FM", "flicker FM", "white FM", "flicker PM",
                                    "white PM"};
  return kNames[noise + 2];
}

}  // namespace driftlock::cli
