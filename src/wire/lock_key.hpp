// What identifies a lock, to clients and nodes alike: its name and its number of permits.
#pragma once

#include <cstdint>
#include <span>

namespace driftlock {

struct LockKey {
  std::uint16_t namespace_id = 0;
  std::span<const std::uint8_t> key;
};

// The permits of a lock that is not a semaphore. A reader takes one, and a writer takes all.
inline constexpr std::uint16_t kRwPermits = 0xFFFF;

}  // namespace driftlock
