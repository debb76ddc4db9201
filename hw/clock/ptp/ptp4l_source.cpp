#include "hw/clock/ptp/ptp4l_source.hpp"

#include <algorithm>
#include <array>
#include <cmath>
#include <ctime>
#include <utility>

#include "hw/os/interface.hpp"

namespace driftlock {
namespace {

bool follows(const Ptp4lState& state, const Ptp4lOptions& options) {
  return state.grandmaster_present &&
         (state.port_state == PtpPortState::kSlave ||
          (options.free_running && state.port_state == PtpPortState::kUncalibrated));
}

bool leads(const Ptp4lState& state) {
  constexpr std::uint8_t kLeastClass = 6;  // locked to a primary reference
  constexpr std::uint8_t kMostClass = 7;   // the same, in holdover
  return (state.port_state == PtpPortState::kMaster ||
          state.port_state == PtpPortState::kGrandMaster) &&
         state.grandmaster_class >= kLeastClass && state.grandmaster_class <= kMostClass;
}

// Out of its holdover specification: IEEE 1588's classes, and those of ITU-T G.8275.1.
bool is_degraded(const Ptp4lState& state) {
  constexpr std::array<std::uint8_t, 8> kDegraded{52, 58, 187, 193, 140, 150, 160, 165};
  return std::ranges::count(kDegraded, state.grandmaster_class) != 0;
}

// Whether the grandmaster has a reference, or has had one and states how far it has drifted since.
// A switch that has lost its master announces class 248, with whatever accuracy is configured.
bool is_traceable(const Ptp4lState& state) {
  // Locked; in holdover; a boundary clock of G.8275.1 in holdover.
  constexpr std::array<std::uint8_t, 3> kReferenced{6, 7, 135};
  return state.time_traceable || is_degraded(state) ||
         std::ranges::count(kReferenced, state.grandmaster_class) != 0;
}

// Whether offsets that were measured under `before` say nothing under `after`. A grandmaster that
// regains its reference corrects its time by up to its former accuracy.
bool is_another_master(const Ptp4lState& before, const Ptp4lState& after,
                       const Ptp4lOptions& options) {
  const auto accuracy_of = [&options](const Ptp4lState& state) {
    return accuracy_ns(state.grandmaster_accuracy).value_or(options.unknown_accuracy_ns);
  };
  return before.grandmaster != after.grandmaster || before.master_port != after.master_port ||
         (!is_traceable(before) && is_traceable(after)) ||
         (is_degraded(before) && !is_degraded(after)) ||
         accuracy_of(before) - accuracy_of(after) >= kMicrosecond;
}

// A grandmaster that says that it is bad does not get the accuracy assumed of a silent one.
Status check_grandmaster(const Ptp4lState& state) {
  constexpr std::uint8_t kBeyond10s = 0x31;
  if (state.grandmaster_accuracy == kBeyond10s) {
    return Error{"ptp4l's grandmaster says that it is more than 10 s off"};
  }
  if (!accuracy_ns(state.grandmaster_accuracy) && is_degraded(state)) {
    return Error{"ptp4l's grandmaster has lost its reference (clockClass " +
                 std::to_string(state.grandmaster_class) + ") and states no accuracy"};
  }
  return done();
}

double sync_interval_ns(const Ptp4lState& state) {
  return std::ldexp(1e9, std::clamp<int>(state.log_sync_interval, -10, 10));
}

// Announce messages keep a port in SLAVE although no Sync comes any more: then nothing steers the
// clock, and ptp4l goes on telling the last offset that it has measured.
bool is_starved(const Ptp4lState& state, Nanoseconds silence_ns) {
  constexpr Nanoseconds kLeastNs = 10 * kSecond;
  constexpr double kIntervals = 8.0;
  return silence_ns >= kLeastNs &&
         static_cast<double>(silence_ns) >= kIntervals * sync_interval_ns(state);
}

// The sum of all slews and steps of the kernel's clock. Of three readings the tightest counts.
Nanoseconds read_steered_ns(TimeHost& host) {
  std::pair<Nanoseconds, Nanoseconds> best{kNever, 0};
  for (int i = 0; i < 3; ++i) {
    const Nanoseconds before_ns = host.read(CLOCK_MONOTONIC_RAW);
    const Nanoseconds time_ns = host.read(CLOCK_TAI);
    best = std::min(best, {host.read(CLOCK_MONOTONIC_RAW) - before_ns, time_ns - before_ns});
  }
  return best.second;
}

}  // namespace

double measured_delay_ns(const Ptp4lState& state) {
  return state.peer_delay ? state.peer_delay_ns : state.path_delay_ns;
}

Nanoseconds earlier_hops_ns(const Ptp4lState& state, double worst_offset_ns,
                            const Ptp4lOptions& options) {
  constexpr double kTransparentClocksMost = 7.0;
  constexpr double kHopeless_ns = 1e15;
  const auto least = static_cast<double>(options.hop_error_ns);
  const double here = std::fabs(worst_offset_ns) + std::max(measured_delay_ns(state), 0.0);
  const double boundary = std::max(int{state.steps_removed} - 1, 0);
  const double transparent = state.peer_delay ? kTransparentClocksMost : 0.0;
  const double all = boundary * std::max(here, least) + transparent * least;
  return static_cast<Nanoseconds>(std::ceil(std::min(all, kHopeless_ns)));
}

Result<Nanoseconds> judge_ptp4l(const Ptp4lState& state, double worst_offset_ns,
                                const Ptp4lOptions& options) {
  const bool follower = follows(state, options);
  if (!follower && !leads(state)) {
    return Error{"ptp4l follows no grandmaster (port state " +
                 std::string(to_string(state.port_state)) + ")"};
  }
  const Status usable = check_grandmaster(state);
  if (!usable.ok()) return usable.error();
  const Nanoseconds accuracy =
      accuracy_ns(state.grandmaster_accuracy).value_or(options.unknown_accuracy_ns);
  if (!follower) return accuracy;
  const double delay_ns = measured_delay_ns(state);
  if (delay_ns <= 0.0) return Error{"ptp4l has not measured the path's delay yet"};
  const double measured = std::fabs(worst_offset_ns) + delay_ns;
  return saturating_add(saturating_add(accuracy, static_cast<Nanoseconds>(std::ceil(measured))),
                        earlier_hops_ns(state, worst_offset_ns, options));
}

Ptp4lSource::Ptp4lSource(std::unique_ptr<ClockSource> clock, const Ptp4lOptions& options,
                         TimeHost& host)
    : clock_(std::move(clock)),
      options_(options),
      host_(host),
      client_(host.ptp4l({options.socket_path, options.domain, options.transport_specific})) {}

void Ptp4lSource::note(const Ptp4lState& told, Nanoseconds now_ns) {
  const bool first = state_.port_state == PtpPortState::kUnknown;
  if (!first && (!follows(state_, options_) || is_starved(state_, now_ns - fed_at_ns_)))
    offsets_.interrupt();
  // A ptp4l that only measures tells a path delay before it has an offset, and its port's state
  // does not show that. At the first answer `state_` has no delay either.
  if (options_.free_running && measured_delay_ns(state_) <= 0.0) offsets_.interrupt();
  // ptp4l clears the time of its last Sync if it loses its master, or steps the clock. With fixed
  // roles (BMCA noop) nothing else shows the loss.
  if (told.ingress_ns == 0 && state_.ingress_ns != 0) offsets_.interrupt();
  const bool has_sync = told.ingress_ns != 0 && told.ingress_ns != state_.ingress_ns;
  if (has_sync) fed_at_ns_ = now_ns;
  // ptp4l names a new master at once, but repeats the old offset until it has measured the path.
  const bool is_repeated = has_new_master_ && told.offset_ns == state_.offset_ns &&
                           measured_delay_ns(told) == measured_delay_ns(state_);
  if (has_sync && !is_repeated) {
    delay_doubt_.add_sync(told.offset_ns, measured_delay_ns(state_), measured_delay_ns(told));
    if (!options_.free_running) {
      offsets_.add(told.offset_ns);
    } else if (!first) {
      offsets_.add(told.offset_ns - state_.offset_ns);
    }
  }
  if (first ? options_.has_new_clock : is_another_master(state_, told, options_)) {
    offsets_.interrupt();
    has_new_master_ = true;
  }
  has_new_master_ = has_new_master_ && !offsets_.are_fresh();
  state_ = told;
}

Result<Ptp4lState> Ptp4lSource::ask() {
  Result<Ptp4lState> told = client_->ask(options_.timeout_ns);
  if (!told.ok() || judged_.kind == JudgedClock::kCopyOfPhc) return told;
  const Status asked = client_->ask_which_clock(*told, options_.timeout_ns);
  if (!asked.ok()) return asked.error();
  if (judged_.kind == JudgedClock::kPhc && told->phc_index < 0 && !told->interface.empty())
    told->phc_index = timestamping_of(told->interface).value_or(TimestampAbilities{}).phc;
  return told;
}

// A Sync that is new was taken in after the question `before`.
void Ptp4lSource::compare_times(const ClockSample& sample, const Question& before) {
  const Nanoseconds sync_ns = state_.ingress_ns;
  if (sync_ns <= 0 || std::exchange(compared_ingress_ns_, sync_ns) == sync_ns) return;
  Nanoseconds lag_ns = sample.tai_ns - judged_.added_ns - sync_ns;
  if (judged_.kind != JudgedClock::kPhc) {
    // Software time stamps are UTC. A PHC that phc2sys copies shows TAI or UTC.
    const Nanoseconds utc_lag_ns = host_.read(CLOCK_REALTIME) - sync_ns;
    if (judged_.kind == JudgedClock::kKernel || std::abs(utc_lag_ns) < std::abs(lag_ns))
      lag_ns = utc_lag_ns;
  }
  // A configured ingressLatency moves the Sync's time, and half of that shows as path delay.
  const Nanoseconds latency_ns = std::llround(2 * std::max(measured_delay_ns(state_), 0.0));
  if (lag_ns < 0) lag_ns = std::min<Nanoseconds>(lag_ns + latency_ns, 0);
  const bool is_first = before.at_ns == 0;
  const Nanoseconds unseen_ns = is_first ? std::llround(2 * sync_interval_ns(state_)) : 0;
  const Question& since = is_first ? last_question_ : before;
  sync_times_.add(lag_ns, host_.monotonic_ns() - since.at_ns + unseen_ns);
  const Question now{host_.monotonic_ns(), read_steered_ns(host_)};
  if (const Question earlier = std::exchange(after_sync_, now); earlier.at_ns != 0) {
    usual_steering_ = static_cast<double>(now.steered_ns - earlier.steered_ns) /
                      static_cast<double>(std::max<Nanoseconds>(now.at_ns - earlier.at_ns, 1));
  }
  before_sync_ = since;
  if (!options_.free_running && follows(state_, options_)) uneven_.add_sync(since.steered_ns);
}

// ptp4l's offset is as old as its Sync. Any daemon may have slewed or set the kernel's clock since.
Nanoseconds Ptp4lSource::steered_since_sync_ns() const {
  if (judged_.kind != JudgedClock::kKernel || !follows(state_, options_)) return 0;
  const Question now{host_.monotonic_ns(), read_steered_ns(host_)};
  double most_ns = 0.0;
  for (const Question& then : {before_sync_, after_sync_}) {
    const auto steered_ns = static_cast<double>(now.steered_ns - then.steered_ns);
    // The usual steering only cancels the oscillator's drift, so its absence moves the clock too.
    const double usual_ns = usual_steering_ * static_cast<double>(now.at_ns - then.at_ns);
    most_ns = std::max({most_ns, std::abs(steered_ns), std::abs(steered_ns - usual_ns)});
  }
  return uneven_.error_ns() + std::llround(most_ns);
}

// Returns the error from an outdated path delay. The caller adds `worst_offset_ns` itself, so the
// spread of the offsets counts here only if it is larger.
Nanoseconds Ptp4lSource::delay_doubt_ns(double worst_offset_ns) const {
  if (!follows(state_, options_)) return 0;
  const bool may_be_held_up = options_.free_running && judged_.kind == JudgedClock::kKernel;
  const double held_up_ns = may_be_held_up ? delay_doubt_.held_up_ns() - worst_offset_ns : 0.0;
  return std::llround(delay_doubt_.changed_ns(measured_delay_ns(state_)) +
                      std::max(held_up_ns, 0.0));
}

// Nothing corrects the oscillator while a Sync is overdue.
Nanoseconds Ptp4lSource::overdue_drift_ns(Nanoseconds silence_ns) const {
  const double overdue_ns = static_cast<double>(silence_ns) - sync_interval_ns(state_);
  if (!follows(state_, options_) || overdue_ns <= 0.0) return 0;
  return std::llround(std::ceil(overdue_ns * options_.worst_case_drift_ppb * 1e-9));
}

// After a step the servo swings. If its first offsets went unseen, the clock may swing beyond those
// that follow.
void Ptp4lSource::follow_continuity(const ClockSample& sample, double worst_offset_ns) {
  const bool was_measured = continuity_.is_measured();
  continuity_.add(sample, state_.ingress_ns, 1e9 * worst_offset_ns / sync_interval_ns(state_),
                  host_.ns_per_tick());
  if (!continuity_.is_measured()) return;
  if (!was_measured && worst_offset_ns > 2 * calm_offset_ns_ + measured_delay_ns(state_))
    offsets_.interrupt();
  calm_offset_ns_ = worst_offset_ns;
}

Result<ClockSample> Ptp4lSource::sample() {
  const Question question{host_.monotonic_ns(), read_steered_ns(host_)};
  const Result<Ptp4lState> told = ask();
  answered_ = told.ok();
  if (!told.ok()) return told.error();
  const Nanoseconds now_ns = host_.monotonic_ns();
  note(told.value(), now_ns);
  Result<ClockSample> sample = clock_->sample();
  // While the kernel's clock gives no reading, nothing places its steps before or after a Sync.
  if (!sample.ok() && judged_.kind == JudgedClock::kKernel) offsets_.interrupt();
  if (!sample.ok()) return sample;
  compare_times(*sample, std::exchange(last_question_, question));
  if (const Status same = check_clock_identity(state_, judged_); !same.ok()) return same.error();
  const Nanoseconds silence_ns = now_ns - fed_at_ns_;
  const double worst = offsets_.worst_ns(silence_ns, sync_interval_ns(state_)) +
                       (options_.free_running ? offsets_.accumulated_ns() : 0.0);
  const bool rests_on_phc = judged_.kind != JudgedClock::kKernel;
  if (rests_on_phc) follow_continuity(*sample, worst);
  const Result<Nanoseconds> error = judge_ptp4l(state_, worst, options_);
  if (!error.ok()) return error.error();
  if (follows(state_, options_) && rests_on_phc && !continuity_.is_measured())
    return Error{"the PTP clock may have been set since ptp4l's last Sync"};
  if (follows(state_, options_) && (state_.ingress_ns == 0 || is_starved(state_, silence_ns)))
    return Error{"ptp4l hears no Sync from its master any more"};
  if (follows(state_, options_) && !offsets_.are_fresh())
    return Error{"ptp4l has only just found its master: the bound needs 8 Syncs"};
  if (const Status same = sync_times_.check(); follows(state_, options_) && !same.ok())
    return same.error();
  trend_.add(to_string(state_.grandmaster), static_cast<double>(state_.ingress_ns) * 1e-9,
             state_.offset_ns);
  assumed_ns_ = follows(state_, options_) ? earlier_hops_ns(state_, worst, options_) : 0;
  if (!accuracy_ns(state_.grandmaster_accuracy)) assumed_ns_ += options_.unknown_accuracy_ns;
  sample->max_error_ns = saturating_add(sample->max_error_ns + steered_since_sync_ns() +
                                            overdue_drift_ns(silence_ns) + delay_doubt_ns(worst),
                                        error.value());
  if (options_.free_running) sample->tai_ns -= std::llround(state_.offset_ns);
  sample->synchronized = true;
  return sample;
}

std::string Ptp4lSource::name() const {
  return "ptp4l:" + options_.socket_path + " " + clock_->name();
}

ClockEvidence Ptp4lSource::evidence() const {
  ClockEvidence evidence;
  evidence.keeper = "ptp4l";
  evidence.stated = "offset, path delay and accuracy of the grandmaster, by ptp4l";
  evidence.reference = {to_string(state_.grandmaster), true,
                        state_.steps_removed,          state_.offset_ns,
                        measured_delay_ns(state_),     state_.ingress_ns};
  if (follows(state_, options_)) evidence.upstreams = {trend_.upstream()};
  evidence.assumed_ns = assumed_ns_;
  if (assumed_ns_ != 0) {
    evidence.assumed = accuracy_ns(state_.grandmaster_accuracy)
                           ? "error of the clocks between the grandmaster and the master"
                           : "accuracy of a grandmaster that does not state it";
  }
  if (!is_traceable(state_)) {
    evidence.basis = ErrorBasis::kFreeMaster;
    evidence.assumed = "accuracy of a grandmaster that runs free (clockClass " +
                       std::to_string(state_.grandmaster_class) +
                       "); every node must follow this grandmaster";
  }
  return evidence;
}

}  // namespace driftlock
