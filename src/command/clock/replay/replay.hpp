// Replay: the whole clock model run over a recorded oscillator whose truth is known, with the error
// of its forecasts, the coverage of its bounds, and what simpler estimators make of the same
// samples. Pure: the record is an argument, the noise comes from a seed.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "src/clock/clock_model.hpp"

namespace driftlock {

struct ReplayOptions {
  double interval_s = 1.0;
  double noise_ns = 0.0;             // Gaussian, added to each sample
  double outlier_probability = 0.0;  // one-sided outliers
  double outlier_ns = 0.0;
  std::vector<double> horizons_s = {10.0, 100.0, 1000.0, 3600.0};
  double warmup_s = 3600.0;  // errors count from here on, or from a fifth of the record
  double worst_case_drift_ppb = 50'000.0;
  bool baselines = false;
  std::uint64_t seed = 1;
};

struct HorizonResult {
  double horizon_s = 0.0;
  std::uint64_t forecasts = 0;
  double rms_ns = 0.0;
  double statistical_half_width_ns = 0.0;  // mean
  double statistical_coverage = 0.0;       // share of errors within it
  double cold_coverage = 0.0;              // the same from the second sample to the warm-up's end
  double stated_coverage = 0.0;            // for this number of forecasts
  double hard_half_width_ns = 0.0;         // mean; NaN if the model never had a hard bound
  std::uint64_t hard_violations = 0;       // from the second sample on
  std::uint64_t over_jumps = 0;            // forecasts not counted: the record was set meanwhile
};

struct BaselineResult {
  std::string name;
  std::vector<double> rms_ns;  // per horizon
};

// A forecast whose statistical bound did not hold.
struct ForecastMiss {
  std::size_t value = 0;  // index of the forecast value
  double horizon_s = 0.0;
  double error_ns = 0.0;
  double half_width_ns = 0.0;
};

struct ReplayResult {
  std::vector<HorizonResult> horizons;
  std::vector<BaselineResult> baselines;
  double nis = 0.0;       // mean over the samples after the warm-up, outliers excepted
  double warmup_s = 0.0;  // as applied
  double learned_noise_ns = 0.0;
  ProcessNoise learned;
  std::uint64_t suspicious = 0;
  std::uint64_t steps = 0;
  std::vector<std::size_t> jumps;    // values before which the recorded clock was set
  std::vector<ForecastMiss> misses;  // after the warm-up
};

// `phase_ns`: the recorded clock's reading minus the reference's, one value each interval_s.
[[nodiscard]] ReplayResult replay(const std::vector<double>& phase_ns,
                                  const ReplayOptions& options);
// The same for a record with gaps (NaN) and several stretches, each for a new model. Values are
// counted through all of them.
[[nodiscard]] ReplayResult replay_stretches(std::span<const std::vector<double>> stretches_ns,
                                            const ReplayOptions& options);

}  // namespace driftlock
