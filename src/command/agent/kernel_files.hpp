// Reads the small text files of /proc and /sys.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace driftlock::cli {

// The first 8 KiB; empty if the file cannot be read.
[[nodiscard]] std::string read_kernel_file(const std::string& path);
// Takes the text up to the separator off `rest`, and the separator too.
std::string_view take_until(std::string_view& rest, char separator);
// The number after any blanks. 0 for "max", "unlimited" and "-1", which mean no limit.
[[nodiscard]] std::uint64_t leading_number(std::string_view text);
// The number in the line that starts with `key`; 0 if there is none.
[[nodiscard]] std::uint64_t number_after(std::string_view text, std::string_view key);

}  // namespace driftlock::cli
