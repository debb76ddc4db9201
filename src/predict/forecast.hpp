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
// The width of intervals follows I. Gibbs and E. Candes, "Adaptive conformal inference under
// distribution shift", 2021.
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
  kAverted,  // it stepped down, so the forecast cannot be scored
};
inline constexpr std::array kForecastOutcomeNames{"within", "earlier", "later", "refuted",
                                                  "averted"};

// A forecast that an operator was told. Times are ages of its run.
struct StatedForecast {
  double at_s = 0.0;
  Forecast forecast;
};

class ForecastTally {
 public:
  // Scores the forecasts of a run that exhausted their resource at the age `failed_s`.
  void add_failure(std::span<const StatedForecast> stated, double failed_s);
  void add(ForecastOutcome outcome, const Forecast& forecast);

  [[nodiscard]] std::uint64_t count(ForecastOutcome outcome) const {
    return counts_[static_cast<std::size_t>(outcome)];
  }
  // How many of the scored forecasts should have come true, by their own probabilities.
  [[nodiscard]] double expected() const { return expected_; }
  // The factor on the spread of every interval.
  [[nodiscard]] double width(TimeScale scale) const {
    return learnt_[static_cast<std::size_t>(scale)].width;
  }
  // The probability, corrected by how often earlier forecasts came true.
  [[nodiscard]] float calibrated(const Forecast& forecast) const;

 private:
  std::array<std::uint64_t, kForecastOutcomeNames.size()> counts_{};
  double expected_ = 0.0;
  struct Learnt {
    double width = 1.0;
    double odds_factor = 1.0;
  };
  std::array<Learnt, 3> learnt_{};  // by time scale
};

}  // namespace driftlock
