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
  prefetch(static_cast<const char*>(from) + bytes - 1);  // `from` need not begin a line
}

// For an element of a std::list or an object from std::make_shared: includes the links or the
// reference counts that precede it.
template <typename T>
void prefetch_node(const T& value) {
  constexpr std::size_t kHeadBytes = 2 * sizeof(void*);
  prefetch(reinterpret_cast<const char*>(&value) - kHeadBytes, kHeadBytes + sizeof(T));
}

}  // namespace driftlock
