// prefetch(): fetches a cache line that is about to be written. The compiler silently drops calls
// of a function that only prefetches; the empty asm statement prevents that.
#pragma once

namespace driftlock {

inline void prefetch(const void* line) {
  __builtin_prefetch(line, 1);
  asm volatile("");
}

}  // namespace driftlock
