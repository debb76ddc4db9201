// Reads and writes the file `kept` in the state directory; see cluster::LocalStore.
#pragma once

#include <string>
#include <string_view>

#include "src/cluster/kept/kept_file.hpp"

namespace driftlock {

// Empty if there is no such file. An Error if it is damaged.
[[nodiscard]] Result<cluster::KeptContent> read_kept_file(const std::string& directory);
// Returns once the content is on the disk.
[[nodiscard]] Status write_kept_file(const std::string& directory, std::string_view content);
[[nodiscard]] Status write_kept_file(const std::string& directory, const cluster::KeptWrite& write);
void remove_kept_file(const std::string& directory);

}  // namespace driftlock
