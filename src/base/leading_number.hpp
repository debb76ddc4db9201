// For text that the kernel or this program wrote, or that another reader validates.
#pragma once

#include <charconv>
#include <concepts>
#include <optional>
#include <string_view>

namespace driftlock {

// The decimal number with which `text` begins, if there is one and T can hold it.
template <std::integral T>
[[nodiscard]] std::optional<T> leading_number(std::string_view text) {
  T number{};
  if (std::from_chars(text.begin(), text.end(), number).ec != std::errc()) return std::nullopt;
  return number;
}

}  // namespace driftlock
