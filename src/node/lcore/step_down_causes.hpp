// StepDownCauses: why sessions count as failing, in the words of their findings. The predictor's
// thread writes them before it asks for a step-down. The lcore sends them with that request, and
// the history reads them after the release.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

#include "src/node/lcore/shard.hpp"

namespace driftlock {

class StepDownCauses {
 public:
  using BySession = std::map<std::uint64_t, std::string>;

  // `causes`: of all sessions that are failing now. caller: the predictor's thread.
  void tell(Shard& shard, const BySession& causes) {
    if (!std::exchange(has_told_, !causes.empty()) && causes.empty()) return;
    Swap task;
    for (const auto& [session_id, words] : causes) {
      note(session_id, words);
      FailureWords& told = task.causes.emplace_back();
      told.session_id = session_id;
      told.text.assign(words);
    }
    shard.ask(task);
  }
  // Empty if there is none.
  [[nodiscard]] std::string of(std::uint64_t session_id) const {
    const std::lock_guard lock(mutex_);
    for (const auto* causes : {&recent_, &older_}) {
      if (const auto found = causes->find(session_id); found != causes->end()) return found->second;
    }
    return {};
  }

 private:
  struct Swap final : EngineTask {
    [[nodiscard]] bool run(Engine& engine, const ClockReading& /*now*/) override {
      engine.swap_step_down_causes(causes);
      return true;
    }
    std::vector<FailureWords> causes;
  };

  void note(std::uint64_t session_id, const std::string& words) {
    constexpr std::size_t kSessionsMax = 4096;
    const std::lock_guard lock(mutex_);
    if (recent_.size() >= kSessionsMax) older_ = std::exchange(recent_, {});
    recent_[session_id] = words;
  }

  bool has_told_ = false;  // the lcore has some causes
  mutable std::mutex mutex_;
  BySession recent_;
  BySession older_;
};

}  // namespace driftlock
