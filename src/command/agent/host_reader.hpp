// HostReader: what this host's kernel knows of the agent's clients, and what they have reported
// about themselves. One thread.
#pragma once

#include <sys/types.h>

#include <map>
#include <memory>
#include <set>

#include "bpf/run_queue.hpp"
#include "src/agent/self_reports.hpp"
#include "src/command/agent/control_groups.hpp"
#include "src/command/agent/usage_reader.hpp"

namespace driftlock::cli {

// The pid of a pidfd's process; 0 if it has ended, or is outside this pid namespace.
[[nodiscard]] pid_t pid_of(int pidfd);

// Kinds of information that the agent lacks the namespace, mount or permission to read.
enum class BlindSpot : std::uint8_t { kProcesses, kControlGroups, kFiles };

class HostReader {
 public:
  struct Reading {
    HostSigns host;
    Usage usage;
  };

  // `run_queue` may be null.
  explicit HostReader(std::unique_ptr<RunQueueWatch> run_queue)
      : run_queue_(std::move(run_queue)) {}

  // Signs cover the time from one round to the next.
  void begin_round(Nanoseconds now_ns);
  // Covers the process's descendants too.
  [[nodiscard]] const Reading& read(pid_t process);
  [[nodiscard]] ProgramReport::Answer take_report(pid_t watched, const ProgramReport& report);
  [[nodiscard]] ProcessTable& processes() { return processes_; }
  [[nodiscard]] const std::set<BlindSpot>& blind_spots() const { return blind_spots_; }

 private:
  struct Watched {
    Reading reading;
    SelfReports reports;
    std::uint64_t read_round = 0;  // a process may have several clients
    std::uint64_t used_round = 0;
  };
  [[nodiscard]] Reading read_kernel(pid_t process);

  ControlGroups groups_{visible_group_mounts()};
  ProcessTable processes_;
  UsageReader usage_;
  std::unique_ptr<RunQueueWatch> run_queue_;
  std::map<pid_t, Watched> watched_;
  std::set<BlindSpot> blind_spots_;
  std::uint64_t round_ = 0;
};

}  // namespace driftlock::cli
