// Counts the elections at a node's lcores in which candidates wait and nobody leads. Any control
// thread.
#pragma once

#include "src/node/lcore/lcore.hpp"

namespace driftlock {

[[nodiscard]] std::uint64_t count_leaderless(const Lcores& lcores);

}  // namespace driftlock
