// Deviations with their 68.3% confidence intervals. Pure.
//
// A variance estimate is chi-square distributed, with degrees of freedom that depend on the noise
// type. That is found by the lag-1 autocorrelation (Riley and Greenhall); the degrees of freedom
// follow from the autocovariance of the estimator's terms (Greenhall and Riley). Both methods as
// AllanTools documents them.
#pragma once

#include "src/command/clock/read/clock_record.hpp"

namespace driftlock::cli {

struct Estimate {
  double value = kMissing;
  double low = kMissing;
  double high = kMissing;
};

struct StabilityPoint {
  double tau_s = 0.0;
  int noise = 0;  // exponent of the frequency's spectrum: 2 white phase ... -2 random walk
  Estimate adev;  // overlapping, as is hdev
  Estimate hdev;
  Estimate tdev_ns;
  double mtie_ns = kMissing;
  // MTIE is the largest value seen and estimates nothing. This is the peak-to-peak phase that 95%
  // of all windows keep, by order statistics; missing below 40 separate windows.
  Estimate mtie95_ns;
};

// Estimates at octaves of the sampling interval.
[[nodiscard]] std::vector<StabilityPoint> estimate_stability(const PhaseStretches& stretches_ns,
                                                             double interval_s);
[[nodiscard]] const char* noise_name(int noise);

}  // namespace driftlock::cli
