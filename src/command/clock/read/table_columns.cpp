// Finds which columns of a table hold the time, the offsets, the path delay and the clock's name.
#include <cctype>

#include "src/command/clock/read/table_layout.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using table::Row;
using Words = std::initializer_list<std::string_view>;

// "masterOffset [ns]" is master, offset, ns.
std::vector<std::string> words_of(const TableHead& head, std::size_t column) {
  std::vector<std::string> words(1);
  if (column >= head.layout.names.size()) return words;
  unsigned char before = ' ';
  for (const unsigned char letter : head.layout.names[column]) {
    const bool in_word =
        std::isalpha(letter) || letter >= 0x80 || (letter == '/' && find_unit(words.back()));
    const bool hump = std::isupper(letter) && std::islower(before) && words.back().size() > 1;
    if (std::isdigit(letter) && words.back() == "s") words.back().clear();  // "S0" is no unit
    if (!in_word || hump) words.emplace_back();
    if (in_word) words.back() += static_cast<char>(std::tolower(letter));
    before = letter;
  }
  return words;
}

bool is_called(const TableHead& head, std::size_t column, Words wanted) {
  const auto words = words_of(head, column);
  return std::any_of(words.begin(), words.end(),
                     [&](const std::string& word) { return table::is_one_of(word, wanted); });
}

bool is_called_offset(const TableHead& head, std::size_t column) {
  return is_called(head, column,
                   {"offset", "offsets", "phase", "te", "tie", "error", "err", "diff"});
}

bool is_called_delay(const TableHead& head, std::size_t column) {
  return is_called(head, column,
                   {"delay", "delays", "pathdelay", "meanpathdelay", "peerdelay", "mpd"});
}

bool holds_values(const TableHead& head, std::size_t column) {
  int votes = 0;
  for (const Row& row : head.rows) {
    if (!table::is_missing(cell_at(row, column))) votes += is_value(row[column]) ? 1 : -1;
  }
  return votes > 0;
}

// A named column of 0 and 1 alone, or of durations, is an offset only if its name says so.
bool is_no_offset(const TableHead& head, std::size_t column) {
  if (head.layout.names.empty() || head.names_in_comment || is_called_offset(head, column))
    return false;
  return is_called(head, column, {"rtt", "latency", "duration", "jitter", "temperature"}) ||
         std::ranges::all_of(head.rows, [&](const Row& row) {
           return table::is_one_of(cell_at(row, column), {"0", "1", ""});
         });
}

// The column's own cells decide its decimal mark, else those of the whole table.
Result<TableColumn> column_at(const TableHead& head, std::size_t index,
                              const SeriesOptions& options) {
  TableColumn column{index, std::nullopt, options.decimal == "comma" ? ',' : '.'};
  for (const std::string& word : words_of(head, index)) {
    if (const auto unit = find_unit(word)) column.unit = unit;
  }
  Row own;
  Row all;
  for (const Row& row : head.rows) {
    const auto unit = take_unit(own.emplace_back(cell_at(row, index)));
    if (!column.unit) column.unit = unit;
    all.insert(all.end(), row.begin(), row.end());
  }
  if (!options.decimal.empty()) return column;
  all.insert(all.end(), own.begin(), own.end());
  Result<char> mark = table::find_decimal_mark(own, ';');
  const bool whole = std::all_of(own.begin(), own.end(), [](std::string_view cell) {
    return cell.find_first_of(".,") == std::string_view::npos;
  });
  // A value such as 987 among 1.012 and 1.234 suggests a thousands mark, whatever the separator.
  const bool hundreds = std::any_of(own.begin(), own.end(), [](std::string_view cell) {
    return cell.size() >= 3 && cell.find_first_of(".,") == std::string_view::npos &&
           table::is_number(cell);
  });
  column.twofold = !mark.ok();
  if (!mark.ok() || whole)
    mark = table::find_decimal_mark(all, hundreds ? ';' : head.layout.separator);
  if (!mark.ok() && !whole)
    return Error{mark.error().message + ": give --decimal point or --decimal comma"};
  if (mark.ok()) column.decimal = *mark;
  return column;
}

