// StateFile: a small file of which a crash leaves either the old content or the whole new one, and
// that can still be written when its disk is full: the new content goes into a second file that is
// there already, and the two change places.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>

#include "src/base/result.hpp"

namespace driftlock {

// Returns when it is on the disk. Content of one length needs no new room on the disk.
[[nodiscard]] Status replace_file(const std::string& directory, const std::string& name,
                                  std::string_view content, mode_t mode);

// A directory whose files are in memory, and so outlive this process but not the machine's next
// start: `preferred` where it is one, else /dev/shm; empty where neither is.
[[nodiscard]] std::string memory_directory(const std::string& preferred);

// Why nothing new can be written there, for people; empty where it can.
[[nodiscard]] std::string disk_trouble(const std::string& directory);

}  // namespace driftlock
