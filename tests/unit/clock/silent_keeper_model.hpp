// A model of the daemons that steer the kernel's clock and answer no question of the node's:
// ntpd-rs, and a family of unknown ones. Offsets are from the true time, in ns.
#pragma once

#include "tests/unit/clock/daemon_models.hpp"

namespace driftlock::test {

class SilentKeeperModel {
 public:
  struct Settings {
    double poll_s = 16.0;
    double step_threshold_ns = 10e6;  // a smaller offset is slewed away
    double slew_max_ppb = 200e3;
    double slew_min_s = 8.0;
    // It writes this to the kernel as the maximum error. Without a value: the root delay.
    std::optional<double> written_error_ns{};
    bool writes_estimate = true;
  };

  // Its defaults, with one server or several.
  static Settings ntpd_rs(Random& random) {
    return {.poll_s = std::ldexp(1.0, static_cast<int>(random.between(2, 6)))};
  }
  // It keeps the clock within clock.unstated_error_ns, as the node assumes. The error that it
  // writes has nothing to do with that. It does not chase the path's noise by hundreds of ppm,
  // which the node would take for endless slews.
  static Settings unknown(Random& random) {
    const auto written_ns = static_cast<double>(random.spread(kMicrosecond, 150 * kMillisecond));
    return {
        .poll_s = static_cast<double>(random.spread(1, 64)),
        .step_threshold_ns = static_cast<double>(random.spread(kMillisecond, 50 * kMillisecond)),
        .slew_max_ppb = static_cast<double>(random.spread(20'000, 450'000)),
        .slew_min_s = static_cast<double>(random.spread(8, 64)),
        .written_error_ns = random.chance(0.3) ? 0.0 : written_ns,
        .writes_estimate = random.chance(0.5)};
  }

  SilentKeeperModel(const Settings& settings, ModelClock& kernel, const TimeOrigin& origin,
                    Random& random)
      : settings_(settings), kernel_(kernel), origin_(origin), random_(random) {}

  // It takes the kernel's frequency for the oscillator's, until it has measured.
  void restart() {
    state = DaemonState::kRuns;
    due_s_ = now_s_ + 4.0;
    slewed_at_s_.reset();
  }

  // If it hangs or is killed, the kernel goes on with its last slew.
  void run(double seconds) {
    now_s_ += seconds;
    if (state != DaemonState::kRuns) return;
    if (slewed_at_s_ && now_s_ >= *slewed_at_s_) {
      kernel_.steering_ppb = frequency_ppb_;
      slewed_at_s_.reset();
    }
    if (now_s_ < due_s_) return;
    due_s_ = now_s_ + settings_.poll_s;
    if (origin_.is_heard) measure();
  }

  DaemonState state = DaemonState::kRuns;

 private:
  void measure() {
    const double behind_ns = origin_.measured_ns(random_) - kernel_.off_ns;
    kernel_.steering_ppb = frequency_ppb_ = -kernel_.drift_ppb + 1000.0 * random_.both_ways();
    slewed_at_s_.reset();
    if (std::abs(behind_ns) > settings_.step_threshold_ns) {
      kernel_.step(behind_ns);
    } else {
      const double slew_s =
          std::max(std::abs(behind_ns) / settings_.slew_max_ppb, settings_.slew_min_s);
      kernel_.steering_ppb += behind_ns / slew_s;
      slewed_at_s_ = now_s_ + slew_s;
    }
    kernel_.state_error(settings_.written_error_ns.value_or(2 * origin_.delay_ns),
                        settings_.writes_estimate ? origin_.delay_ns / 10 : 0.0, true);
  }

  const Settings settings_;
  ModelClock& kernel_;
  const TimeOrigin& origin_;
  Random& random_;
  double now_s_ = 0.0;
  double due_s_ = 4.0;
  double frequency_ppb_ = 0.0;
  std::optional<double> slewed_at_s_;  // the end of the current slew
};

}  // namespace driftlock::test
