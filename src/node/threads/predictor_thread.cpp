#include "src/node/threads/predictor_thread.hpp"

#include <pthread.h>

#include <algorithm>
#include <chrono>

#include "src/node/findings/finding_words.hpp"
#include "src/node/lcore/election_survey.hpp"
#include "src/node/log/log.hpp"

namespace driftlock {
namespace {

StepDownCauses::BySession warnings_in(std::span<const ClientScore> scores, bool of_failing) {
  StepDownCauses::BySession causes;
  for (const ClientScore& each : scores) {
    if (each.is_failing == of_failing && each.warning)
      causes[each.session_id] = failure_words(each);
  }
  return causes;
}

constexpr std::size_t kWorstKept = 256;

std::vector<ClientScore> worst_of(const std::vector<ClientScore>& scores) {
  std::vector<ClientScore> worst(std::min(kWorstKept, scores.size()));
  std::partial_sort_copy(scores.begin(), scores.end(), worst.begin(), worst.end(), is_worse);
  return worst;
}

// Answers of a DPDK port pass no hook of the kernel, but the lcores stamp receipt and answer.
ProbeHistogram stamped_latency(const Lcores& lcores) {
  ProbeHistogram all;
  for (const auto& lcore : lcores) {
    const LatencyHistogram& residence = lcore->counters.residence;
    for (int i = 0; i <= LatencyHistogram::kBuckets; ++i) {
      all.buckets[probe_bucket_of(LatencyHistogram::bound_ns(i) - 1)] +=
          static_cast<std::uint32_t>(residence.count(i));
      all.count += residence.count(i);
    }
    all.sum_ns += static_cast<double>(residence.sum_ns());
  }
  return all;
}

GrantsAgain grants_again_in(PredictionMode mode) {
  return mode == PredictionMode::kAct ? GrantsAgain::kSticky : GrantsAgain::kNone;
}

// Profiles that are not kept up would look silent when prediction is switched on again.
class ForgetProfiles final : public EngineTask {
 public:
  explicit ForgetProfiles(ProfileTable& profiles) : profiles_(profiles) {}
  [[nodiscard]] bool run(Engine&, const ClockReading&) override {
    const std::size_t end = std::min(cursor_ + 1024, profiles_.reached());
    while (cursor_ < end) profiles_.at(cursor_++).session_id = 0;
    return cursor_ >= profiles_.reached();
  }

