// A control thread that does the same work again and again, until it is destroyed. A stalled log
// does not delay it.
#pragma once

#include <pthread.h>

#include <chrono>
#include <condition_variable>
#include <functional>
#include <mutex>
#include <thread>

#include "src/node/log/log.hpp"

namespace driftlock {

[[nodiscard]] inline std::jthread repeat(const char* name, std::chrono::milliseconds pause,
                                         std::function<void()> work) {
  return std::jthread([name, pause, work = std::move(work)](const std::stop_token& stopping) {
    pthread_setname_np(pthread_self(), name);
    log_in_background();
    std::mutex mutex;
    std::condition_variable_any never;
    for (std::unique_lock lock(mutex); !stopping.stop_requested();) {
      work();
      never.wait_for(lock, stopping, pause, [] { return false; });
    }
  });
}

}  // namespace driftlock
