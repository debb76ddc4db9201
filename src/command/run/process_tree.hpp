// The processes that descend from one, whatever group or session they have moved to. The kernel
// lists each thread's children, so the cost does not grow with the host's other processes.
#pragma once

#include <sys/types.h>

#include <functional>

#include "src/base/result.hpp"
#include "src/base/time.hpp"

namespace driftlock::cli {

// An Error if this process cannot find its descendants.
[[nodiscard]] Status check_process_tree();

// Signals all below `root`, or only those in the process group `group`, or, if that is negative,
// outside the group `-group`. One pass can miss a process that starts meanwhile, so a caller that
// kills repeats it.
void signal_descendants(pid_t root, int signal, pid_t group = 0);
// Stops or continues all below `root` that are not spared.
void stop_descendants(pid_t root, const std::function<bool(pid_t)>& is_spared);
void continue_descendants(pid_t root, const std::function<bool(pid_t)>& is_spared);

struct TreeActivity {
  bool has_stopped = true;  // every thread
  bool is_amid_call =
      false;  // a thread waits within a system call that will go on, as a write does
  int threads = 0;
  Nanoseconds used_ns = 0;  // of processor time
};
[[nodiscard]] TreeActivity activity_below(pid_t root, const std::function<bool(pid_t)>& is_spared);

// Whether this process has a child, ended or not. If a subreaper has none, it has no descendant.
[[nodiscard]] bool has_children();
// Whether a signal has stopped the process.
[[nodiscard]] bool is_stopped(pid_t pid);

// Among hundreds of busy threads under one processor quota, a thread of the usual priority may wake
// seconds late. Does nothing without CAP_SYS_NICE. Later children inherit the priority.
void raise_priority(pid_t pid);

}  // namespace driftlock::cli
