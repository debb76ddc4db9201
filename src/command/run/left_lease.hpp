// The lock of `lock --detach --as-lease`: a session that nobody renews. Its lock
// ends with the lease, or when `driftlock unlock` resumes the session.
#pragma once

#include "src/command/run/detached.hpp"
#include "src/command/run/hold.hpp"

namespace driftlock::cli {

// Both return the exit code. The client's session has a fixed term.
[[nodiscard]] int leave_lease(Client& client, Lock& lock, const HoldSettings& settings,
                              const Report& report);
[[nodiscard]] int release_lease(DetachedLock detached, const HoldSettings& settings,
                                const Report& report);

}  // namespace driftlock::cli
