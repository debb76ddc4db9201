// Escapes the bytes of a client's name that a terminal, a log or a reader could misinterpret.
// Ordinary text in any script is unchanged.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace driftlock {

// The length and code point of the first character of a text. The length is 0 if it is not UTF-8.
struct Character {
  std::size_t bytes = 0;
  std::uint32_t code = 0;
};
[[nodiscard]] Character first_character(std::string_view text);

[[nodiscard]] std::string printable(std::string_view text);

}  // namespace driftlock
