// The time within which a client may resume its holds, as an open states it in one byte.
#pragma once

#include <cstdint>

#include "src/base/time.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::wire {

inline constexpr Nanoseconds kResumeMaxNs = kResumeSMax * kSecond;

[[nodiscard]] constexpr Nanoseconds resume_ns_of(std::uint8_t root) {
  return Nanoseconds{root} * root * kResumeUnitMs * kMillisecond;
}

// Rounds up, so that the node waits at least as long as the client.
[[nodiscard]] constexpr std::uint8_t resume_root_of(Nanoseconds within_ns) {
  std::uint8_t root = 0;
  while (root < UINT8_MAX && resume_ns_of(root) < within_ns) ++root;
  return root;
}

}  // namespace driftlock::wire
