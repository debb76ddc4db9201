// HostReader: what this host's kernel knows of the agent's clients. One thread.
#pragma once

#include <sys/types.h>

#include <map>
#include <memory>

#include "bpf/probe.hpp"
#include "bpf/run_queue.hpp"
#include "src/command/agent/control_groups.hpp"

namespace driftlock::cli {

// The pid of a pidfd's process; 0 if it has ended, or is outside this pid namespace.
[[nodiscard]] pid_t pid_of(int pidfd);

class HostReader {
 public:
  // Either may be null.
  HostReader(std::unique_ptr<RunQueueWatch> run_queue, std::unique_ptr<Probe> probe)
      : run_queue_(std::move(run_queue)), probe_(std::move(probe)) {}

  // Signs cover the time from one round to the next.
  void begin_round(Nanoseconds now_ns);
  [[nodiscard]] HostSigns signs_of(pid_t process);
  [[nodiscard]] PathSigns path_of(const Endpoint& node, std::uint64_t session_id) const;

 private:
  ControlGroups groups_;
  std::unique_ptr<RunQueueWatch> run_queue_;
  std::unique_ptr<Probe> probe_;
  std::map<pid_t, HostSigns> processes_;  // of this round; a process may have several clients
  std::map<pid_t, HostSigns> before_;
  std::multimap<std::uint64_t, std::pair<Endpoint, PathSigns>> paths_;  // by session
};

}  // namespace driftlock::cli
