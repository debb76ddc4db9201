// `driftlock status --page`: the whole status page, for an operator's browser. The command serves
// it on this machine's loopback, and fetches each part from the admin socket or from admin.address.
//
// Invariant: only a request whose path begins with a random secret is passed on, because any user
// of this machine can reach the port.
#pragma once

#include "src/command/report.hpp"
#include "src/command/settings.hpp"

namespace driftlock::cli {

// Until a signal ends the command. Returns the exit code.
[[nodiscard]] int relay_page(const Settings& settings, const Report& report);

}  // namespace driftlock::cli
