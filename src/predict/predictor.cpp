#include "src/predict/predictor.hpp"

#include <algorithm>
#include <cmath>
#include <utility>

namespace driftlock {
namespace {

// Evidence that makes a false alarm e times rarer, as measured on recordings of healthy clients.
constexpr float kEvidencePerNat = 1.5F;

// `relative` is 1 at the threshold.
float score_at(float relative) {
  return 1.0F - std::pow(0.1F, relative);
}

float mean_octaves(std::uint32_t sum, std::uint32_t count) {
  return count == 0 ? 0.0F : static_cast<float>(sum) / kPerOctave / static_cast<float>(count);
}

// Where a client's host reports, too, its view counts: it has seen the whole path.
void add_path(ClientSample& sample, const PathLatency& path) {
  if (sample.probe_requests > 0) return;
  sample.probe_requests = static_cast<std::uint32_t>(path.requests);
  sample.probe_replies = static_cast<std::uint32_t>(path.replies);
  sample.probe_latency = rough_log2(static_cast<Nanoseconds>(path.p99_ns));
}

}  // namespace

Predictor::Predictor(std::vector<const ProfileTable*> tables, const PredictorOptions& options)
    : tables_(std::move(tables)), options_(options), score_ends_(tables_.size()) {
  if ((options.features >> 1U).none()) return;  // silence has no trend to learn
  for (const Detector kind : {Detector::kForest, Detector::kSvm}) {
    learnt_[static_cast<std::size_t>(kind)] =
        std::make_unique<LearntDetector>(kind, options.features, options.seed);
  }
}

const PredictorSummary& Predictor::step(Nanoseconds now_tai_ns, std::span<const PathLatency> paths,
                                        const ConductOf& conduct_of) {
  std::unordered_map<std::uint64_t, const PathLatency*> path_of;
  for (const PathLatency& path : paths) path_of[path.session_id] = &path;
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
        if (conduct_of) sample.conduct = conduct_of(t, sample);
      });
    }
    score_ends_[t] = samples_.size();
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
          .host = now.host_ms != before.host_ms ? profile.host() : HostSigns{}};
}

const PredictorSummary& Predictor::judge(std::span<const ClientSample> samples) {
  constexpr std::uint64_t kStepsKept = 8;  // a profile may be unreadable for a step
  summary_ = PredictorSummary{.steps = summary_.steps + 1};
  scores_.clear();
  for (std::size_t i = 0; i < learnt_.size(); ++i) {
    if (learnt_[i]) summary_.is_ready[i] = learnt_[i]->is_ready(options_.alarm_rate);
  }
  for (const ClientSample& sample : samples) {
    Past& past = pasts_[sample.session_id];
    past.step = summary_.steps;
    past.trends.add(sample);
    if (past.trends.of(Feature::kProbeUnanswered).samples > 0) ++summary_.with_path;
    count(scores_.emplace_back(score_of(sample, past)));
  }
  if (summary_.steps % kStepsKept == 0) {
    std::erase_if(pasts_,
                  [&](const auto& each) { return each.second.step + kStepsKept < summary_.steps; });
  }
  const std::uint64_t scored = summary_.profiles - summary_.warming;
  if (scored > 0) summary_.score_mean /= static_cast<double>(scored);
  summary_.self_suspect =
      scored >= options_.self_clients &&
      static_cast<float>(summary_.suspects) >= options_.self_share * static_cast<float>(scored);
  for (const auto& each : learnt_) {
    if (each) each->learn();
  }
  return summary_;
}

ClientScore Predictor::score_of(const ClientSample& sample, Past& past) {
  ClientScore result{.session_id = sample.session_id,
                     .client_id = sample.client_id,
                     .index = sample.index,
                     .warming = past.trends.warming(),
                     .conduct = sample.conduct,
                     .host = past.trends.host(),
                     .memory_left_s = past.trends.memory().seconds_left()};
  float evidence = 0.0F;
  for (std::size_t i = 1; i < kFeatures; ++i) {
    const Trend& trend = past.trends.of(static_cast<Feature>(i));
    if (!options_.features[i]) continue;
    evidence += trend.evidence;
    if (trend.evidence <= result.trend.evidence) continue;
    result.cause = static_cast<Feature>(i);
    result.trend = trend;
  }
  ask_detectors(past.trends, evidence, result);
  const auto threshold = static_cast<float>(-std::log(options_.alarm_rate));
  past.suspect = is_alarming(result.strangeness, threshold, past.suspect);
  result.suspect = past.suspect;
  result.is_failing = past.suspect && past.trends.is_failing();
  float relative = result.strangeness / threshold;
  if (options_.features[0] && is_silent(sample)) {
    result.suspect = true;
    result.cause = Feature::kSilence;
    result.trend = {.since_ns = sample.at_ns - sample.silent_ms * kMillisecond};
    relative = std::max(relative, 1.0F);
  }
  result.warming = result.warming && !result.suspect;
  result.score = result.warming ? 0.0F : score_at(relative);
  return result;
}

// Every detector gives its opinion. The chosen one decides, or the trend while that one learns.
void Predictor::ask_detectors(const ClientTrends& trends, float evidence, ClientScore& score) {
  const auto threshold = static_cast<float>(-std::log(options_.alarm_rate));
  for (std::size_t i = 0; i < learnt_.size(); ++i) {
    LearntDetector* const model = learnt_[i].get();
    if (model != nullptr && score.warming) continue;
    if (model != nullptr) model->offer(trends);
    if (!summary_.is_ready[i]) continue;
    // Without evidence there is no cause to tell, whatever a model says.
    const float strangeness = model != nullptr && evidence > 0.0F
                                  ? static_cast<float>(model->judge(trends))
                                  : evidence / kEvidencePerNat;
    score.opinions[i] = score_at(strangeness / threshold);
    if (strangeness >= threshold) ++summary_.alarms[i];
    if (model == nullptr || i == static_cast<std::size_t>(options_.detector))
      score.strangeness = strangeness;
  }
}

void Predictor::count(const ClientScore& score) {
  if (score.host.state != HostSigns::kUnknown) ++summary_.with_agent;
  if (score.is_failing) ++summary_.failing;
  ++summary_.profiles;
  if (score.warming) ++summary_.warming;
  summary_.score_mean += static_cast<double>(score.score);
  summary_.score_max = std::max(summary_.score_max, static_cast<double>(score.score));
  if (!score.suspect) return;
  ++summary_.suspects;
  ++summary_.causes[static_cast<std::size_t>(score.cause)];
}

}  // namespace driftlock
