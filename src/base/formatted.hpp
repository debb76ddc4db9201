// std::format, compiled once. A direct call costs seconds in each translation unit that has one.
#pragma once

#include <format>
#include <string>
#include <string_view>

namespace driftlock {

[[nodiscard]] std::string vformatted(std::string_view format, std::format_args arguments);

template <typename... Arguments>
[[nodiscard]] std::string formatted(std::format_string<const Arguments&...> format,
                                    const Arguments&... arguments) {
  return vformatted(format.get(), std::make_format_args(arguments...));
}

}  // namespace driftlock
