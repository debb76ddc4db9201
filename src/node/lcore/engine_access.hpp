// The lcores as the pure parts of src/cluster use them.
#pragma once

#include <vector>

#include "src/cluster/engines.hpp"
#include "src/node/lcore/lcore.hpp"

namespace driftlock {

[[nodiscard]] inline std::vector<cluster::EngineAccess> engines_of(const Lcores& lcores) {
  std::vector<cluster::EngineAccess> engines;
  for (const auto& each : lcores) {
    Lcore* const lcore = each.get();
    engines.push_back({lcore->engine.get(), &lcore->counters, &lcore->duties,
                       [lcore](EngineTask& task) { lcore->shard->ask(task); }});
  }
  return engines;
}

}  // namespace driftlock
