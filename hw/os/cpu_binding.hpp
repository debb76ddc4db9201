// On which processors the calling thread may run.
#pragma once

#include <pthread.h>
#include <sched.h>

#include <cstdint>

namespace driftlock {

// False if the machine has no such processor, or the thread may not use it.
[[nodiscard]] inline bool bind_to_cpu(std::int64_t cpu) {
  if (cpu < 0 || cpu >= CPU_SETSIZE) return false;
  cpu_set_t cpus;
  CPU_ZERO(&cpus);
  CPU_SET(static_cast<std::size_t>(cpu), &cpus);
  return pthread_setaffinity_np(pthread_self(), sizeof(cpus), &cpus) == 0;
}

// `wanted` if the thread may run there, else the first allowed processor.
[[nodiscard]] inline unsigned allowed_cpu(unsigned wanted) {
  cpu_set_t cpus{};
  pthread_getaffinity_np(pthread_self(), sizeof(cpus), &cpus);
  if (CPU_ISSET(wanted, &cpus)) return wanted;
  unsigned first = 0;
  while (first + 1 < CPU_SETSIZE && !CPU_ISSET(first, &cpus)) ++first;
  return first;
}

// Restores the thread's CPU affinity when it goes out of scope.
class KeepAffinity {
 public:
  KeepAffinity() { pthread_getaffinity_np(pthread_self(), sizeof(before_), &before_); }
  ~KeepAffinity() { pthread_setaffinity_np(pthread_self(), sizeof(before_), &before_); }
  KeepAffinity(const KeepAffinity&) = delete;
  KeepAffinity& operator=(const KeepAffinity&) = delete;

 private:
  cpu_set_t before_{};
};

}  // namespace driftlock
