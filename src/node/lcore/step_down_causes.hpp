// StepDownCauses: why sessions count as failing, in the words of their findings. The predictor's
// thread writes them before it asks for a step-down. The lcore sends them with that request, and
// the history reads them after the release, also if the holder has failed without a step-down.
#pragma once

#include <atomic>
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

  // `causes`: of all sessions that are failing now. `warnings`: of the others that have one.
  // caller: the predictor's thread.
  void tell(Shard& shard, const BySession& causes, const BySession& warnings) {
    ++tellings_;
    for (const auto& [session_id, words] : warnings) note(session_id, words);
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
  [[nodiscard]] std::string of(std::uint64_t session_id) const { return find(session_id).words; }
  // False if the session has recovered since.
  [[nodiscard]] bool is_current(std::uint64_t session_id) const {
    constexpr std::uint64_t kTellingsMax = 5;
    return find(session_id).telling + kTellingsMax >= tellings_;
  }

 private:
  struct Noted {
    std::string words;
    std::uint64_t telling = 0;
  };

  [[nodiscard]] Noted find(std::uint64_t session_id) const {
    const std::lock_guard lock(mutex_);
    for (const auto* causes : {&recent_, &older_}) {
      if (const auto found = causes->find(session_id); found != causes->end()) return found->second;
    }
    return {};
  }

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
    recent_[session_id] = {words, tellings_};
  }

  bool has_told_ = false;  // the lcore has some causes
  std::atomic<std::uint64_t> tellings_{0};
  mutable std::mutex mutex_;
  std::map<std::uint64_t, Noted> recent_;
  std::map<std::uint64_t, Noted> older_;
};

}  // namespace driftlock
