#include "src/predict/predictor.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace driftlock {
namespace {

// `relative` is 1 at the threshold.
float score_at(float relative) {
  return 1.0F - std::pow(0.1F, relative);
}

float mean_octaves(std::uint32_t sum, std::uint32_t count) {
  return count == 0 ? 0.0F : static_cast<float>(sum) / kPerOctave / static_cast<float>(count);
}

double seconds_between(Nanoseconds from_ns, Nanoseconds to_ns) {
  return static_cast<double>(std::max<Nanoseconds>(to_ns - from_ns, 0)) / kSecond;
}

Nanoseconds nanoseconds_in(float duration_s) {
  return static_cast<Nanoseconds>(static_cast<double>(duration_s) * kSecond);
}

// The latency that a quarter of the clients see in this step; 0 if they are too few to tell.
float common_latency_of(std::span<const ClientSample> samples) {
  constexpr std::size_t kClientsMin = 4;
  std::vector<float> latencies;
  for (const ClientSample& sample : samples) {
    if (sample.probe_replies > 0) latencies.push_back(sample.probe_latency);
  }
  if (latencies.size() < kClientsMin) return 0.0F;
  const auto quartile = latencies.begin() + std::ssize(latencies) / 4;
  std::ranges::nth_element(latencies, quartile, std::greater());
  return *quartile;
}

// Where a client's host reports, too, its view counts: it has seen the whole path.
void add_path(ClientSample& sample, const PathLatency& path) {
  if (sample.probe_requests > 0) return;
  sample.probe_requests = static_cast<std::uint32_t>(path.requests);
  sample.probe_replies = static_cast<std::uint32_t>(path.replies);
  sample.probe_latency = rough_log2(static_cast<Nanoseconds>(path.p99_ns));
}

bool fails_from_start(const RunWatch& run) {
  const std::optional<Warning>& warning = run.warning();
  return warning && warning->fails_from_start;
}

}  // namespace

Predictor::Predictor(std::vector<const ProfileTable*> tables, const PredictorOptions& options)
    : tables_(std::move(tables)),
      options_(options),
      score_ends_(tables_.size()),
      models_(options.seed) {}

void Predictor::collect() {
  for (const ProfileTable* table : tables_) {
    for (RunReport report; table->runs().pop(report);) {
      // Without a clock there are no steps, which would empty these.
      if (reports_.size() + failed_lives_.size() > 2 * tables_.size() * table->size()) continue;
      if (report.has_failed) {
        note_failure(report.signs.client_life);
      } else {
        reports_[report.session_id] = report.signs;
      }
    }
  }
}

void Predictor::note_step_down(std::uint64_t session_id) {
  const auto past = pasts_.find(session_id);
  if (past == pasts_.end() || !past->second.run) return;
  RunWatch& run = *past->second.run;
  const bool was_asked = run.was_asked_to_step_down();
  run.note_step_down(now_tai_ns_, experience_);
  if (was_asked || !run.was_asked_to_step_down()) return;
  ++step_downs_;
  if (fails_from_start(run)) tried_.note_step_down(run.signs().lock, now_tai_ns_);
}

const PredictorSummary& Predictor::step(Nanoseconds now_tai_ns, std::span<const PathLatency> paths,
                                        const ConductOf& conduct_of) {
  std::unordered_map<std::uint64_t, const PathLatency*> path_of;
  for (const PathLatency& path : paths) path_of[path.session_id] = &path;
  collect();
  samples_.clear();
  for (std::size_t t = 0; t < tables_.size(); ++t) {
    for (std::size_t i = 0; i < tables_[t]->reached(); ++i) {
      tables_[t]->read(i, [&](const ClientProfile& profile) {
        // A session that nobody closed ends with its lease, and its place keeps the profile.
        if (profile.lease_end_ns != 0 && profile.lease_end_ns < now_tai_ns) return;
        if (now_tai_ns - profile.last_tai_ns > options_.forget_after_ns) return;
        ClientSample& sample = samples_.emplace_back(sample_of(profile, now_tai_ns));
        sample.index = static_cast<std::uint32_t>(i);
        if (const auto path = path_of.find(sample.session_id); path != path_of.end()) {
          add_path(sample, *path->second);
        }
        if (const auto report = reports_.extract(sample.session_id)) sample.run = report.mapped();
        if (conduct_of) sample.conduct = conduct_of(t, sample);
      });
    }
    score_ends_[t] = samples_.size();
  }
  // The last report of a session that has ended shows how far its run came.
  for (const auto& [session_id, signs] : std::exchange(reports_, {})) {
    const auto past = pasts_.find(session_id);
    if (past == pasts_.end() || !past->second.run || !past->second.run->follows(signs)) continue;
    past->second.run->add(signs, past->second.trends, options_.features, experience_);
  }
  return judge(samples_);
}

