// Ptp4lSource: a clock that ptp4l keeps (a PHC, or the kernel's clock), judged by ptp4l itself: its
// port state, offset, path delay and grandmaster, asked over its management socket. Owned by the
// clock thread. Invariant: a sample counts as synchronized only while ptp4l answers, follows a
// grandmaster, is fed by it, and speaks of this very clock; ptp4l may stop, restart or never have
// run, and nothing here fails but the sample.
#pragma once

#include <memory>
#include <string>

#include "hw/clock/ptp/delay_doubt.hpp"
#include "hw/clock/ptp/phc_continuity.hpp"
#include "hw/clock/ptp/pmc_client.hpp"
#include "hw/clock/ptp/same_clock.hpp"
#include "hw/clock/ptp/sync_offsets.hpp"
#include "hw/clock/ptp/uneven_steering.hpp"
#include "src/clock/offset_trend.hpp"
#include "src/clock/source.hpp"

namespace driftlock {

struct Ptp4lOptions {
  std::string socket_path = "/var/run/ptp4l";
  std::optional<std::uint8_t> domain;              // if unset, it is detected
  std::optional<std::uint8_t> transport_specific;  // if unset, it is detected
  Nanoseconds timeout_ns = 20 * kMillisecond;
  // The error assumed for a grandmaster of unknown accuracy (0xFE).
  Nanoseconds unknown_accuracy_ns = kMillisecond;
  // The least error assumed for each clock between the grandmaster and this clock's master.
  Nanoseconds hop_error_ns = kMicrosecond;
  // ptp4l only measures (its own free_running): the clock is read and ptp4l's offset taken off.
  bool free_running = false;
  // The clock has just replaced another, of which ptp4l may still speak.
  bool has_new_clock = false;
  double worst_case_drift_ppb = 50'000.0;  // of the clock, while no Sync comes
};

// The path to the master, as far as ptp4l has measured it: to the neighbour alone under P2P.
[[nodiscard]] double measured_delay_ns(const Ptp4lState& state);

// What the clocks before the master may add. ptp4l tells how many boundary clocks there are, not
// how good: each is taken to be no worse than what is measured here, and no better than the
// option says. Transparent clocks are not counted by PTP: with P2P seven are assumed (IEEE 802.1AS
// allows no longer chain).
[[nodiscard]] Nanoseconds earlier_hops_ns(const Ptp4lState& state, double worst_offset_ns,
                                          const Ptp4lOptions& options);

// Hard error of a clock under ptp4l: |offset|, the mean path delay (what asymmetry can do at most),
// the grandmaster's accuracy, the hops before. An Error, with the reason, if it follows no master.
// A grandmaster counts only if it has its own reference (class 6 or 7). Pure.
[[nodiscard]] Result<Nanoseconds> judge_ptp4l(const Ptp4lState& state, double worst_offset_ns,
                                              const Ptp4lOptions& options);

class Ptp4lSource final : public ClockSource {
 public:
  // `clock` is what ptp4l steers; its own max_error_ns counts on top.
  Ptp4lSource(std::unique_ptr<ClockSource> clock, const Ptp4lOptions& options,
              TimeHost& host = this_host());
  // Says what `clock` is, if it is not the kernel's clock under ptp4l.
  void judge(const JudgedClock& clock) { judged_ = clock; }

  [[nodiscard]] Result<ClockSample> sample() override;
  [[nodiscard]] std::string name() const override;
  [[nodiscard]] ClockEvidence evidence() const override;
  [[nodiscard]] const Ptp4lState& state() const { return state_; }
  // Whether ptp4l has answered the latest question, whatever it said.
  [[nodiscard]] bool answered() const { return answered_; }
  // Whether that answer was about this clock, as far as ptp4l tells.
  [[nodiscard]] bool keeps_this_clock() const {
    return answered_ && check_clock_identity(state_, judged_).ok();
  }

 private:
  // The moment before a question that ptp4l answered.
  struct Question {
    Nanoseconds at_ns = 0;       // CLOCK_MONOTONIC; 0: there was none
    Nanoseconds steered_ns = 0;  // the kernel's clock less CLOCK_MONOTONIC_RAW
  };
  [[nodiscard]] Result<Ptp4lState> ask();
  void note(const Ptp4lState& told, Nanoseconds now_ns);
  void compare_times(const ClockSample& sample, const Question& before);
  void follow_continuity(const ClockSample& sample, double worst_offset_ns);
  [[nodiscard]] Nanoseconds steered_since_sync_ns() const;
  [[nodiscard]] Nanoseconds delay_doubt_ns(double worst_offset_ns) const;
  [[nodiscard]] Nanoseconds overdue_drift_ns(Nanoseconds silence_ns) const;

  std::unique_ptr<ClockSource> clock_;
  Ptp4lOptions options_;
  TimeHost& host_;
  std::unique_ptr<Ptp4lLink> client_;
  Ptp4lState state_;
  OffsetTrend trend_;
  SyncOffsets offsets_;  // in free running: by how much they changed
  DelayDoubt delay_doubt_;
  JudgedClock judged_;
  SyncTimes sync_times_;
  std::int64_t compared_ingress_ns_ = 0;
  Question last_question_;
  Question before_sync_;  // the latest Sync
  Question after_sync_;
  double usual_steering_ = 0.0;  // ns for each ns, between the last two Syncs
  UnevenSteering uneven_;
  PhcContinuity continuity_;
  double calm_offset_ns_ = 0.0;  // the worst offset while the PHC last ran undisturbed
  bool answered_ = false;
  bool has_new_master_ = false;  // and fewer than 8 offsets from it
  Nanoseconds assumed_ns_ = 0;   // part of the latest error that nobody states
  Nanoseconds fed_at_ns_ = 0;    // when the latest new Sync was seen, by CLOCK_MONOTONIC
};

}  // namespace driftlock
