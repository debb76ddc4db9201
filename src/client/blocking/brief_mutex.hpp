// BriefMutex: a mutex that is held for microseconds. Whoever finds it taken tries again for about
// as long before it sleeps, since to be woken takes ten times that.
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
