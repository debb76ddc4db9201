// Quantiles and lines of values among which some may be missing (NaN). Pure.
#pragma once

#include <algorithm>
#include <cmath>
#include <limits>
#include <utility>
#include <vector>

namespace driftlock::cli {

inline constexpr double kMissing = std::numeric_limits<double>::quiet_NaN();

// Returns one of the values, without interpolation; kMissing if there is none.
[[nodiscard]] inline double quantile(std::vector<double> values, double share) {
  std::erase_if(values, [](double value) { return std::isnan(value); });
  if (values.empty()) return kMissing;
  const auto at = values.begin() + std::lround(share * static_cast<double>(values.size() - 1));
  std::nth_element(values.begin(), at, values.end());
  return *at;
}

[[nodiscard]] inline double median(std::vector<double> values) {
  return quantile(std::move(values), 0.5);
}

struct Line {
  double mean_x = 0.0;
  double mean_y = 0.0;
  double slope = 0.0;

  [[nodiscard]] double at(double x) const { return mean_y + slope * (x - mean_x); }
};

// Least squares through the pairs point(0) to point(count - 1).
template <typename Point>
[[nodiscard]] Line fit_line(std::size_t count, Point point) {
  Line line;
  double taken = 0.0;
  double cross = 0.0;
  double spread = 0.0;
  for (std::size_t k = 0; k < count; ++k) {
    const auto [x, y] = point(k);
    if (std::isnan(y)) continue;
    const double dx = x - line.mean_x;
    line.mean_x += dx / ++taken;
    line.mean_y += (y - line.mean_y) / taken;
    cross += dx * (y - line.mean_y);
    spread += dx * (x - line.mean_x);
  }
  line.slope = spread > 0.0 ? cross / spread : 0.0;
  return line;
}

}  // namespace driftlock::cli
