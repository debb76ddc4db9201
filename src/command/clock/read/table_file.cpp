// Reads the rows of a table by its layout.
#include <array>

#include "src/command/clock/read/formats.hpp"
#include "src/command/clock/read/table_layout.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using table::DateOrder;
using table::Row;

// The time of each row. Dates such as 2/3/2026 are read in both orders until one is impossible.
class RowTimes {
 public:
  RowTimes(const TimeColumn& time, const std::string& order)
      : time_(time), calendar_(time.calendar), possible_{order != "mdy", order != "dmy"} {}

  [[nodiscard]] bool add(const Row& cells) {
    return time_.is_date ? add_date(cells) : add_number(cells);
  }
  [[nodiscard]] std::size_t size() const { return seconds_[0].size(); }

  // Replaces each reading's row number by its time.
  [[nodiscard]] Status apply(ClockRecord& record) const {
    std::size_t order = possible_[0] ? 0 : 1;
    record.calendar = calendar_;
    if (by_order_ && possible_[0] && possible_[1] && seconds_[0] != seconds_[1]) {
      const std::array<double, 2> leaps{longest_step(0), longest_step(1)};
      order = leaps[1] < leaps[0] ? 1 : 0;
      if (leaps[order] >= table::kDay_s) {
        return Error{"its dates may be day/month or month/day: give --date-order dmy or mdy"};
      }
      // All on one day: the figures are the same either way, only that day is not known.
      if (leaps[1 - order] < table::kDay_s) record.calendar = table::Calendar::kTimeOfDay;
    }
    for (Reading& reading : record.readings) {
      reading.time_s = seconds_[order][static_cast<std::size_t>(reading.time_s)];
    }
    return done();
  }

 private:
  bool add_number(const Row& cells) {
    const auto number = [&](std::size_t i) {
      std::string_view cell = cell_at(cells, time_.column.index + i);
      (void)take_unit(cell);
      return table::parse_number(cell, time_.column.decimal).value_or(kMissing);
    };
    const double seconds =
        number(0) * time_.unit_s + time_.epoch_s + (time_.cells > 1 ? number(1) : 0.0);
    if (!std::isfinite(seconds)) return false;
    for (std::vector<double>& each : seconds_) each.push_back(seconds);
    return true;
  }

  bool add_date(const Row& cells) {
    const std::string text = cells_at(cells, time_.column.index, time_.cells);
    std::array dates{table::parse_date(text, DateOrder::kDayFirst), std::optional<table::Date>{}};
    dates[1] = dates[0] && !dates[0]->by_order ? dates[0]
                                               : table::parse_date(text, DateOrder::kMonthFirst);
    if (!(possible_[0] && dates[0]) && !(possible_[1] && dates[1])) return false;
    for (std::size_t i = 0; i < dates.size(); ++i) {
      possible_[i] = possible_[i] && dates[i];
      const table::Date date = dates[i] ? *dates[i] : *dates[1 - i];
      seconds_[i].push_back(
          table::seconds_following(date, seconds_[i].empty() ? 0.0 : seconds_[i].back()));
      calendar_ = date.calendar;
      by_order_ = by_order_ || date.by_order;
    }
    return true;
  }

  [[nodiscard]] double longest_step(std::size_t order) const {
    double longest = 0.0;
    for (std::size_t k = 1; k < size(); ++k) {
      longest = std::max(longest, std::fabs(seconds_[order][k] - seconds_[order][k - 1]));
    }
    return longest;
  }

  TimeColumn time_;
  table::Calendar calendar_;
  std::array<bool, 2> possible_;  // day first, month first
  std::array<std::vector<double>, 2> seconds_;
  bool by_order_ = false;
};

// kMissing if the cell says so; nothing if it is no number.
std::optional<double> value_at(const Row& cells, const TableColumn& column) {
  constexpr double kCounterHasNone = 9.91e37;  // SCPI's "not a number"
  std::string_view cell = cell_at(cells, column.index);
  const std::optional<Unit> unit = take_unit(cell);
  const std::optional<double> value = table::parse_number(cell, column.decimal);
  if (value ? *value == kCounterHasNone : table::is_missing(cell)) return kMissing;
  if (!value || !unit) return value;
  if (!column.unit || column.unit->of != unit->of) return std::nullopt;
  return *value * (unit->factor / column.unit->factor);
}

// For tables that are newest first, or sorted by another column.
void sort_by_time(ClockRecord& record) {
  std::vector<Reading>& readings = record.readings;
  std::size_t back = 0;
  std::size_t forth = 0;
  for (std::size_t k = 1; k < readings.size(); ++k) {
    back += readings[k].time_s < readings[k - 1].time_s ? 1 : 0;
    forth += readings[k].time_s > readings[k - 1].time_s ? 1 : 0;
  }
  if (back * 8 <= forth) return;
  if (back > forth) std::reverse(readings.begin(), readings.end());
  std::stable_sort(readings.begin(), readings.end(),
                   [](const Reading& a, const Reading& b) { return a.time_s < b.time_s; });
  record.notes.emplace_back("rows sorted by time");
}

class TableReader {
 public:
  TableReader(TableLayout layout, const SeriesOptions& options) : layout_(std::move(layout)) {
    if (layout_.time) times_.emplace(*layout_.time, options.date_order);
  }