std::string list_columns(const TableLayout& layout, const std::vector<std::size_t>& columns) {
  std::vector<std::string> names;
  names.reserve(columns.size());
  for (const std::size_t column : columns) names.push_back(layout.describe(column));
  return joined(names, ", ");
}

Result<std::size_t> named_column(const TableLayout& layout, const std::string& given) {
  for (std::size_t i = 0; i < layout.width; ++i) {
    const bool named =
        i < layout.names.size() && table::lower(layout.names[i]) == table::lower(given);
    if (named || given == std::to_string(i + 1)) return i;
  }
  return Error{
      joined({"there is no column " + given + " among its " + counted(layout.width, "column"),
              joined(layout.names, ", ")},
             ": ")};
}

std::optional<TimeColumn> dates_at(const TableHead& head, std::size_t column) {
  const Row& row = head.rows[head.rows.size() / 2];
  for (std::size_t cells = 5; cells > 0; --cells) {
    // A number behind a time is a value, though -0100 could be a zone.
    if (column + cells > row.size() || row[column + cells - 1].find_first_of("+-") == 0) continue;
    if (row[column].empty() || row[column + cells - 1].empty()) continue;
    if (is_date(cells_at(row, column, cells))) return TimeColumn{{column, {}}, cells, true};
  }
  return std::nullopt;
}

// Day numbers and counts since 1970 are known by their size.
std::optional<TimeColumn> calendar_time(const TableHead& head, const TableColumn& column) {
  constexpr auto kFull = table::Calendar::kFull;
  constexpr double kSheetEpoch_mjd = 15'018.0;
  const auto number = [&](const Row& row) {
    return table::parse_number(cell_at(row, column.index), column.decimal).value_or(kMissing);
  };
  const double first = number(head.rows.front());
  const double pace =
      std::fabs(number(head.rows.back()) - first) / static_cast<double>(head.rows.size());
  for (const double unit_s : {1.0, 1e-3, 1e-6, 1e-9}) {
    const bool fits = !column.unit || std::fabs(column.unit->factor * 1e-9 / unit_s - 1.0) < 0.5;
    if (fits && first * unit_s > 9e8 && first * unit_s < 4e9 && pace * unit_s > 1e-4) {
      return TimeColumn{column, 1, false, unit_s, 0.0, kFull, "as Unix time"};
    }
  }
  const bool mjd = is_called(head, column.index, {"mjd"});
  const bool in_days = pace < 0.05 || is_called(head, column.index, {"date", "datetime", "day"});
  if (!mjd && (column.unit || !(first > 36'000 && first < 80'000 && in_days))) return std::nullopt;
  TimeColumn days{column, 1, false, table::kDay_s, table::seconds_of_mjd(0), kFull, "as MJD"};
  const bool whole = std::all_of(head.rows.begin(), head.rows.end(), [&](const Row& row) {
    return number(row) == std::floor(number(row));
  });
  if (whole && pace < 0.5) {
    if (steady_step(head, {column.index + 1, {}, column.decimal}) == 0.0) return std::nullopt;
    days.cells = 2;
    days.meaning = "as MJD, with the seconds behind it";
  } else if (!mjd && first < 50'000) {
    days.epoch_s = table::seconds_of_mjd(kSheetEpoch_mjd);
    days.meaning = "as a spreadsheet's days";
  }
  return days;
}

