// Reads a whole text file within a limit, as people save it: UTF-8, or UTF-16 with a byte-order
// mark. Any thread.
#pragma once

#include <cstddef>
#include <string>

#include "src/base/result.hpp"

namespace driftlock {

// Returns UTF-8 without a byte-order mark. An Error begins with the path.
[[nodiscard]] Result<std::string> read_small_file(const std::string& path, std::size_t mib_max);

}  // namespace driftlock
