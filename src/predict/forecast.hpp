// Forecast: how likely a run is to exhaust a resource, and when. ForecastTally scores the stated
// forecasts, and corrects later intervals and probabilities for each time scale. Pure.
//
// Most growth is a warm-up that stops somewhere below the limit. If healthy runs stop at any level
// alike, the odds that a run which still grows is a leak are inverse to the room that is left:
//   odds = leak_odds / room * (steady_s / left_s)^(1/5)
// The last factor discounts a forecast that looks further ahead than the growth has lasted. Few
// warm-ups take hours, so the odds rise up to threefold if the growth has lasted that long. These
// odds count as one earlier run, beside the real ones that were at the same level:
//   probability = (exhausted + odds / (1 + odds)) / (exhausted + survived + 1)
// How many runs leak differs between installations. So a stated probability is corrected by
// logistic regression on the outcomes of earlier forecasts, with a Kalman filter for its two
// coefficients. The width of intervals follows I. Gibbs and E. Candes, "Adaptive conformal
// inference under distribution shift", 2021.
#pragma once

#include <array>
#include <cstdint>
#include <span>

#include "src/predict/run_memory.hpp"
#include "src/predict/usage_trend.hpp"

namespace driftlock {

enum class TimeScale : std::uint8_t { kSeconds, kMinutes, kHours };

struct Forecast {
  static constexpr double kConfidence = 0.8;  // that the interval holds, if the run fails

  float probability = 0.0F;
  float uncalibrated = 0.0F;  // the probability before ForecastTally::calibrate()
  float earliest_s = 0.0F;
  float latest_s = 0.0F;
  TimeScale scale = TimeScale::kSeconds;
};

// The assumptions for a kind of resource, before anything is known of a run.
struct ResourcePrior {
  double leak_odds = 0.0;  // of a leak to a healthy run
  double unusable = 0.0;   // the median share of the limit that is still free when a run fails
};

[[nodiscard]] TimeScale scale_of(const Growth& growth);
// `width`: see ForecastTally.
[[nodiscard]] Forecast forecast_of(const Growth& growth, float peak, const ResourcePrior& prior,
                                   double width);
// Weighs the probability of a forecast with what became of earlier runs.
[[nodiscard]] float with_precedents(float probability, const Precedents& precedents);

enum class ForecastOutcome : std::uint8_t {
  kWithin,   // the run failed within the interval
  kEarlier,  // it failed before the interval
  kLater,    // it failed after the interval
  kRefuted,  // it did not fail
  kAverted,  // it stepped down, so nobody knows
};
inline constexpr std::array kForecastOutcomeNames{"within", "earlier", "later", "refuted",
                                                  "averted"};

// A forecast that an operator was told. Times are ages of its run.
struct StatedForecast {
  double at_s = 0.0;
  Forecast forecast;
};

// Corrects the log-odds z of a forecast to z + offset + slope * z.
class OddsCorrection {
 public:
  [[nodiscard]] float apply(float probability) const;
  // `failed`: 1 or 0, or the probability of a failure that was averted.
  void learn(float probability, double failed);

 private:
  double offset_ = 0.0;
  double slope_ = 0.0;
  // Their covariance.
  double offset_variance_ = 4.0;
  double slope_variance_ = 0.1;
  double covariance_ = 0.0;
};

class ForecastTally {
 public:
  // The scored forecasts whose probabilities lie in one quarter of the range.
  struct Quarter {
    std::uint64_t scored = 0;
    std::uint64_t came_true = 0;
    double expected = 0.0;  // to come true, by their own probabilities
  };

  // Each scores the forecasts of one run. This run exhausted their resource at the age `failed_s`.
  void add_failure(std::span<const StatedForecast> stated, double failed_s);
  void add_survival(std::span<const StatedForecast> stated);
  // The run stepped down. `last`: its last forecast.
  void add_averted(std::span<const StatedForecast> stated, const Forecast& last);

  [[nodiscard]] std::uint64_t count(ForecastOutcome outcome) const {
    return counts_[static_cast<std::size_t>(outcome)];
  }
  [[nodiscard]] const std::array<Quarter, 4>& quarters() const { return quarters_; }
  // How many of the scored forecasts should have come true, by their own probabilities.
  [[nodiscard]] double expected() const;
  // The factor on the spread of every interval.
  [[nodiscard]] double width(TimeScale scale) const {
    return learnt_[static_cast<std::size_t>(scale)].width;
  }
  // Corrects the probability by how often earlier forecasts came true.
  void calibrate(Forecast& forecast) const;

 private:
  struct Learnt {
    double width = 1.0;
    OddsCorrection odds;
  };

  void add(ForecastOutcome outcome, const Forecast& forecast);
  [[nodiscard]] Learnt& learnt_for(const Forecast& forecast) {
    return learnt_[static_cast<std::size_t>(forecast.scale)];
  }

  std::array<std::uint64_t, kForecastOutcomeNames.size()> counts_{};
  std::array<Quarter, 4> quarters_{};
  std::array<Learnt, 3> learnt_{};  // by time scale
};

}  // namespace driftlock
