// QueueTrends: the locks that have waiters, and whether their queues grow. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "src/base/time.hpp"

namespace driftlock {

struct ContendedLock {
  std::uint16_t namespace_id = 0;
  std::string name;
  std::uint32_t waiters = 0;
  Nanoseconds expected_wait_ns = 0;  // of a new request; 0: unknown
  float recent = 0.0F;               // mean waiters of about the last 5 samples
  float usual = 0.0F;                // of about the last 60
  std::uint32_t peak = 0;            // of the waiters, since they were last as usual
  std::uint32_t samples_since_peak = 0;

  [[nodiscard]] bool is_unusual() const { return recent > 1.5F * usual + 1.0F; }
  [[nodiscard]] bool is_rising() const {
    return waiters > 0 && is_unusual() && samples_since_peak < 10;
  }
};

class QueueTrends {
 public:
  static constexpr std::size_t kLocksMax = 64;

  // One sample: the locks that have waiters now.
  void add(std::span<const ContendedLock> queues) {
    for (ContendedLock& each : locks_) each.expected_wait_ns = each.waiters = 0;
    for (const ContendedLock& queue : queues) {
      auto known = std::ranges::find_if(locks_, [&](const ContendedLock& each) {
        return each.namespace_id == queue.namespace_id && each.name == queue.name;
      });
      if (known == locks_.end()) known = locks_.insert(known, queue);
      known->waiters = queue.waiters;
      known->expected_wait_ns = queue.expected_wait_ns;
    }
    for (ContendedLock& each : locks_) {
      const bool has_peak = each.waiters > each.peak || !each.is_unusual();
      each.peak = has_peak ? each.waiters : each.peak;
      each.samples_since_peak = has_peak ? 0 : each.samples_since_peak + 1;
      each.recent += (static_cast<float>(each.waiters) - each.recent) / 5.0F;
      each.usual += (static_cast<float>(each.waiters) - each.usual) / 60.0F;
    }
    std::erase_if(locks_,
                  [](const ContendedLock& each) { return each.recent + each.usual < 0.05F; });
    std::ranges::sort(locks_, std::greater(), [](const ContendedLock& each) {
      return std::pair(each.is_rising(), each.recent);
    });
    locks_.resize(std::min(locks_.size(), kLocksMax));
  }
  // Those with rising contention first, then the longest queues.
  [[nodiscard]] const std::vector<ContendedLock>& locks() const { return locks_; }

 private:
  std::vector<ContendedLock> locks_;
};

}  // namespace driftlock
