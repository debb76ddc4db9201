// The kernel's clocks that never step: for spans within this process.
#pragma once

#include <ctime>

#include "src/base/time.hpp"

namespace driftlock {

[[nodiscard]] inline Nanoseconds to_ns(const timespec& time) {
  return Nanoseconds{time.tv_sec} * kSecond + time.tv_nsec;
}

[[nodiscard]] inline Nanoseconds monotonic_ns() {
  timespec now{};
  clock_gettime(CLOCK_MONOTONIC, &now);
  return Nanoseconds{now.tv_sec} * kSecond + now.tv_nsec;
}

// The machine's uptime, which counts on through a suspend.
[[nodiscard]] inline Nanoseconds boottime_ns() {
  timespec now{};
  clock_gettime(CLOCK_BOOTTIME, &now);
  return to_ns(now);
}

}  // namespace driftlock
