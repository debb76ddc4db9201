// BusySpell: whether an lcore on a kernel socket keeps polling after an answer. It does if recent
// requests came sooner than a wake-up takes. Owned by that lcore.
#pragma once

#include <cstdint>
#include <utility>

#include "src/base/poll_budget.hpp"

namespace driftlock {

class BusySpell {
 public:
  static constexpr Nanoseconds kLengthNs = 100 * kMicrosecond;

  // Call after an empty poll. `sent`: the port's count of sent datagrams, so that an unanswered
  // flood does not start polling.
  [[nodiscard]] bool begins_or_lasts(std::uint64_t sent, Nanoseconds now_ns) {
    if (std::exchange(sent_, sent) == sent) return polling_;
    if (polling_) budget_.note_success(now_ns);
    polling_ = budget_.allows(now_ns);
    since_ns_ = now_ns;
    return polling_;
  }
  // Call after yielding the processor.
  void resume(Nanoseconds now_ns) {
    if (now_ns - since_ns_ < kLengthNs) return;
    budget_.note_waste(now_ns - since_ns_, now_ns);
    polling_ = false;
  }

 private:
  PollBudget budget_;
  std::uint64_t sent_ = 0;
  Nanoseconds since_ns_ = 0;
  bool polling_ = false;
};

}  // namespace driftlock
