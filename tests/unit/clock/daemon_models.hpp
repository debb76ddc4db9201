// Models of the daemons that steer a machine's clocks: ptp4l and phc2sys as in linuxptp's clock.c,
// port.c and pi.c, and chronyd as in chrony's reference.c. Offsets are from the true time, in ns.
#pragma once

#include <algorithm>
#include <cmath>
#include <optional>

#include "hw/clock/ntp/chrony_message.hpp"
#include "hw/clock/ptp/pmc_message.hpp"
#include "hw/clock/system_clock_source.hpp"
#include "src/base/random.hpp"

namespace driftlock::test {

inline constexpr Nanoseconds kTaiLessUtcNs = 37 * kSecond;

struct ModelClock {
  double off_ns = 0.0;
  double drift_ppb = 0.0;  // of its oscillator
  double steering_ppb = 0.0;
  double stepped_ns = 0.0;  // the sum of its steps
  // Only the kernel's clock has these two.
  double max_error_ns = 16e9;
  double estimated_error_ns = 16e9;
  bool is_synchronized = false;

  void run(double seconds) {
    off_ns += (drift_ppb + steering_ppb) * seconds;
    max_error_ns = std::min(max_error_ns + 500e3 * seconds, 16e9);
    is_synchronized = is_synchronized && max_error_ns < 16e9;
  }
  void step(double by_ns) {
    off_ns += by_ns;
    stepped_ns += by_ns;
    state_error(16e9, 16e9, false);
  }
  void state_error(double max_ns, double estimated_ns, bool synchronized) {
    max_error_ns = max_ns;
    estimated_error_ns = estimated_ns;
    is_synchronized = synchronized;
  }
};

// A grandmaster or an NTP server, with the path to it.
struct TimeOrigin {
  double delay_ns = 0.0;  // one way
  double off_ns = 0.0;
  bool is_heard = true;

  // Its time as a follower measures it, over a path that is not quite symmetric.
  [[nodiscard]] double measured_ns(Random& random) const {
    return off_ns + delay_ns * (0.2 + 0.1 * random.both_ways());
  }
};

enum class DaemonState { kRuns, kHangs, kDead };

class PiServo {
 public:
  enum class Outcome { kUnlocked, kJumped, kLocked };

  PiServo(double interval_s, double step_threshold_ns, const ModelClock& clock)
      : interval_s_(interval_s),
        threshold_ns_(step_threshold_ns),
        drift_ppb_(-clock.steering_ppb) {}

  Outcome steer(ModelClock& clock, double offset_ns, double now_s) {
    constexpr double kMostPpb = 62e6;
    const bool is_far = threshold_ns_ != 0.0 && std::abs(offset_ns) > threshold_ns_;
    if (count_ == 0) first_ = {offset_ns, now_s};
    if (count_ == 0 || (count_ == 2 && is_far)) {
      count_ = count_ == 0 ? 1 : 0;
      return Outcome::kUnlocked;
    }
    double ppb = 0.0;
    bool jumps = false;
    if (count_++ == 1) {
      drift_ppb_ += (offset_ns - first_.first) / (now_s - first_.second);
      ppb = drift_ppb_ = std::clamp(drift_ppb_, -kMostPpb, kMostPpb);
      jumps = is_far || (std::exchange(is_first_update_, false) && std::abs(offset_ns) > 20e3);
    } else {
      const double integral = std::min(0.3 * std::pow(interval_s_, 0.4), 0.3 / interval_s_);
      const double proportional = std::min(0.7 * std::pow(interval_s_, -0.3), 0.7 / interval_s_);
      ppb = drift_ppb_ + (proportional + integral) * offset_ns;
      if (std::abs(ppb) <= kMostPpb) drift_ppb_ += integral * offset_ns;
      count_ = 2;
    }
    clock.steering_ppb = -std::clamp(ppb, -kMostPpb, kMostPpb);
    if (jumps) clock.step(-offset_ns);
    if (!jumps) clock.state_error(0.0, 0.0, true);
    return jumps ? Outcome::kJumped : Outcome::kLocked;
  }

 private:
  double interval_s_;
  double threshold_ns_;
  double drift_ppb_;
  std::pair<double, double> first_;  // an offset and its time
  int count_ = 0;
  bool is_first_update_ = true;
};

class Ptp4lModel {
 public:
  struct Settings {
    std::int8_t log_sync_interval = 0;
    bool has_fixed_roles = false;  // BMCA noop
    bool only_measures = false;
    bool has_software_stamps = false;
    bool vouches_for_offset = false;  // the grandmaster sets currentUtcOffsetValid
  };

  Ptp4lModel(const Settings& settings, ModelClock& clock, const TimeOrigin& master, Random& random)
      : settings_(settings), clock_(clock), master_(master), random_(random) {
    restart();
  }

