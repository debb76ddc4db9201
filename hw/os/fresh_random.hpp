// Random bits by which two copies of a process differ. The kernel reseeds itself if its virtual
// machine is restored from a snapshot. glibc's getrandom() will not do: since 2.41 it keeps its
// state in the process's memory, which CRIU copies.
#pragma once

#include <sys/syscall.h>
#include <unistd.h>

#include <cerrno>
#include <cstdint>

#include "src/base/assert.hpp"

namespace driftlock {

template <typename Bits>
[[nodiscard]] Bits fresh_bits() {
  static_assert(sizeof(Bits) <= 256, "longer requests may fall short");
  Bits bits{};
  while (syscall(SYS_getrandom, &bits, sizeof(bits), 0) < 0) DRIFTLOCK_ASSERT(errno == EINTR);
  return bits;
}

[[nodiscard]] inline std::uint64_t fresh_random() {
  return fresh_bits<std::uint64_t>();
}

}  // namespace driftlock
