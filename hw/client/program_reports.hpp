// Sends a program's reports about itself to its host's agent. Any thread.
//
// Each report has a connection of its own, by which the agent knows the sending process. So a
// report needs no client, and also works in any descendant of a process that has one.
#pragma once

#include "src/base/result.hpp"
#include "src/wire/program_report.hpp"

namespace driftlock {

// Never blocks. Without an agent it does nothing. Progress is sent ten times a second at most.
void send_report(const ProgramReport& report);
// Waits for the agent's answer. The error says why there is none.
[[nodiscard]] Result<ProgramReport::Answer> deliver_report(const ProgramReport& report,
                                                           Nanoseconds timeout_ns);

}  // namespace driftlock
