// HoldDigest: a set of holds in one number, by which client and node compare a session's holds.
// It is the sum of digest_of_hold() over their tokens: a count in the low 24 bits, a hash above.
#pragma once

#include <cstdint>

namespace driftlock {

using HoldDigest = std::uint64_t;

constexpr HoldDigest digest_of_hold(std::uint64_t token) {
  const std::uint64_t mixed = token * 0x9E3779B97F4A7C15U;
  return ((mixed ^ (mixed >> 32U)) << 24U) + 1;
}

}  // namespace driftlock
