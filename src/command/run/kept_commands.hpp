// Kept locks at the command line: the end of `lock --detach`, and the commands `keep` and `unlock`.
#pragma once

#include <optional>

#include "src/command/run/hold.hpp"

namespace driftlock::cli {

// Call it after the grant. An Error if another hold of the lock was detached here and goes on: its
// handle would be lost.
[[nodiscard]] Status check_only_hold_here(Client& client, const HoldSettings& settings);
// Keeps the lock for --term. Returns the exit code.
[[nodiscard]] int leave_kept(Client& client, Lock& lock, const HoldSettings& settings,
                             const Report& report);

}  // namespace driftlock::cli
