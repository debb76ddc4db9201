// Instants in 32 bits, as claims keep them: microseconds modulo 2^32, some 71 minutes. Differences
// of less than that are right. 0 stands for "not stated".
#pragma once

#include <cstdint>

#include "src/base/time.hpp"

namespace driftlock {

inline std::uint32_t wrapped_us(Nanoseconds instant_ns) {
  const auto us = static_cast<std::uint32_t>(instant_ns / kMicrosecond);
  return us != 0 ? us : 1;
}

// A client's statement of when it will release. A negative number is only salt.
inline std::uint32_t predicted_us(Nanoseconds release_ns) {
  return release_ns > 0 ? wrapped_us(release_ns) : 0;
}

}  // namespace driftlock
