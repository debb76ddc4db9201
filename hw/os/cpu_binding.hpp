// On which processors the calling thread may run.
#pragma once

#include <pthread.h>
#include <sched.h>

#include <cstdint>

namespace driftlock {

// False where the machine has no such processor, or the thread may not use it.
[[nodiscard]] inline bool bind_to_cpu(std::int64_t cpu) {
  if (cpu < 0 || cpu >= CPU_SETSIZE) return false;
  cpu_set_t cpus;
  CPU_ZERO(&cpus);
  CPU_SET(static_cast<std::size_t>(cpu), &cpus);
  return pthread_setaffinity_np(pthread_self(), sizeof(cpus), &cpus) == 0;
}

// `wanted` where the thread may run there, else the first processor where it may.
[[nodiscard]] inline unsigned allowed_cpu(unsigned wanted) {
  cpu_set_t cpus{};
  pthread_getaffinity_np(pthread_self(), sizeof(cpus), &cpus);
  if (CPU_ISSET(wanted, &cpus)) return wanted;
  unsigned first = 0;
  while (first + 1 < CPU_SETSIZE && !CPU_ISSET(first, &cpus)) ++first;
  return first;
}

// Whatever the thread is bound to meanwhile: afterwards it may run where it might before.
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
