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
    short_lives_ = now_ns - opened_at_ns_ < kShortLifeNs ? short_lives_ + 1 : 0;
  }
  // The delay before the first open after a lost session.
  [[nodiscard]] Nanoseconds before_opening() const {
    if (short_lives_ <= kShortLivesAtOnce) return 0;
    return std::min(kSoonNs << std::min(short_lives_ - kShortLivesAtOnce, 6U), kSecond);
  }
  // The delay after a refused open; `refusals` counts the earlier ones.
  [[nodiscard]] static Nanoseconds after_refusal(wire::Status status, std::uint32_t refusals) {
    if (status != wire::Status::kNotReady) return kLaterNs;
    return std::min(kSoonNs << std::min(refusals / kRefusalsAtOnce, 6U), kLaterNs);
  }

 private:
  static constexpr Nanoseconds kSoonNs = 25 * kMillisecond;  // a cluster node will be back shortly
  static constexpr Nanoseconds kLaterNs = 500 * kMillisecond;
  static constexpr Nanoseconds kShortLifeNs = kSecond;
  static constexpr std::uint32_t kShortLivesAtOnce = 2;
  static constexpr std::uint32_t kRefusalsAtOnce = 8;  // before the pauses between them grow

  Nanoseconds opened_at_ns_ = kLongAgo;
  std::uint32_t short_lives_ = 0;  // consecutive
};

}  // namespace driftlock::client
