#include "src/predict/forecast.hpp"

#include <algorithm>
#include <cmath>

namespace driftlock {

TimeScale scale_of(const Growth& growth) {
  if (growth.whole_s < 150.0) return TimeScale::kSeconds;
  return growth.whole_s < 5000.0 ? TimeScale::kMinutes : TimeScale::kHours;
}

Forecast forecast_of(const Growth& growth, float peak, const ResourcePrior& prior, double width) {
  constexpr double kDeviations = 1.2816;  // hold 80% of a normal distribution
  constexpr double kReportSeconds = 1.0;  // a failure is seen only between two reports
  // Growth::spread is how much the past growth varied. Real programs err about twice as much: they
  // change their pace.
  constexpr double kErrorPerSpread = 2.0;
  const double support = std::clamp(growth.steady_s / growth.left_s, 0.0, 50.0);
  constexpr double kWarmUpSecondsMax = 3 * 3600.0;
  const double weighted_odds = prior.leak_odds * std::pow(support, 0.2) *
                               std::clamp(growth.steady_s / kWarmUpSecondsMax, 1.0, 3.0);
  const double factor =
      std::exp(std::min(kDeviations * kErrorPerSpread * width * growth.spread, 3.0));
  // A run that is still alive fails within the room that is left, however small that is.
  const double unusable_s = prior.unusable * std::pow(2.5, std::sqrt(width)) * growth.whole_s;
  const double usable_s = growth.left_s * std::exp(-unusable_s / std::max(growth.left_s, 1e-3));
  // The step that crosses the limit comes up to one period after the mean line does.
  const double earliest_s = usable_s / factor + 0.1 * growth.step_s - kReportSeconds * width;
  const double latest_s = growth.left_s * factor + 0.9 * growth.step_s + kReportSeconds * width;
  return {.probability = static_cast<float>(weighted_odds / (weighted_odds + (1.0 - peak))),
          .earliest_s = static_cast<float>(std::max(earliest_s - growth.paused_s, 0.0)),
          .latest_s = static_cast<float>(std::max(latest_s - growth.paused_s, 1.0)),
          .scale = scale_of(growth)};
}

float with_precedents(float probability, const Precedents& precedents) {
  return (static_cast<float>(precedents.exhausted) + probability) /
         static_cast<float>(precedents.exhausted + precedents.survived + 1);
}

void ForecastTally::add_failure(std::span<const StatedForecast> stated, double failed_s) {
  constexpr double kLearningRate = 0.5;  // for each run: its forecasts err together
  double misses = 0.0;
  double weights = 0.0;
  for (const auto& [at_s, forecast] : stated) {
    ForecastOutcome outcome = ForecastOutcome::kWithin;
    if (failed_s < at_s + forecast.earliest_s) outcome = ForecastOutcome::kEarlier;
    if (failed_s > at_s + forecast.latest_s) outcome = ForecastOutcome::kLater;
    add(outcome, forecast);
    const double weight =
        std::sqrt(std::max(failed_s - at_s, 1.0));  // an early forecast stands for longer
    weights += weight;
    if (outcome != ForecastOutcome::kWithin) misses += weight;
  }
  if (stated.empty()) return;
  const double excess = misses / weights - (1.0 - Forecast::kConfidence);
  double& width = learnt_[static_cast<std::size_t>(stated.front().forecast.scale)].width;
  width = std::clamp(width * std::exp(kLearningRate * excess), 0.1, 4.0);
}

void ForecastTally::add(ForecastOutcome outcome, const Forecast& forecast) {
  ++counts_[static_cast<std::size_t>(outcome)];
  if (outcome == ForecastOutcome::kAverted) return;
  expected_ += forecast.probability;
  constexpr double kLearningRate = 0.15;
  const double surprise = (outcome == ForecastOutcome::kRefuted ? 0.0 : 1.0) - forecast.probability;
  double& factor = learnt_[static_cast<std::size_t>(forecast.scale)].odds_factor;
  factor = std::clamp(factor * std::exp(kLearningRate * surprise), 0.02, 50.0);
}

float ForecastTally::calibrated(const Forecast& forecast) const {
  const double weight =
      learnt_[static_cast<std::size_t>(forecast.scale)].odds_factor * forecast.probability;
  return static_cast<float>(weight / (weight + 1.0 - forecast.probability));
}

}  // namespace driftlock
