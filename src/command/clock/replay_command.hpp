// driftlock clock replay and simulate: the model over a recorded or a simulated oscillator whose
// truth is known.
#pragma once

#include "src/command/clock/replay/fault_run.hpp"
#include "src/command/clock/replay/replay.hpp"
#include "src/command/clock/series.hpp"

namespace driftlock::cli {

struct ReplayCommandOptions {
  SeriesOptions series;
  ReplayOptions replay;
  bool forecasts = false;  // evaluate a compact recording's forecasts instead of its decisions
};
[[nodiscard]] int replay_command(const ReplayCommandOptions& options, bool json);

struct SimulateOptions {
  FaultRunOptions run;
  std::string noise = "all";
};
[[nodiscard]] int simulate_command(const SimulateOptions& options, bool json);

}  // namespace driftlock::cli
