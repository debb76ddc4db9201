// OffsetTrend: deviation and frequency error of a reference, by a line through its latest offsets,
// for keepers that state neither. For people only: no bound rests on it. Pure; owned by a source.
#pragma once

#include <cmath>
#include <vector>

#include "src/clock/source.hpp"

namespace driftlock {

class OffsetTrend {
 public:
  // The same measurement may be passed repeatedly.
  void add(const std::string& reference, double time_s, double offset_ns) {
    if (reference != reference_ || (!points_.empty() && time_s < points_.back().time_s))
      points_.clear();
    reference_ = reference;
    if (!points_.empty() && time_s == points_.back().time_s) return;
    if (points_.size() == kPoints) points_.erase(points_.begin());
    points_.push_back({time_s, offset_ns});
  }

  [[nodiscard]] ClockUpstream upstream() const {
    ClockUpstream upstream{reference_, "followed"};
    if (!points_.empty()) upstream.offset_ns = points_.back().offset_ns;
    if (points_.size() < 4) return upstream;
    const auto count = static_cast<double>(points_.size());
    Point mean;
    for (const Point& point : points_) {
      mean.time_s += (point.time_s - points_[0].time_s) / count;
      mean.offset_ns += point.offset_ns / count;
    }
    double tt = 0.0;
    double tx = 0.0;
    double xx = 0.0;
    for (const Point& point : points_) {
      const double t = point.time_s - points_[0].time_s - mean.time_s;
      const double x = point.offset_ns - mean.offset_ns;
      tt += t * t;
      tx += t * x;
      xx += x * x;
    }
    upstream.frequency_ppb = tx / tt;
    upstream.deviation_ns = std::sqrt(std::max(xx - tx * tx / tt, 0.0) / (count - 2.0));
    return upstream;
  }

 private:
  static constexpr std::size_t kPoints = 32;
  struct Point {
    double time_s = 0.0;
    double offset_ns = 0.0;
  };

  std::string reference_;
  std::vector<Point> points_;
};

}  // namespace driftlock
