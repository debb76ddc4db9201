// CLOCK_MONOTONIC: for spans within this process. It never steps.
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

}  // namespace driftlock
