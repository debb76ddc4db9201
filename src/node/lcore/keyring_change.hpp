// KeyringChange: a task that installs reloaded client keys while the node serves. The lcore swaps
// the keyring, checks a few sessions per turn, and frees no memory.
#pragma once

#include <utility>

#include "src/datapath/fast_path.hpp"

namespace driftlock {

class KeyringChange final : public EngineTask {
 public:
  // `next` holds the former one afterwards, to be freed by the asking thread.
  KeyringChange(Keyring& current, Keyring& next) : current_(current), next_(next) {}
  [[nodiscard]] bool run(Engine& engine, const ClockReading& now) override {
    if (!std::exchange(changed_, true)) std::swap(current_, next_);
    cursor_ = engine.follow_keyring(next_, cursor_, kSessionsPerTurn, now);
    return cursor_ == engine.sessions().capacity() && engine.end_denied_parked(claim_, now);
  }

 private:
  static constexpr std::uint32_t kSessionsPerTurn = 64;
  Keyring& current_;
  Keyring& next_;
  bool changed_ = false;
  std::uint32_t cursor_ = 0;
  std::uint32_t claim_ = 0;
};

}  // namespace driftlock
