// The processes that descend from one, found in /proc: whatever group or session they have moved
// to.
#pragma once

#include <sys/types.h>

#include <vector>

namespace driftlock::cli {

struct ProcessEntry {
  pid_t pid = 0;
  pid_t parent = 0;
  pid_t group = 0;
  char state = '?';  // as /proc/PID/stat says: T stopped, Z ended and not waited for
};

// All that run below `root`, itself not included; those that have ended are left out.
[[nodiscard]] std::vector<ProcessEntry> descendants_of(pid_t root);
// Whether this process has a child, ended or not. If a subreaper has none, it has no descendant.
[[nodiscard]] bool has_children();
// '?' if there is no such process.
[[nodiscard]] char process_state(pid_t pid);

// To be repeated until nothing is left: a process that is being ended may still start another.
enum class Killed { kNoneLeft, kSome, kNotAllowed };
Killed kill_descendants();

}  // namespace driftlock::cli
