// QueuePlace: a place in a lock's queue, in the terms of an exclusive lock. Readers in a row take
// one turn together, and a semaphore passes a permit on several times during one hold.
#pragma once

#include <algorithm>
#include <cstdint>

#include "src/lock/tables/lock_table.hpp"
#include "src/lock/tables/wrapped_time.hpp"

namespace driftlock {

struct QueuePlace {
  double ahead = 0;         // turns before this one
  double turn_length = 1;   // in mean holds
  Nanoseconds held_ns = 0;  // of the present turn, so far
};

// For a wait of `permits` behind `waiters` others, at a held lock. The first claims stand for all.
[[nodiscard]] inline QueuePlace place_behind(const LockTable& locks, std::uint32_t lock,
                                             std::uint32_t waiters, std::uint16_t permits,
                                             Nanoseconds now_ns) {
  constexpr std::uint32_t kSampled = 16;
  std::uint32_t held_us = UINT32_MAX;
  for (std::uint32_t i = locks.first_holder(lock), seen = 0; i != kNil && seen++ < kSampled;
       i = locks.next_holder(i))
    held_us = std::min(held_us, wrapped_us(now_ns) - locks.claim(i).since_us);

  std::uint32_t sampled = 0;
  double asked = 0;
  double turns = 0;
  bool is_reader = false;
  for (std::uint32_t i = locks.first_waiter(lock);
       i != kNil && sampled < std::min(waiters, kSampled); i = locks.next_waiter(i), ++sampled) {
    const bool follows_reader = is_reader;
    is_reader = locks.claim(i).permits != kRwPermits;
    turns += is_reader && follows_reader ? 0 : 1;
    asked += locks.claim(i).permits;
  }
  const double scale = sampled == 0 ? 0 : static_cast<double>(waiters) / sampled;
  const Nanoseconds held_ns = held_us * kMicrosecond;
  const LockRecord& state = locks.lock(lock);
  if (state.permits_max == kPoolPermits) return {};
  if (state.permits_max == kRwPermits) {
    if (is_reader && turns == 1) return {permits == kRwPermits ? 1.0 : 0.0, 1, held_ns};
    return {turns * scale - (is_reader && permits != kRwPermits ? 1 : 0), 1, held_ns};
  }
  const double spare = std::max(0, state.permits_max - state.permits_used);
  return {std::max(0.0, asked * scale - spare) / permits,
          static_cast<double>(permits) / state.permits_max, held_ns};
}

// The permits of a request that nobody has made yet: an exclusive hold, or one permit.
[[nodiscard]] inline std::uint16_t usual_permits(const LockRecord& lock) {
  return lock.permits_max == kRwPermits ? kRwPermits : 1;
}

}  // namespace driftlock
