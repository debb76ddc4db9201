#include "src/command/clock/replay_command.hpp"

#include <algorithm>
#include <cmath>
#include <cstdio>
#include <nlohmann/json.hpp>

#include "src/command/clock/analysis/decisions.hpp"
#include "src/command/clock/output.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

// A faster clock than this is none, and its record in the wrong unit.
constexpr double kFastest = 0.01;

constexpr const char* kReplayCommand = "replay";

// Against what the hard bound supposes of an oscillator (docs/timekeeping.md).
Status check_pace(const ClockRecord& record, const ReplayOptions& options) {
  std::vector<double> steps;
  for (const std::vector<double>& x : record.stretches_ns) {
    for (std::size_t k = 1; k < x.size(); ++k) {
      if (!std::isnan(x[k] - x[k - 1])) steps.push_back(x[k] - x[k - 1]);
    }
  }
  const auto beyond = [&](double usual_ns, double ppb) -> std::size_t {
    return std::count_if(steps.begin(), steps.end(), [&](double step) {
      return std::fabs(step - usual_ns) > ppb * record.interval_s;
    });
  };
  // A few such steps are a clock that was set.
  if (const std::size_t fast = beyond(0.0, kFastest * 1e9); fast > 1 + steps.size() / 50) {
    return Error{
        formatted("{}: {} of {} values are off by more than {:g} s/s: is it in another unit "
                  "(--unit, --input, --scale)?",
                  record.file, fast, steps.size() + 1, kFastest)};
  }
  if (const std::size_t wild = beyond(median(steps), options.worst_case_drift_ppb)) {
    tell(kReplayCommand,
         formatted("{} of {} steps are further from the usual rate than "
                   "--max-drift ({:g} ppb): these are readings with noise of their own, not an "
                   "oscillator, and the hard bound promises nothing there",
                   wild, steps.size(), options.worst_case_drift_ppb));
  }
  return done();
}

// A horizon without a forecast has no figures.
void drop_empty_horizons(ReplayResult& result) {
  std::vector<std::string> dropped;
  for (auto i = std::ssize(result.horizons); i-- > 0;) {
    if (result.horizons[i].forecasts != 0) continue;
    dropped.insert(dropped.begin(), formatted("{:g} s", result.horizons[i].horizon_s));
    result.horizons.erase(result.horizons.begin() + i);
    for (BaselineResult& line : result.baselines) line.rms_ns.erase(line.rms_ns.begin() + i);
  }
  if (!dropped.empty())
    tell(kReplayCommand, "the record is too short for forecasts of " + joined(dropped, ", "));
}

int print_decisions(const DecisionReplay& replay, bool json) {
  if (replay.turns == 0)
    return refuse(kReplayCommand, {"the recording has no whole block of format 2"});
  if (json) {
    nlohmann::json changes = nlohmann::json::array();
    for (const DecisionReplay::Change& change : replay.changes) {
      changes.push_back({{"sample", change.turn},
                         {"utc_s", change.utc_s},
                         {"half_width_ns", change.half_width_ns},
                         {"what", change.what}});
    }
    print_json({{"runs", replay.runs},
                {"samples", replay.turns},
                {"same", replay.same},
                {"different", replay.different},
                {"by_first_model", replay.by_first_model},
                {"unchecked", replay.unchecked},
                {"damaged_bytes", replay.damaged_bytes},
                {"changes", changes}});
  } else {
    std::printf("%10s  %-19s  %10s  %s\n", "sample", "UTC", "half width", "decision");
    for (const DecisionReplay::Change& change : replay.changes) {
      const bool known = change.utc_s > 0.0;
      std::printf("%10zu  %-19s  %10s  %s\n", change.turn,
                  known ? date_text(change.utc_s, "%F %T").c_str() : "-",
                  time_text(known ? change.half_width_ns : kMissing).c_str(), change.what.c_str());
    }
    std::printf("\n%zu samples in %s: %zu decisions are the same as recorded, %zu differ\n",
                replay.turns, counted(replay.runs, "run").c_str(), replay.same, replay.different);
  }
  if (replay.damaged_bytes != 0)
    tell(kReplayCommand, counted(replay.damaged_bytes, "damaged byte") + " left out");
  if (replay.by_first_model != 0) {
    tell(kReplayCommand,
         counted(replay.by_first_model, "decision") +
             " of an earlier version's model: these count as the same if the hard bounds overlap");
  }
  if (replay.unchecked != 0) {
    tell(kReplayCommand,
         counted(replay.unchecked, "decision") +
             " shown as recorded and not replayed: earlier samples of their run are missing");
  }
  return replay.different == 0 ? 0 : 1;
}