  // Text after the last row is a footer, and the header may repeat. Any other text is an error.
  [[nodiscard]] Status add(std::string_view line, std::size_t number) {
    layout_.split(line, cells_);
    if (cells_.empty() ||
        (times_ && std::all_of(cells_.begin(), cells_.end(), table::is_missing))) {
      empty_lines_ += line.find('#') == std::string_view::npos ? 1 : 0;
      return done();
    }
    if (std::equal(cells_.begin(), cells_.end(), layout_.names.begin(), layout_.names.end()))
      return done();
    const std::string fault = add_row();
    if (fault.empty()) {
      empty_between_ = empty_lines_;
      return footer_lines_ == 0 ? done() : footer_;
    }
    if (footer_lines_++ == 0) footer_ = Error{formatted("line {}: {}", number, fault)};
    return footer_lines_ <= kFooterLinesMax ? done() : footer_;
  }

  [[nodiscard]] Result<ClockRecords> finish() {
    if (records_.empty() && footer_lines_ != 0) return footer_;
    for (ClockRecord& record : records_) {
      if (times_) {
        if (Status timed = times_->apply(record); !timed.ok()) return timed.error();
        record.notes.push_back(joined(
            {"times from", layout_.describe(layout_.time->column.index), layout_.time->meaning},
            " "));
        sort_by_time(record);
      } else if (empty_between_ != 0) {
        record.notes.push_back(counted(empty_between_, "empty line") +
                               " skipped (NaN marks a gap)");
      }
      if (const auto rows = std::ranges::count_if(record.readings, &Reading::unreferenced))
        record.notes.push_back(counted(rows, "unsynchronized row") + " left out");
      if (layout_.unused_delay && !layout_.delay) {
        record.notes.push_back(
            layout_.describe(*layout_.unused_delay) +
            " left out: a path delay needs a unit in its name, and one column of offsets");
      }
      if (short_rows_ != 0)
        record.notes.push_back(counted(short_rows_, "short row") + " taken as missing");
      if (footer_lines_ != 0) {
        record.notes.push_back(counted(footer_lines_, "line") + " at the end left out, from " +
                               footer_.message);
      }
    }
    return std::move(records_);
  }

 private:
  static constexpr std::size_t kFooterLinesMax = 8;

  // Returns what is wrong with it, or nothing.
  std::string add_row() {
    const bool blanks = layout_.separator == table::kBlanks;
    // Between blanks nothing tells which cell is the missing one.
    const bool is_short = blanks && cells_.size() < layout_.width && layout_.values[0].index != 0;
    if (!blanks && is_value(cell_at(cells_, layout_.width))) {
      return formatted("{} cells, where the other rows have {} (--separator)", cells_.size(),
                       layout_.width);
    }
    for (const TableColumn& column : layout_.values) {
      if (is_short || value_at(cells_, column)) continue;
      return "\"" + std::string(cell_at(cells_, column.index)) + "\" in " +
             layout_.describe(column.index) +
             " is no number (--column, --decimal; NaN marks a gap, # a comment)";
    }
    if (times_ && !times_->add(cells_)) {
      return "\"" + cells_at(cells_, layout_.time->column.index, layout_.time->cells) +
             "\" is no time (--time-column, --date-order)";
    }
    const std::size_t first = records_of(layout_.clock ? cell_at(cells_, *layout_.clock) : "");
    if (records_.size() > kClocksMax) return "more than 256 clocks";
    short_rows_ += is_short ? 1 : 0;
    Reading reading;
    for (const auto& [column, value] : layout_.unreferenced) {
      if (!is_short && table::lower(cell_at(cells_, column)) == value) reading.unreferenced = true;
    }
    if (times_) reading.time_s = static_cast<double>(times_->size() - 1);
    if (layout_.delay) {
      reading.delay_ns =
          value_at(cells_, *layout_.delay).value_or(kMissing) * layout_.delay->unit->factor;
    }
    for (std::size_t i = 0; i < layout_.values.size(); ++i) {
      if (!is_short && !reading.unreferenced) reading.value = *value_at(cells_, layout_.values[i]);
      records_[first + i].readings.push_back(reading);
    }
    return "";
  }

  // Where the records of that clock begin, one for each column of values.
  std::size_t records_of(std::string_view clock) {
    const std::size_t place = std::find(clocks_.begin(), clocks_.end(), clock) - clocks_.begin();
    if (place < clocks_.size()) return place * layout_.values.size();
    clocks_.emplace_back(clock);
    for (const TableColumn& column : layout_.values) {
      ClockRecord& record = records_.emplace_back();
      record.name = joined(
          {clocks_.back(), layout_.values.size() > 1 ? layout_.names[column.index] : ""}, " ");
      record.format = layout_.width == 1 ? "list of values" : "table";
      if (column.decimal == ',') record.format += " with decimal commas";
      record.column = layout_.describe(column.index);
      record.unit = column.unit;
      if (column.twofold)
        record.notes.push_back(
            formatted("\"{}\" is taken as the decimal mark (--decimal)", column.decimal));
    }
    return place * layout_.values.size();
  }

  TableLayout layout_;
  std::optional<RowTimes> times_;
  Row cells_;
  std::vector<std::string> clocks_;
  ClockRecords records_;
  std::size_t short_rows_ = 0;
  std::size_t empty_lines_ = 0;
  std::size_t empty_between_ = 0;  // of these, with a row behind them
  std::size_t footer_lines_ = 0;
  Error footer_;  // what is wrong with the first of them
};

}  // namespace

Result<ClockRecords> read_table(table::TextFile& file, const SeriesOptions& options,
                                std::size_t header_lines) {
  Result<TableLayout> layout = find_layout(std::span(file.head()).subspan(header_lines), options);
  if (!layout.ok()) return layout.error();
  header_lines += layout->first_row;
  TableReader reader(*layout, options);
  for (std::string line; file.next_row(line, layout->separator);) {
    if (file.line_number() <= header_lines) continue;
    if (Status added = reader.add(line, file.line_number()); !added.ok()) return added.error();
  }
  return reader.finish();
}

}  // namespace driftlock::cli
