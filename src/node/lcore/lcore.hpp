// Lcore: all that one lcore of the node has to itself: its clients' keys, engine, tables, counters
// and the thread that drives them. No lcore writes what another reads on its fast path. Made by the
// main thread; owned by the lcore while the shard runs, except for members documented as shared.
#pragma once

#include <algorithm>
#include <memory>
#include <vector>

#include "src/datapath/fast_path.hpp"
#include "src/lock/engine.hpp"
#include "src/lock/failover/ownership.hpp"
#include "src/node/lcore/shard.hpp"
#include "src/node/lcore/step_down_causes.hpp"
#include "src/predict/profile.hpp"
#include "src/predict/speculator.hpp"
#include "src/wire/keyring.hpp"

namespace driftlock {

struct Lcore {
  explicit Lcore(const Keyring& keys) : keyring(keys) {}

  Keyring keyring;
  std::unique_ptr<Speculator> speculator;  // null: contention is not predicted
  std::unique_ptr<Engine> engine;
  std::unique_ptr<Duties> duties;          // null until the node has joined
  std::unique_ptr<ProfileTable> profiles;  // null: profiling is off
  StepDownCauses step_down_causes;
  FastPathCounters counters;
  RefusedOpens refused{64};  // shared with the main thread
  std::unique_ptr<Shard> shard;
};

// By their number: the UDP port of lcore i is port.udp_port + i.
using Lcores = std::vector<std::unique_ptr<Lcore>>;

// The node's figure is the sum of its lcores'. Any thread.
template <typename Read>
[[nodiscard]] std::uint64_t sum_of(const Lcores& lcores, const Read& read) {
  std::uint64_t sum = 0;
  for (const auto& lcore : lcores) sum += read(*lcore);
  return sum;
}
[[nodiscard]] inline std::uint64_t sum_of(const Lcores& lcores, Counter EngineGauges::*gauge) {
  return sum_of(lcores,
                [gauge](const Lcore& each) { return (each.engine->gauges().*gauge).read(); });
}
[[nodiscard]] inline std::uint64_t sum_of(const Lcores& lcores, Counter FastPathCounters::*count) {
  return sum_of(lcores, [count](const Lcore& each) { return (each.counters.*count).read(); });
}
// Sums a figure of the lcores that predict contention.
[[nodiscard]] inline std::uint64_t sum_of(const Lcores& lcores,
                                          Counter Speculator::Figures::*figure) {
  return sum_of(
      lcores, [figure](const Lcore& each) { return (each.speculator->figures().*figure).read(); });
}

// The latest lease end that a client has asked for.
[[nodiscard]] inline Nanoseconds lease_end_wanted(const Lcores& lcores) {
  Nanoseconds wanted = kLongAgo;
  for (const auto& lcore : lcores) wanted = std::max(wanted, lcore->engine->lease_end_wanted());
  return wanted;
}

// Whether all lcores are ready to grant.
[[nodiscard]] inline bool is_ready(const Lcores& lcores) {
  return std::all_of(lcores.begin(), lcores.end(),
                     [](const auto& lcore) { return lcore->engine->gauges().ready.read() != 0; });
}

}  // namespace driftlock
