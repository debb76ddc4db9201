// OpeningPace: how long a client waits before it opens another session. It backs off after refused
// opens and short-lived sessions, because faster retries would not help.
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
    short_sessions_ = now_ns - opened_at_ns_ < kShortSessionNs ? short_sessions_ + 1 : 0;
  }
  // The delay before the first open after a lost session.
  [[nodiscard]] Nanoseconds before_opening() const {
    if (short_sessions_ <= kShortSessionsAtOnce) return 0;
    return std::min(kSoonNs << std::min(short_sessions_ - kShortSessionsAtOnce, 6U), kSecond);
  }
  // The delay after a refused open; `refusals` counts the earlier ones.
  [[nodiscard]] static Nanoseconds after_refusal(wire::Status status, std::uint32_t refusals) {
    if (status != wire::Status::kNotReady) return kLaterNs;
    return std::min(kSoonNs << std::min(refusals / kRefusalsAtOnce, 6U), kLaterNs);
  }

 private:
  static constexpr Nanoseconds kSoonNs = 25 * kMillisecond;  // a cluster node will be back shortly
  static constexpr Nanoseconds kLaterNs = 500 * kMillisecond;
  static constexpr Nanoseconds kShortSessionNs = kSecond;
  static constexpr std::uint32_t kShortSessionsAtOnce = 2;
  static constexpr std::uint32_t kRefusalsAtOnce = 8;  // before the pauses between them grow

  Nanoseconds opened_at_ns_ = kLongAgo;
  std::uint32_t short_sessions_ = 0;  // consecutive
};

}  // namespace driftlock::client
