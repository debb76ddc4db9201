// OffsetEstimator: the statistical half of the clock model. It follows the offset of the source
// from the local timescale, learns how noisy the source and the oscillator are, and gates samples
// that do not fit. Owned by the clock thread. Invariant: a gated sample changes only the published
// variance.
#pragma once

#include <algorithm>
#include <array>
#include <vector>

#include "src/clock/dither.hpp"
#include "src/clock/filter_bank.hpp"
#include "src/clock/forecast.hpp"
#include "src/clock/near_forecasts.hpp"
#include "src/clock/pull_in.hpp"
#include "src/clock/scoreboard.hpp"
#include "src/clock/steady_line.hpp"
#include "src/clock/window_forecasts.hpp"

namespace driftlock {

// The statistical bound is this many published sigmas.
inline constexpr double kStatisticalSigmas = 4.5;

// The share of its first `samples` forecasts that this bound is stated to cover. No filter predicts
// a clock's first burst, so 16 misses are allowed for: 99.9% holds from 16,000 samples on.
[[nodiscard]] constexpr double stated_coverage(double samples) {
  return std::min(1.0 - 16.0 / std::max(samples, 16.0), 0.999);
}

struct EstimatorOptions {
  FilterBankOptions bank;
  double gate_sigmas = 5.0;  // an innovation beyond this is suspect
  int step_after = 8;        // this many suspect samples in a row are a step of the source
};

// kSpared: the sample was withheld from the estimator.
enum class SampleVerdict { kStarted, kAccepted, kSuspicious, kStepped, kSpared };

class OffsetEstimator {
 public:
  explicit OffsetEstimator(const EstimatorOptions& options);

  // Advances the filters by `dt_s` of local time; their variance grows.
  void coast(double dt_s);
  // The source now reads `offset_ns` ahead of the local timescale. `floor_ns2` is the variance that
  // the reading itself adds (the sandwich); `prior_ns2` what the source's noise can be at most, as
  // long as nothing better is known.
  SampleVerdict observe(double offset_ns, double floor_ns2, double prior_ns2);

  // The forecast from now on, by the model that has scored best for `ahead_s`.
  [[nodiscard]] ForecastCurve curve(double ahead_s) const;
  [[nodiscard]] bool started() const { return started_; }
  [[nodiscard]] double since_sample_s() const { return now_s_ - sample_s_; }
  [[nodiscard]] double innovation_ns() const { return innovation_.value_ns; }
  [[nodiscard]] double nis() const { return innovation_.nis(); }  // of the latest sample
  [[nodiscard]] double mean_nis() const { return mean_nis_; }
  [[nodiscard]] double measurement_sigma_ns() const;
  // The largest recent outlier, squared and fading. A step is no outlier.
  [[nodiscard]] double outlier_ns2() const { return outlier_ns2_; }
  [[nodiscard]] ProcessNoise process_noise() const { return straight_.process_noise(); }

 private:
  struct Reject {
    double time_s = 0.0;
    double offset_ns = 0.0;
    double surprise_ns = 0.0;  // forecast error
  };
  static constexpr int kMaxRejects = 32;

  SampleVerdict take(double offset_ns, double floor_ns2, double prior_ns2);
  void forget_pull_in(double prior_ns2);
  void start(double offset_ns, double prior_ns2);
  void accept(double offset_ns, double measurement_ns2, double relative_noise);
  SampleVerdict reject(double offset_ns, double measurement_ns2, double relative_noise);
  void record();
  SampleVerdict judge(double offset_ns, double floor_ns2);
  [[nodiscard]] NearForecasts::Filters near_means() const;
  [[nodiscard]] bool was_jump() const;
  [[nodiscard]] ForecastCurve expert(const Scoreboard::Belief::Share& share,
                                     const ForecastCurve& mixture) const;
  [[nodiscard]] ForecastMean believed_mean(const Scoreboard::Belief& belief,
                                           const ForecastMean& mixture) const;
  [[nodiscard]] ForecastMean expert_mean(std::size_t expert) const;
  // Blends `mixture` and the experts by the weights for `horizon_s`. The variance is not stretched.
  [[nodiscard]] ForecastCurve believed(double horizon_s, const ForecastCurve& mixture) const;

  EstimatorOptions options_;
  FilterBank<2> straight_;
  FilterBank<3> drifting_;
  WindowForecasts windows_;  // of accepted samples, moved along with every step
  // All samples but single outliers, steps included, for a clock that really jumps.
  WindowForecasts as_read_;
  Scoreboard scoreboard_;
  NearForecasts near_;  // of all readings
  Dither dither_;
  PullIn pull_in_;
  SteadyLine steady_;
  ForecastMeans means_;  // of all experts, in the scoreboard's order
  bool started_ = false;
  int accepted_ = 0;  // since the start; saturates
  double now_s_ = 0.0;
  double sample_s_ = 0.0;  // of the latest accepted sample
  double prior_ns2_ = 1.0;
  Innovation innovation_;
  double mean_nis_ = 1.0;
  double gate_ = 1.0;       // factor on the gate; above 1 after gated samples proved right
  double doubt_ns2_ = 0.0;  // squared innovation of the latest sample, if it was suspect
  double outlier_ns2_ = 0.0;
  double origin_s_ = 0.0;  // of now_s_, in the time of pull_in_
  std::array<Reject, kMaxRejects> rejects_{};
  int reject_count_ = 0;
};

}  // namespace driftlock
