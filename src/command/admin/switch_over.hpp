// `take-back --to`: names the waiter that gets the lock next.
#pragma once

#include <string>

#include "src/command/admin/held_lock.hpp"

namespace driftlock::cli {

// Moves the waiter that `candidate` names to the front of the queue, and returns it.
[[nodiscard]] Result<admin::ListedClaimant> choose_successor(const Settings& settings,
                                                             const HeldLockName& lock,
                                                             const std::string& candidate);

// Call it after the lock's holds have ended. An Error unless the next hold is that waiter's.
[[nodiscard]] Status check_successor(const Settings& settings, const HeldLockName& lock,
                                     const admin::ListedClaimant& chosen);

}  // namespace driftlock::cli
