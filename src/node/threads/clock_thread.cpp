#include "src/node/threads/clock_thread.hpp"

#include <pthread.h>

#include <chrono>

#include "hw/clock/system_clock_source.hpp"
#include "hw/clock/vmclock_source.hpp"
#include "hw/os/tick_counter.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {
namespace {

ClockModelOptions model_options(const Options::Clock& options) {
  ClockModelOptions model;
  model.ns_per_tick = nominal_ns_per_tick();
  model.tolerance_ppb = static_cast<double>(options.tolerance_ppb);
  model.worst_case_drift_ppb = static_cast<double>(options.worst_case_drift_ppb);
  model.asymmetry_ns = options.asymmetry_ns;
  model.lost_half_width_ns = options.lost_half_width_ns;
  model.holdover_after_ns = options.holdover_after_ms * kMillisecond;
  model.estimator.bank.interval_s = static_cast<double>(options.interval_ms) / 1e3;
  return model;
}

// A device that is there is tried with each sample, also if it cannot be read now.
std::string vmclock_to_watch(const std::string& device) {
  const Result<bool> there = has_vmclock(device);
  if (there.ok()) return there.value() ? device : "";
  log_line(LogLevel::kWarning, "a live migration will go unnoticed",
           {{"trouble", there.error().message}});
  return device;
}

// Before the report has the new status.
void note_moments(ClockReport& report, const ClockStatus& status, ClockState before,
                  ClockState state) {
  const auto now = std::chrono::steady_clock::now();
  if (state != before || !report.state_since) report.state_since = now;
  if (state == ClockState::kSync && !report.synchronized_since) report.synchronized_since = now;
  if (state == ClockState::kHoldover || state == ClockState::kLost)
    report.synchronized_since.reset();
  if (status.accepted != report.status.accepted) report.last_accepted = now;
  if (status.suspicious != report.status.suspicious) report.last_suspicious = now;
  if (status.steps != report.status.steps) report.last_step = now;
}

// While another source serves, no other line of the log says what the configured one lacks.
void tell_fallback(const std::vector<SourceState>& before, const std::vector<SourceState>& after) {
  const auto reason = [](const std::vector<SourceState>& all) {
    return std::ranges::any_of(all, &SourceState::serves) ? all.front().trouble : "";
  };
  if (reason(after).empty() || reason(after) == reason(before)) return;
  log_line(LogLevel::kWarning, "the clock falls back to its second source",
           {{"unused", after.front().name}, {"trouble", reason(after)}});
}

void note_evidence(ClockReport& report, const ClockEvidence& evidence) {
  const auto& before = report.evidence.reference;
  if (before && evidence.reference && before->name != evidence.reference->name)
    ++report.reference_changes;
  report.evidence = evidence;
}

// Why the clock is LOST although its source gives samples. A text that changes is logged anew, so
// these have no figures.
std::string why_lost(const ClockModel& model, const ClockEvidence& evidence) {
  if (model.state() != ClockState::kLost)
    return "the clocks of other nodes disagree with this one: see `driftlock cluster --clocks`";
  if (!evidence.contradiction.empty())
    return "the machine's two sources of time are too far apart: see `driftlock clock`";
  if (model.is_young()) return "the first samples of the source do not agree yet";
  if (model.is_unproven()) return "the source answers again, and its samples do not agree yet";
  return "the source's error, or a jump of its time, exceeds clock.lost_half_width_ns";
}

}  // namespace

ClockThread::ClockThread(const Options::Clock& options, std::unique_ptr<ClockSource> source,
                         std::function<void()> each_turn)
    : interval_ns_(options.interval_ms * kMillisecond),
      default_tai_offset_s_(options.tai_offset_s),
      source_(std::move(source)),
      each_turn_(std::move(each_turn)),
      vmclock_(vmclock_to_watch(options.vmclock_device)),
      model_(model_options(options)),
      recorder_(model_options(options)) {
  report_.source = source_->name();
}

ClockThread::~ClockThread() {
  stop();
}

Status ClockThread::open_outputs(const Options::Clock& options) {
  if (!options.recording.empty()) {
    const Status opened =
        recorder_.append_to(options.recording, options.recording_max_mb * 1'000'000);
    if (!opened.ok()) return Error{"clock.recording: " + opened.error().message};
  }
  if (!options.clockbound_directory.empty()) {
    if (options.source == "clockbound") {
      return Error{
          "clock.clockbound_directory: not with clock.source = \"clockbound\", where the node "
          "could follow itself"};
    }
    auto writer = ClockBoundWriter::create(
        options.clockbound_directory, 2 * interval_ns_ + options.holdover_after_ms * kMillisecond);
    if (!writer.ok()) return Error{"clock.clockbound_directory: " + writer.error().message};
    clockbound_ = std::move(writer).value();
  }
  if (options.segment.empty()) return done();
  auto segment = ClockSegmentWriter::create(options.segment);
  if (!segment.ok()) return Error{"clock.segment: " + segment.error().message};
  segment_ = std::move(segment).value();
  return done();
}

// A source that answers has proven its time within some milliseconds, before anybody is served.
void ClockThread::start() {
  constexpr int kTurnsMost = 20;
  constexpr auto kPause = std::chrono::milliseconds(1);
  for (int i = 0; i < kTurnsMost; ++i) {
    if (i != 0) std::this_thread::sleep_for(kPause);
    turn();
    if (now().state != ClockState::kLost || !report().trouble.empty()) break;
  }
  has_started_ = true;
  thread_ = std::jthread([this](const std::stop_token& stopping) {
    pthread_setname_np(pthread_self(), "clock");
    log_in_background();
    run(stopping);
  });
}

void ClockThread::stop() {
  if (!thread_.joinable()) return;
  thread_.request_stop();
  thread_.join();
  recorder_.close();
}

