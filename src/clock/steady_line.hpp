// SteadyLine: the forecast for a short record of a clock that a servo pulls back to one line. The
// filters take its swings for changes of rate, and the scoreboard needs many horizons' worth of
// samples to notice. Pure; owned by the estimator.
//
// The line is the least-squares fit of all readings but outliers. It is used if the residuals swing
// about it many times. The wander of a free oscillator crosses its own fit only two or three times.
#pragma once

#include <optional>
#include <vector>

#include "src/clock/forecast.hpp"

namespace driftlock {

class SteadyLine {
 public:
  void add(double now_s, double offset_ns);
  // The line from `now_s` on, if the present swing will be over `ahead_s` later.
  [[nodiscard]] std::optional<ForecastMean> mean(double now_s, double ahead_s) const;

 private:
  std::vector<double> times_s_;
  std::vector<double> offsets_ns_;
  double offset_ns_ = 0.0;  // of the line at time 0
  double slope_ = 0.0;
  std::optional<double> swing_s_;  // none if the line is not used
};

}  // namespace driftlock
