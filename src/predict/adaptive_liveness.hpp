// AdaptiveLiveness: learns from one client's arrivals when its silence becomes suspect. Owned by
// the predictor thread; small, so that every session has one. Time is an argument.
//
//   deadline = expected arrival + mean gap sqrt(1 / rate) / 16 + what recent lateness forecasts
//
// The arrival is expected by whichever of three rules has lately been closest: a usual period after
// the last arrival, a recent one after it, or a usual one after a plan that follows arrivals slowly
// (a sender with a schedule, whose delays average out). A gap of several periods counts as losses
// and does not change the period. If no rule is close, only the mean gap is relied on.
//
// The margin is not learned. A quantile of rare silences rests on a handful of them, and its
// scatter costs more than it gains. It widens with the root of the recent error, and after late
// arrivals as far as these have come in runs. If long gaps are losses, it ends just after an
// expected arrival. It is short at the start of a burst if bursts have always been long.
#pragma once

#include <array>
#include <cstdint>

#include "src/base/time.hpp"

namespace driftlock {

class AdaptiveLiveness {
 public:
  AdaptiveLiveness() : AdaptiveLiveness(5 * kMillisecond) {}
  // floor_ns: the least margin.
  explicit AdaptiveLiveness(Nanoseconds floor_ns) : floor_ns_(static_cast<double>(floor_ns)) {}

  void arrived(Nanoseconds now_ns);
  // A lower false-alarm `rate` gives a later deadline. kNever if there are too few arrivals.
  [[nodiscard]] Nanoseconds suspect_at(double rate) const;
  [[nodiscard]] std::uint32_t gaps() const { return gaps_; }

  static constexpr std::uint32_t kYoungest = 4;  // gaps needed before the first deadline

 private:
  enum Rule : std::uint8_t { kUsual, kRecent, kPlan, kMean };

  [[nodiscard]] double period_ns() const;
  [[nodiscard]] double expected_gap_ns() const;
  void learn_rule(double gap_ns);
  void learn_periods(double gap_ns);
  void learn_lateness(double late_ns);
  void learn_long_gap(double gap_ns);
  [[nodiscard]] double on_a_beat(double margin_ns) const;

  Nanoseconds last_ns_ = kNever;
  double floor_ns_;
  double mean_ns_ = 0.0;   // of all gaps
  double usual_ns_ = 0.0;  // the usual period, not counting losses
  double recent_ns_ = 0.0;
  double behind_plan_ns_ = 0.0;    // how far the last arrival lagged the plan
  std::array<float, 3> errors_{};  // mean, by rule, in periods
  float periods_a_gap_ = 1.0F;     // mean
  float heat_ = 0.0F;              // recent lateness, in periods
  float mean_heat_ = 0.0F;
  float heat_variance_ = 0.0F;
  float covariance_ = 0.0F;  // of heat_ and the next lateness
  // Mean phase error of the ends of long gaps, in periods; starts at chance level.
  float off_beat_ = 0.25F;
  std::uint32_t gaps_ = 0;
  std::uint32_t burst_ = 0;  // gaps since the last rest
  std::uint32_t shortest_burst_ = UINT32_MAX;
  std::uint8_t rests_ = 0;
  std::uint8_t multiples_ = 0;  // gaps in a row that looked like losses
  Rule rule_ = kMean;
};

}  // namespace driftlock
