// ToldError: whether somebody tells the kernel how far off its clock may be. Such a program writes
// the clock's maximum error again and again; one that knows of no error writes 0. In between the
// kernel adds 500 us each second. Pure; owned by a clock source.
#pragma once

#include <algorithm>
#include <cmath>

#include "src/base/time.hpp"

namespace driftlock {

class ToldError {
 public:
  // A reading of the maximum error, and when it was taken by a clock that never steps.
  void update(Nanoseconds max_error_ns, Nanoseconds now_ns, double steering_ppb = 0.0) {
    const Nanoseconds seconds =
        (now_ns - since_ns_) / kSecond - 1;  // the kernel counted at least this many
    const Nanoseconds gap_ns = now_ns - read_at_ns_;
    const bool lowered = max_error_ns < from_ns_ + seconds * kEachSecondNs;
    const bool raised = max_error_ns > read_ns_ + (gap_ns / kSecond + 2) * kEachSecondNs;
    if (since_ns_ == 0 || lowered || raised) {
      has_seen_write_ = since_ns_ != 0;
      // A written 0 could not have grown this large since the last reading.
      told_ = has_seen_write_ && max_error_ns > kEachSecondNs * (gap_ns / kSecond + 1);
      since_ns_ = now_ns;
      from_ns_ = max_error_ns;
      before_ppb_ = steering_ppb_;
    }
    steering_ppb_ = steering_ppb;
    read_at_ns_ = now_ns;
    read_ns_ = max_error_ns;
  }
  [[nodiscard]] bool has_seen_write() const { return has_seen_write_; }
  [[nodiscard]] bool is_just_written() const { return has_seen_write_ && since_ns_ == read_at_ns_; }
  [[nodiscard]] bool told() const { return told_; }
  // The error that was written last, as first read.
  [[nodiscard]] Nanoseconds written_ns() const { return from_ns_; }
  // How far an oscillator can have drifted since. That reading may lack a second's growth.
  [[nodiscard]] Nanoseconds drifted_ns(Nanoseconds now_ns, double drift_ppb) const {
    const auto age_ns = static_cast<double>(now_ns - since_ns_ + kSecond);
    return static_cast<Nanoseconds>(std::ceil(age_ns * drift_ppb / 1e9));
  }
  // What the error can have grown by. A daemon that polls often may not know the oscillator's rate
  // yet, so the kernel's own growth holds for two usual polls. One that died while it slewed leaves
  // its slew running, so a change of the steering since the write counts as drift.
  [[nodiscard]] Nanoseconds grown_ns(Nanoseconds now_ns, double drift_ppb) const {
    constexpr Nanoseconds kFirstPollsNs = 128 * kEachSecondNs;
    return std::max(std::min(read_ns_ - from_ns_, kFirstPollsNs),
                    drifted_ns(now_ns, drift_ppb + std::fabs(steering_ppb_ - before_ppb_)));
  }

 private:
  static constexpr Nanoseconds kEachSecondNs = 500 * kMicrosecond;

  Nanoseconds since_ns_ = 0;  // the time and value from which the error has grown undisturbed
  Nanoseconds from_ns_ = 0;
  Nanoseconds read_at_ns_ = 0;
  Nanoseconds read_ns_ = 0;
  double before_ppb_ = 0.0;  // the steering before the latest write
  double steering_ppb_ = 0.0;
  bool has_seen_write_ = false;
  bool told_ = false;
};

}  // namespace driftlock
