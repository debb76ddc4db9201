#include "src/predict/forecast.hpp"

#include <algorithm>
#include <cmath>

namespace driftlock {
namespace {

double log_odds_of(float probability) {
  const double bounded = std::clamp<double>(probability, 1e-3, 1.0 - 1e-3);
  return std::log(bounded / (1.0 - bounded));
}

}  // namespace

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
  double& width = learnt_for(stated.front().forecast).width;
  width = std::clamp(width * std::exp(kLearningRate * excess), 0.1, 4.0);
}

void ForecastTally::add_survival(std::span<const StatedForecast> stated) {
  for (const StatedForecast& each : stated) add(ForecastOutcome::kRefuted, each.forecast);
}

// If these runs taught nothing, the node would learn only from the healthy ones, which stop growing
// before a step-down. Its probabilities would then fall towards 0.
void ForecastTally::add_averted(std::span<const StatedForecast> stated, const Forecast& last) {
  for (const StatedForecast& each : stated) {
    ++counts_[static_cast<std::size_t>(ForecastOutcome::kAverted)];
    learnt_for(each.forecast).odds.learn(each.forecast.uncalibrated, last.probability);
  }
}

void ForecastTally::add(ForecastOutcome outcome, const Forecast& forecast) {
  const bool came_true = outcome != ForecastOutcome::kRefuted;
  ++counts_[static_cast<std::size_t>(outcome)];
  const auto index = static_cast<std::size_t>(forecast.probability * 4);
  Quarter& quarter = quarters_[std::min(index, quarters_.size() - 1)];
  ++quarter.scored;
  quarter.came_true += came_true ? 1 : 0;
  quarter.expected += forecast.probability;
  learnt_for(forecast).odds.learn(forecast.uncalibrated, came_true ? 1.0 : 0.0);
}

double ForecastTally::expected() const {
  double sum = 0.0;
  for (const Quarter& each : quarters_) sum += each.expected;
  return sum;
}

void ForecastTally::calibrate(Forecast& forecast) const {
  forecast.uncalibrated = forecast.probability;
  if (forecast.probability >= 1.0F) return;
  forecast.probability =
      learnt_[static_cast<std::size_t>(forecast.scale)].odds.apply(forecast.probability);
}

float OddsCorrection::apply(float probability) const {
  const double corrected = (1.0 + slope_) * log_odds_of(probability) + offset_;
  return static_cast<float>(1.0 / (1.0 + std::exp(-corrected)));
}

void OddsCorrection::learn(float probability, double failed) {
  // The forecasts of one run have one outcome, so each counts as a part of an observation.
  constexpr double kWeight = 0.3;
  // Programs change, so the coefficients never become certain.
  constexpr double kOffsetDrift = 1e-4;
  constexpr double kSlopeDrift = 1e-5;
  offset_variance_ = std::min(offset_variance_ + kOffsetDrift, OddsCorrection().offset_variance_);
  slope_variance_ = std::min(slope_variance_ + kSlopeDrift, OddsCorrection().slope_variance_);
  const double odds = log_odds_of(probability);
  const double stated = apply(probability);
  const double information = kWeight * stated * (1.0 - stated);
  const double for_offset = offset_variance_ + covariance_ * odds;
  const double for_slope = covariance_ + slope_variance_ * odds;
  const double damping = 1.0 + information * (for_offset + for_slope * odds);
  const double step = kWeight * (failed - stated) / damping;
  offset_ = std::clamp(offset_ + for_offset * step, -5.0, 5.0);
  slope_ = std::clamp(slope_ + for_slope * step, -0.7, 1.0);
  offset_variance_ -= information * for_offset * for_offset / damping;
  slope_variance_ -= information * for_slope * for_slope / damping;
  covariance_ -= information * for_offset * for_slope / damping;
}

}  // namespace driftlock
