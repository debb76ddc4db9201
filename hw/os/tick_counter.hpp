// The node's tick counter: the TSC on x86-64, CLOCK_MONOTONIC_RAW elsewhere. Every local instant in
// driftlock is counted in these ticks; the clock maps them to TAI.
#pragma once

#include <cstdint>
#include <ctime>

#if defined(__x86_64__)
#include <emmintrin.h>
#endif

namespace driftlock {

// The count is not older than anything that this thread has read before. Without the fence, the
// processor reads its counter while an earlier load still waits for memory, so the count could
// precede the message or the sample that it dates.
[[nodiscard]] inline std::uint64_t read_ticks() {
#if defined(__x86_64__)
  _mm_lfence();
  return __builtin_ia32_rdtsc();
#else
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC_RAW, &now);
  return static_cast<std::uint64_t>(now.tv_sec) * 1'000'000'000U +
         static_cast<std::uint64_t>(now.tv_nsec);
#endif
}

// Nominal length of a tick, measured once against CLOCK_MONOTONIC_RAW (takes 50 ms the first time).
// The clock's filter absorbs what this is off by.
[[nodiscard]] double nominal_ns_per_tick();

// True if the counter runs at one rate in every state and on every core (invariant TSC).
[[nodiscard]] bool ticks_are_invariant();

}  // namespace driftlock