  void restart() {
    state = DaemonState::kRuns;
    told_ = {};
    told_.port_state = PtpPortState::kListening;
    told_.log_sync_interval = settings_.log_sync_interval;
    told_.software_stamps = settings_.has_software_stamps;
    servo_ = PiServo(interval_s(), settings_.has_software_stamps ? 0.0 : 1e9, clock_);
    heard_s_ = 0.0;
  }
  // Another grandmaster with the same time wins the election.
  void change_master() {
    if (state != DaemonState::kRuns || !told_.grandmaster_present) return;
    ++identity_;
    select_master();
  }

  void run(double seconds, Nanoseconds true_tai_ns) {
    now_s_ += seconds;
    if (state != DaemonState::kRuns) return;
    heard_s_ =
        master_.is_heard ? std::max(heard_s_, 0.0) + seconds : std::min(heard_s_, 0.0) - seconds;
    if (heard_s_ < -6.0) lose_master();
    if (heard_s_ > 4.0 && !told_.grandmaster_present) select_master();
    if (now_s_ < sync_due_s_) return;
    sync_due_s_ = now_s_ + interval_s() - 1e-3;
    if (master_.is_heard && hears_syncs && told_.grandmaster_present) take_sync(true_tai_ns);
  }

  [[nodiscard]] Result<Ptp4lState> answer() const {
    if (state == DaemonState::kRuns) return told_;
    return Error{"ptp4l does not answer"};
  }

  DaemonState state = DaemonState::kRuns;
  bool hears_syncs = true;  // false: only Announce messages arrive

 private:
  [[nodiscard]] double interval_s() const { return std::ldexp(1.0, settings_.log_sync_interval); }

  void select_master() {
    told_.port_state = PtpPortState::kUncalibrated;
    told_.grandmaster_present = told_.ptp_timescale = true;
    told_.grandmaster = {identity_};
    told_.grandmaster_class = 6;
    told_.grandmaster_accuracy = 0x21;  // 100 ns
    told_.steps_removed = 1;
    told_.utc_offset_s = 37;
    told_.utc_offset_valid = settings_.vouches_for_offset;
    told_.ingress_ns = 0;
    knows_delay_ = false;
  }
  void lose_master() {
    told_.ingress_ns = 0;
    if (settings_.has_fixed_roles) return;
    told_.port_state = PtpPortState::kListening;
    told_.grandmaster_present = false;
  }
  // The first Sync of a master gives no offset, since the path's delay is not known yet.
  void take_sync(Nanoseconds true_tai_ns) {
    told_.ingress_ns = true_tai_ns + std::llround(clock_.off_ns) -
                       (settings_.has_software_stamps ? kTaiLessUtcNs : 0);
    told_.path_delay_ns = master_.delay_ns;
    if (!std::exchange(knows_delay_, true)) return;
    told_.offset_ns = clock_.off_ns - master_.measured_ns(random_);
    if (settings_.only_measures) return;
    const PiServo::Outcome outcome = servo_.steer(clock_, told_.offset_ns, now_s_);
    if (outcome == PiServo::Outcome::kJumped) told_.ingress_ns = 0;
    told_.port_state =
        outcome == PiServo::Outcome::kLocked ? PtpPortState::kSlave : PtpPortState::kUncalibrated;
  }

  const Settings settings_;
  ModelClock& clock_;
  const TimeOrigin& master_;
  Random& random_;
  Ptp4lState told_;
  PiServo servo_{1.0, 0.0, clock_};
  double now_s_ = 0.0;
  double heard_s_ = 0.0;  // how long the master has been heard; negative: silent
  double sync_due_s_ = 0.0;
  std::uint8_t identity_ = 1;
  bool knows_delay_ = false;
};

// It copies the PHC to the kernel's clock, whatever becomes of ptp4l.
class Phc2sysModel {
 public:
  Phc2sysModel(ModelClock& kernel, const ModelClock& phc) : kernel_(kernel), phc_(phc) {}

  void restart() {
    state = DaemonState::kRuns;
    servo_ = PiServo(1.0, 0.0, kernel_);
  }
  void run(double seconds) {
    now_s_ += seconds;
    if (state != DaemonState::kRuns || now_s_ < due_s_) return;
    due_s_ = now_s_ + 0.999;
    servo_.steer(kernel_, kernel_.off_ns - phc_.off_ns, now_s_);
  }

  DaemonState state = DaemonState::kRuns;

