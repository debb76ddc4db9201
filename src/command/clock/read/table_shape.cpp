// Finds a table's separator, its first row and the names of its columns.
#include "src/command/clock/read/table_layout.hpp"

namespace driftlock::cli {
namespace {

using table::Row;
using Lines = std::span<const std::string>;

char named_separator(const std::string& name) {
  if (name == "comma") return ',';
  if (name == "semicolon") return ';';
  if (name == "tab") return '\t';
  return name == "space" ? table::kBlanks : table::kOneColumn;
}

// A letter for each cell: n number, d date, w word, - missing.
std::string pattern_of(const Row& cells) {
  std::string pattern;
  for (const std::string_view cell : cells) {
    pattern += is_value(cell) ? 'n' : is_date(cell) ? 'd' : table::is_missing(cell) ? '-' : 'w';
  }
  return pattern;
}

std::string usual_pattern(std::vector<std::string> patterns) {
  std::erase_if(patterns,
                [](const std::string& each) { return each.find('n') == std::string::npos; });
  std::sort(patterns.begin(), patterns.end());
  std::string usual;
  std::ptrdiff_t most = 0;
  for (auto begin = patterns.begin(), end = begin; begin != patterns.end(); begin = end) {
    end = std::upper_bound(begin, patterns.end(), *begin);
    if (end - begin > most) usual = *begin;
    most = std::max(most, end - begin);
  }
  return usual;
}

bool is_row(const std::string& pattern, const std::string& usual) {
  bool has_number = false;
  for (std::size_t i = 0; i < std::min(pattern.size(), usual.size()); ++i) {
    if (pattern[i] != usual[i] && pattern[i] != '-' && (usual[i] == 'n' || usual[i] == 'd'))
      return false;
    has_number = has_number || (pattern[i] == 'n' && usual[i] == 'n');
  }
  return has_number;
}

// A row with a bad cell, which must not pass for a title or for names.
bool is_faulty_row(const std::string& pattern, const std::string& usual) {
  if (pattern.size() != usual.size()) return false;
  const std::size_t first = usual.find_first_of("nd");
  return pattern[first] == usual[first] || pattern == "-";
}

// Between blanks a unit in brackets belongs to the name before it.
std::vector<std::string> names_in(std::string_view line, char separator) {
  Row cells;
  table::split(line, separator, cells);
  std::vector<std::string> names;
  for (const std::string_view cell : cells) {
    if (separator == table::kBlanks && !names.empty() && cell.find_first_of("([") == 0) {
      names.back().append(" ").append(cell);
    } else {
      names.emplace_back(cell);
    }
  }
  return names;
}

bool are_units(const std::vector<std::string>& names) {
  return std::all_of(names.begin(), names.end(), [](const std::string& name) {
    return name.size() <= 4 || name[0] == '(' || name[0] == '[' || find_unit(name);
  });
}

// The nearest line above the rows, and the one above it if that one holds only units.
void find_names(Lines lines, TableHead& head) {
  TableLayout& layout = head.layout;
  for (std::size_t i = layout.first_row; i-- > 0;) {
    std::string_view line = lines[i];
    if (line.find_first_not_of(" \t,;|-=#:\"") == std::string_view::npos) continue;
    const bool comment = line.starts_with('#');
    if (comment) line.remove_prefix(1);
    auto names =
        names_in(line, layout.width == 1 && !comment ? table::kOneColumn : layout.separator);
    if (names.size() + 1 == layout.width && is_date(cells_at(head.rows[0], 0, 2))) {
      names.emplace(names.begin() + 1);  // one name over date and time
    }
    const bool fits = layout.separator == table::kBlanks || comment
                          ? names.size() == layout.width
                          : names.size() > 1 || layout.width == 1;
    // "# gate 10ms" is a remark, and no unit of the values.
    if (comment && (!fits || std::any_of(line.begin(), line.end(), table::is_digit))) continue;
    if (!fits || (!layout.names.empty() && (comment || names.back().empty()))) return;
    names.resize(layout.width);
    const bool complete = !layout.names.empty() || !are_units(names);
    for (std::size_t k = 0; k < layout.names.size(); ++k) names[k] += " " + layout.names[k];
    layout.names = std::move(names);
    head.names_in_comment = comment;
    if (complete) return;
  }
}

TableHead shape_by(Lines lines, char separator) {
  TableHead head;
  head.layout.separator = separator;
  std::vector<Row> rows(lines.size());
  std::vector<std::string> patterns;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    head.layout.split(lines[i], rows[i]);
    patterns.push_back(pattern_of(rows[i]));
  }
  const std::string usual = usual_pattern(patterns);
  head.layout.width = usual.size();
  for (std::size_t i = 0; i < lines.size(); ++i) {
    if (!is_row(patterns[i], usual)) continue;
    if (head.rows.empty()) head.layout.first_row = i;
    head.rows.push_back(std::move(rows[i]));
  }
  for (std::size_t& first = head.layout.first_row; first > 0; --first) {
    if (!is_faulty_row(patterns[first - 1], usual)) break;
  }
  find_names(lines, head);
  return head;
}

bool counts_rows(const TableHead& head) {
  const double step = steady_step(head, {});
  std::size_t even = 0;
  for (std::size_t k = 1; k < head.rows.size(); ++k) {
    const auto first = [&](std::size_t row) {
      return table::parse_number(head.rows[row][0]).value_or(kMissing);
    };
    even += std::fabs(first(k) - first(k - 1)) == step ? 1 : 0;
  }
  return step > 0.0 && even * 10 >= (head.rows.size() - 1) * 9;
}

// "3,016" and "3 016" are two cells or one number. Names decide, else whether the first cell
// counts the rows, or at least could be a time.
Result<bool> is_one_column(const TableHead& parted, const TableHead& whole,
                           const SeriesOptions& options) {
  const bool blanks = parted.layout.separator == table::kBlanks;
  if (whole.rows.size() < parted.rows.size()) return false;
  if (find_unit(cell_at(parted.rows[0], 1))) return true;
  if (parted.layout.names.size() > 1 || table::parse_number(options.column) > (blanks ? 0.0 : 1.0))
    return false;
  if (!blanks && options.decimal == "comma") return true;
  if (counts_rows(parted)) return false;
  if (!blanks && steady_step(parted, {}) == 0.0) return true;
  if (!whole.layout.names.empty() && !whole.names_in_comment) return true;
  return Error{"\"" + std::string(whole.rows[0][0]) +
               "\" may be one number or two: give --separator none or --separator " +
               (blanks ? "space" : "comma")};
}

// Tabs that only line columns up: no cell is ever empty between them.
bool is_rectangular(const TableHead& head) {
  return !head.rows.empty() && std::all_of(head.rows.begin(), head.rows.end(), [&](const Row& row) {
    return row.size() == head.layout.width;
  });
}

}  // namespace

