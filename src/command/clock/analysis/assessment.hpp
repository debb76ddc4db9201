// Assessment: all that a report says of one clock, before it is put into words and pictures. Pure.
#pragma once

#include "src/command/clock/analysis/confidence.hpp"
#include "src/command/clock/analysis/time_error.hpp"
#include "src/command/clock/replay/replay.hpp"

namespace driftlock::cli {

struct LeaseVerdict {
  std::optional<bool> good;  // none: the record has no time error to judge by
  double error_ns = kMissing;
  double shortest_lease_ns = kMissing;
  std::string headline;
  std::vector<std::string> reasons;  // sentences
};

struct Assessment {
  ClockRecord
      record;  // with steps and outliers among its events; an oscillator without its mean rate
  double rate_ppb = 0.0;
  TimeError error;
  std::vector<StabilityPoint> stability;
  std::vector<MaskResult> masks;
  ReplayResult forecasts;  // a miss's value is the index of a reading
  std::size_t forecast_stride = 1;
  LeaseVerdict verdict;

  [[nodiscard]] std::size_t count(ClockEvent::Kind kind) const;
  // The number of changes of grandmaster or server after the first value; none if the record names
  // neither.
  [[nodiscard]] std::optional<std::size_t> reference_changes() const;
};

// Forecasts are tried on every `forecast_stride`-th value.
[[nodiscard]] Assessment assess(ClockRecord record, double lease_ns,
                                std::size_t forecast_stride = 1);

// lease_verdict.cpp
[[nodiscard]] LeaseVerdict judge_for_leases(const Assessment& clock, double lease_ns);

}  // namespace driftlock::cli
