#include "src/base/printable.hpp"

#include <locale>

#include "src/base/formatted.hpp"

namespace driftlock {
namespace {

// Control characters, bidirectional overrides and line separators.
bool is_control(std::uint32_t code) {
  return code < 0x20 || (code >= 0x7F && code < 0xA0) || code == 0x061C || code == 0x200E ||
         code == 0x200F || (code >= 0x2028 && code <= 0x202E) ||
         (code >= 0x2066 && code <= 0x2069) || code == 0xFEFF;
}

}  // namespace

// The facet, unlike mbrtoc32(), does not depend on the locale of the program.
Character first_character(std::string_view text) {
  const auto* const begin = reinterpret_cast<const char8_t*>(text.data());
  if (*begin < 0x80) return {1, *begin};
  const auto& utf8 =
      std::use_facet<std::codecvt<char32_t, char8_t, std::mbstate_t>>(std::locale::classic());
  std::mbstate_t state{};
  const char8_t* end = begin;
  char32_t code = 0;
  char32_t* written = nullptr;
  utf8.in(state, begin, begin + text.size(), end, &code, &code + 1, written);
  return {static_cast<std::size_t>(end - begin), code};
}

std::string printable(std::string_view text) {
  std::string shown;
  while (!text.empty()) {
    const Character character = first_character(text);
    const std::size_t bytes = character.bytes == 0 ? 1 : character.bytes;
    if (character.bytes != 0 && !is_control(character.code)) {
      shown += text.substr(0, bytes);
    } else if (text[0] == '\n') {
      shown += "\\n";
    } else if (bytes == 1) {
      shown += formatted("\\x{:02x}", static_cast<std::uint8_t>(text[0]));
    } else {
      shown += formatted("\\u{:04x}", character.code);
    }
    text.remove_prefix(bytes);
  }
  return shown;
}

}  // namespace driftlock
