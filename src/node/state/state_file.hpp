// StateFile: a small file that is replaced atomically, even on a full disk: the new content goes
// into a second file that is there already, and the two change places.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <string_view>

#include "src/base/result.hpp"

namespace driftlock {

// Returns once the content is on disk. Content of unchanged length needs no new space.
[[nodiscard]] Status replace_file(const std::string& directory, const std::string& name,
                                  std::string_view content, mode_t mode);

// Like replace_file(), with mode 0600. It leaves no copy of the former content.
[[nodiscard]] Status replace_secret_file(const std::string& directory, const std::string& name,
                                         std::string_view content);

// Nothing if there is no such file.
[[nodiscard]] Result<std::optional<std::string>> read_file_if_any(const std::string& path);

// A directory whose files are in memory, and so outlive this process but not the machine's next
// start: `preferred` if it is one, else /dev/shm; empty if neither is.
[[nodiscard]] std::string memory_directory(const std::string& preferred);

// Why nothing new can be written there, for people; empty if it can.
[[nodiscard]] std::string disk_trouble(const std::string& directory);

}  // namespace driftlock
