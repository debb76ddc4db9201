#include "src/predict/forecast.hpp"

#include <algorithm>
#include <cmath>

namespace driftlock {

Forecast forecast_of(const Growth& growth, float peak, double leak_odds, double width) {
  constexpr double kDeviations = 1.2816;  // hold 80% of a normal distribution
  constexpr double kReportSeconds = 1.0;  // a failure is seen only between two reports
  // Growth::spread is how much the past growth varied. Real programs err about twice as much: they
  // change their pace, and fail a little below their limit.
  constexpr double kErrorPerSpread = 2.0;
  const double support = std::clamp(growth.steady_s / growth.left_s, 0.0, 50.0);
  const double weighted_odds = leak_odds * std::pow(support, 0.2);
  const double factor =
      std::exp(std::min(kDeviations * kErrorPerSpread * width * growth.spread, 3.0));
  // The step that crosses the limit comes up to one period after the mean line does.
  const double earliest_s = growth.left_s / factor + 0.1 * growth.step_s - kReportSeconds * width;
  const double latest_s = growth.left_s * factor + 0.9 * growth.step_s + kReportSeconds * width;
  return {.probability = static_cast<float>(weighted_odds / (weighted_odds + (1.0 - peak))),
          .earliest_s = static_cast<float>(std::max(earliest_s - growth.paused_s, 0.0)),
          .latest_s = static_cast<float>(std::max(latest_s - growth.paused_s, 1.0))};
}

float with_precedents(float probability, const Precedents& precedents) {
  return (static_cast<float>(precedents.exhausted) + probability) /
         static_cast<float>(precedents.exhausted + precedents.survived + 1);
}

void ForecastTally::add_failure(std::span<const StatedForecast> stated, double failed_s) {
  constexpr double kLearningRate = 0.5;  // for each run: its forecasts err together
  double misses = 0.0;
  for (const auto& [at_s, forecast] : stated) {
    ForecastOutcome outcome = ForecastOutcome::kWithin;
    if (failed_s < at_s + forecast.earliest_s) outcome = ForecastOutcome::kEarlier;
    if (failed_s > at_s + forecast.latest_s) outcome = ForecastOutcome::kLater;
    add(outcome, forecast);
    if (outcome != ForecastOutcome::kWithin) ++misses;
  }
  if (stated.empty()) return;
  const double excess = misses / static_cast<double>(stated.size()) - (1.0 - Forecast::kConfidence);
  width_ = std::clamp(width_ * std::exp(kLearningRate * excess), 0.25, 4.0);
}

void ForecastTally::add(ForecastOutcome outcome, const Forecast& forecast) {
  ++counts_[static_cast<std::size_t>(outcome)];
  if (outcome != ForecastOutcome::kAverted) expected_ += forecast.probability;
}

}  // namespace driftlock