void ClockThread::continue_from(std::function<Interval()> expected) {
  steps_.continue_from(std::move(expected), read_ticks);
}

ClockReading ClockThread::now() const {
  return read_clock(published_.load(), read_ticks());
}

ClockReport ClockThread::report() const {
  const std::lock_guard lock(mutex_);
  return report_;
}

void ClockThread::run(const std::stop_token& stopping) {
  auto next = std::chrono::steady_clock::now();
  while (true) {
    next += std::chrono::nanoseconds(interval_ns_);
    {
      std::unique_lock lock(mutex_);
      wake_.wait_until(lock, stopping, next, [] { return false; });
    }
    if (stopping.stop_requested()) return;
    turn();
    // After a long stop (a suspended machine) the missed turns are not made up for.
    next = std::max(next, std::chrono::steady_clock::now() - std::chrono::seconds(1));
  }
}

bool ClockThread::was_disrupted() {
  if (vmclock_.empty()) return false;
  const Result<Vmclock> clock = read_vmclock(vmclock_);
  if (!clock.ok()) return false;
  const std::uint64_t marker = clock->disruption_marker;
  if (std::exchange(disruption_marker_, marker).value_or(marker) == marker) return false;
  log_line(LogLevel::kWarning, "the hypervisor has disrupted this machine's counter",
           {{"device", vmclock_}, {"marker", std::to_string(marker)}});
  return true;
}

void ClockThread::publish(ClockSnapshot snapshot, Nanoseconds tai_offset_ns) {
  own_.store(snapshot);
  if (adjust_) {
    const ClockSnapshot own = snapshot;
    adjust_(snapshot);
    steps_.count(own, snapshot);
  }
  const Nanoseconds step_ns = snapshot.jumped_ahead_ns - published_.load().jumped_ahead_ns;
  published_.store(snapshot);
  if (segment_) segment_->publish(snapshot);
  if (clockbound_) clockbound_->publish(snapshot, tai_offset_ns);
  if (step_ns != 0)
    log_line(LogLevel::kWarning, "the clock has stepped", {{"by_ns", std::to_string(step_ns)}});
}

void ClockThread::turn() {
  ClockTurn turn;
  turn.disrupted = was_disrupted();
  if (turn.disrupted) steps_.forget();
  std::string trouble;
  Result<ClockSample> sample = source_->sample();
  if (!sample.ok()) {
    trouble = sample.error().message;
  } else if (!sample->synchronized) {
    trouble = source_->name() + " says that it follows no reference";
  }
  turn.sample = trouble.empty() ? *sample : missed_sample(read_ticks());
  const Nanoseconds tai_offset_ns = read_tai_offset_ns(default_tai_offset_s_);
  publish(take_turn(model_, turn), tai_offset_ns);
  const ClockState before = told_;
  const ClockEvidence evidence = source_->evidence();
  const bool has_sample = trouble.empty();
  if (has_sample && has_started_ && now().state == ClockState::kLost)
    trouble = why_lost(model_, evidence);
  tell_change(before, trouble);
  if (has_sample) tell_evidence(evidence);
  recorder_.add(turn, source_->name(), evidence.reference, tai_offset_ns);
  const std::string recording_trouble = recorder_.trouble();
  tell_recording(recording_trouble);
  std::vector<SourceState> choices = source_->states();
  tell_fallback(report_.choices, choices);
  const ClockStatus status = model_.status();
  {
    const std::lock_guard lock(mutex_);
    note_moments(report_, status, before, told_);
    if (has_sample) note_evidence(report_, evidence);
    report_.source = source_->name();
    report_.choices = std::move(choices);
    report_.trouble = std::move(trouble);
    report_.status = status;
    report_.tai_offset_ns = tai_offset_ns;
    report_.recording_trouble = recording_trouble;
  }
  if (each_turn_) each_turn_();
}

void ClockThread::tell_recording(const std::string& trouble) const {
  if (trouble == report_.recording_trouble) return;
  log_line(trouble.empty() ? LogLevel::kInfo : LogLevel::kWarning, "clock recording",
           {{"trouble", trouble.empty() ? "none" : trouble}});
}

void ClockThread::tell_change(ClockState before, const std::string& trouble) {
  const ClockReading reading = now();
  if (reading.state == before && report_.trouble == trouble) return;
  told_ = reading.state;
  const bool good = reading.state == ClockState::kSync && trouble.empty();
  log_line(good ? LogLevel::kInfo : LogLevel::kWarning, "clock",
           {{"state", to_string(reading.state)},
            {"was", to_string(before)},
            {"half_width_ns", std::to_string(reading.tai.half_width())},
            {"source", source_->name()},
            {"trouble", trouble.empty() ? "none" : trouble}});
}

// Said when it changes, for what is assumed is the operator's to judge.
void ClockThread::tell_evidence(const ClockEvidence& evidence) {
  const ClockEvidence& before = report_.evidence;
  if (evidence.assumed != before.assumed && !evidence.assumed.empty()) {
    log_line(LogLevel::kWarning, "clock error assumed",
             {{"keeper", evidence.keeper.empty() ? "unknown" : evidence.keeper},
              {"assumed", evidence.assumed},
              {"assumed_ns", std::to_string(evidence.assumed_ns)},
              {"stated", evidence.stated.empty() ? "nothing" : evidence.stated}});
  }
  if (evidence.contradiction.empty() != before.contradiction.empty()) {
    const bool over = evidence.contradiction.empty();
    log_line(over ? LogLevel::kInfo : LogLevel::kWarning,
             over ? "the machine's clocks agree again" : "the machine's clocks contradict",
             {{"source", source_->name()},
              {"contradiction", over ? before.contradiction : evidence.contradiction}});
  }
}

}  // namespace driftlock