ClientSample Predictor::sample_of(const ClientProfile& profile, Nanoseconds now_tai_ns) {
  const ProfileTotals& now = profile.totals;
  ProfileTotals before = std::exchange(pasts_[profile.session_id].totals, now);
  // The profile has begun anew: prediction was off.
  if (static_cast<std::int32_t>(now.operations - before.operations) < 0) before = now;
  const std::uint32_t replies = now.path_replies - before.path_replies;
  const Nanoseconds silent_ns = std::max<Nanoseconds>(now_tai_ns - profile.last_tai_ns, 0);
  return {.session_id = profile.session_id,
          .client_id = profile.client_id,
          .at_ns = now_tai_ns,
          .term_ms = static_cast<std::uint32_t>(profile.term_ns / kMillisecond),
          .silent_ms = static_cast<std::uint32_t>(silent_ns / kMillisecond),
          .operations = now.operations - before.operations,
          .datagrams = now.datagrams - before.datagrams,
          .repeats = now.repeats - before.repeats,
          .late_us = now.late_us - before.late_us,
          .probe_requests = now.path_requests - before.path_requests,
          .probe_replies = replies,
          .hold = mean_octaves(now.hold_octaves - before.hold_octaves, now.holds - before.holds),
          .probe_latency = mean_octaves(now.path_octaves - before.path_octaves, replies),
          .conduct = {},
          .host = now.host_ms != before.host_ms ? profile.host() : HostSigns{},
          .node_us = profile.node_us,
          .acquires = now.acquires - before.acquires,
          .mix = std::bit_cast<decltype(ClientSample::mix)>(
              std::array{now.mix[0] - before.mix[0], now.mix[1] - before.mix[1]})};
}

const PredictorSummary& Predictor::judge(std::span<const ClientSample> samples) {
  summary_ = PredictorSummary{.steps = summary_.steps + 1};
  summary_.step_downs = step_downs_;
  summary_.is_ready = {true, models_.is_ready(), models_.is_ready()};
  scores_.clear();
  baselines_.begin_step();
  const float common_latency = common_latency_of(samples);
  for (const ClientSample& sample : samples) {
    Past& past = pasts_[sample.session_id];
    past.trends.add(sample, common_latency);
    take(sample, past);
  }
  end_runs();
  std::uint64_t forecast_suspects = 0;  // their hosts say why, so they do not accuse the node
  for (const ClientSample& sample : samples) {
    const ClientScore& score = scores_.emplace_back(score_of(sample, pasts_[sample.session_id]));
    count(score);
    if (score.suspect && score.warning && score.warning->cause == score.cause) ++forecast_suspects;
  }
  if (summary_.failing != 0) rule_out_successors();
  const std::uint64_t scored = summary_.profiles - summary_.warming;
  if (scored > 0) summary_.score_mean /= static_cast<double>(scored);
  summary_.self_suspect = scored >= options_.self_clients &&
                          static_cast<float>(summary_.suspects - forecast_suspects) >=
                              options_.self_share * static_cast<float>(scored);
  summary_.runs_remembered = experience_.runs.size();
  summary_.forecasts = experience_.forecasts;
  models_.learn();
  return summary_;
}

void Predictor::take(const ClientSample& sample, Past& past) {
  now_tai_ns_ = sample.at_ns;
  past.step = summary_.steps;
  if (past.number == 0) {
    past.number = ++arrivals_;
    past.first_ns = sample.at_ns;
  }
  if (past.trends.of(Feature::kProbeUnanswered).samples > 0) ++summary_.with_path;
  follow_run(sample, past);
  past.traits.add(sample);
  past.delays.add(sample);
  // Without an agent, the peers of a session are the other sessions of its key.
  Cohort cohort = Cohort::of(sample.client_id, seconds_between(past.first_ns, sample.at_ns));
  if (past.run) {
    // A leader does other work than the candidates that wait behind it.
    cohort = Cohort::of(past.run->signs().program ^ (past.run->is_leader() ? 1U : 0U),
                        past.run->signs().usage.kernel.age());
  }
  baselines_.add(cohort, past.traits.values(), std::exchange(past.cohort, cohort) != cohort);
}

void Predictor::follow_run(const ClientSample& sample, Past& past) {
  const RunSigns& signs = sample.run;
  if (signs.usage.kernel.process == 0) {
    if (past.run && past.trends.host().state == HostSigns::kUnknown) past.run->lose_sight();
    return;
  }
  if (past.has_failed) return;
  if (past.run && !past.run->follows(signs)) {
    std::exchange(past.run, nullptr)->end(false, sample.at_ns, experience_);
    past.traits = {};
  }
  if (!past.run) past.run = std::make_unique<RunWatch>(signs);
  past.run->add(signs, past.trends, options_.features, experience_);
  if (signs.lock == 0 || signs.holds != 0 || past.tried_until_ns) return;
  constexpr Nanoseconds kTriedNs = 3600 * kSecond;  // by then its limit may have been raised
  past.tried_until_ns = tried_.claim(signs.lock, past.first_ns) ? sample.at_ns + kTriedNs : 0;
}

void Predictor::end_runs() {
  constexpr std::uint64_t kStepsKept = 2;  // a profile may be unreadable for a step
  for (auto each = pasts_.begin(); each != pasts_.end();) {
    Past& past = each->second;
    const bool is_gone = past.step + kStepsKept < summary_.steps;
    if (past.run && failed_lives_.contains(past.run->signs().client_life)) past.has_failed = true;
    if (past.run && (is_gone || past.has_failed))
      std::exchange(past.run, nullptr)->end(past.has_failed, now_tai_ns_, experience_);
    each = is_gone ? pasts_.erase(each) : std::next(each);
  }
  failed_lives_.clear();
}

