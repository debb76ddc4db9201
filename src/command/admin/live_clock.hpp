// Describes the running node's clock and waits for it, through the admin socket.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "src/command/report.hpp"
#include "src/command/settings.hpp"

namespace driftlock::cli {

// Formats the answer to `clock`; each line begins with a line break. An older node's answer gives
// fewer lines.
[[nodiscard]] std::string describe_synchronization(const nlohmann::json& clock);
[[nodiscard]] std::string describe_sources(const nlohmann::json& clock);

// driftlock clock wait
[[nodiscard]] int clock_wait_command(const Settings& settings, const Report& report);

}  // namespace driftlock::cli
