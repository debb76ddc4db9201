// prefetch(): fetches a cache line that is about to be written. The compiler silently drops calls
// of a function that only prefetches; the empty asm statement prevents that.
#pragma once

#include <cstddef>

namespace driftlock {

inline void prefetch(const void* line) {
  __builtin_prefetch(line, 1);
  asm volatile("");
}

inline void prefetch(const void* from, std::size_t bytes) {
  constexpr std::size_t kLineBytes = 64;
#pragma GCC unroll 8
  for (std::size_t at = 0; at < bytes; at += kLineBytes)
    prefetch(static_cast<const char*>(from) + at);
}

}  // namespace driftlock
