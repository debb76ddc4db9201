// Files with a header that says what their values are: TimeLab's .tim, Stable32's .phd and .frd.
#include "src/command/clock/read/formats.hpp"
#include "src/command/text/cells.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

// DBL 0x00000000 "Sample Interval" 0.1
bool is_timelab_field(const table::Row& words) {
  return words.size() >= 3 &&
         table::is_one_of(words[0], {"STR", "DBL", "S32", "S64", "U32", "BLN"});
}

std::optional<double> number_with_either_mark(std::string_view text) {
  return table::parse_number(text, text.find(',') == std::string_view::npos ? '.' : ',');
}

struct Stable32Header {
  std::size_t lines = 0;
  std::optional<bool> frequency;
  double interval_s = 0.0;
};

Stable32Header stable32_header(table::TextFile& file, std::string_view path) {
  Stable32Header header;
  const std::string name =
      table::lower(path.ends_with(".gz") ? path.substr(0, path.size() - 3) : path);
  if (name.ends_with(".phd") || name.ends_with(".frd")) header.frequency = name.ends_with(".frd");
  std::size_t number = 0;
  for (const std::string& text : file.head()) {
    ++number;
    const std::string line = table::lower(table::trimmed(text));
    const std::size_t colon = line.find(':');
    const std::string_view key = table::trimmed(std::string_view(line).substr(0, colon));
    const std::string_view value = table::trimmed(std::string_view(line).substr(colon + 1));
    if (key == "tau") {
      header.interval_s = number_with_either_mark(value).value_or(0.0);
    } else if (key == "type" && (value.starts_with("phase") || value.starts_with("freq"))) {
      header.frequency = value.starts_with("freq");
    } else if (line != "# header end") {
      continue;
    }
    header.lines = number;
    if (line[0] == '#') break;
  }
  return header;
}

// Time tags are rounded days. If they show that no value is missing, the header's tau is exact.
void even_out_tags(ClockRecord& record) {
  std::vector<Reading>& readings = record.readings;
  const double first_s = readings[0].time_s;
  const double steps = (readings.back().time_s - first_s) / record.interval_s;
  if (!(std::fabs(steps + 1 - static_cast<double>(readings.size())) < 0.9)) return;
  double count = 0.0;
  for (Reading& reading : readings) reading.time_s = first_s + record.interval_s * count++;
}

// Stable32 writes a gap as 0, but at the ends of phase data.
void mark_zeros_as_gaps(ClockRecord& record, bool frequency) {
  const std::size_t ends = frequency ? 0 : 1;
  std::size_t zeros = 0;
  for (std::size_t k = ends; k + ends < record.readings.size(); ++k) {
    if (record.readings[k].value != 0.0) continue;
    record.readings[k].value = kMissing;
    ++zeros;
  }
  if (zeros != 0) record.notes.push_back(counted(zeros, "zero") + " taken as missing");
}

}  // namespace

bool is_timelab(table::TextFile& file) {
  table::Row words;
  return std::any_of(file.head().begin(), file.head().end(), [&](const std::string& line) {
    table::split(line, table::kBlanks, words);
    return is_timelab_field(words) && line.find('"') != std::string::npos;
  });
}

Result<ClockRecords> read_timelab(table::TextFile& file) {
  ClockRecord blank;
  blank.format = "TimeLab file";
  blank.column = "phase";
  blank.unit = Unit{};
  ClockRecords records;
  table::Row words;
  bool in_phase = false;
  for (std::string line; file.next(line);) {
    table::split(line, table::kBlanks, words);
    if (words.empty() || words[0].starts_with(';')) continue;
    const auto number = number_with_either_mark(words.back());
    if (is_timelab_field(words)) {
      const std::string_view key = words[words.size() - 2];
      if (key == "Sample Interval") blank.interval_s = number.value_or(0.0);
      if (key == "Scale Factor" && number && number != 1.0) {
        blank.notes.push_back(
            formatted("its Scale Factor of {:g} is not applied (--scale)", *number));
      }
    } else if (words[0].size() == 3 && words[0][0] >= 'A' && !table::is_missing(words[0])) {
      in_phase = words[0] == "TIC";  // other blocks hold spectra
      if (in_phase) records.emplace_back(blank).name = formatted("channel {}", records.size() + 1);
    } else if (in_phase) {
      if (words.size() != 1 || (!number && !table::is_missing(words[0]))) {
        return Error{formatted("line {} is not a TimeLab phase value", file.line_number())};
      }
      records.back().readings.push_back({.value = number.value_or(kMissing)});
    }
  }
  if (records.empty()) return Error{"a TimeLab file without a TIC block: export its phase data"};
  if (records.size() == 1) records[0].name.clear();
  return records;
}

bool is_stable32(table::TextFile& file, std::string_view path) {
  const Stable32Header header = stable32_header(file, path);
  return header.lines != 0 || header.frequency;
}

Result<ClockRecords> read_stable32(table::TextFile& file, const SeriesOptions& options) {
  const Stable32Header header = stable32_header(file, options.file);
  const bool frequency = header.frequency.value_or(false);
  Result<ClockRecords> records = read_table(file, options, header.lines);
  if (!records.ok()) return records;
  for (ClockRecord& record : *records) {
    record.format = frequency ? "Stable32 frequency file" : "Stable32 phase file";
    if (header.frequency && options.input.empty()) record.unit = find_unit(frequency ? "s/s" : "s");
    record.interval_s = header.interval_s;
    even_out_tags(record);
    if (header.lines != 0) mark_zeros_as_gaps(record, frequency);
  }
  return records;
}

}  // namespace driftlock::cli
