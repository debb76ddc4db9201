// The subcommands of `driftlock clock` that the program driftlock-clock (src/command/clock) runs.
#pragma once

#include <array>

#include "src/command/report.hpp"
#include "src/command/settings.hpp"

namespace driftlock::cli {

struct ClockTool {
  const char* name;
  const char* help;
};
inline constexpr std::array<ClockTool, 5> kClockTools{{
    {"report", "an HTML page and a PNG of the clocks in files, or of the running node"},
    {"analyze", "stability of a recorded clock: ADEV to MTIE"},
    {"replay", "score the clock model's forecasts of a record, or replay a node's decisions"},
    {"simulate", "a long simulated run with faults; exit code 1 if the hard bound failed"},
    {"record", "write the samples of this machine's source"},
}};

// Executes driftlock-clock with `settings.command`. Returns only if that fails.
[[nodiscard]] int clock_tool_command(const Settings& settings, const Report& report);

}  // namespace driftlock::cli
