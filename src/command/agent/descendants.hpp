// Descendants: the processes that a client has started, and that may go on with its work after its
// death. One thread.
//
// The kernel gives an orphan a new parent, and forgets the former one. So the class remembers what
// the process table has shown below the client. A process that lost its parent before the table saw
// it is judged by what it has inherited: control group, session and process group. A wrong guess
// that it is a descendant costs only the wait for the client's lease.
#pragma once

#include <sys/types.h>

#include <map>
#include <string>
#include <vector>

#include "hw/os/descriptor.hpp"
#include "src/command/agent/process_table.hpp"

namespace driftlock::cli {

class Descendants {
 public:
  Descendants(const ProcessStatus& client, ProcessTable& table);

  // Call it after a scan of the table, if the client has outlived that scan.
  void follow(const ProcessTable& table);
  // After the client's death: a pidfd of a descendant that still runs; closed if none is left.
  [[nodiscard]] Descriptor find_survivor(ProcessTable& table);

 private:
  void take_status(const ProcessStatus& client);
  void add_children(const ProcessTable& table);
  void add_orphans(const ProcessTable& table);
  [[nodiscard]] bool may_be_orphan(const ProcessStatus& process, bool is_new) const;

  ProcessStatus client_;
  std::string control_groups_;
  std::vector<pid_t> ancestors_;
  pid_t init_;                            // process 1 of the client's pid namespace
  std::map<pid_t, std::uint64_t> known_;  // with their start times
  std::uint64_t scan_;                    // the last that was followed
  // Until this scan, the client has waited for children, which may have left orphans.
  std::uint64_t reaped_until_scan_ = 0;
  bool has_searched_ = false;
};

}  // namespace driftlock::cli
