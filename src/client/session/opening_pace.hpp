// OpeningPace: how long a client waits before it opens another session. Sessions that end as soon
// as they are open, and opens that are refused, say that the node cannot keep one: whatever the
// reason is, asking faster does not help.
#pragma once

#include <algorithm>
#include <cstdint>

#include "src/base/time.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::client {

class OpeningPace {
 public:
  void opened(Nanoseconds now_ns) { opened_at_ns_ = now_ns; }
  void lost(Nanoseconds now_ns) {
    short_lives_ = now_ns - opened_at_ns_ < kShortLifeNs ? short_lives_ + 1 : 0;
  }
  // Before the first open after a session that was lost.
  [[nodiscard]] Nanoseconds before_opening() const {
    if (short_lives_ <= kShortLivesAtOnce) return 0;
    return std::min(kSoonNs << std::min(short_lives_ - kShortLivesAtOnce, 6U), kSecond);
  }
  // After an open that was refused for the time `refusals` + 1.
  [[nodiscard]] static Nanoseconds after_refusal(wire::Status status, std::uint32_t refusals) {
    if (status != wire::Status::kNotReady) return kLaterNs;
    return std::min(kSoonNs << std::min(refusals / kRefusalsAtOnce, 6U), kLaterNs);
  }

 private:
  static constexpr Nanoseconds kSoonNs =
      25 * kMillisecond;  // a node of a cluster, back in a moment
  static constexpr Nanoseconds kLaterNs = 500 * kMillisecond;
  static constexpr Nanoseconds kShortLifeNs = kSecond;
  static constexpr std::uint32_t kShortLivesAtOnce = 2;
  static constexpr std::uint32_t kRefusalsAtOnce = 8;  // before the pauses between them grow

  Nanoseconds opened_at_ns_ = kLongAgo;
  std::uint32_t short_lives_ = 0;  // one after another
};

}  // namespace driftlock::client