// `certain`: the user says that it is the time.
std::optional<TimeColumn> numeric_time(const TableHead& head, const TableColumn& column,
                                       const SeriesOptions& options, bool certain) {
  if (auto time = calendar_time(head, column)) return time;
  TimeColumn time{column};
  const double step = steady_step(head, column);
  if (column.unit) {
    time.unit_s = column.unit->factor * 1e-9;
  } else if (is_called(head, column.index, {"min", "minutes"})) {
    time.unit_s = 60.0;
  } else if (is_called(head, column.index, {"h", "hours"})) {
    time.unit_s = 3600.0;
  } else if (is_called(head, column.index, {"days"})) {
    time.unit_s = table::kDay_s;
  } else if (options.interval_s > 0.0 && step > 0.0) {
    time.unit_s = options.interval_s / step;
    time.meaning = "in steps of --tau";
  } else {
    time.meaning = "assumed to be seconds (--tau)";
  }
  return certain || step >= 1e-3 ? std::optional(time) : std::nullopt;
}

Status find_time(TableHead& head, const SeriesOptions& options, std::optional<std::size_t> value) {
  TableLayout& layout = head.layout;
  if (options.time_column == "none" || layout.width < 2) return done();
  std::optional<std::size_t> index;
  if (!options.time_column.empty()) {
    const Result<std::size_t> named = named_column(layout, options.time_column);
    if (!named.ok()) return named.error();
    index = named.value();
  }
  for (std::size_t i = 0; i < layout.width && !layout.time; ++i) {
    if (index.value_or(i) == i) layout.time = dates_at(head, i);
  }
  if (layout.time) return done();
  for (std::size_t i = 0; i < layout.width && !index; ++i) {
    if (i == value || is_called_offset(head, i) || is_called_delay(head, i) ||
        is_called(head, i, {"interval", "trip"}))
      continue;
    if (is_called(
            head, i,
            {"time", "timestamp", "date", "datetime", "mjd", "epoch", "elapsed", "uptime", "unix"}))
      index = i;
  }
  if (!index && (value == 0U || is_called_offset(head, 0))) return done();
  const Result<TableColumn> column = column_at(head, index.value_or(0), options);
  if (!column.ok()) return column.error();
  layout.time = numeric_time(head, column.value(), options, index.has_value());
  return done();
}

// Finds the value columns by name, else by unit, else takes the only candidate.
Result<std::vector<std::size_t>> find_values(const TableHead& head) {
  const TableLayout& layout = head.layout;
  std::vector<std::size_t> numeric;
  std::vector<std::size_t> offsets;
  std::vector<std::size_t> with_unit;
  std::vector<std::size_t> others;
  for (std::size_t i = 0; i < layout.width; ++i) {
    if ((layout.time && i - layout.time->column.index < layout.time->cells) ||
        !holds_values(head, i))
      continue;
    if (is_no_offset(head, i)) {
      others.push_back(i);
      continue;
    }
    numeric.push_back(i);
    if (is_called_delay(head, i)) continue;
    if (is_called(head, i,
                  {"rms", "sd", "std", "stddev", "max", "min", "bound", "rtt", "jitter", "time"}) &&
        !(is_called(head, i, {"time"}) && is_called_offset(head, i))) {
      continue;
    }
    if (is_called_offset(head, i) && !is_called(head, i, {"freq", "frequency", "ppb", "ppm"}))
      offsets.push_back(i);
    if (is_called(head, i, {"s", "ms", "us", "µs", "ns", "ps", "ppb", "ppm", "hz"}))
      with_unit.push_back(i);
  }
  if (!offsets.empty()) return offsets;
  if (with_unit.size() == 1) return with_unit;
  for (std::size_t i = 0; i < layout.width; ++i) {
    if (!is_called_offset(head, i) || holds_values(head, i)) continue;
    return Error{layout.describe(i) + " holds no numbers but \"" +
                 std::string(cell_at(head.rows[0], i)) + "\": give --column"};
  }
  if (numeric.size() == 1) return numeric;
  if (numeric.empty() && !others.empty()) {
    return Error{"no column is a clock's offset: logic levels or other quantities are in " +
                 list_columns(layout, others) + " (--column overrules)"};
  }
  if (numeric.empty()) return Error{"it has times but no values: give --column, or --separator"};
  return Error{"the offset may be in " + list_columns(layout, numeric) + ": give --column"};
}

