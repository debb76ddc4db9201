// ProcessTable: the host's processes, as /proc shows them (proc_pid_stat(5)). One thread.
//
// Not every kernel lists the children of a process. So the table reads the parent of each new
// process once, and remembers it for as long as the process exists.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

namespace driftlock::cli {

struct ProcessStatus {
  pid_t pid = 0;
  pid_t parent = 0;
  pid_t group = 0;
  pid_t session = 0;
  bool is_stopped = false;
  std::uint64_t started_ticks = 0;  // since boot
  // These two include the children that it has waited for.
  std::uint64_t processor_ms = 0;
  std::uint64_t faults = 0;
  std::uint64_t faults_of_children = 0;  // that it has waited for
  std::uint64_t threads = 0;
  std::uint64_t virtual_bytes = 0;
  std::uint64_t resident_bytes = 0;
};

// Nothing if there is no such process.
[[nodiscard]] std::optional<ProcessStatus> status_of(pid_t process);

class ProcessTable {
 public:
  static constexpr std::size_t kTreeMax = 256;

  // A process as it was when the table first saw it.
  struct Entry {
    pid_t parent = 0;
    std::uint64_t started_ticks = 0;
    std::uint64_t scan = 0;  // that has found it; 0: add_line() has
  };

  // Finds the processes that have started or ended since the last call.
  void refresh();
  // Adds the process and its ancestors without a scan. Returns the ancestors.
  std::vector<pid_t> add_line(pid_t process);
  // The number of calls of refresh().
  [[nodiscard]] std::uint64_t scans() const { return scans_; }
  [[nodiscard]] const std::map<pid_t, Entry>& entries() const { return entries_; }
  // The processes that the table first saw below `parent`, which may have ended since.
  [[nodiscard]] std::vector<pid_t> children_of(pid_t parent) const;
  // The process, then its descendants; kTreeMax at most. Empty if the process has ended.
  [[nodiscard]] std::vector<ProcessStatus> tree_of(pid_t root) const;

 private:
  void add(const ProcessStatus& status, std::uint64_t scan);

  std::map<pid_t, Entry> entries_;
  std::set<std::pair<pid_t, pid_t>> children_;  // parent and child
  std::uint64_t scans_ = 0;
};

}  // namespace driftlock::cli
