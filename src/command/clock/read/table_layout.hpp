// TableLayout: how a table is written and which of its columns are a clock's, found from its first
// lines and the options. Pure. Invariant: if the first lines are ambiguous, the result is an Error
// that names the option which decides.
#pragma once

#include "src/command/clock/read/clock_record.hpp"
#include "src/command/text/cells.hpp"

namespace driftlock::cli {

struct TableColumn {
  std::size_t index = 0;
  std::optional<Unit> unit;
  char decimal = '.';
  bool twofold = false;  // its own cells do not show that
};

struct TimeColumn {
  TableColumn column;
  std::size_t cells = 1;  // a date may span several cells; a day number is followed by its seconds
  bool is_date = false;
  // For numeric times: seconds = value * unit_s + epoch_s.
  double unit_s = 1.0;
  double epoch_s = 0.0;
  table::Calendar calendar = table::Calendar::kNone;
  const char* meaning = "";
};

struct TableLayout {
  char separator = table::kBlanks;
  std::size_t first_row = 0;  // among the lines
  std::size_t width = 0;      // cells of a usual row
  std::vector<std::string> names;
  std::vector<TableColumn> values;
  std::optional<TimeColumn> time;
  std::optional<TableColumn> delay;
  std::optional<std::size_t> unused_delay;  // its unit or its clock is not known
  std::optional<std::size_t> clock;         // the column that names each row's clock
  // Columns that tell of the reference, each with a value that means "not synchronized".
  std::vector<std::pair<std::size_t, std::string>> unreferenced;

  // Splits a line into cells, ignoring its comment.
  void split(std::string_view line, table::Row& cells) const;
  // "column 2 (offset_ns)"
  [[nodiscard]] std::string describe(std::size_t column) const;
};

[[nodiscard]] Result<TableLayout> find_layout(std::span<const std::string> head,
                                              const SeriesOptions& options);

[[nodiscard]] inline std::string_view cell_at(const table::Row& cells, std::size_t index) {
  return index < cells.size() ? cells[index] : "";
}
[[nodiscard]] std::string cells_at(const table::Row& cells, std::size_t first, std::size_t count);
// Takes a unit off the end of "12.5 us".
[[nodiscard]] std::optional<Unit> take_unit(std::string_view& cell);

// The two halves of find_layout(), in table_shape.cpp and table_columns.cpp.
struct TableHead {
  TableLayout layout;  // separator, rows and names
  std::vector<table::Row> rows;
  bool names_in_comment = false;
};
[[nodiscard]] Result<TableHead> find_shape(std::span<const std::string> head,
                                           const SeriesOptions& options);
[[nodiscard]] bool is_value(std::string_view cell);
[[nodiscard]] bool is_date(std::string_view cell);
// The usual step of a column that rises or falls as times and counters do; 0 if it does not.
[[nodiscard]] double steady_step(const TableHead& head, const TableColumn& column);

}  // namespace driftlock::cli
