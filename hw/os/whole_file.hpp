// Writes a file so that readers, and a machine after a crash, see either its old or its new
// content.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>

#include "src/base/result.hpp"

namespace driftlock {

// The umask applies to `mode`. After an Error the old file is unchanged.
[[nodiscard]] Status write_whole_file(const std::string& path, std::string_view bytes, mode_t mode);

}  // namespace driftlock
