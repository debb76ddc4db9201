// KeptClockSource: the kernel's clock, judged by whoever keeps it. It finds out which program that
// is and asks it; what that program does not state is assumed, and said (evidence()). Owned by the
// clock thread. Invariant: silence is never taken for accuracy. A clock of which nothing at all is
// known is refused, unless the operator has said how far off it can be.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "hw/clock/keeper_correction.hpp"
#include "hw/clock/keeper_search.hpp"
#include "hw/clock/silent_slew.hpp"
#include "hw/clock/steady_rate.hpp"
#include "hw/clock/system_clock_source.hpp"
#include "hw/clock/told_error.hpp"

namespace driftlock {

struct KeptClockOptions : KeeperPlaces {
  SystemClockOptions system;
  // The error assumed if the keeper states none for its servers and their paths.
  Nanoseconds unstated_error_ns = 100 * kMillisecond;
  double worst_case_drift_ppb = 50'000.0;
  // Called if no daemon states the clock's error, and again if the reasons change.
  std::function<void(const std::string&)> report_trouble;
};

// The error of a clock whose keeper states none: the assumption, what the kernel has left to slew,
// and the oscillator's drift since the keeper last set the clock. The kernel tells that age: its
// maximum error begins at what the keeper gave it (0) and grows by 500 ppm. An Error if the keeper
// has been silent for longer than it may be, or slews the clock. Pure.
[[nodiscard]] Result<Nanoseconds> judge_silent_keeper(ClockKeeper keeper,
                                                      const KernelClockState& state, bool steady,
                                                      const KeptClockOptions& options);

// Whether a keeper that cannot be asked may copy a PHC. Only systemd-timesyncd cannot: it follows
// network servers alone. It uses the kernel's phase-locked loop, unlike chronyd and phc2sys, and
// writes errors of 0, unlike ntpd. Before the first observed write, ntpd can look the same, so
// `timesyncd_runs` decides. Pure.
[[nodiscard]] bool silent_keeper_may_copy_phc(const KernelClockState& state,
                                              const ToldError& writes, bool timesyncd_runs);

class KeptClockSource final : public ClockSource {
 public:
  explicit KeptClockSource(const KeptClockOptions& options, TimeHost& host = this_host());

  [[nodiscard]] Result<ClockSample> sample() override;
  [[nodiscard]] std::string name() const override;
  [[nodiscard]] ClockEvidence evidence() const override { return evidence_; }

 private:
  void look_for_keeper();
  void follow(ClockKeeper keeper);
  [[nodiscard]] Result<ClockSample> ask_keeper(ClockSource& asked);
  [[nodiscard]] bool still_answers(bool answered);
  [[nodiscard]] Result<ClockSample> sample_copied_phc();
  [[nodiscard]] Result<ClockSample> judge_kernel();
  [[nodiscard]] ClockSample with_told_error(ClockSample sample);
  [[nodiscard]] std::unique_ptr<ClockSource> bare_clock() const;

  KeptClockOptions options_;
  TimeHost& host_;
  SystemClockSource system_;
  ClockKeeper keeper_ = ClockKeeper::kUnknown;
  Nanoseconds searched_at_ns_ = 0;         // by CLOCK_MONOTONIC; 0 = never
  Nanoseconds answered_at_ns_ = kLongAgo;  // the keeper, by the same clock
  std::unique_ptr<ChronySource> chrony_;
  std::unique_ptr<Ptp4lSource> ptp4l_;
  std::unique_ptr<NtpdSource> ntpd_;
  SteadyRate rate_;
  std::int64_t slewed_after_sync_ns_ = 0;  // ptp4l's time of that Sync
  ToldError told_error_;
  KeeperCorrection correction_;
  SilentSlew slew_;
  bool was_synchronized_ = false;  // according to the kernel
  ClockEvidence evidence_;
  std::string trouble_;  // of the latest search
  std::string asked_;    // name of the program that answered
};

}  // namespace driftlock
