// RunWatch: follows one run, which is the lifetime of the process that an agent watches for a
// session. It says whether the run is about to fail, and tells RunMemory how the run ended. Pure.
//
// A warning costs little, but a step-down costs a restart. So the evidence is graded:
//   suspect   the limit is seconds away, or a failure is more likely than not
//   failing   a failure is likely and near; the run is asked to step down
// Invariant: after a step-down, no forecast stops the next run in its first hour. How that run ends
// shows whether the step-down was right. A failure that has arrived stops it all the same.
#pragma once

#include <array>
#include <optional>
#include <vector>

#include "src/predict/features.hpp"
#include "src/predict/forecast.hpp"
#include "src/predict/run_memory.hpp"
#include "src/predict/sample.hpp"
#include "src/predict/usage_trend.hpp"

namespace driftlock {

// The records of earlier runs and the scores of forecasts. All runs at a node share them.
struct Experience {
  RunMemory runs;
  ForecastTally forecasts;
};

struct Warning {
  Feature cause = Feature::kMemory;
  std::uint8_t resource = 0;  // an index of Usage, if there is a forecast
  ResourceName name;
  Amount amount;
  std::optional<Forecast> forecast;
  float lasted_s = 0.0F;
  bool is_suspect = false;
  bool is_failing = false;
  bool backs_off = false;         // an earlier run stepped down for the same reason
  bool fails_from_start = false;  // it has run out at once, so a restart in its place will not help
};

class RunWatch {
 public:
  explicit RunWatch(const RunSigns& signs);

  [[nodiscard]] bool follows(const RunSigns& signs) const {
    return signs.usage.kernel.process == last_.usage.kernel.process;
  }
  [[nodiscard]] const RunSigns& signs() const { return last_; }
  [[nodiscard]] std::uint64_t id() const { return last_.client_life ^ last_.usage.kernel.process; }
  // Whether it has held one lock for a while, and still does.
  [[nodiscard]] bool is_leader() const { return age_s() - unheld_s_ >= kLeaderSeconds; }
  [[nodiscard]] bool was_asked_to_step_down() const { return was_asked_; }
  // The gravest warning by the last report.
  [[nodiscard]] const std::optional<Warning>& warning() const { return warning_; }

  // Whether this run is a waiter under the limit that `holder` is failing at.
  [[nodiscard]] bool shares_trouble_of(const RunWatch& holder) const;

  // Takes an agent's report. `trends` has taken its host's signs already.
  void add(const RunSigns& signs, const ClientTrends& trends, const FeatureSet& features,
           Experience& experience);
  // The agent no longer reports, so nothing speaks against the run.
  void lose_sight() { warning_.reset(); }
  // The node has asked the run to step down.
  void note_step_down(Nanoseconds now_tai_ns, Experience& experience);
  // The last call. `has_failed`: the process was killed, or ended with an error.
  void end(bool has_failed, Nanoseconds now_tai_ns, Experience& experience);

 private:
  static constexpr double kLeaderSeconds = 15.0;
  struct Followed {
    UsageTrend trend;
    std::vector<StatedForecast> stated;  // not scored yet
    Forecast last;
    float limit = 0.0F;        // when the trend began
    double warned_s = 0.0;     // the age at which the current warning began; 0: none
    double exhausted_s = 0.0;  // the age at which it reached the limit; 0: it has not
    double had_room_s = 0.0;   // the last age at which nothing was refused; 0: never
    bool is_near = false;      // the trend allows a failure within seconds
  };

  [[nodiscard]] double age_s() const { return last_.usage.kernel.age(); }
  [[nodiscard]] RunRecord record_of(const Warning& warning) const;
  [[nodiscard]] Warning about(std::size_t resource) const;
  [[nodiscard]] std::optional<Warning> follow(std::size_t resource, Experience& experience);
  [[nodiscard]] std::optional<Warning> judge(std::size_t resource, const Experience& experience);
  [[nodiscard]] std::optional<Warning> judge_refusals(std::size_t resource,
                                                      const RunMemory& memory);
  [[nodiscard]] std::optional<Warning> judge_progress(const RunMemory& memory) const;
  [[nodiscard]] std::optional<Warning> judge_starvation(const ClientTrends& trends,
                                                        const RunMemory& memory) const;
  [[nodiscard]] std::optional<Warning> judge_stop() const;
  void back_off(Warning& warning, const Precedents& precedents) const;

  RunSigns last_;
  LockPrint lock_ = 0;  // the first that two reports in a row named
  std::array<Followed, kResources> followed_;
  std::optional<Warning> warning_;
  const double watched_from_s_;
  double ran_s_ = 0.0;     // the last age at which it was not stopped
  double unheld_s_ = 0.0;  // the last age at which it did not hold that lock
  bool was_asked_ = false;
};

}  // namespace driftlock
