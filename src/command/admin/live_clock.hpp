// Describes the running node's clock and waits for it, through the admin socket.
#pragma once

#include <string>

#include "src/answers/clock.hpp"
#include "src/command/command_syntax.hpp"

namespace driftlock::cli {

// Formats the answer to `clock`; each line begins with a line break.
[[nodiscard]] std::string describe_synchronization(const admin::Clock& clock);
[[nodiscard]] std::string describe_sources(const admin::Clock& clock);

// `driftlock clock wait`.
void add_wait_command(CommandSyntax& clock);

}  // namespace driftlock::cli
