#include "src/command/clock/series.hpp"

#include "src/clock/recording.hpp"
#include "src/command/clock/read/formats.hpp"
#include "src/command/clock/read/table_layout.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

std::string name_of(const std::string& path) {
  return path == "-" ? "standard input" : path;
}

bool is_recording(const table::TextFile& file) {
  return file.begins_with(kRecordingMagic.substr(0, kRecordingMagic.size() - 1));
}

// A table with named columns is read as one, even if a column quotes the lines of a log.
bool is_named_table(table::TextFile& file, const SeriesOptions& options) {
  const Result<TableLayout> layout = find_layout(file.head(), options);
  return layout.ok() && layout->separator != table::kBlanks && layout->names.size() > 1 &&
         layout->values[0].unit;
}

// A query's output repeats the last measurement, so samples of it have false deviations.
Status refuse_query_output(table::TextFile& file) {
  for (const std::string& line : file.head()) {
    const auto has = [&](const char* words) { return line.find(words) != std::string::npos; };
    if (has("Name/IP ") || (has(" of NTP time") && has("System time"))) {
      return Error{
          "this is the output of chronyc, which does not list each measurement: give chronyd's "
          "tracking.log or statistics.log (`log tracking statistics` in chrony.conf)"};
    }
    if (has(" st t when poll reach ")) {
      return Error{
          "this is the output of ntpq, which does not list each measurement: give ntpd's loopstats "
          "or peerstats (`statistics loopstats peerstats` in ntp.conf)"};
    }
  }
  return done();
}

// The one of that name, else all that have it in theirs.
Status choose(ClockRecords& records, const std::string& wanted) {
  if (wanted.empty()) return done();
  std::vector<std::string> names;
  for (const ClockRecord& record : records) names.push_back(record.name);
  const bool exact = std::find(names.begin(), names.end(), wanted) != names.end();
  std::erase_if(records, [&](const ClockRecord& record) {
    return exact ? record.name != wanted : record.name.find(wanted) == std::string::npos;
  });
  if (!records.empty()) return done();
  return Error{joined({"it has no clock called " + wanted, joined(names, ", ")}, "; there are ")};
}

// A server that answered three times does not keep the others from being read.
Result<ClockRecords> finished(ClockRecords& records, const SeriesOptions& options) {
  if (Status chosen = choose(records, options.record); !chosen.ok()) return chosen.error();
  if (records.size() > kClocksMax) return Error{"more than 256 clocks: choose with --record"};
  ClockRecords good;
  std::vector<std::string> faults;
  for (ClockRecord& record : records) {
    record.file = name_of(options.file);
    if (const Status status = finish_record(record, options); status.ok()) {
      good.push_back(std::move(record));
    } else {
      faults.push_back(joined({record.name, status.error().message}, ": "));
    }
  }
  if (good.empty()) return Error{faults.empty() ? "fewer than 8 values" : joined(faults, "; ")};
  if (!faults.empty()) good[0].notes.push_back("left out: " + joined(faults, ", "));
  return good;
}

}  // namespace

Result<ClockFile> ClockFile::open(const SeriesOptions& options) {
  Result<table::TextFile> text = table::TextFile::open(options.file);
  if (!text.ok()) return Error{name_of(options.file) + ": " + text.error().message};
  ClockFile file(options, "");
  if (!is_recording(*text)) {
    file.text_.emplace(std::move(*text));
    return file;
  }
  Result<table::TextFile> older = table::TextFile::open(options.file + ".1");
  if (older.ok() && is_recording(*older)) older->append_bytes(file.recording_);
  text->append_bytes(file.recording_);
  if (!text->status().ok())
    return Error{name_of(options.file) + ": " + text->status().error().message};
  return file;
}

Result<ClockRecords> ClockFile::read_text() {
  table::TextFile& file = *text_;
  if (file.head().empty()) return Error{"is empty"};
  if (options_.input == "samples" || is_samples(file)) return read_samples(file);
  if (!options_.separator.empty()) return read_table(file, options_);
  if (is_daemon_log(file))
    return is_named_table(file, options_) ? read_table(file, options_)
                                          : read_daemon_log(file, options_);
  if (const Status query = refuse_query_output(file); !query.ok()) return query.error();
  if (is_timelab(file)) return read_timelab(file);
  if (is_stable32(file, options_.file)) return read_stable32(file, options_);
  Result<ClockRecords> table = read_table(file, options_);
  if (table.ok()) {
    for (ClockRecord& record : *table) record.from_table = true;
    return table;
  }
  // In a machine's whole log the daemon's first line may come late.
  Result<ClockRecords> log = read_daemon_log(file, options_);
  return log.ok() && !log->empty() ? std::move(log) : std::move(table);
}

Result<ClockRecords> ClockFile::read() {
  Result<ClockRecords> records = text_ ? read_text() : read_recording(recording_);
  if (text_ && !text_->status().ok()) records = text_->status().error();
  if (records.ok()) records = finished(*records, options_);
  if (records.ok()) return records;
  return Error{name_of(options_.file) + ": " + records.error().message};
}

Result<ClockRecords> read_clock_records(const SeriesOptions& options) {
  Result<ClockFile> file = ClockFile::open(options);
  return file.ok() ? file->read() : file.error();
}

Status keep_phase_records(ClockRecords& records) {
  const std::string file = records[0].file;
  const std::size_t summaries = std::erase_if(records, [](const ClockRecord& record) {
    return record.holds == ClockRecord::Holds::kMagnitudes;
  });
  if (records.empty()) {
    return Error{file +
                 ": these are summaries (rms and max), not offsets: `driftlock clock report` "
                 "shows them; ptp4l logs offsets where summary_interval is no more than "
                 "logSyncInterval, phc2sys without -u"};
  }
  if (summaries != 0)
    records[0].notes.push_back(counted(summaries, "clock") + " with summaries alone left out");
  return done();
}

}  // namespace driftlock::cli
