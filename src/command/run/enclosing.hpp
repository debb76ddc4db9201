// The holds of the `driftlock run` commands that enclose this process. Each adds a word
// NAMESPACE:SLOT:TOKEN to DRIFTLOCK_ENCLOSING. One that may freeze its job also sets
// DRIFTLOCK_FREEZER to the process id of its keeper.
#pragma once

#include <cstdint>

#include "src/client/blocking/client.hpp"
#include "src/command/run/hold_settings.hpp"

namespace driftlock::cli {

// Adds this hold to the environment of the job.
void note_enclosing_hold(const HoldSettings& settings, std::uint64_t token);

// An Error if an enclosing `run` may freeze and thaw this process. Its thaw would wake this
// process's job at once, whether that job still has its lock or not.
[[nodiscard]] Status check_no_enclosing_freezer();

// Whether the wanted lock may come free only after this process has ended.
[[nodiscard]] bool must_not_wait_for_enclosing_hold(Client& client, const HoldSettings& settings);

}  // namespace driftlock::cli
