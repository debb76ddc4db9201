// UsageReader: what a process and its descendants use of the limits that the kernel sets for each
// process, and of their host's memory and disk. One thread.
#pragma once

#include <map>
#include <span>

#include "src/command/agent/disk_reader.hpp"
#include "src/command/agent/process_table.hpp"
#include "src/wire/usage.hpp"

namespace driftlock::cli {

class UsageReader {
 public:
  void begin_round();
  // `tree`: the watched process first. For each limit, the process that is nearest to it counts.
  [[nodiscard]] ProcessUsage usage_of(std::span<const ProcessStatus> tree);

  [[nodiscard]] std::uint64_t swap_bytes() const { return swap_bytes_; }
  // Whether the kernel has refused to show the working directory of a watched process.
  [[nodiscard]] bool was_refused() const { return was_refused_; }

 private:
  struct Listing {
    std::uint64_t descriptors = 0;
    std::uint64_t due_round = 0;
  };
  [[nodiscard]] std::uint64_t count_descriptors(pid_t process);

  DiskReader disks_;
  std::map<pid_t, Listing> listings_;  // of large tables of descriptors
  std::uint64_t round_ = 0;
  std::uint64_t available_bytes_ = 0;  // memory and swap space
  std::uint64_t swap_bytes_ = 0;
  bool was_refused_ = false;
};

}  // namespace driftlock::cli
