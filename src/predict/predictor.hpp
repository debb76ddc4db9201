// Predictor: takes a sample of every session each time it is stepped, and scores it. Owned by the
// predictor thread; reads the lcores' profiles as copies and the probe's summaries as an argument.
// What is done about a score is the renewal policy's matter.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <unordered_map>
#include <vector>

#include <memory>
#include "src/predict/learnt_detector.hpp"
#include "src/predict/profile.hpp"
#include "src/predict/score.hpp"

namespace driftlock {

struct PredictorOptions {
  // The default detector decides until another one has learned enough.
  Detector detector = Detector::kTrend;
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
    ProfileTotals totals;  // at the last step
    std::uint64_t step = 0;
    bool suspect = false;  // by its trends
  };

  [[nodiscard]] ClientSample sample_of(const ClientProfile& profile, Nanoseconds now_tai_ns);
  [[nodiscard]] ClientScore score_of(const ClientSample& sample, Past& past);
  void ask_detectors(const ClientTrends& trends, float evidence, ClientScore& score);
  void count(const ClientScore& score);

  const std::vector<const ProfileTable*> tables_;
  const PredictorOptions options_;
  std::vector<ClientSample> samples_;
  std::vector<ClientScore> scores_;
  std::vector<std::size_t> score_ends_;            // in scores_, by table
  std::unordered_map<std::uint64_t, Past> pasts_;  // by session
  PredictorSummary summary_;
  ByDetector<std::unique_ptr<LearntDetector>> learnt_;  // null for the trend
};

}  // namespace driftlock
