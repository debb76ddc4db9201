// BriefMutex: a mutex that is held for microseconds. A thread spins for about that time before it
// sleeps, because a wake-up takes ten times as long.
#pragma once

#include <mutex>

namespace driftlock::client {

class BriefMutex {
 public:
  void lock() {
    constexpr int kTries = 100;
    for (int i = 0; i < kTries; ++i) {
      if (mutex_.try_lock()) return;
#if defined(__x86_64__)
      __builtin_ia32_pause();
#endif
    }
    mutex_.lock();
  }
  void unlock() {
    mutex_.unlock();
  }

 private:
  std::mutex mutex_;
};

}  // namespace driftlock::client
