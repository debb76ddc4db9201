// Adds to an agent's report what the lcore knows of the client: its program and its lock. Allocates
// nothing.
#pragma once

#include "src/lock/activity.hpp"

namespace driftlock {

[[nodiscard]] RunReport run_report(const Engine& engine, std::uint32_t session, const Usage& usage,
                                   const ClockReading& now);

}  // namespace driftlock
