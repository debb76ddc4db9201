// PollBudget: whether a thread that expects something soon may poll for it instead of sleeping.
// Polling that succeeds saves a wake-up. Polling that fails, or that loses the processor to another
// program, wastes time. Polling is allowed while the savings, plus a 500th of all time, cover the
// waste; the balance begins at kBalanceMaxNs, and stays within that either way.
// Any thread: two that count at once may lose one count.
#pragma once

#include <algorithm>
#include <atomic>

#include "src/base/time.hpp"

namespace driftlock {

class PollBudget {
 public:
  // The time that a successful poll saves.
  static constexpr Nanoseconds kWakeUpNs = 20 * kMicrosecond;
  static constexpr Nanoseconds kShare = 500;
  // Caps both savings and debt, so that one preemption does not stop polling for long.
  static constexpr Nanoseconds kBalanceMaxNs = 10 * kMillisecond;

  // Times are those of a clock that never steps.
  [[nodiscard]] bool allows(Nanoseconds now_ns) const {
    return now_ns >= even_at_ns_.load(std::memory_order_relaxed);
  }
  void note_saving(Nanoseconds saved_ns, Nanoseconds now_ns) { spend(-saved_ns, now_ns); }
  // Call right after the wasted time. Overlapping waste of several threads counts once.
  void note_waste(Nanoseconds wasted_ns, Nanoseconds now_ns) {
    const Nanoseconds counted_ns = counted_until_ns_.exchange(now_ns, std::memory_order_relaxed);
    const Nanoseconds new_ns = now_ns - std::max(now_ns - wasted_ns, counted_ns);
    spend(std::clamp<Nanoseconds>(new_ns, 0, 2 * kBalanceMaxNs), now_ns);
  }

 private:
  void spend(Nanoseconds amount_ns, Nanoseconds now_ns) {
    constexpr Nanoseconds kReachNs = kShare * kBalanceMaxNs;
    const Nanoseconds before_ns =
        std::max(even_at_ns_.load(std::memory_order_relaxed), now_ns - kReachNs);
    even_at_ns_.store(std::min(before_ns + kShare * amount_ns, now_ns + kReachNs),
                      std::memory_order_relaxed);
  }

  std::atomic<Nanoseconds> even_at_ns_ = kLongAgo;  // when the balance is, or was, zero
  std::atomic<Nanoseconds> counted_until_ns_ = kLongAgo;
};

}  // namespace driftlock
