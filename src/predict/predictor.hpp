// Predictor: takes a sample of every session each time it is stepped, and scores it. Owned by the
// predictor thread; reads the lcores' profiles as copies and the probe's summaries as an argument.
// What is done about a score is the renewal policy's matter.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "src/predict/best_evidence.hpp"
#include "src/predict/peer_models.hpp"
#include "src/predict/profile.hpp"
#include "src/predict/score.hpp"
#include "src/predict/tried_candidates.hpp"

namespace driftlock {

struct PredictorOptions {
  // With kForest or kSvm, the sum decides about a client that has too few peers.
  Detector detector = Detector::kAuto;
  FeatureSet features = FeatureSet().set();
  double alarm_rate = 1e-5;  // false alarms per scoring of an ordinary client
  std::uint64_t seed = 1;
  // After a longer silence a client is gone, not suspect.
  Nanoseconds forget_after_ns = 600 * kSecond;
  // With this share of at least self_clients suspect at once, the node suspects itself.
  float self_share = 0.5F;
  std::uint32_t self_clients = 8;
};

// What the node's probe saw of one session since the last step. The probe's clock is only ever
// used for differences.
struct PathLatency {
  std::uint64_t session_id = 0;
  std::uint64_t requests = 0;
  std::uint64_t replies = 0;
  double p99_ns = 0.0;
};

// What one step found, for metrics.
struct PredictorSummary {
  std::uint64_t steps = 0;
  std::uint64_t profiles = 0;   // sessions present
  std::uint64_t warming = 0;    // of these, too young to score
  std::uint64_t suspects = 0;   // of these, at or above the threshold
  std::uint64_t with_path = 0;  // of these, seen by the probe
  bool self_suspect = false;
  double score_mean = 0.0;  // of the scored
  double score_max = 0.0;
  std::array<std::uint64_t, kFeatures> causes{};  // suspects by cause
  std::uint64_t with_agent = 0;
  std::uint64_t failing = 0;
  ByDetector<std::uint64_t> alarms{};  // sessions that each detector alone would call suspect
  ByDetector<bool> is_ready{true};
  std::uint64_t backed_off = 0;
  std::uint64_t step_downs = 0;  // runs that were asked to, since the start
  std::uint64_t runs_remembered = 0;
  ForecastTally forecasts{};
};

class Predictor {
 public:
  Predictor(std::vector<const ProfileTable*> tables, const PredictorOptions& options);

  using ConductOf = std::function<Conduct(std::size_t table, const ClientSample&)>;
  // `paths`: what the probe saw since the last step; empty without one.
  const PredictorSummary& step(Nanoseconds now_tai_ns, std::span<const PathLatency> paths,
                               const ConductOf& conduct_of = {});
  // The second half of a step, for a replay: a sample of every session present.
  const PredictorSummary& judge(std::span<const ClientSample> samples);

  // Takes the agents' reports from the lcores. Call it many times a second.
  void collect();
  // The client's process was killed, or ended with an error.
  void note_failure(std::uint64_t client_life) { failed_lives_.insert(client_life); }
  // The node has asked the session's client to step down.
  void note_step_down(std::uint64_t session_id);
  [[nodiscard]] RunMemory& runs() { return experience_.runs; }

  [[nodiscard]] const std::vector<ClientSample>& samples() const { return samples_; }
  // The last step's scores: of all sessions, or of one table.
  [[nodiscard]] const std::vector<ClientScore>& scores() const { return scores_; }
  [[nodiscard]] std::span<const ClientScore> scores_of(std::size_t table) const {
    const std::size_t first = table == 0 ? 0 : score_ends_[table - 1];
    return std::span(scores_).subspan(first, score_ends_[table] - first);
  }
  [[nodiscard]] const PredictorSummary& summary() const { return summary_; }

 private:
  struct Past {
    ClientTrends trends;
    RunTraits traits;
    BestEvidence evidence;
    Delays delays;
    std::unique_ptr<RunWatch> run;  // null without an agent
    ProfileTotals totals;           // at the last step
    Cohort cohort;
    std::uint64_t number = 0;  // in the order of arrival, from 1
    std::uint64_t step = 0;
    Nanoseconds first_ns = 0;
    Nanoseconds differs_ns = 0;  // since when a model finds it unlike its peers; 0: none does
    std::optional<Nanoseconds> tried_until_ns;  // see TriedCandidates; none until it has waited
    bool suspect = false;                       // by the detector that decides
    bool has_failed = false;                    // reports that were on their way are ignored
  };

  [[nodiscard]] ClientSample sample_of(const ClientProfile& profile, Nanoseconds now_tai_ns);
  void take(const ClientSample& sample, Past& past);
  void follow_run(const ClientSample& sample, Past& past);
  void end_runs();
  void rule_out_successors();
  [[nodiscard]] ClientScore score_of(const ClientSample& sample, Past& past);
  void compare_with_peers(Past& past, ClientScore& score);
  [[nodiscard]] float threshold() const;
  void count(const ClientScore& score);

  const std::vector<const ProfileTable*> tables_;
  const PredictorOptions options_;
  std::vector<ClientSample> samples_;
  std::vector<ClientScore> scores_;
  std::vector<std::size_t> score_ends_;            // in scores_, by table
  std::unordered_map<std::uint64_t, Past> pasts_;  // by session
  PredictorSummary summary_;
  std::unordered_map<std::uint64_t, RunSigns> reports_;  // since the last step, by session
  std::unordered_set<std::uint64_t> failed_lives_;       // since the last step
  Experience experience_;
  TriedCandidates tried_;
  std::uint64_t step_downs_ = 0;
  PeerBaselines baselines_;
  PeerModels models_;
  std::uint64_t arrivals_ = 0;
  Nanoseconds now_tai_ns_ = 0;  // of the last sample
};

}  // namespace driftlock
