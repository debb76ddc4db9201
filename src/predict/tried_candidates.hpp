// TriedCandidates: recognizes the waiters whose last run under a lock failed from its start. Pure.
//
// `lead` waits again in a new session, and a supervisor starts a new process. So each such
// step-down marks the first session that newly waits for that lock soon afterwards.
#pragma once

#include <map>

#include "src/base/time.hpp"
#include "src/lock/activity.hpp"

namespace driftlock {

class TriedCandidates {
 public:
  void note_step_down(LockPrint lock, Nanoseconds now_ns) {
    std::erase_if(expected_, [=](const auto& each) { return now_ns - each.second > kReturnNs; });
    expected_.emplace(lock, now_ns);
  }

  // Whether a session that began at that time is such a candidate. Call it once for each waiter.
  [[nodiscard]] bool claim(LockPrint lock, Nanoseconds began_ns) {
    const auto [first, last] = expected_.equal_range(lock);
    for (auto each = first; each != last; ++each) {
      if (began_ns <= each->second || began_ns - each->second > kReturnNs) continue;
      expected_.erase(each);
      return true;
    }
    return false;
  }

 private:
  static constexpr Nanoseconds kReturnNs = 15 * kSecond;
  std::multimap<LockPrint, Nanoseconds> expected_;  // the times of the step-downs
};

}  // namespace driftlock
