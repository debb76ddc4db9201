// The teams of a run with --confine. Each has a namespace, and two clients that want the same
// hundreds of holds, so that many wait. The teams die with a node, and the steady clients of
// another namespace must not wait for them.
#pragma once

#include <cstdint>
#include <vector>

#include "src/base/random.hpp"
#include "tests/sim/simulator/keys.hpp"
#include "tests/sim/simulator/options.hpp"

namespace driftlock::sim {

// With --survive, the first clients. Each of their tasks has a lock to itself.
inline constexpr std::uint32_t kSteadyClients = 3;
inline constexpr std::uint32_t kSteadyTasks = 8;
inline constexpr std::uint32_t kClientsOfATeam = 2;

struct Team {
  std::uint32_t first_key = 0;
  std::uint32_t keys = 0;   // 1: a semaphore
  std::uint32_t tasks = 0;  // of each client
  Nanoseconds think_ns = 0;
};

[[nodiscard]] inline std::vector<Team> plan_teams(const SimOptions& options) {
  Random random(options.seed, 18);
  std::vector<Team> teams(options.confines ? 1 + random.below(3) : 0);
  std::uint32_t next_key = kSteadyClients * kSteadyTasks;
  for (Team& team : teams) {
    team.tasks = static_cast<std::uint32_t>(random.spread(10, 600));
    team.keys = random.chance(0.3) ? 1 : team.tasks;
    team.think_ns = random.spread(100 * kMillisecond, 3 * kSecond);
    team.first_key = next_key;
    next_key += team.keys;
  }
  return teams;
}

[[nodiscard]] inline std::vector<KeyPlan> steady_keys(const std::vector<Team>& teams) {
  std::vector<KeyPlan> keys(std::size_t{kSteadyClients} * kSteadyTasks);
  for (std::uint16_t space = kFenceNamespace; const Team& team : teams) {
    const auto permits = static_cast<std::uint16_t>(team.keys == 1 ? team.tasks : 0);
    keys.insert(keys.end(), team.keys, {.permits = permits, .namespace_id = ++space});
  }
  return keys;
}

}  // namespace driftlock::sim
