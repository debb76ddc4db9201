// Read-only queries of this machine that several checks share. They return empty values on failure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "hw/os/interface.hpp"

namespace driftlock::doctor {

[[nodiscard]] std::optional<std::string> read_line(const std::string& path);
[[nodiscard]] std::optional<std::int64_t> read_number(const std::string& path);
[[nodiscard]] std::vector<std::string> read_lines(const std::string& path);
[[nodiscard]] bool exists(const std::string& path);
[[nodiscard]] std::vector<std::string> names_in(const std::string& folder);
// "0-3,8" as the kernel writes lists of processors.
[[nodiscard]] std::set<int> parse_list(const std::string& text);
// Names of the programs that run, as /proc tells them ("ptp4l").
[[nodiscard]] std::set<std::string> running_programs();
[[nodiscard]] bool is_root();
[[nodiscard]] std::string quoted(const std::string& text);  // for a shell

}  // namespace driftlock::doctor