 private:
  ProfileTable& profiles_;
  std::size_t cursor_ = 0;
};

}  // namespace

PredictorThread::PredictorThread(const Lcores& lcores, std::unique_ptr<Probe> probe,
                                 const Settings& settings, std::function<ClockReading()> now,
                                 MovedHoldBegan began)
    : lcores_(lcores),
      probe_(std::move(probe)),
      interval_ns_(settings.interval_ns),
      look_ns_(settings.renewal.interval_ns),
      now_(std::move(now)),
      began_(std::move(began)),
      wanted_mode_(PredictionMode::kOff) {
  if (lcores.front()->profiles != nullptr) {
    wanted_mode_ = settings.renewal.mode;
    RenewalOptions renewal = settings.renewal;
    renewal.total_per_second /= static_cast<double>(lcores.size());  // it is the node's
    std::vector<const ProfileTable*> tables;
    for (const auto& lcore : lcores) {
      lcore->engine->set_grants_again(grants_again_in(renewal.mode));
      tables.push_back(lcore->profiles.get());
      policies_.emplace_back(lcore->profiles->size(), renewal);
    }
    predictor_ = std::make_unique<Predictor>(std::move(tables), settings.predictor);
  }
  report_.probing = probe_ != nullptr;
  report_.predicting = predictor_ != nullptr;
  report_.mode = wanted_mode_;
}

PredictorThread::~PredictorThread() {
  stop();
}

void PredictorThread::start() {
  if (!probe_ && !predictor_) return;
  thread_ = std::jthread([this](const std::stop_token& stopping) {
    pthread_setname_np(pthread_self(), "predictor");
    run(stopping);
  });
}

void PredictorThread::stop() {
  if (!thread_.joinable()) return;
  thread_.request_stop();
  thread_.join();
}

PredictorReport PredictorThread::report() const {
  const std::lock_guard lock(mutex_);
  return report_;
}

bool PredictorThread::set_mode(PredictionMode mode) {
  if (policies_.empty()) return mode == PredictionMode::kOff;
  wanted_mode_.store(mode);
  return true;
}

RunMemory::Changes PredictorThread::runs_since(std::uint64_t change, std::size_t count_max) const {
  const std::lock_guard lock(runs_mutex_);
  return predictor_ ? predictor_->runs().changes(change, count_max) : RunMemory::Changes{};
}

std::uint64_t PredictorThread::last_run_change() const {
  const std::lock_guard lock(runs_mutex_);
  return predictor_ ? predictor_->runs().last_change() : 0;
}

void PredictorThread::remember_runs(std::span<const RunRecord> records) {
  if (!predictor_) return;
  const std::lock_guard lock(runs_mutex_);
  for (const RunRecord& record : records) predictor_->runs().note(record);
}

Status PredictorThread::record_to(const std::string& path) {
  Result<std::unique_ptr<SampleRecorder>> opened = SampleRecorder::open(path);
  if (!opened.ok()) return opened.error();
  recorder_ = std::move(opened).value();
  return done();
}

void PredictorThread::run(const std::stop_token& stopping) {
  // A survey is the lcores' work: with many sessions there are fewer.
  constexpr auto kSurveyPerSession = std::chrono::microseconds(100);
  auto next_score = std::chrono::steady_clock::now();
  auto next_survey = next_score;
  while (!stopping.stop_requested()) {
    const auto now = std::chrono::steady_clock::now();
    if (now >= next_score) {
      score();
      leaderless_.set(count_leaderless(lcores_));
      next_score = now + std::chrono::nanoseconds(interval_ns_);
      if (predictor_ && now >= next_survey) {
        survey();
        next_survey = now + kSurveyPerSession * static_cast<int>(predictor_->scores().size());
      }
    }
    if (!policies_.empty()) look();
    const Nanoseconds pause_ns =
        policies_.empty() ? interval_ns_ : std::min(look_ns_, interval_ns_);
    std::unique_lock lock(mutex_);
    wake_.wait_for(lock, stopping, std::chrono::nanoseconds(pause_ns), [] { return false; });
  }
}

void PredictorThread::score() {
  std::vector<PathLatency> paths;
  PredictorReport found = report();
  if (probe_) {
    const std::vector<ProbeClient> clients = probe_->read_clients();
    paths = paths_of(clients);
    for (const ProbeClient& client : clients) found.probe_latency.add(client.recent);
    if (!probe_->sees_replies()) found.probe_latency = stamped_latency(lcores_);
    found.probe = probe_->read_totals();
    found.probe_cost = probe_->read_cost();
    probe_->take_events([](const probe_event& event) {
      log_line(LogLevel::kDebug, "probe",
               {{"session", std::to_string(event.session_id)},
                {"op", std::to_string(event.op)},
                {"latency_ns", std::to_string(event.latency_ns)}});
    });
  }
  found.worst.clear();
  const ClockReading now = now_();
  if (!predictor_ || policies_.front().mode() == PredictionMode::kOff) {
    found.predictor = PredictorSummary{.steps = found.predictor.steps};
  } else if (now.state != ClockState::kLost) {
    const std::lock_guard lock(runs_mutex_);
    found.predictor = predictor_->step(
        now.tai.middle(), paths, [this](std::size_t lcore, const ClientSample& sample) {
          return policies_[lcore].take_conduct(sample.index, sample.session_id);
        });
    if (recorder_) recorder_->write(predictor_->samples());
    found.worst = worst_of(predictor_->scores());
    for (std::size_t i = 0; i < policies_.size(); ++i) {
      const std::span<const ClientScore> scores = predictor_->scores_of(i);
      lcores_[i]->step_down_causes.tell(*lcores_[i]->shard, warnings_in(scores, true),
                                        warnings_in(scores, false));
      policies_[i].take_failing(scores);
    }
    // With half of all clients suspect, the node is: nobody is asked for it.
    for (std::size_t i = 0; !found.predictor.self_suspect && i < policies_.size(); ++i) {
      policies_[i].take_scores(predictor_->scores_of(i));
    }
  }
  const std::lock_guard lock(mutex_);
  report_ = std::move(found);
}

void PredictorThread::survey() {
  const PredictionMode mode = policies_.front().mode();
  std::vector<ClientFinding> findings;
  if (mode != PredictionMode::kOff) findings = find_findings(lcores_, report().worst, mode, began_);
  queue_trends_.add(survey_queues(lcores_));
  {
    const std::lock_guard lock(mutex_);
    report_.findings = findings;
    report_.contended = queue_trends_.locks();
  }
  finding_log_.follow(findings);  // last, so that the metrics have whatever the log says
}

void PredictorThread::follow(PredictionMode wanted) {
  log_line(LogLevel::kInfo, "prediction", {{"mode", to_string(wanted)}});
  for (const auto& lcore : lcores_) {
    lcore->profiles->set_recording(wanted != PredictionMode::kOff);
    if (wanted == PredictionMode::kOff) {
      ForgetProfiles forget(*lcore->profiles);
      lcore->shard->ask(forget);
    }
    lcore->engine->set_grants_again(grants_again_in(wanted));
    if (lcore->speculator) lcore->speculator->set_acting(wanted == PredictionMode::kAct);
  }
  for (RenewalPolicy& policy : policies_) policy.set_mode(wanted);
}

// Without a clock no silence can be judged.
void PredictorThread::look() {
  const PredictionMode wanted = wanted_mode_.load();
  if (wanted != policies_.front().mode()) follow(wanted);
  predictor_->collect();
  const ClockReading now = now_();
  if (now.state == ClockState::kLost) return;
  const Nanoseconds now_ns = now.tai.middle();
  RenewalSummary sum;
  for (std::size_t i = 0; i < policies_.size(); ++i) {
    RenewalPolicy& policy = policies_[i];
    Shard& shard = *lcores_[i]->shard;
    OrderOutcome outcome;
    while (shard.next_outcome(outcome)) {
      policy.take_outcome(outcome, now_ns);
      if (outcome.kind == OrderKind::kStepDown && outcome.result == OrderResult::kDone)
        note_step_down(outcome.session_id, *lcores_[i]);
    }
    policy.turn(*lcores_[i]->profiles, now_ns,
                [&shard](const SessionOrder& order) { return shard.order(order); });
    log_records(policy);
    sum.add(policy.summary());
  }
  const std::lock_guard lock(mutex_);
  report_.mode = wanted;
  report_.renewal = sum;
}

void PredictorThread::note_step_down(std::uint64_t session_id, const Lcore& lcore) {
  if (std::exchange(last_asked_to_step_down_, session_id) != session_id) {
    log_line(LogLevel::kInfo, "a holder is asked to step down",
             {{"session", std::to_string(session_id)},
              {"cause", lcore.step_down_causes.of(session_id)}});
  }
  const std::lock_guard lock(runs_mutex_);
  predictor_->note_step_down(session_id);
}

// Single steps are for debugging: people are told findings.
void PredictorThread::log_records(RenewalPolicy& policy) {
  for (const RenewalRecord& record : policy.take_records()) {
    log_line(record.revoked > 0 ? LogLevel::kInfo : LogLevel::kDebug, "prediction",
             {{"action", to_string(record.action)},
              {"mode", record.rehearsal ? "shadow" : "act"},
              {"outcome", to_string(record.outcome)},
              {"client", std::to_string(record.client_id)},
              {"session", std::to_string(record.session_id)},
              {"silence_ms", std::to_string(record.silence_ns / kMillisecond)},
              {"took_ms", std::to_string(record.took_ns / kMillisecond)},
              {"strangeness", std::to_string(record.strangeness)},
              {"revoked", std::to_string(record.revoked)}});
  }
}

// Where replies cannot be seen nothing is said of what stayed unanswered.
std::vector<PathLatency> PredictorThread::paths_of(const std::vector<ProbeClient>& clients) const {
  std::vector<PathLatency> paths;
  if (!probe_->sees_replies()) return paths;
  paths.reserve(clients.size());
  for (const ProbeClient& client : clients) {
    paths.push_back({.session_id = client.session_id,
                     .requests = client.recent_counts.requests + client.recent_counts.losses(),
                     .replies = client.recent_counts.replies,
                     .p99_ns = client.recent.quantile_ns(0.99)});
  }
  return paths;
}

PredictorThread::Settings predictor_settings(const Options::Predict& options) {
  PredictorThread::Settings settings;
  settings.interval_ns = options.interval_ms * kMillisecond;
  settings.predictor.alarm_rate = 1.0 / static_cast<double>(options.alarm_one_in);
  if (options.detector == "trend") settings.predictor.detector = Detector::kTrend;
  if (options.detector == "forest") settings.predictor.detector = Detector::kForest;
  if (options.detector == "svm") settings.predictor.detector = Detector::kSvm;
  RenewalOptions& renewal = settings.renewal;
  DRIFTLOCK_ASSERT(parse_mode(options.mode, renewal.mode));  // the table saw to it
  renewal.silence_rate = 1.0 / static_cast<double>(options.silence_one_in);
  renewal.floor_ns = options.silence_floor_ms * kMillisecond;
  renewal.patience_ns = options.patience_ms * kMillisecond;
  renewal.client_per_second = static_cast<double>(options.asks_per_minute_client) / 60.0;
  renewal.total_per_second = static_cast<double>(options.asks_per_second);
  renewal.self_share = static_cast<float>(options.self_suspect_percent) / 100.0F;
  settings.predictor.self_share = renewal.self_share;
  renewal.interval_ns = options.look_ms * kMillisecond;
  return settings;
}

}  // namespace driftlock
