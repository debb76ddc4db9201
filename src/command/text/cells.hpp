// Cells and numbers of a table, in the ways that programs and spreadsheets write them. Pure. Views
// point into the line that was given.
#pragma once

#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "src/base/result.hpp"

namespace driftlock::table {

using Row = std::vector<std::string_view>;

inline constexpr char kBlanks = ' ';      // as a separator: any run of spaces and tabs
inline constexpr char kOneColumn = '\n';  // as a separator: none

[[nodiscard]] constexpr bool is_digit(char letter) {
  return letter >= '0' && letter <= '9';
}
[[nodiscard]] std::string_view trimmed(std::string_view text);
[[nodiscard]] std::string lower(std::string_view text);
[[nodiscard]] bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words);
// Empty, "NaN", "n/a", "#DIV/0!" and the like.
[[nodiscard]] bool is_missing(std::string_view cell);

// Cells come without quotes and padding. An empty one keeps its place, except between kBlanks.
void split(std::string_view line, char separator, Row& cells);
// The separator that most of the lines with digits have.
[[nodiscard]] char find_separator(std::span<const std::string> lines);

// A finite number with that decimal mark; its thousands may be grouped. (5) and 5- are -5.
[[nodiscard]] std::optional<double> parse_number(std::string_view cell, char decimal = '.');
// Accepts either decimal mark.
[[nodiscard]] bool is_number(std::string_view cell);
// The decimal mark of these cells; an Error if all of them can be read in two ways, as 1,234.
[[nodiscard]] Result<char> find_decimal_mark(const Row& cells, char separator);

}  // namespace driftlock::table
