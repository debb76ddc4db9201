// ForeignSteps: measures steps of the kernel's clock that its keeper did not make (`date`, a
// hypervisor's agent). The keeper goes on stating its old error until its filter has seen enough
// new measurements. Owned by the clock thread.
#pragma once

#include <chrono>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <utility>

#include "src/base/time.hpp"

namespace driftlock {

class ForeignSteps {
 public:
  // `measurements`: how many the keeper needs to notice a step.
  explicit ForeignSteps(int measurements) : measurements_(measurements) {}

  // What is to be added to the keeper's error. `measured_s`: the offset of its latest measurement;
  // `pending_s`: what it has still to correct.
  [[nodiscard]] Nanoseconds update(const Interval& boot_time, Nanoseconds tai_ns, double measured_s,
                                   double pending_s) {
    const bool stepped = boot_time_ && !boot_time_->overlaps(boot_time);
    if (stepped) last_step_ns_ = boot_time.middle() - boot_time_->middle();
    if (stepped || !boot_time_ || boot_time.half_width() < boot_time_->half_width()) {
      boot_time_ = boot_time;
    }
    const bool measured = std::exchange(measured_s_, measured_s) != measured_s;
    const double was_pending_s = std::exchange(pending_s_, pending_s);
    if (stepped && !is_leap_second(last_step_ns_, tai_ns)) {
      sum_ns_ += last_step_ns_;
      left_ = measurements_;
    } else if (measured && left_ > 0) {
      --left_;
    }
    // The keeper's own step cancels the offset that it measured, which it may report one sample
    // later.
    const bool own =
        (measured && is_last_step(-measured_s)) || (stepped && is_last_step(was_pending_s));
    if (own || left_ == 0) sum_ns_ = 0;
    return std::abs(sum_ns_);
  }
  // Call when the keeper restarts: it measures again before it states an error.
  void forget() {
    boot_time_.reset();
    sum_ns_ = 0;
  }

 private:
  // A leap second ends a month of UTC. The node sees it a little later, and TAI is ahead of UTC.
  [[nodiscard]] static bool is_leap_second(Nanoseconds step_ns, Nanoseconds tai_ns) {
    namespace chrono = std::chrono;
    const chrono::sys_time<chrono::nanoseconds> now{chrono::nanoseconds(tai_ns)};
    const chrono::sys_days today = chrono::floor<chrono::days>(now);
    return std::abs(std::abs(step_ns) - kSecond) < kMillisecond &&
           chrono::year_month_day(today).day() == chrono::day(1) &&
           now - today < chrono::minutes(2);
  }
  [[nodiscard]] bool is_last_step(double seconds) const {
    const double step_s = static_cast<double>(last_step_ns_) * 1e-9;
    return std::fabs(seconds - step_s) < 0.1 * std::fabs(step_s);
  }

  int measurements_;
  std::optional<Interval> boot_time_;
  double measured_s_ = 0.0;
  double pending_s_ = 0.0;
  Nanoseconds last_step_ns_ = 0;
  Nanoseconds sum_ns_ = 0;
  int left_ = 0;
};

}  // namespace driftlock
