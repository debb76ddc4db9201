// ForecastCurve: the forecast of a clock's offset as a function of the time ahead: mean and
// variance as polynomials, so that they can be published, stored and scored. A value.
#pragma once

#include <array>
#include <cstddef>
#include <vector>

namespace driftlock {

using ForecastMean = std::array<double, 3>;  // ns, ns/s, ns/s^2: coefficients of 1, t, t^2

// The means of many forecasts, one row per coefficient.
using ForecastMeans = std::array<std::vector<double>, 3>;

// Process noise of a clock in continuous form: the power of the white noise that drives each state.
struct ProcessNoise {
  double q1 = 0.0;  // white frequency noise: ns^2/s
  double q2 = 0.0;  // random walk of frequency: (ns/s)^2/s
  double q3 = 0.0;  // random walk of drift: (ns/s^2)^2/s; three-state filter only
};

// A measurement's innovation, and its variance as the filter predicted it.
struct Innovation {
  double value_ns = 0.0;
  double variance_ns2 = 1.0;

  // Normalized innovation squared: chi-square with one degree of freedom, mean 1.
  [[nodiscard]] double nis() const { return value_ns * value_ns / variance_ns2; }
};

struct ForecastCurve {
  ForecastMean mean{};
  std::array<double, 6> variance{};  // ns^2 by powers of s

  [[nodiscard]] double mean_at(double ahead_s) const {
    return mean[0] + ahead_s * (mean[1] + ahead_s * mean[2]);
  }
  [[nodiscard]] double variance_at(double ahead_s) const {
    double sum = 0.0;
    for (std::size_t i = variance.size(); i-- > 0;) sum = sum * ahead_s + variance[i];
    return sum;
  }
  // Adds one member of a mixture: its own variance, and that of its mean about `centre`.
  void blend(double weight, const ForecastCurve& member, const ForecastMean& centre) {
    const double x = member.mean[0] - centre[0];
    const double y = member.mean[1] - centre[1];
    const double d = member.mean[2] - centre[2];
    const std::array<double, 6> spread{x * x, 2 * x * y, y * y + 2 * x * d, 2 * y * d, d * d, 0.0};
    for (std::size_t i = 0; i < variance.size(); ++i) {
      variance[i] += weight * (member.variance[i] + spread[i]);
    }
  }
};

}  // namespace driftlock
