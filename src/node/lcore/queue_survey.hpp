// Finds the longest queues of a node's lcores, with the forecast of their waits. Any control
// thread.
#pragma once

#include "src/node/lcore/lcore.hpp"
#include "src/predict/queue_trends.hpp"

namespace driftlock {

// Candidates in elections are left out. Names are printable.
[[nodiscard]] std::vector<ContendedLock> survey_queues(const Lcores& lcores);

}  // namespace driftlock
