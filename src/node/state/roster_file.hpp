// RosterFile: the memory of an lcore's RosterCopy. It is a mapped file in a directory in memory, so
// it outlives the process, and no write waits for a disk. Made by the main thread.
#pragma once

#include <string>
#include <vector>

#include "hw/os/descriptor.hpp"
#include "src/lock/failover/roster_copy.hpp"

namespace driftlock {

class RosterFile {
 public:
  // `stem`: see Life::memory_stem(). If it is empty, or the file cannot be made, nothing is copied.
  RosterFile(const std::string& stem, std::size_t lcore, const RosterOwner& owner,
             std::uint32_t sessions_max);
  ~RosterFile();
  RosterFile(const RosterFile&) = delete;
  RosterFile& operator=(const RosterFile&) = delete;

  [[nodiscard]] RosterCopy& copy() { return copy_; }

 private:
  [[nodiscard]] std::span<std::byte> grow(std::size_t bytes) const;

  const Descriptor file_;
  const std::size_t mapped_bytes_;
  void* const map_;
  RosterCopy copy_;
};

// Removes the files of all lcores. Returns the rosters that are whole.
std::vector<FormerRoster> take_roster_files(const std::string& stem);

}  // namespace driftlock
