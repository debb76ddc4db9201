// `driftlock report`: a script tells the agent of its progress, or of a resource of its own.
#pragma once

#include "src/command/report.hpp"
#include "src/command/settings.hpp"

namespace driftlock::cli {

// `within_ns`: the option --within; 0 if it is not given.
int report_command(const Settings& settings, Nanoseconds within_ns, const Report& report);

}  // namespace driftlock::cli
