#include "hw/clock/kept_clock_source.hpp"

#include <unistd.h>

#include <algorithm>
#include <cmath>
#include <utility>

namespace driftlock {
namespace {

// How long a keeper may leave the clock alone: systemd-timesyncd polls each 2048 s at most, and may
// lose an answer; phc2sys sets it each second.
Nanoseconds patience_ns(ClockKeeper keeper) {
  constexpr Nanoseconds kPolls = 2 * Nanoseconds{2048} * kSecond;
  constexpr Nanoseconds kUpdates = 60 * kSecond;
  return keeper == ClockKeeper::kPhc2sys || keeper == ClockKeeper::kPtp4l ? kUpdates : kPolls;
}

// If timesyncd's process is hidden, its file is visible. systemd removes it when timesyncd stops.
bool finds_timesyncd(ClockKeeper keeper) {
  if (keeper != ClockKeeper::kUnknown) return keeper == ClockKeeper::kTimesyncd;
  return access("/run/systemd/timesync/synchronized", F_OK) == 0;
}

std::string who(ClockKeeper keeper) {
  return keeper == ClockKeeper::kUnknown ? "whoever keeps the kernel's clock" : to_string(keeper);
}

}  // namespace

Result<Nanoseconds> judge_silent_keeper(ClockKeeper keeper, const KernelClockState& state,
                                        bool steady, const KeptClockOptions& options) {
  constexpr double kKernelGrowth_ppb = 500'000.0;
  const double age_ns = static_cast<double>(state.max_error_ns) * 1e9 / kKernelGrowth_ppb;
  if (age_ns > static_cast<double>(patience_ns(keeper))) {
    return Error{who(keeper) + " has not set it for longer than it should"};
  }
  if (!steady) {
    return Error{who(keeper) + " slews it, from an offset that nobody states"};
  }
  const double drifted_ns = age_ns * options.worst_case_drift_ppb * 1e-9;
  const Nanoseconds estimated_ns = state.errors_stated() ? state.estimated_error_ns : 0;
  return std::max(options.unstated_error_ns, estimated_ns) + state.slewing_doubt_ns +
         static_cast<Nanoseconds>(std::ceil(drifted_ns));
}

bool silent_keeper_may_copy_phc(const KernelClockState& state, const ToldError& writes,
                                bool timesyncd_runs) {
  if (!state.uses_pll || state.estimated_error_ns != 0) return true;
  return writes.has_seen_write() ? writes.told() : !timesyncd_runs;
}

KeptClockSource::KeptClockSource(const KeptClockOptions& options, TimeHost& host)
    : options_(options), host_(host), system_(options.system, host) {}

std::unique_ptr<ClockSource> KeptClockSource::bare_clock() const {
  return std::make_unique<SystemClockSource>(measured_by_daemon(options_.system), host_);
}

void KeptClockSource::look_for_keeper() {
  constexpr Nanoseconds kEachNs = 10 * kSecond;
  const Nanoseconds now_ns = host_.monotonic_ns();
  if (searched_at_ns_ != 0 && now_ns - searched_at_ns_ < kEachNs) return;
  searched_at_ns_ = now_ns;
  const FoundKeeper found = search_keeper(options_, host_);
  // A keeper that the search has missed stays while it answers for the samples.
  if (!found.answered && found.keeper == ClockKeeper::kUnknown && still_answers(false)) return;
  if (std::exchange(trouble_, found.trouble) != found.trouble && !found.trouble.empty() &&
      options_.report_trouble) {
    options_.report_trouble(found.trouble);
  }
  if (found.keeper != keeper_) follow(found.keeper);
  if (found.answered) answered_at_ns_ = now_ns;
}

void KeptClockSource::follow(ClockKeeper keeper) {
  keeper_ = keeper;
  answered_at_ns_ = kLongAgo;
  // A chronyd that has fallen silent is still asked. If it was only paused, it does not know of the
  // steps that the clock has made meanwhile, and ChronySource does.
  if (keeper != ClockKeeper::kUnknown && keeper != ClockKeeper::kChronyd) chrony_.reset();
  ntpd_.reset();
  if (keeper == ClockKeeper::kPtp4l || keeper == ClockKeeper::kPhc2sys) {
    if (!ptp4l_) ptp4l_ = std::make_unique<Ptp4lSource>(bare_clock(), options_.ptp4l, host_);
    ptp4l_->judge({keeper == ClockKeeper::kPtp4l ? JudgedClock::kKernel : JudgedClock::kCopyOfPhc});
    return;
  }
  ptp4l_.reset();
  if (keeper == ClockKeeper::kChronyd && !chrony_) {
    chrony_ = std::make_unique<ChronySource>(bare_clock(), options_.chrony, host_);
  } else if (keeper == ClockKeeper::kNtpd) {
    ntpd_ = std::make_unique<NtpdSource>(bare_clock(), options_.ntpd);
  }
}

Result<ClockSample> KeptClockSource::ask_keeper(ClockSource& asked) {
  Result<ClockSample> sample = asked.sample();
  evidence_ = asked.evidence();
  // An NTP daemon of stratum 1 follows a device of this machine.
  const std::optional<ClockReference>& reference = evidence_.reference;
  evidence_.may_copy_phc |= reference && (reference->by_ptp || reference->steps_removed <= 1);
  asked_ = asked.name();
  return sample;
}

// On a busy machine an answer is sometimes late. The kernel's state must not replace it, because
// the keeper may just have reported that it has no server.
bool KeptClockSource::still_answers(bool answered) {
  constexpr Nanoseconds kPatienceNs = 10 * kSecond;
  const Nanoseconds now_ns = host_.monotonic_ns();
  if (answered) answered_at_ns_ = now_ns;
  return now_ns < saturating_add(answered_at_ns_, kPatienceNs);
}

// phc2sys copies a PHC that ptp4l keeps: ptp4l states the PHC's error, nobody that of the copy.
Result<ClockSample> KeptClockSource::sample_copied_phc() {
  const Result<KernelClockState> state = host_.kernel_state();
  if (!state.ok()) return state.error();
  // phc2sys clears the kernel's maximum error at each update, and the kernel adds 500 ppm.
  const Nanoseconds idle_ns = state->synchronized ? state->max_error_ns * 2000 : 0;
  const bool steady = rate_.update(state->steering_ppb, host_.monotonic_ns(), idle_ns);
  const Result<Nanoseconds> kept = judge_silent_keeper(keeper_, state.value(), steady, options_);
  Result<ClockSample> sample = ask_keeper(*ptp4l_);
  // phc2sys also slews if the PHC was set, which ptp4l notices only with its next Sync.
  if (!steady) slewed_after_sync_ns_ = ptp4l_->state().ingress_ns;
  if (!sample.ok()) return sample;
  if (!kept.ok()) return kept.error();
  if (slewed_after_sync_ns_ != 0 && slewed_after_sync_ns_ == ptp4l_->state().ingress_ns)
    return Error{"phc2sys has slewed the kernel's clock since ptp4l's last Sync"};
  const Nanoseconds copy_ns = options_.chrony.reference_error_ns;
  // The kernel's error grows from phc2sys's last update. A pending slew is another daemon's work.
  const Nanoseconds kernel_ns = (state->synchronized ? state->max_error_ns : 0) +
                                std::abs(state->slewing_ns) + state->slewing_doubt_ns;
  sample->max_error_ns = saturating_add(sample->max_error_ns, copy_ns + kernel_ns);
  evidence_.keeper = to_string(keeper_);
  evidence_.assumed = "how closely phc2sys copies the PTP clock" +
                      (evidence_.assumed.empty() ? "" : ", and " + evidence_.assumed);
  evidence_.assumed_ns += copy_ns;
  return sample;
}

// The kernel adds 500 ppm to the error that was written, ten times the oscillator's assumed drift.
// Behind a daemon that polls every 1,024 s that would be half a second.
ClockSample KeptClockSource::with_told_error(ClockSample sample) {
  const Nanoseconds drifted_ns =
      told_error_.grown_ns(host_.monotonic_ns(), options_.worst_case_drift_ppb) + slew_.size_ns();
  sample.max_error_ns = told_error_.written_ns() + drifted_ns + system_.state().slewing_doubt_ns;
  evidence_ = {};
  evidence_.stated = "maximum error, by the kernel";
  evidence_.assumed = "drift since that error was written (clock.worst_case_drift_ppb)";
  evidence_.assumed_ns = drifted_ns;
  return sample;
}

// No daemon answered: use the kernel's stated error, plus the assumed one.
Result<ClockSample> KeptClockSource::judge_kernel() {
  asked_.clear();
  Result<ClockSample> sample = system_.sample();
  const KernelClockState& state = system_.state();
  evidence_ = system_.evidence();
  evidence_.basis = ErrorBasis::kAssumed;
  told_error_.update(state.max_error_ns, host_.monotonic_ns(), state.steering_ppb);
  slew_.update(state, host_.monotonic_ns(), told_error_.is_just_written());
  correction_.update(state, host_.boot_time().middle());
  // If the kernel no longer reports synchronization, the keeper has given up.
  was_synchronized_ = was_synchronized_ || state.synchronized;
  const bool given_up =
      keeper_ == ClockKeeper::kUnknown && was_synchronized_ && !state.synchronized;
  const bool kept = state.synchronized || (state.errors_stated() && !given_up);
  if (!kept) return sample;
  const bool steady = rate_.update(state.steering_ppb, host_.monotonic_ns());
  const Result<Nanoseconds> error = judge_silent_keeper(keeper_, state, steady, options_);
  if (!error.ok()) return Error{"the kernel's clock: " + error.error().message};
  if (!sample.ok()) {  // only the flag says unsynchronized
    SystemClockOptions trusting = options_.system;
    trusting.trust_unsynchronized = true;
    sample = SystemClockSource(trusting, host_).sample();
  }
  if (!sample.ok()) return sample;
  // A written error may widen the bound, but not narrow it: ntpd-rs writes only its root delay.
  if (told_error_.told() && told_error_.written_ns() > options_.unstated_error_ns)
    return with_told_error(sample.value());
  sample->max_error_ns = error.value() + correction_.size_ns() + slew_.size_ns();
  sample->estimated_error_ns = sample->max_error_ns / 3;
  evidence_ = {to_string(keeper_), "",
               "error of a clock whose keeper states none (clock.unstated_error_ns)",
               sample->max_error_ns, ""};
  evidence_.basis = ErrorBasis::kAssumed;
  return sample;
}

Result<ClockSample> KeptClockSource::sample() {
  look_for_keeper();
  if (chrony_) {
    Result<ClockSample> sample = ask_keeper(*chrony_);
    if (still_answers(chrony_->answered())) return sample;
  } else if (ntpd_) {
    Result<ClockSample> sample = ask_keeper(*ntpd_);
    if (still_answers(ntpd_->answered())) return sample;
  } else if (ptp4l_) {
    Result<ClockSample> sample =
        keeper_ == ClockKeeper::kPhc2sys ? sample_copied_phc() : ask_keeper(*ptp4l_);
    if (keeper_ == ClockKeeper::kPtp4l && ptp4l_->answered())
      answered_at_ns_ = host_.monotonic_ns();
    // phc2sys goes on copying a PTP clock whose ptp4l has died: the kernel's state proves nothing
    // then.
    const bool has_answered = ptp4l_->state().port_state != PtpPortState::kUnknown;
    if (sample.ok() || has_answered || options_.needs_ptp4l) return sample;
  }
  Result<ClockSample> sample = judge_kernel();
  evidence_.may_copy_phc =
      silent_keeper_may_copy_phc(system_.state(), told_error_, finds_timesyncd(keeper_));
  evidence_.unasked = trouble_.empty() ? who(keeper_) + " does not answer" : trouble_;
  return sample;
}

std::string KeptClockSource::name() const {
  return asked_.empty() ? system_.name() : "system by " + asked_;
}

}  // namespace driftlock
