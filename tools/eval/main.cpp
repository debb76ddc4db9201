// driftlock-eval: measures the predictors against published data, traces and generated traffic.
#include <CLI/CLI.hpp>

#include "tools/eval/commands.hpp"

int main(int argc, char** argv) {
  CLI::App app{"Measures driftlock's predictors; see docs/prediction-measurements.md"};
  app.require_subcommand(1);
  driftlock::eval::add_anomaly(app);
  driftlock::eval::add_liveness(app);
  driftlock::eval::add_contention(app);
  driftlock::eval::add_fusion(app);
  driftlock::eval::add_gossip(app);
  driftlock::eval::add_warnings(app);
  driftlock::eval::add_leaks(app);
  driftlock::eval::add_memory(app);
  driftlock::eval::add_worker(app);
  CLI11_PARSE(app, argc, argv);
  return 0;
}
