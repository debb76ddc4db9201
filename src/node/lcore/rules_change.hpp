// RulesChange: a task that installs new namespace rules while the node serves. The lcore swaps the
// table, counts a few locks and sessions per turn, and frees no memory.
#pragma once

#include <utility>

#include "src/datapath/fast_path.hpp"

namespace driftlock {

class RulesChange final : public EngineTask {
 public:
  explicit RulesChange(NamespaceTable next) : other_(std::move(next)) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
    const std::optional<std::uint32_t> next = engine.follow_rules(other_, cursor_, kRecordsPerTurn);
    cursor_ = next.value_or(0);
    return !next;
  }

 private:
  static constexpr std::uint32_t kRecordsPerTurn = 512;
  NamespaceTable other_;  // the former table, after the first turn
  std::uint32_t cursor_ = 0;
};

}  // namespace driftlock