// A column names clocks if its header says so, or if its words alternate from row to row.
bool names_clocks(const TableHead& head, std::size_t column) {
  if (is_called(head, column,
                {"server", "source", "host", "hostname", "peer", "port", "interface", "node",
                 "instance", "device", "channel", "address", "remote"})) {
    return !holds_values(head, column) || words_of(head, column).size() == 1;
  }
  if (holds_values(head, column)) return false;
  for (std::size_t period = 2; period <= 8 && 4 * period < head.rows.size(); ++period) {
    bool turns = true;
    for (std::size_t k = period; turns && k < head.rows.size(); ++k) {
      const std::string_view name = cell_at(head.rows[k], column);
      turns = !name.empty() && name == cell_at(head.rows[k - period], column) &&
              name != cell_at(head.rows[k - 1], column);
    }
    if (turns) return true;
  }
  return false;
}

void find_reference_state(TableHead& head, std::size_t column) {
  const auto add = [&](Words names, Words values) {
    if (!is_called(head, column, names)) return;
    for (const std::string_view value : values)
      head.layout.unreferenced.emplace_back(column, value);
  };
  add({"stratum", "st"}, {"16"});
  add({"reach", "synchronized", "synced"}, {"0", "false", "no"});
  add({"refid"}, {".init.", "init", ".step.", ".locl.", "00000000", "7f7f0101"});
  add({"state", "status", "leap"}, {"listening", "faulty", "unsynchronized", "not synchronised"});
}

// A path delay that states no unit has that of the offset.
void find_delay(TableHead& head, std::size_t index, const SeriesOptions& options) {
  TableLayout& layout = head.layout;
  if (std::ranges::count(layout.values, index, &TableColumn::index) != 0) return;
  Result<TableColumn> column = column_at(head, index, options);
  if (column.ok() && !column->unit && options.scale == 1.0)
    column->unit = options.unit.empty() ? layout.values[0].unit : find_unit(options.unit);
  if (column.ok() && column->unit && column->unit->of == Unit::Of::kPhase &&
      layout.values.size() == 1) {
    layout.delay = column.value();
  } else {
    layout.unused_delay = index;
  }
}

void find_others(TableHead& head, const SeriesOptions& options) {
  TableLayout& layout = head.layout;
  for (std::size_t i = 0; i < layout.width; ++i) {
    if (i == layout.values[0].index ||
        (layout.time && i - layout.time->column.index < layout.time->cells))
      continue;
    find_reference_state(head, i);
    if (!layout.clock && names_clocks(head, i)) layout.clock = i;
    if (!layout.delay && is_called_delay(head, i) && holds_values(head, i))
      find_delay(head, i, options);
  }
}

}  // namespace

Result<TableLayout> find_layout(std::span<const std::string> lines, const SeriesOptions& options) {
  Result<TableHead> head = find_shape(lines, options);
  if (!head.ok()) return head.error();
  TableLayout& layout = head->layout;
  std::optional<std::size_t> given;
  if (!options.column.empty()) {
    const Result<std::size_t> named = named_column(layout, options.column);
    if (!named.ok()) return named.error();
    given = named.value();
  }
  if (Status time = find_time(*head, options, given); !time.ok()) return time.error();
  const auto values = given ? std::vector{*given} : find_values(*head);
  if (!values.ok()) return values.error();
  const bool unit_given = !options.unit.empty() || !options.input.empty() || options.scale != 1.0;
  for (const std::size_t index : values.value()) {
    Result<TableColumn> column = column_at(*head, index, options);
    if (!column.ok()) return column.error();
    if (head->names_in_comment && unit_given) column->unit.reset();  // a comment is only a hint
    if (!column->unit && !unit_given && !layout.names.empty() && !head->names_in_comment) {
      return Error{layout.describe(index) +
                   " does not state its unit: give --unit (s, ms, us, ns, ps, s/s, ppm, ppb, Hz)"};
    }
    layout.values.push_back(*column);
  }
  find_others(*head, options);
  return std::move(layout);
}

}  // namespace driftlock::cli
