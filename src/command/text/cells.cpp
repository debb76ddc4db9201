#include "src/command/text/cells.hpp"

#include <algorithm>
#include <charconv>
#include <cmath>

namespace driftlock::table {
namespace {

bool is_blank(char letter) {
  return letter == ' ' || letter == '\t';
}

// Also ="12" and '12, by which spreadsheets keep a cell as it was typed.
std::string_view unquoted(std::string_view cell) {
  cell = trimmed(cell);
  if (cell.starts_with("=\"")) cell.remove_prefix(1);
  if (cell.size() >= 2 && (cell[0] == '"' || cell[0] == '\'') && cell.back() == cell[0]) {
    return trimmed(cell.substr(1, cell.size() - 2));
  }
  return cell.starts_with('\'') ? cell.substr(1) : cell;
}

std::optional<double> plain_number(std::string_view text) {
  double value = 0.0;
  const auto [end, error] = std::from_chars(text.begin(), text.end(), value);
  if (error != std::errc{} || end != text.end() || !std::isfinite(value)) return std::nullopt;
  return value;
}

// "-1.234.567" without its marks; unchanged unless they part groups of three digits.
std::string ungrouped(std::string_view whole) {
  const std::size_t sign = whole.starts_with('-') ? 1 : 0;
  const std::size_t first = whole.find_first_of(".,' ");
  const bool fits =
      first > sign && first <= sign + 3 && whole[sign] != '0' && (whole.size() - first) % 4 == 0;
  if (!fits) return std::string(whole);
  std::string digits(whole.substr(0, first));
  for (std::size_t at = first; at < whole.size(); at += 4) {
    const std::string_view group = whole.substr(at + 1, 3);
    if (whole[at] != whole[first] || !std::all_of(group.begin(), group.end(), is_digit)) {
      return std::string(whole);
    }
    digits += group;
  }
  return digits;
}

// "12,5 3,25": columns between blanks, whose commas are decimal marks.
bool has_commas_in_numbers(std::string_view line) {
  Row cells;
  split(line, kBlanks, cells);
  return cells.size() > 1 && std::all_of(cells.begin(), cells.end(), [](std::string_view cell) {
           if (cell.find(',') == std::string_view::npos)
             return std::any_of(cell.begin(), cell.end(), is_digit);
           return is_digit(cell.back()) && cell[0] != ',' && is_number(cell);
         });
}

}  // namespace

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && is_blank(text.front())) text.remove_prefix(1);
  while (!text.empty() && is_blank(text.back())) text.remove_suffix(1);
  return text;
}

std::string lower(std::string_view text) {
  std::string small(text);
  for (char& letter : small) {
    if (letter >= 'A' && letter <= 'Z') letter = static_cast<char>(letter - 'A' + 'a');
  }
  return small;
}

bool is_one_of(std::string_view word, std::initializer_list<std::string_view> words) {
  return std::find(words.begin(), words.end(), word) != words.end();
}

bool is_missing(std::string_view cell) {
  return is_one_of(lower(cell),
                   {"", "na", "n/a", "#n/a", "nan", "-nan", "null", "none", "?", "-", "--", ".",
                    "inf", "-inf", "#div/0!", "#value!", "#ref!", "#num!", "#name?"});
}

void split(std::string_view line, char separator, Row& cells) {
  cells.clear();
  bool quoted = false;
  std::size_t begin = 0;
  for (std::size_t at = 0; at <= line.size(); ++at) {
    if (at < line.size()) {
      if (line[at] == '"') quoted = !quoted;
      if (quoted || (separator == kBlanks ? !is_blank(line[at]) : line[at] != separator)) continue;
    }
    if (separator != kBlanks || at > begin)
      cells.push_back(unquoted(line.substr(begin, at - begin)));
    begin = at + 1;
  }
}

char find_separator(std::span<const std::string> lines) {
  Row cells;
  for (const char separator : {';', '|', '\t', ','}) {
    int votes = 0;
    for (const std::string& whole : lines) {
      const std::string_view line = trimmed(whole);
      if (line.starts_with('#') || std::none_of(line.begin(), line.end(), is_digit)) continue;
      split(line, separator, cells);
      votes += cells.size() > 1 && (separator != ',' || !has_commas_in_numbers(line)) ? 1 : -1;
    }
    if (votes > 0) return separator;
  }
  return kBlanks;
}

std::optional<double> parse_number(std::string_view cell, char decimal) {
  const bool bracketed = cell.starts_with('(') && cell.ends_with(')');
  if (cell.size() > 1 && (bracketed || cell.ends_with('-')) && is_digit(cell[cell.size() - 2])) {
    return parse_number(std::string("-").append(cell.begin() + int{bracketed}, cell.end() - 1),
                        decimal);
  }
  if (cell.starts_with('+')) cell.remove_prefix(1);
  if (decimal == '.') {
    if (const auto value = plain_number(cell)) return value;
  }
  const std::size_t mark = std::min(cell.find(decimal), cell.size());
  std::string plain = ungrouped(cell.substr(0, mark));
  if (plain.find('.') != std::string::npos) return std::nullopt;
  if (mark < cell.size()) plain.append(".").append(cell.substr(mark + 1));
  return plain_number(plain);
}

bool is_number(std::string_view cell) {
  return parse_number(cell, '.') || parse_number(cell, ',');
}

Result<char> find_decimal_mark(const Row& cells, char separator) {
  std::size_t points = 0;
  std::size_t commas = 0;
  std::string_view twofold;
  for (const std::string_view cell : cells) {
    const auto by_point = parse_number(cell, '.');
    const auto by_comma = parse_number(cell, ',');
    points += by_point && !by_comma ? 1 : 0;
    commas += by_comma && !by_point ? 1 : 0;
    if (by_point && by_comma && by_point != by_comma && twofold.empty()) twofold = cell;
  }
  if (points + commas > 0 || twofold.empty()) return commas > points ? ',' : '.';
  // If points group thousands, semicolons separate cells.
  if (twofold.find('.') != std::string_view::npos && separator != ';') return '.';
  return Error{"the mark in \"" + std::string(twofold) + "\" may separate decimals or thousands"};
}

}  // namespace driftlock::table
