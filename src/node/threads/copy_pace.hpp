// CopyPace: when a CopyJob asks a node again. In a large cluster, only a node's watchers keep
// asking it while it has nothing new. The other nodes then pause, so their copies may lag by that
// pause.
#pragma once

#include <chrono>
#include <cstdint>
#include <utility>

namespace driftlock {

class CopyPace {
 public:
  using Instant = std::chrono::steady_clock::time_point;
  static constexpr std::chrono::seconds kPause{5};

  [[nodiscard]] bool is_due(bool is_watched, Instant now) const {
    return is_watched || now >= pauses_until_;
  }
  // `last_change`: the number of the node's latest change, as its answer states it.
  void answered(std::uint64_t last_change, Instant now) {
    const bool has_news = std::exchange(last_change_, last_change) != last_change;
    if (has_news) news_at_ = now;
    pauses_until_ = now < news_at_ + kPause ? Instant() : now + kPause;
  }

 private:
  std::uint64_t last_change_ = 0;
  Instant news_at_{};
  Instant pauses_until_{};
};

}  // namespace driftlock
