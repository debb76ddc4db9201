// StepDownCauses: why sessions count as failing, in the words of their findings. The predictor's
// thread writes them before it asks for a step-down, and the history reads them after the release.
#pragma once

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <utility>

namespace driftlock {

class StepDownCauses {
 public:
  void note(std::uint64_t session_id, std::string words) {
    constexpr std::size_t kSessionsMax = 4096;
    const std::lock_guard lock(mutex_);
    if (recent_.size() >= kSessionsMax) older_ = std::exchange(recent_, {});
    recent_[session_id] = std::move(words);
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
  mutable std::mutex mutex_;
  std::map<std::uint64_t, std::string> recent_;
  std::map<std::uint64_t, std::string> older_;
};

}  // namespace driftlock
