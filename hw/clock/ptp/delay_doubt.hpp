// DelayDoubt: how far ptp4l's path delay may be from the one that its latest offset needs. ptp4l
// tells the median of ten measurements, which it makes up to two Sync intervals apart. Pure; owned
// by one thread.
#pragma once

#include <algorithm>
#include <cmath>
#include <deque>

namespace driftlock {

class DelayDoubt {
 public:
  static constexpr std::size_t kSyncsKept = 21;
  // A larger change of the offset is a step of a clock. It spoils too few delays to be the median.
  static constexpr double kHeldUpMostNs = 10e6;

  // The Sync came between two answers, so its offset was computed with one of their delays.
  void add_sync(double offset_ns, double delay_before_ns, double delay_after_ns) {
    delay_before_ns_ = delay_before_ns > 0.0 ? delay_before_ns : delay_after_ns;
    delay_after_ns_ = delay_after_ns;
    // A doubt that covered only a part of a step would hide the step from the other source.
    const double change_ns = offsets_ns_.empty() ? 0.0 : offset_ns - offsets_ns_.front();
    if (std::fabs(change_ns) > kHeldUpMostNs) {
      for (double& earlier_ns : offsets_ns_) earlier_ns += change_ns;
    }
    offsets_ns_.push_front(offset_ns);
    if (offsets_ns_.size() > kSyncsKept) offsets_ns_.pop_back();
  }

  // ptp4l does not compute the offset again if the delay changes.
  [[nodiscard]] double changed_ns(double delay_ns) const {
    return std::max(std::fabs(delay_ns - delay_before_ns_), std::fabs(delay_ns - delay_after_ns_));
  }

  // For a ptp4l that only measures, with software time stamps. Syncs may be held up for longer than
  // when the delay was measured. Their jitter also falsifies the clock's rate, which ptp4l uses for
  // the delay.
  [[nodiscard]] double held_up_ns() const {
    if (offsets_ns_.empty()) return 0.0;
    const auto [least, most] = std::ranges::minmax(offsets_ns_);
    return most - least;
  }

 private:
  std::deque<double> offsets_ns_;  // the newest first
  double delay_before_ns_ = 0.0;
  double delay_after_ns_ = 0.0;
};

}  // namespace driftlock
