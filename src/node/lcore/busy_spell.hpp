// BusySpell: whether an lcore on a kernel socket keeps polling after an answer. It does if recent
// requests came sooner than a wake-up takes. Owned by that lcore.
#pragma once

#include <algorithm>
#include <cstdint>
#include <utility>

#include "src/base/poll_budget.hpp"

namespace driftlock {

class BusySpell {
 public:
  // For each datagram that was just sent, up to kDatagramsMax: a pipelining client reads all its
  // answers before it asks again.
  static constexpr Nanoseconds kLengthNs = 100 * kMicrosecond;
  static constexpr std::uint64_t kDatagramsMax = 16;
  // A single answer after such a pause is no sign of load, and polling could delay its receiver.
  static constexpr Nanoseconds kPauseNs = 2 * kMillisecond;
  // A burst that polling would have caught pays off this much debt for each datagram beyond the
  // first. Otherwise one stall of the processor would slow a pipeline down for seconds.
  static constexpr Nanoseconds kRecoveryNs = 5 * kMicrosecond;

  // Call after an empty poll. `sent`: the port's count of sent datagrams, so that an unanswered
  // flood does not start polling.
  [[nodiscard]] bool begins_or_lasts(std::uint64_t sent, Nanoseconds now_ns) {
    const std::uint64_t datagrams = sent - std::exchange(sent_, sent);
    if (datagrams == 0) return polling_;
    const auto lengths = static_cast<Nanoseconds>(std::min(datagrams, kDatagramsMax));
    if (polling_) {
      // A sleep would stall a pipeline, so each further datagram earns its whole length.
      budget_.note_saving(PollBudget::kWakeUpNs + (lengths - 1) * kLengthNs, now_ns);
    } else if (now_ns < until_ns_) {
      budget_.note_saving((lengths - 1) * kRecoveryNs, now_ns);
    }
    const bool is_isolated = datagrams == 1 && now_ns - since_ns_ > kPauseNs;
    polling_ = !is_isolated && budget_.allows(now_ns);
    since_ns_ = now_ns;
    until_ns_ = std::max(until_ns_, now_ns + lengths * kLengthNs);
    return polling_;
  }
  // Call after yielding the processor.
  void resume(Nanoseconds now_ns) {
    if (now_ns < until_ns_) return;
    budget_.note_waste(now_ns - since_ns_, now_ns);
    polling_ = false;
  }

 private:
  PollBudget budget_;
  std::uint64_t sent_ = 0;
  Nanoseconds since_ns_ = 0;
  Nanoseconds until_ns_ = 0;
  bool polling_ = false;
};

}  // namespace driftlock
