// JobGroup: a control group of version 2 for one job, below the group of this process. The kernel
// kills all its members in one step, however fast they fork. Shared by the front and the keeper.
#pragma once

#include <string>

#include "hw/os/descriptor.hpp"
#include "src/base/result.hpp"

namespace driftlock::cli {

class JobGroup {
 public:
  // Runtimes such as the JVM size themselves by the limits of their own group, and a new group
  // shows none. So it is an Error if this process's group has limits, unless `despite_limits`.
  [[nodiscard]] static Result<JobGroup> make(bool despite_limits);

  [[nodiscard]] int descriptor() const { return folder_.get(); }
  // Moves the calling process into the group. Safe between fork() and exec().
  [[nodiscard]] bool enter() const;
  // False before Linux 5.14. Safe between fork() and exec().
  [[nodiscard]] bool can_kill() const;
  // Does nothing unless can_kill().
  void kill_members() const;
  // Freezes or thaws the members, which get no signal. False before Linux 5.2.
  [[nodiscard]] bool set_frozen(bool is_frozen) const;
  // Whether the kernel has frozen every member by now.
  [[nodiscard]] bool has_frozen() const;
  // Whether the process is in the group, or in one below it.
  [[nodiscard]] bool contains(pid_t pid) const;
  // Starts a process that kills the members once the pipe of the end `alive` has no writer. Returns
  // its id, or 0.
  [[nodiscard]] pid_t start_guard(int alive) const;
  // Removes the group and those below it, if they are empty.
  void remove() const;

 private:
  JobGroup(std::string path, Descriptor folder);

  std::string path_;
  Descriptor folder_;  // its flock() shows that the group is in use
};

}  // namespace driftlock::cli
