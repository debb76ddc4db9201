// SleepTimer: limits the sleeps of one thread in poll(2). It keeps running if a sleep ends early.
// A timeout of poll(2) would reprogram the processor's timer before and after each sleep, and in a
// virtual machine each of these is an exit to the hypervisor.
#pragma once

#include <sys/timerfd.h>

#include <algorithm>

#include "hw/os/descriptor.hpp"
#include "hw/os/monotonic_time.hpp"

namespace driftlock {

class SleepTimer {
 public:
  [[nodiscard]] bool is_open() const { return timer_.is_open(); }

  // Returns a descriptor that becomes readable after `timeout_ns`, or sooner if an earlier timeout
  // is still running.
  [[nodiscard]] int expire_within(Nanoseconds timeout_ns) {
    const Nanoseconds now_ns = monotonic_ns();
    if (due_ns_ <= now_ns || due_ns_ - now_ns > timeout_ns) {
      const Nanoseconds in_ns = std::max<Nanoseconds>(timeout_ns, 1);  // 0 would stop the timer
      const itimerspec once{{}, {in_ns / kSecond, in_ns % kSecond}};
      timerfd_settime(timer_.get(), 0, &once, nullptr);
      due_ns_ = saturating_add(now_ns, in_ns);
    }
    return timer_.get();
  }

 private:
  const Descriptor timer_{timerfd_create(CLOCK_MONOTONIC, TFD_CLOEXEC)};
  Nanoseconds due_ns_ = kLongAgo;
};

}  // namespace driftlock
