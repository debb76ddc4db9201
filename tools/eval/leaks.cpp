// driftlock-eval leaks: whether forecasts hold, on generated runs of seconds, minutes and hours.
//
// One node sees all runs, mixed. A run grows evenly, at a wandering pace or in steps. A leak dies
// between 0.2% and 1.5% below its limit. A healthy run stops at any level below that. The node
// learns from a run only after its end, so no forecast is calibrated by its own outcome.
#include <CLI/CLI.hpp>
#include <cmath>
#include <cstdio>

#include "src/base/random.hpp"
#include "src/predict/run_watch.hpp"
#include "tools/eval/commands.hpp"

namespace driftlock::eval {
namespace {

constexpr std::size_t kBands = 4;  // of the stated probability

struct LeakOptions {
  std::uint64_t seed = 1;
  int runs = 400;
  int earlier_runs = 100;
  double leak_share = 0.3;
};

struct LeakScale {
  struct Band {
    int runs = 0;
    int failed = 0;
    double stated = 0.0;
  };
  const char* name;
  double length_s;
  int failures = 0;
  double within = 0.0;  // each failure adds the share of its intervals that held
  std::array<Band, kBands> bands{};
};

struct GeneratedRun {
  std::vector<StatedForecast> stated;
  double ended_s = 1.0;
};

GeneratedRun play(double length_s, bool leaks, Random& random, Experience& experience) {
  const double deadly = 1.0 - 0.002 * std::pow(7.5, random.uniform());
  const double end = leaks ? deadly : deadly * random.uniform();
  const std::uint64_t shape = random.below(3);
  const double step = shape == 2 ? 0.005 + 0.02 * random.uniform() : 1e-9;
  RunSigns signs;
  signs.program = signs.client_life = random.next();
  RunWatch watch(signs);
  GeneratedRun run;
  for (double level = 0.3, pace = 0.0; std::floor(level / step) * step < end;) {
    signs.usage.kernel.set_age(run.ended_s);
    signs.usage.kernel[Resource::kMemory] = {static_cast<float>(std::floor(level / step) * step),
                                             1.0F};
    watch.add(signs, {}, FeatureSet().set(), experience);
    if (watch.warning()) run.stated.push_back({run.ended_s, *watch.warning()->forecast});
    const double gap_s = std::max(length_s / 4000.0, 1.0);
    const double renewed = std::min(20.0 * gap_s / length_s, 1.0);
    if (shape == 1) pace += 0.3 * std::sqrt(renewed) * random.normal() - renewed * pace;
    level += std::exp(pace) * gap_s / length_s;
    run.ended_s += gap_s;
  }
  run.ended_s -= random.uniform();
  watch.end(leaks, 0, experience);
  return run;
}

// A run counts once in each band, with its first forecast there.
void score(const GeneratedRun& run, bool leaks, LeakScale& scale) {
  std::array<bool, kBands> is_counted{};
  if (leaks && !run.stated.empty()) ++scale.failures;
  for (const auto& [at_s, forecast] : run.stated) {
    const double left_s = run.ended_s - at_s;
    if (leaks && left_s >= forecast.earliest_s && left_s <= forecast.latest_s)
      scale.within += 1.0 / static_cast<double>(run.stated.size());
    const auto band = std::min(static_cast<std::size_t>(forecast.probability * kBands), kBands - 1);
    if (std::exchange(is_counted[band], true)) continue;
    ++scale.bands[band].runs;
    scale.bands[band].failed += leaks ? 1 : 0;
    scale.bands[band].stated += forecast.probability;
  }
}

void study_leaks(const LeakOptions& options) {
  std::array<LeakScale, 3> scales{{{"seconds", 40.0}, {"minutes", 600.0}, {"hours", 43'200.0}}};
  Random random(options.seed);
  Experience experience;
  for (int run = -options.earlier_runs; run < options.runs; ++run) {
    for (LeakScale& scale : scales) {
      const bool leaks = random.chance(options.leak_share);
      const GeneratedRun played =
          play(scale.length_s * std::exp2(random.both_ways()), leaks, random, experience);
      if (run >= 0) score(played, leaks, scale);
    }
  }
  std::puts(
      "| leaks of | failures | the interval held | below 25% | to 50% | to 75% | above "
      "|\n|---|---|---|---|---|---|---|");
  for (const LeakScale& scale : scales) {
    std::printf("| %s | %d | %.0f%% |", scale.name, scale.failures,
                100.0 * scale.within / std::max(scale.failures, 1));
    for (const LeakScale::Band& band : scale.bands) {
      if (band.runs != 0)
        std::printf(" %.0f%%, %.0f%% of %d", 100.0 * band.stated / band.runs,
                    100.0 * band.failed / band.runs, band.runs);
      std::printf(" |");
    }
    std::puts("");
  }
}

}  // namespace

void add_leaks(CLI::App& app) {
  auto options = std::make_shared<LeakOptions>();
  auto* command = app.add_subcommand(
      "leaks", "stated and observed probability of forecasts, on generated runs");
  command->add_option("--seed", options->seed)->capture_default_str();
  command->add_option("--runs", options->runs, "for each time scale")
      ->check(CLI::PositiveNumber)
      ->capture_default_str();
  command->add_option("--earlier-runs", options->earlier_runs, "that the node has seen before")
      ->check(CLI::NonNegativeNumber)
      ->capture_default_str();
  command->add_option("--leak-share", options->leak_share, "the share of runs that fail")
      ->check(CLI::Range(0.0, 1.0))
      ->capture_default_str();
  command->callback([options] { study_leaks(*options); });
}

}  // namespace driftlock::eval
