// The simulator evaluates all assertions, and names the seed that trips one.
#pragma once

#include <csignal>
#include <cstdint>
#include <cstdio>
#include <mutex>

#include "src/base/assert.hpp"

namespace driftlock::sim {

// Call it in each thread before it runs a seed.
inline void check_invariants_of(std::uint64_t seed) {
  static thread_local std::uint64_t running = 0;
  static std::once_flag once;
  running = seed;
  std::call_once(once, [] {
    checks_all_invariants = true;
    // abort() raises the signal in the thread that has failed, outside any call of stdio.
    std::signal(SIGABRT, [](int) {
      std::fprintf(stderr, "aborted by seed %llu\n", static_cast<unsigned long long>(running));
    });
  });
}

}  // namespace driftlock::sim
