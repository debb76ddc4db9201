// Describes the running node's clock and waits for it, through the admin socket.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

#include "src/command/command_syntax.hpp"

namespace driftlock::cli {

// Formats the answer to `clock`; each line begins with a line break. An older node's answer gives
// fewer lines.
[[nodiscard]] std::string describe_synchronization(const nlohmann::json& clock);
[[nodiscard]] std::string describe_sources(const nlohmann::json& clock);

// `driftlock clock wait`.
void add_wait_command(CommandSyntax& clock);

}  // namespace driftlock::cli
