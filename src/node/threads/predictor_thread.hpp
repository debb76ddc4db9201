// PredictorThread: scans every session many times a second (liveness, renewal policy) and scores
// them at a slower pace, with the probe. Owns the probe, the predictor and a policy for each lcore;
// its orders go by the shards' rings. start(), stop() by the main thread; the other calls by any
// control thread.
#pragma once

#include <atomic>
#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "bpf/probe.hpp"
#include "src/node/config/options.hpp"
#include "src/node/findings/finding_log.hpp"
#include "src/node/lcore/lcore.hpp"
#include "src/node/lcore/queue_survey.hpp"
#include "src/node/threads/sample_recorder.hpp"
#include "src/predict/predictor.hpp"
#include "src/predict/renewal_policy.hpp"

namespace driftlock {

struct PredictorReport {
  bool probing = false;
  ProbeTotals probe;
  ProbeHistogram probe_latency;  // of all clients, since the probe was attached
  ProbeCost probe_cost;
  bool predicting = false;
  PredictorSummary predictor;
  std::vector<ClientScore> worst;  // sessions of the last scoring, in no order
  std::vector<ClientFinding> findings;
  std::vector<ContendedLock> contended;
  PredictionMode mode = PredictionMode::kOff;
  RenewalSummary renewal;
};

class PredictorThread {
 public:
  struct Settings {
    Nanoseconds interval_ns = kSecond;  // between two scorings
    PredictorOptions predictor;
    RenewalOptions renewal;  // its interval_ns is the time between scans
  };
  // If the lcores have no profiles: no scores and no orders. `probe` null: no probe. `now` tells
  // the node's clock.
  PredictorThread(const Lcores& lcores, std::unique_ptr<Probe> probe, const Settings& settings,
                  std::function<ClockReading()> now, MovedHoldBegan began);
  ~PredictorThread();
  PredictorThread(const PredictorThread&) = delete;
  PredictorThread& operator=(const PredictorThread&) = delete;

  // Records the predictor's samples to `path`. Call it before start().
  [[nodiscard]] Status record_to(const std::string& path);
  void start();
  void stop();
  [[nodiscard]] PredictorReport report() const;
  [[nodiscard]] std::uint64_t leaderless() const { return leaderless_.read(); }
  // Scans the sessions now, with the scores of a report.
  [[nodiscard]] std::vector<ClientFinding> findings(const PredictorReport& report) const {
    return find_findings(lcores_, report.worst, report.mode, began_);
  }
  // The kill switch; takes effect at the next scan. False if profiling is off.
  [[nodiscard]] bool set_mode(PredictionMode mode);
  // The memory of earlier runs, for and from the other nodes.
  [[nodiscard]] RunMemory::Changes runs_since(std::uint64_t change, std::size_t count_max) const;
  [[nodiscard]] std::uint64_t last_run_change() const;
  void remember_runs(std::span<const RunRecord> records);

 private:
  void run(const std::stop_token& stopping);
  void score();
  void survey();
  void look();
  void follow(PredictionMode wanted);
  void note_step_down(std::uint64_t session_id, const Lcore& lcore);
  static void log_records(RenewalPolicy& policy);
  [[nodiscard]] std::vector<PathLatency> paths_of(const std::vector<ProbeClient>& clients) const;

  const Lcores& lcores_;
  const std::unique_ptr<Probe> probe_;
  const Nanoseconds interval_ns_;
  const Nanoseconds look_ns_;
  const std::function<ClockReading()> now_;
  const MovedHoldBegan began_;
  std::unique_ptr<Predictor> predictor_;
  std::unique_ptr<SampleRecorder> recorder_;  // null: nothing is recorded
  FindingLog finding_log_;
  std::uint64_t last_asked_to_step_down_ = 0;  // a session; its repeats are not logged
  QueueTrends queue_trends_;
  std::vector<RenewalPolicy> policies_;      // by lcore; none: nobody is profiled
  std::atomic<PredictionMode> wanted_mode_;  // writer: control threads; reader: this one
  mutable std::mutex runs_mutex_;            // guards the predictor's memory of runs
  mutable std::mutex mutex_;
  std::condition_variable_any wake_;
  PredictorReport report_;  // guarded by mutex_
  Counter leaderless_;      // see count_leaderless()
  std::jthread thread_;
};

[[nodiscard]] PredictorThread::Settings predictor_settings(const Options::Predict& options);

}  // namespace driftlock
