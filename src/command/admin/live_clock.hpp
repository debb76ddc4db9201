// The clock of the running node, by its admin socket: its story in words, waiting for it, and its
// recent samples.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "src/command/report.hpp"
#include "src/command/settings.hpp"

namespace driftlock::cli {

// Of the answer to `clock`; each line begins with a line break. An older node's answer gives fewer.
[[nodiscard]] std::string describe_synchronization(const nlohmann::json& clock);
[[nodiscard]] std::string describe_sources(const nlohmann::json& clock);

// driftlock clock wait
[[nodiscard]] int clock_wait_command(const Settings& settings, const Report& report);

// A compact recording of what the node has in memory.
[[nodiscard]] Result<std::string> fetch_clock_recording(const Settings& settings);

}  // namespace driftlock::cli
