// PullIn: finds the first readings of a source whose servo was still settling. They say nothing of
// its later noise and rate, and would dominate both for minutes. Pure; owned by the estimator.
//
// A line is fitted to the later half of the readings. If they scatter about it like white noise,
// the source has settled, and the leading readings that are far from the line were its pull-in. An
// oscillator's wander leaves the line too, but slowly: a pull-in must close in by a standard
// deviation per reading. Only its tail may be slower.
#pragma once

#include <cstddef>
#include <vector>

namespace driftlock {

class PullIn {
 public:
  struct Reading {
    double time_s = 0.0;
    double offset_ns = 0.0;
    double floor_ns2 = 0.0;
  };

  // True if leading readings were dropped. Does nothing after kWatched readings.
  [[nodiscard]] bool add(const Reading& reading);
  [[nodiscard]] const std::vector<Reading>& settled() const { return readings_; }
  // The source went on settling after the first cut.
  [[nodiscard]] bool has_tail() const { return cuts_ > 1; }

 private:
  static constexpr std::size_t kWatched = 512;

  [[nodiscard]] std::size_t unsettled() const;

  std::vector<Reading> readings_;
  std::size_t seen_ = 0;
  int cuts_ = 0;
};

}  // namespace driftlock
