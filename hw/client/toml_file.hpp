// Reads a TOML file within limits. toml++ recurses over the levels of a key, without a limit.
#pragma once

#include <toml++/toml.h>

#include <algorithm>

#include "hw/os/small_file.hpp"

namespace driftlock {

// The index of the last character of the string that begins at `at`.
[[nodiscard]] inline std::size_t end_of_toml_string(std::string_view text, std::size_t at) {
  const char quote = text[at];
  const std::string mark(text.substr(at, 3) == std::string(3, quote) ? 3 : 1, quote);
  for (at += mark.size(); at < text.size() && !text.substr(at).starts_with(mark); ++at) {
    if (quote == '"' && text[at] == '\\') ++at;
  }
  return std::min(text.find_first_not_of(quote, at), text.size()) - 1;
}

// The first line with a key of more than `limit` parts, or more open brackets; 0 if there is none.
[[nodiscard]] inline std::ptrdiff_t too_deep_toml_line(std::string_view text, int limit) {
  int parts = 1;
  int brackets = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char mark = text[at];
    if (mark == '"' || mark == '\'') at = end_of_toml_string(text, at);
    if (mark == '#') at = std::min(text.find('\n', at), text.size()) - 1;
    if (mark == '\n' || mark == '=' || mark == ',') parts = 1;
    if (mark == '.') ++parts;
    if (mark == '[' || mark == '{') ++brackets;
    if (mark == ']' || mark == '}') --brackets;
    if (std::max(parts, brackets) > limit) return std::ranges::count(text.substr(0, at), '\n') + 1;
  }
  return 0;
}

// An Error begins with the path, and the line if there is one. `prepare` may edit the text first.
[[nodiscard]] inline Result<toml::table> read_toml_file(const std::string& path,
                                                        void (*prepare)(std::string&) = nullptr,
                                                        std::size_t mib_max = 64) {
  constexpr int kLevelsMax = 16;
  Result<std::string> read = read_small_file(path, mib_max);
  if (!read.ok()) return read.error();
  std::string text = std::move(read).value();
  if (prepare != nullptr) prepare(text);
  if (const std::ptrdiff_t line = too_deep_toml_line(text, kLevelsMax)) {
    return Error{path + ":" + std::to_string(line) + ": is nested beyond the limit of 16 levels"};
  }
  try {
    return toml::parse(text, path);
  } catch (const toml::parse_error& error) {
    return Error{path + ":" + std::to_string(error.source().begin.line) + ": " +
                 std::string(error.description())};
  }
}

}  // namespace driftlock