void print_baselines(const ReplayResult& result) {
  if (result.baselines.empty()) return;
  std::printf("\n%-26s", "error rms, ns, at");
  for (const HorizonResult& at : result.horizons) std::printf(" %10.6g s", at.horizon_s);
  std::printf("\n%-26s", "driftlock");
  for (const HorizonResult& at : result.horizons) std::printf(" %12.4g", at.rms_ns);
  std::vector<double> best(result.horizons.size(), 1e300);
  for (const BaselineResult& line : result.baselines) {
    std::printf("\n%-26s", line.name.c_str());
    for (std::size_t i = 0; i < line.rms_ns.size(); ++i) {
      std::printf(" %12.4g", line.rms_ns[i]);
      best[i] = std::min(best[i], line.rms_ns[i]);
    }
  }
  std::printf("\n%-26s", "best baseline");
  for (const double rms : best) std::printf(" %12.4g", rms);
  std::printf("\n");
}

void print(const ReplayResult& result) {
  std::printf("errors after %.6g s of warm-up; statistical bound %.2g sigma\n\n", result.warmup_s,
              kStatisticalSigmas);
  std::printf("%10s %10s %12s %12s %10s %10s %14s %10s %10s\n", "horizon s", "forecasts", "rms ns",
              "stat +- ns", "coverage", "cold", "hard +- ns", "violations", "stated");
  for (const HorizonResult& at : result.horizons) {
    std::printf(
        "%10.6g %10llu %12.4g %12.4g %9.3f%% %9.3f%% %14s %10llu %9.1f%%\n", at.horizon_s,
        static_cast<unsigned long long>(at.forecasts), at.rms_ns, at.statistical_half_width_ns,
        100.0 * at.statistical_coverage, 100.0 * at.cold_coverage,
        std::isnan(at.hard_half_width_ns) ? "none"
                                          : formatted("{:.6g}", at.hard_half_width_ns).c_str(),
        static_cast<unsigned long long>(at.hard_violations), 100.0 * at.stated_coverage);
  }
  std::printf(
      "\nNIS %.3f; learned: source's noise %.4g ns, q1 %.3g ns^2/s, q2 %.3g (ns/s)^2/s; %llu "
      "suspicious samples, %llu steps\n",
      result.nis, result.learned_noise_ns, result.learned.q1, result.learned.q2,
      static_cast<unsigned long long>(result.suspicious),
      static_cast<unsigned long long>(result.steps));
  for (const std::size_t value : result.jumps) {
    std::printf(
        "the recorded clock was set at value %zu: forecasts over that moment are not "
        "counted\n",
        value + 1);
  }
  print_baselines(result);
}

nlohmann::json to_json(const ClockRecord& record, const ReplayResult& result) {
  nlohmann::json horizons = nlohmann::json::array();
  for (const HorizonResult& at : result.horizons) {
    horizons.push_back({{"horizon_s", at.horizon_s},
                        {"forecasts", at.forecasts},
                        {"rms_ns", at.rms_ns},
                        {"statistical_half_width_ns", at.statistical_half_width_ns},
                        {"statistical_coverage", at.statistical_coverage},
                        {"stated_coverage", at.stated_coverage},
                        {"cold_coverage", at.cold_coverage},
                        {"hard_half_width_ns", at.hard_half_width_ns},
                        {"hard_violations", at.hard_violations},
                        {"forecasts_over_jumps", at.over_jumps}});
  }
  nlohmann::json baselines = nlohmann::json::array();
  for (const BaselineResult& line : result.baselines) {
    baselines.push_back({{"name", line.name}, {"rms_ns", line.rms_ns}});
  }
  return {{"read", reading_json(record)},
          {"horizons", horizons},
          {"baselines", baselines},
          {"nis", result.nis},
          {"warmup_s", result.warmup_s},
          {"learned_noise_ns", result.learned_noise_ns},
          {"q1_ns2_per_s", result.learned.q1},
          {"q2_ns2_per_s3", result.learned.q2},
          {"suspicious", result.suspicious},
          {"steps", result.steps},
          {"jumps", result.jumps}};
}

