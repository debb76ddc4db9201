// Doorbell: rings when a number that lcores raise has changed. An lcore makes no system call, so it
// cannot wake a thread that waits for descriptors; this thread checks the number every millisecond.
#pragma once

#include <pthread.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <thread>
#include <utility>

namespace driftlock {

class Doorbell {
 public:
  Doorbell(std::function<std::uint64_t()> read, std::function<void()> ring)
      : thread_([read = std::move(read), ring = std::move(ring)](const std::stop_token& stopping) {
          pthread_setname_np(pthread_self(), "doorbell");
          for (std::uint64_t seen = 0; !stopping.stop_requested();) {
            const std::uint64_t number = read();
            if (std::exchange(seen, number) != number) ring();
            std::this_thread::sleep_for(std::chrono::milliseconds(1));
          }
        }) {}

 private:
  std::jthread thread_;
};

}  // namespace driftlock
