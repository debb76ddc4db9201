// Clients whose clocks are off the node's, from the start or since a moment. A profile compares a
// client with its own past; this compares it with the time.
#pragma once

#include <algorithm>
#include <cstdlib>
#include <map>
#include <utility>
#include <vector>

#include "src/node/lcore.hpp"

namespace driftlock {

class WrongClocks final : public EngineTask {
 public:
  // By client id: its clock less the node's, of the session that is furthest off.
  [[nodiscard]] static std::map<std::uint64_t, Nanoseconds> find(const Lcores& lcores) {
    WrongClocks task;
    task.found_.reserve(kClientsMax);
    for (const auto& lcore : lcores) lcore->shard->ask(task);
    return {task.found_.begin(), task.found_.end()};
  }

  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    const std::uint32_t used = now.state == ClockState::kLost ? 0 : engine.sessions().used();
    for (const std::uint32_t end = std::min(cursor_ + kPerTurn, used); cursor_ < end; ++cursor_) {
      const Session& session = engine.sessions().at(cursor_);
      const Nanoseconds behind_ns = std::max(session.clock_floor.offset_ns(), -kNever);
      if (session.state != SessionState::kActive || behind_ns == kNever) continue;
      if (std::abs(behind_ns) > kWayNs + now.tai.half_width()) note(session.client_id, -behind_ns);
    }
    if (cursor_ < used) return false;
    cursor_ = 0;
    return true;
  }

 private:
  static constexpr Nanoseconds kWayNs = 100 * kMillisecond;  // a datagram's delay looks the same
  static constexpr std::size_t kClientsMax = 256;
  static constexpr std::uint32_t kPerTurn = 256;
  using Found = std::pair<std::uint64_t, Nanoseconds>;

  void note(std::uint64_t client_id, Nanoseconds off_ns) {
    const auto known = std::ranges::find(found_, client_id, &Found::first);
    if (known == found_.end()) {
      if (found_.size() < kClientsMax) found_.emplace_back(client_id, off_ns);
    } else if (std::abs(off_ns) > std::abs(known->second)) {
      known->second = off_ns;
    }
  }

  std::vector<Found> found_;
  std::uint32_t cursor_ = 0;
};

}  // namespace driftlock
