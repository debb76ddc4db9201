// Reads and writes the file `kept` in the state directory; see cluster::LocalStore.
#pragma once

#include <string>
#include <string_view>

#include "src/cluster/kept/kept_file.hpp"

namespace driftlock {

inline constexpr const char* kKeptFileName = "kept";

// Empty if there is no such file. An Error if it is damaged.
[[nodiscard]] Result<cluster::KeptContent> read_kept_file(const std::string& directory,
                                                          const char* name = kKeptFileName);
// Returns once the content is on the disk.
[[nodiscard]] Status write_kept_file(const std::string& directory, std::string_view content);
[[nodiscard]] Status write_kept_file(const std::string& directory, const cluster::KeptWrite& write);
// If both have a record of one hold, the later end counts. No hold of the file can resume
// afterwards, because its lock may have had other holders.
[[nodiscard]] Status merge_into_kept_file(const std::string& directory,
                                          const std::vector<std::string>& records);
void remove_kept_file(const std::string& directory, const char* name = kKeptFileName);

}  // namespace driftlock