void TableLayout::split(std::string_view line, Row& cells) const {
  const bool plain = separator == table::kBlanks || separator == table::kOneColumn;
  for (std::size_t at = line.find('#'); at != std::string_view::npos; at = line.find('#', at + 1)) {
    const bool comment =
        plain || at == 0 || (separator == '\t' && line.substr(at).starts_with("# "));
    if (comment && !table::is_missing(line.substr(at, line.find_first_of(" \t,;", at) - at)))
      line = line.substr(0, at);
  }
  table::split(line, separator, cells);
  if (std::all_of(cells.begin(), cells.end(), [](std::string_view cell) { return cell.empty(); })) {
    cells.clear();
  }
}

std::string TableLayout::describe(std::size_t column) const {
  const bool named = column < names.size() && !names[column].empty();
  return "column " + std::to_string(column + 1) + (named ? " (" + names[column] + ")" : "");
}

std::string cells_at(const Row& cells, std::size_t first, std::size_t count) {
  std::string text(cell_at(cells, first));
  for (std::size_t i = 1; i < count; ++i) text.append(" ").append(cell_at(cells, first + i));
  return text;
}

std::optional<Unit> take_unit(std::string_view& cell) {
  if (cell.empty() || table::is_digit(cell.back())) return std::nullopt;
  const std::size_t end = cell.find_last_of("0123456789") + 1;
  const auto unit = end == 0 ? std::nullopt : find_unit(table::trimmed(cell.substr(end)));
  if (unit) cell = cell.substr(0, end);
  return unit;
}

bool is_value(std::string_view cell) {
  (void)take_unit(cell);
  return table::is_number(cell);
}

bool is_date(std::string_view cell) {
  return table::parse_date(cell, table::DateOrder::kDayFirst) ||
         table::parse_date(cell, table::DateOrder::kMonthFirst);
}

double steady_step(const TableHead& head, const TableColumn& column) {
  std::vector<double> steps;
  double before = kMissing;
  for (const Row& row : head.rows) {
    const auto value = table::parse_number(cell_at(row, column.index), column.decimal);
    if (value) steps.push_back(*value - std::exchange(before, *value));
  }
  const bool one_way = quantile(steps, 0.05) > 0.0 || quantile(steps, 0.95) < 0.0;
  return one_way ? std::fabs(median(steps)) : 0.0;
}

Result<TableHead> find_shape(Lines head, const SeriesOptions& options) {
  const bool given = !options.separator.empty();
  const char separator = given ? named_separator(options.separator) : table::find_separator(head);
  TableHead parted = shape_by(head, separator);
  if (!given && separator == '\t' && (parted.layout.names.empty() || parted.names_in_comment)) {
    if (TableHead aligned = shape_by(head, table::kBlanks); is_rectangular(aligned)) return aligned;
  }
  if (parted.rows.empty()) {
    return Error{
        "no offsets found: it is no table of numbers, and no log of chronyd, ntpd or linuxptp with "
        "offsets in it"};
  }
  if (given || (separator != ',' && separator != table::kBlanks)) return parted;
  TableHead whole = shape_by(head, table::kOneColumn);
  if (parted.layout.width == 1 && whole.rows.size() >= parted.rows.size()) {
    parted.layout.separator = table::kOneColumn;
    parted.rows = std::move(whole.rows);
    return parted;
  }
  const Result<bool> one = is_one_column(parted, whole, options);
  if (!one.ok()) return one.error();
  return one.value() ? std::move(whole) : std::move(parted);
}

}  // namespace driftlock::cli
