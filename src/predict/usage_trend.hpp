// UsageTrend: when one resource of one run reaches its limit, if its use goes on growing. Pure.
//
// The trend follows the peak: the highest share of the limit that the run has used so far. So a
// heap that is collected again and again, or a cache that is full, does not grow, and a leak under
// a sawtooth looks like a leak in steps. The curve of the peak is kept as a polyline of a few
// corners, which resolves seconds in the recent past and days in the distant past.
//
// The peak grows steadily in a window if it rose by a similar amount in each third of the window,
// and has not paused for longer now than before. A forecast looks back about as far as it looks
// ahead: it extrapolates the shortest steady window that is half as long as the time left.
#pragma once

#include <optional>
#include <vector>

namespace driftlock {

struct Growth {
  double left_s = 0.0;    // from the last rise to the limit, at the mean rate
  double whole_s = 0.0;   // to fill the whole limit at that rate
  double spread = 0.0;    // standard deviation of ln(left_s)
  double step_s = 0.0;    // time between two steps; 0 if the growth is smooth
  double paused_s = 0.0;  // since the last rise
  double steady_s = 0.0;  // length of the longest steady window
};

class UsageTrend {
 public:
  // `share` of the limit is in use at the run's age `at_s`, which rises from call to call.
  void add(float share, double at_s);

  [[nodiscard]] float peak() const { return corners_.empty() ? 0.0F : corners_.back().peak; }
  // Nothing if the peak does not grow steadily.
  [[nodiscard]] std::optional<Growth> growth() const;

 private:
  struct Corner {
    double at_s = 0.0;
    float peak = 0.0F;
  };

  void forget_old_peak(float share, double at_s);
  void drop_least_corner();
  [[nodiscard]] double peak_at(double at_s) const;
  [[nodiscard]] double first_reached(double level) const;
  [[nodiscard]] std::optional<Growth> growth_in(double window_s) const;

  std::vector<Corner> corners_;  // the last is the latest sample
  float interval_s_ = 0.0F;      // mean time between samples
  float day_peak_ = 0.0F;
  double day_began_s_ = 0.0;
};

}  // namespace driftlock