void Predictor::rule_out_successors() {
  std::unordered_map<LockPrint, const RunWatch*> holders;
  for (const ClientScore& score : scores_) {
    const RunWatch* run = score.is_failing ? pasts_[score.session_id].run.get() : nullptr;
    if (run != nullptr && run->signs().holds != 0) holders[run->signs().lock] = run;
  }
  for (ClientScore& score : scores_) {
    const Past& past = pasts_[score.session_id];
    const auto holder = past.run ? holders.find(past.run->signs().lock) : holders.end();
    if (holder == holders.end() || past.run->signs().holds != 0) continue;
    const bool was_tried = now_tai_ns_ < past.tried_until_ns.value_or(0);
    score.is_no_successor = past.run->shares_trouble_of(*holder->second) ||
                            (was_tried && fails_from_start(*holder->second));
  }
}

float Predictor::threshold() const {
  return static_cast<float>(-std::log(options_.alarm_rate));
}

ClientScore Predictor::score_of(const ClientSample& sample, Past& past) {
  ClientScore result{.session_id = sample.session_id,
                     .client_id = sample.client_id,
                     .index = sample.index,
                     .warming = past.trends.warming(),
                     .conduct = sample.conduct,
                     .host = past.trends.host(),
                     .delays = past.delays};
  sum_trends(past.trends, options_.features, result);
  result.opinions[0] = score_at(result.strangeness / threshold());
  if (result.strangeness >= threshold()) ++summary_.alarms[0];
  compare_with_peers(past, result);
  if (options_.detector == Detector::kAuto)
    past.evidence.decide(sample, past.trends, options_.features, threshold(), result);
  past.suspect = is_alarming(result.strangeness, threshold(), past.suspect);
  result.suspect = past.suspect;
  if (past.run) result.warning = past.run->warning();
  result.is_failing = result.warning && result.warning->is_failing;
  if (result.warning && result.warning->is_suspect) {
    result.suspect = true;
    result.cause = result.warning->cause;
    result.trend = result.warning->lasted_s == 0.0F && !result.warning->forecast
                       ? past.trends.of(result.cause)
                       : Trend{.since_ns = sample.at_ns - nanoseconds_in(result.warning->lasted_s)};
  }
  if (options_.features[0] && is_silent(sample)) {
    result.suspect = true;
    result.cause = Feature::kSilence;
    result.trend = {.since_ns = sample.at_ns - sample.silent_ms * kMillisecond};
  }
  float relative = result.strangeness / threshold();
  if (result.suspect && !past.suspect) relative = std::max(relative, 1.0F);
  result.warming = result.warming && !result.suspect;
  result.score = result.warming ? 0.0F : score_at(relative);
  return result;
}

// Both models give their opinion. If one of them is the chosen detector, it replaces the sum.
void Predictor::compare_with_peers(Past& past, ClientScore& score) {
  const bool compares = options_.features[static_cast<std::size_t>(Feature::kPeers)];
  const PeerBaseline* const baseline = compares ? baselines_.of(past.cohort) : nullptr;
  const std::optional<Difference> found =
      baseline != nullptr ? models_.judge(past.number, past.traits.values(), *baseline)
                          : std::nullopt;
  const Nanoseconds since_ns = std::exchange(past.differs_ns, 0);
  if (!found) return;
  const auto unit = static_cast<float>(-std::log(PredictorOptions{}.alarm_rate));
  const ByDetector<float> strangeness{0.0F, unit * found->by_forest, unit * found->by_svm};
  if (is_alarming(std::ranges::max(strangeness), threshold(), since_ns != 0)) {
    past.differs_ns = since_ns != 0 ? since_ns : now_tai_ns_;
    score.difference = found;
    score.differs_ns = past.differs_ns;
  }
  for (std::size_t i = 1; i < strangeness.size(); ++i) {
    score.opinions[i] = score_at(strangeness[i] / threshold());
    if (strangeness[i] >= threshold()) ++summary_.alarms[i];
    if (i != static_cast<std::size_t>(options_.detector)) continue;
    score.strangeness = strangeness[i];
    score.cause = Feature::kPeers;
    score.trend = {.since_ns = past.differs_ns};
  }
}

void Predictor::count(const ClientScore& score) {
  if (score.host.state != HostSigns::kUnknown) ++summary_.with_agent;
  if (score.is_failing) ++summary_.failing;
  if (score.warning && score.warning->backs_off) ++summary_.backed_off;
  ++summary_.profiles;
  if (score.warming) ++summary_.warming;
  summary_.score_mean += static_cast<double>(score.score);
  summary_.score_max = std::max(summary_.score_max, static_cast<double>(score.score));
  if (!score.suspect) return;
  ++summary_.suspects;
  ++summary_.causes[static_cast<std::size_t>(score.cause)];
}

}  // namespace driftlock
