// Least squares over a window of n samples (t_i, z_i), both counted from the latest:
//
//   slope b = (n Stz - St Sz) / (n Stt - St^2),  offset at the latest a = (Sz - b St) / n.
//
// Moving the origin by (dt, dz) changes the sums in closed form, so a sample costs the same
// whatever the window. Rounding adds up; once in each turn of the ring all sums are made anew.
#include "src/clock/window_forecasts.hpp"

#include <Eigen/Core>
#include <algorithm>

namespace driftlock {
namespace {

using PerWindow = Eigen::Array<double, WindowForecasts::kRegressions, 1>;

// The sums of all regressions, viewed as one array for each sum.
struct WindowSums {
  explicit WindowSums(double* all)
      : n(all),
        t(all + n.size()),
        tt(all + 2 * n.size()),
        z(all + 3 * n.size()),
        tz(all + 4 * n.size()) {}

  // A weight of 1 adds a sample to that window, -1 removes it.
  void add(const PerWindow& weight, const PerWindow& time_s, const PerWindow& offset_ns) {
    n += weight;
    t += weight * time_s;
    tt += weight * time_s * time_s;
    z += weight * offset_ns;
    tz += weight * time_s * offset_ns;
  }
  void move_origin(double dt_s, double dz_ns) {
    tz += n * dt_s * dz_ns - dt_s * z - dz_ns * t;
    tt += n * dt_s * dt_s - 2.0 * dt_s * t;
    t -= n * dt_s;
    z -= n * dz_ns;
  }

  Eigen::Map<PerWindow> n, t, tt, z, tz;
};

}  // namespace

WindowForecasts::WindowForecasts() : ring_(kLargest) {}

void WindowForecasts::start() {
  count_ = 0;
  sums_ = {};
  offsets_ns_ = slopes_ = {};
}

const WindowForecasts::Sample& WindowForecasts::back(std::size_t age) const {
  return ring_[(newest_ + kLargest - age) % kLargest];
}

void WindowForecasts::sum_anew() {
  sums_.fill(0.0);
  WindowSums sums(sums_.data());
  PerWindow weight;
  for (std::size_t age = 0; age < count_; ++age) {
    for (Eigen::Index i = 0; i < weight.size(); ++i) weight(i) = age < samples(i) ? 1.0 : 0.0;
    sums.add(weight, PerWindow::Constant(back(age).time_s - back(0).time_s),
             PerWindow::Constant(back(age).offset_ns - back(0).offset_ns));
  }
}

void WindowForecasts::add(double now_s, double offset_ns, double filtered_ns) {
  WindowSums sums(sums_.data());
  const Sample latest = back(0);
  PerWindow weight;
  PerWindow oldest_s;
  PerWindow oldest_ns;
  for (Eigen::Index i = 0; i < weight.size(); ++i) {
    weight(i) = count_ >= samples(i) ? -1.0 : 0.0;
    oldest_s(i) = back(samples(i) - 1).time_s - latest.time_s;
    oldest_ns(i) = back(samples(i) - 1).offset_ns - latest.offset_ns;
  }
  sums.add(weight, oldest_s, oldest_ns);
  sums.move_origin(now_s - latest.time_s, offset_ns - latest.offset_ns);
  sums.n += 1.0;  // the new sample is the origin
  newest_ = (newest_ + 1) % kLargest;
  ring_[newest_] = {now_s, offset_ns, filtered_ns};
  count_ = std::min(count_ + 1, kLargest);
  if (newest_ == 0) sum_anew();
  fit_all();
}

void WindowForecasts::shift(double step_ns) {
  for (Sample& sample : ring_) {
    sample.offset_ns += step_ns;
    sample.filtered_ns += step_ns;
  }
  fit_all();
}

void WindowForecasts::fit_all() {
  if (count_ == 0) return;
  const Sample& latest = back(0);
  const WindowSums s(sums_.data());
  const PerWindow spread = s.n * s.tt - s.t * s.t;
  const PerWindow slope = (spread > 0.0).select((s.n * s.tz - s.t * s.z) / spread, 0.0);
  PerWindow::Map(slopes_.data()) = slope;
  PerWindow::Map(offsets_ns_.data()) = latest.offset_ns + (s.z - slope * s.t) / s.n;
  for (std::size_t i = kRegressions; i < size(); ++i) {
    const Sample& old = back(std::min(samples(i), count_) - 1);
    const double span = latest.time_s - old.time_s;
    slopes_[i] = span > 0.0 ? (latest.filtered_ns - old.filtered_ns) / span : 0.0;
    offsets_ns_[i] = latest.filtered_ns;
  }
}

void WindowForecasts::write_means(ForecastMeans& means, std::size_t first) const {
  for (std::size_t k = 0; k < size(); ++k) {
    const ForecastMean one = mean(k, back(0).time_s);
    for (std::size_t i = 0; i < one.size(); ++i) means[i][first + k] = one[i];
  }
}

}  // namespace driftlock
