// Escapes the bytes of a client's name that a terminal, a log or a reader could misinterpret.
// Ordinary text in any script is unchanged.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>
#include <string_view>

namespace driftlock {

// The length and code point of the first character of a text. The length is 0 if it is not UTF-8.
struct Character {
  std::size_t bytes = 0;
  std::uint32_t code = 0;
};
inline Character first_character(std::string_view text) {
  const auto byte = [&](std::size_t i) { return static_cast<std::uint8_t>(text[i]); };
  const std::uint8_t first = byte(0);
  if (first < 0x80) return {1, first};
  const std::size_t bytes = first >= 0xF0 ? 4 : first >= 0xE0 ? 3 : 2;
  if (first < 0xC2 || first > 0xF4 || text.size() < bytes) return {};
  std::uint32_t code = first & (0x7FU >> bytes);
  for (std::size_t i = 1; i < bytes; ++i) {
    if ((byte(i) & 0xC0) != 0x80) return {};
    code = code << 6 | (byte(i) & 0x3F);
  }
  constexpr std::array<std::uint32_t, 5> kLeast{0, 0, 0x80, 0x800, 0x10000};
  const bool surrogate = code >= 0xD800 && code < 0xE000;
  return code < kLeast[bytes] || code > 0x10FFFF || surrogate ? Character{}
                                                              : Character{bytes, code};
}

// Control characters, bidirectional overrides and line separators.
inline bool is_control(std::uint32_t code) {
  return code < 0x20 || (code >= 0x7F && code < 0xA0) || code == 0x061C || code == 0x200E ||
         code == 0x200F || (code >= 0x2028 && code <= 0x202E) ||
         (code >= 0x2066 && code <= 0x2069) || code == 0xFEFF;
}

inline std::string printable(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const Character character = first_character(text);
    const std::size_t bytes = character.bytes == 0 ? 1 : character.bytes;
    if (character.bytes != 0 && !is_control(character.code)) {
      shown += text.substr(0, bytes);
    } else {
      if (text[0] == '\n') {
        shown += "\\n";
        text.remove_prefix(1);
        continue;
      }
      std::array<char, 12> escaped{};
      const bool one = bytes == 1;
      std::snprintf(escaped.data(), escaped.size(), one ? "\\x%02x" : "\\u%04x",
                    one ? static_cast<unsigned>(static_cast<std::uint8_t>(text[0]))
                        : static_cast<unsigned>(character.code));
      shown += escaped.data();
    }
    text.remove_prefix(bytes);
  }
  return shown;
}

}  // namespace driftlock
