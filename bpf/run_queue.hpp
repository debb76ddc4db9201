// RunQueueWatch: owns the scheduler's tracepoint programs of run_queue.bpf.c. One thread.
#pragma once

#include <sys/types.h>

#include <memory>

#include "src/base/result.hpp"
#include "src/base/time.hpp"

struct run_queue_bpf;

namespace driftlock {

class RunQueueWatch {
 public:
  // Needs CAP_BPF and CAP_PERFMON, in the host's pid namespace.
  [[nodiscard]] static Result<std::unique_ptr<RunQueueWatch>> attach();
  explicit RunQueueWatch(std::shared_ptr<run_queue_bpf> skeleton)
      : skeleton_(std::move(skeleton)) {}

  // The longest wait of any of its threads since the last call. The first call starts the watch.
  [[nodiscard]] Nanoseconds take_longest_wait(pid_t process);
  void forget(pid_t process);

 private:
  std::shared_ptr<run_queue_bpf> skeleton_;
};

}  // namespace driftlock