 private:
  ModelClock& kernel_;
  const ModelClock& phc_;
  PiServo servo_{1.0, 0.0, kernel_};
  double now_s_ = 0.0;
  double due_s_ = 0.0;
};

class ChronydModel {
 public:
  struct Settings {
    int poll_log2_s = 4;
    bool always_steps = false;  // `makestep 1 -1`; otherwise only its first three updates step
    bool has_rtcsync = true;
    bool follows_device = false;  // with `always_steps`, under `stratum 2`
    bool names_server = false;    // as its reference, although the device is combined with it
  };

  ChronydModel(const Settings& settings, ModelClock& kernel, const TimeOrigin& server,
               Random& random)
      : settings_(settings), kernel_(kernel), server_(server), random_(random) {}

  void restart() {
    state = DaemonState::kRuns;
    tracking_ = {};
    updates_ = 0;
    due_s_ = now_s_ + 4.0;  // `iburst`
    kernel_.steering_ppb = frequency_ppb_;
    kernel_.state_error(16e9, 16e9, false);
  }

  // If it hangs or is killed, the kernel goes on with its last slew.
  void run(double seconds) {
    now_s_ += seconds;
    tracking_.correction_s -= (kernel_.steering_ppb - frequency_ppb_) * seconds * 1e-9;
    tracking_.root_dispersion_s += (1.0 + tracking_.skew_ppm) * 1e-6 * seconds;
    if (state != DaemonState::kRuns) return;
    if (now_s_ >= due_s_) {
      due_s_ = now_s_ + poll_s();
      if (server_.is_heard) measure();
    }
    const double left_s = std::max(slewed_by_s_ - now_s_, seconds);
    kernel_.steering_ppb =
        frequency_ppb_ + std::clamp(tracking_.correction_s * 1e9 / left_s, -83e6, 83e6);
  }

  [[nodiscard]] Result<ChronyTracking> tracking() const {
    if (state == DaemonState::kRuns) return tracking_;
    return Error{"chronyd does not answer"};
  }
  [[nodiscard]] ChronyUpstream upstream() const {
    return {.selected = true,
            .poll_log2_s = settings_.poll_log2_s,
            .since_sample_s = static_cast<std::uint32_t>(now_s_ - measured_at_s_),
            .measured_error_s = measured_error_s_,
            .is_device = settings_.follows_device};
  }
  [[nodiscard]] double poll_s() const { return std::ldexp(1.0, settings_.poll_log2_s); }

  DaemonState state = DaemonState::kRuns;

 private:
  // Its regression takes a part of each surprise, and all of one that repeats.
  void measure() {
    const double behind_s =
        (server_.measured_ns(random_) - kernel_.off_ns) * 1e-9 - tracking_.correction_s;
    const bool is_surprise = std::abs(behind_s) > server_.delay_ns * 1e-9;
    const double taken_s =
        std::exchange(was_surprised_, is_surprise) || updates_ == 0 ? behind_s : behind_s / 2;
    const bool names_device = settings_.follows_device && !settings_.names_server;
    tracking_ = {
        .reference_id = 1,
        .reference_clock = names_device,
        .stratum = static_cast<std::uint16_t>(names_device && !settings_.always_steps ? 1 : 3),
        .leap_status = 0,
        .correction_s = tracking_.correction_s + taken_s,
        .skew_ppm = 0.1,
        .root_delay_s = 2e-9 * server_.delay_ns,
        .root_dispersion_s = 1e-6,
        .last_offset_s = -taken_s,
        .reference = "server"};
    frequency_ppb_ = -kernel_.drift_ppb + 100.0 * random_.both_ways();
    measured_at_s_ = now_s_;
    measured_error_s_ = std::abs(behind_s - taken_s) + 1e-9 * server_.delay_ns;
    slewed_by_s_ = now_s_ + std::min(3.0 * poll_s(), 1e-3 / std::abs(tracking_.correction_s));
    if ((++updates_ <= 3 || settings_.always_steps) && std::abs(tracking_.correction_s) > 1.0)
      kernel_.step(std::exchange(tracking_.correction_s, 0.0) * 1e9);
    const double unslewed_ns =
        (std::abs(tracking_.correction_s) + std::abs(behind_s - taken_s)) * 1e9;
    kernel_.state_error(std::min(server_.delay_ns + unslewed_ns, 16e9),
                        std::min(server_.delay_ns / 10 + unslewed_ns, 16e9), settings_.has_rtcsync);
  }

  const Settings settings_;
  ModelClock& kernel_;
  const TimeOrigin& server_;
  Random& random_;
  ChronyTracking tracking_;
  double now_s_ = 0.0;
  double due_s_ = 4.0;
  double frequency_ppb_ = 0.0;
  double slewed_by_s_ = 0.0;
  double measured_at_s_ = 0.0;
  double measured_error_s_ = 0.0;
  int updates_ = 0;
  bool was_surprised_ = false;
};

}  // namespace driftlock::test