void print_run(OscillatorNoise noise, const FaultRunResult& run, bool json) {
  const auto promised = static_cast<double>(std::max<std::uint64_t>(run.readings - run.lost, 1));
  const double coverage = 1.0 - static_cast<double>(run.outside) / promised;
  const double unbiased = 1.0 - static_cast<double>(run.unbiased_outside) /
                                    static_cast<double>(std::max<std::uint64_t>(run.unbiased, 1));
  if (json) {
    const nlohmann::json line = {{"noise", to_string(noise)},
                                 {"readings", run.readings},
                                 {"lost", run.lost},
                                 {"hard_violations", run.violations},
                                 {"hard_half_width_ns", run.mean_hard_half_width_ns},
                                 {"statistical_coverage", coverage},
                                 {"unbiased_coverage", unbiased},
                                 {"statistical_half_width_ns", run.mean_statistical_half_width_ns},
                                 {"rms_ns", run.rms_ns},
                                 {"faults", run.faults},
                                 {"suspicious", run.suspicious},
                                 {"steps", run.steps}};
    std::printf("%s\n", line.dump().c_str());
    return;
  }
  std::printf(
      "%-22s %9llu readings, %llu faults, %llu steps: %llu violations of the hard bound "
      "(+-%.0f ns); statistical bound +-%.0f ns, coverage %.4f%%, %.4f%% where the source "
      "is not biased; rms %.1f ns\n",
      std::string(to_string(noise)).c_str(), static_cast<unsigned long long>(run.readings),
      static_cast<unsigned long long>(run.faults), static_cast<unsigned long long>(run.steps),
      static_cast<unsigned long long>(run.violations), run.mean_hard_half_width_ns,
      run.mean_statistical_half_width_ns, 100.0 * coverage, 100.0 * unbiased, run.rms_ns);
  std::fflush(stdout);
}

}  // namespace

int replay_command(const ReplayCommandOptions& options, bool json) {
  Result<ClockFile> file = ClockFile::open(options.series);
  if (!file.ok()) return refuse(kReplayCommand, file.error());
  if (!file->recording().empty() && !options.forecasts)
    return print_decisions(replay_decisions(file->recording()), json);
  Result<ClockRecords> records = file->read();
  const Status read = records.ok() ? keep_phase_records(*records) : records.error();
  if (!read.ok()) return refuse(kReplayCommand, read.error());
  nlohmann::json results = nlohmann::json::array();
  for (const ClockRecord& record : *records) {
    tell_reading(kReplayCommand, record);
    ReplayOptions replay_options = options.replay;
    replay_options.interval_s = record.interval_s;
    if (const Status pace = check_pace(record, replay_options); !pace.ok())
      return refuse(kReplayCommand, pace.error());
    ReplayResult result = replay_stretches(record.stretches_ns, replay_options);
    drop_empty_horizons(result);
    for (const HorizonResult& at : result.horizons) {
      if (!std::isnan(at.hard_half_width_ns)) continue;
      tell(kReplayCommand,
           formatted(
               "no hard bound at {:g} s: too few values in a row agree, so a node would be LOST",
               at.horizon_s));
    }
    if (!json) print_heading(*records, record);
    json ? results.push_back(to_json(record, result)) : print(result);
  }
  if (json) print_results(results);
  return 0;
}

int simulate_command(const SimulateOptions& options, bool json) {
  bool any = false;
  std::uint64_t violations = 0;
  for (const char* name :
       {"white-phase", "white-frequency", "flicker-frequency", "random-walk-frequency", "drift"}) {
    if (options.noise != "all" && options.noise != name) continue;
    any = true;
    FaultRunOptions run = options.run;
    run.noise = *parse_oscillator_noise(name);
    const FaultRunResult result = run_with_faults(run);
    violations += result.violations;
    print_run(run.noise, result, json);
  }
  if (!any) {
    std::fprintf(stderr, "driftlock clock simulate: no such noise: %s\n", options.noise.c_str());
    return 2;
  }
  return violations == 0 ? 0 : 1;
}

}  // namespace driftlock::cli
