// Tells systemd, if it has started the daemon, that it is ready, alive or ending. For the main
// thread.
#pragma once

#include <string>

#include "src/base/time.hpp"

namespace driftlock {

// "READY=1", "WATCHDOG=1", "STOPPING=1", "STATUS=..."; several by line. See sd_notify(3).
void tell_service_manager(const std::string& message);
// The interval of watchdog notifications; 0: none.
[[nodiscard]] Nanoseconds service_watchdog_ns();

}  // namespace driftlock
