// Lists in text. The standard library's views do the work, and are compiled once.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace driftlock {

// Without blanks and line ends around it.
[[nodiscard]] std::string_view stripped(std::string_view text);
// The stripped parts, empty ones too. An empty text has one empty part.
[[nodiscard]] std::vector<std::string> split(std::string_view text, char separator);
// Empty parts are left out.
[[nodiscard]] std::string joined(const std::vector<std::string>& parts, std::string_view between);

}  // namespace driftlock
