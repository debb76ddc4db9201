// Sorts the lines of a log into one record for each clock.
#include <map>

#include "src/command/clock/read/formats.hpp"
#include "src/command/clock/read/log_line.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using LogKind = LogLine::Kind;

// What one process has written of one clock.
class LoggedClock {
 public:
  LoggedClock(const LogLine& line, std::size_t number)
      : process_(line.process), first_line_(number) {
    record_.name = line.clock;
    record_.format = line.format;
    record_.is_of_source = line.is_of_source;
    record_.unit = find_unit(line.unit);
  }

  void add(const LogLine& line, std::size_t number) {
    last_line_ = number;
    if (!line.selected.empty()) record_.selected.insert(line.selected);
    record_.ends_unreferenced = record_.ends_unreferenced || line.unreferenced;
    const bool resumes = std::exchange(interrupted_, line.kind == LogKind::kState);
    if (line.kind == LogKind::kState) return record_.add_event(ClockEvent::Kind::kState, line.text);
    if (!line.text.empty() && line.text != reference_) {
      reference_ = line.text;
      record_.add_event(ClockEvent::Kind::kReference, "follows " + reference_);
    }
    if (line.kind == LogKind::kReference) return;
    add_reading(line);
    // chronyd's "Max. error" covers the time before the line, so the first one describes an
    // unsynchronized clock.
    Reading& reading = record_.readings.back();
    reading.unreferenced = std::exchange(record_.ends_unreferenced, false) || reading.unreferenced;
    if (resumes && !line.text.empty()) reading.bound_ns = kMissing;
  }

  // For a line that is about all clocks of a program. It comes every second, so only the first of a
  // run is an event.
  void add_if_meant(const LogLine& line) {
    if (!record_.name.starts_with(line.clock) || line.process != process_) return;
    if (!record_.ends_unreferenced) add(line, last_line_);
  }

  [[nodiscard]] bool has_name_of(const LoggedClock& other) const {
    return record_.name == other.record_.name && record_.format == other.record_.format;
  }
  [[nodiscard]] bool ended_before(const LoggedClock& other) const {
    return last_line_ < other.first_line_;
  }
  void name_by_process() { by_process_ = true; }

  // The same daemon, started again.
  void append(const LoggedClock& next) {
    record_.add_event(ClockEvent::Kind::kState, "restarted as process " + next.process_);
    for (const ClockEvent& event : next.record_.events) {
      record_.events.emplace_back(event).reading += sorts_.size();
    }
    const auto& more = next.record_.readings;
    record_.readings.insert(record_.readings.end(), more.begin(), more.end());
    if (!more.empty() && std::exchange(record_.ends_unreferenced, false))
      record_.readings[sorts_.size()].unreferenced = true;
    record_.ends_unreferenced = record_.ends_unreferenced || next.record_.ends_unreferenced;
    sorts_.insert(sorts_.end(), next.sorts_.begin(), next.sorts_.end());
    record_.calendar = std::max(record_.calendar, next.record_.calendar);
    if (record_.column.empty()) record_.column = next.record_.column;
    last_line_ = next.last_line_;
  }

  // Offsets of a locked servo are what a clock is judged by; failing those, summaries; failing
  // those, the offsets of a servo that only measures.
  [[nodiscard]] ClockRecord take() {
    const auto count = [&](Sort sort) -> std::size_t {
      return std::count(sorts_.begin(), sorts_.end(), sort);
    };
    Sort kept = count(kLocked) >= count(kSummary) ? kLocked : kSummary;
    if (count(kept) < kReadingsMin && count(kUnlocked) > count(kept)) kept = kUnlocked;
    bool begun = false;
    for (std::size_t k = 0; k < sorts_.size(); ++k) {
      begun = begun || sorts_[k] == kept;
      if (sorts_[k] == kept) continue;
      const double size_ns = std::fabs(std::exchange(record_.readings[k].value, kMissing));
      if (begun && sorts_[k] == kUnlocked)
        record_.unlocked_ns = std::fmax(record_.unlocked_ns, size_ns);
    }
    constexpr const char* kNames[] = {"single offset", "unlocked offset", "summary line"};
    for (const Sort sort : {kLocked, kUnlocked, kSummary}) {
      if (sort == kept || count(sort) == 0) continue;
      record_.notes.push_back(counted(count(sort), kNames[sort]) + " left out");
    }
    if (kept == kUnlocked) record_.notes.emplace_back("the servo is not locked");
    if (kept == kSummary) {
      record_.holds = ClockRecord::Holds::kMagnitudes;
      record_.column = "max of each summary";
    }
    if (by_process_) record_.name += " [" + process_ + "]";
    return std::move(record_);
  }

 private:
  enum Sort : std::uint8_t { kLocked, kUnlocked, kSummary };

  // The uptime is finer than a prefix's date, and not stepped: the date only anchors it, anew if
  // the two have parted, as after a reboot.
  double time_of(const LogLine& line) {
    constexpr double kParted_s = 2 * 3600.0;
    if (!line.date) return line.uptime_s + anchor_s_;
    date_s_ = table::seconds_following(*line.date, date_s_);
    record_.calendar = line.date->calendar;
    if (std::isnan(line.uptime_s)) return date_s_;
    if (!(line.uptime_s >= uptime_s_) ||
        std::fabs(line.uptime_s + anchor_s_ - date_s_) > kParted_s) {
      anchor_s_ = date_s_ - line.uptime_s;
    }
    uptime_s_ = line.uptime_s;
    return line.uptime_s + anchor_s_;
  }

  void add_reading(const LogLine& line) {
    // Under systemd, `ptp4l -m` says everything twice: to syslog and to its output.
    if (line.uptime_s == uptime_s_ && line.reading.value == record_.readings.back().value) return;
    if (line.servo == LogLine::Servo::kStepped) {
      record_.add_event(ClockEvent::Kind::kStep,
                        "servo state s1 (step) at an offset of " + time_text(line.reading.value));
    }
    if (line.kind == LogKind::kOffset) record_.column = line.column;
    record_.readings.emplace_back(line.reading).time_s = time_of(line);
    uptime_s_ = line.uptime_s;
    const Sort single = line.servo == LogLine::Servo::kLocked ? kLocked : kUnlocked;
    sorts_.push_back(line.kind == LogKind::kSummary ? kSummary : single);
  }

  ClockRecord record_;
  std::vector<Sort> sorts_;  // of each reading
  std::string process_;
  bool interrupted_ = true;
  bool by_process_ = false;
  std::size_t first_line_;
  std::size_t last_line_ = 0;
  std::string reference_;
  double date_s_ = 0.0;
  double uptime_s_ = kMissing;
  double anchor_s_ = 0.0;
};

// Processes of one name are one clock if they ran in sequence, and several if they overlapped.
ClockRecords records_of(std::vector<LoggedClock>& processes) {
  std::vector<LoggedClock*> clocks;
  for (LoggedClock& process : processes) {
    std::vector<LoggedClock*> namesakes;
    for (LoggedClock* clock : clocks) {
      if (clock->has_name_of(process)) namesakes.push_back(clock);
    }
    if (namesakes.size() == 1 && namesakes[0]->ended_before(process)) {
      namesakes[0]->append(process);
      continue;
    }
    for (LoggedClock* clock : namesakes) clock->name_by_process();
    if (!namesakes.empty()) process.name_by_process();
    clocks.push_back(&process);
  }
  ClockRecords records;
  for (LoggedClock* clock : clocks) {
    if (ClockRecord record = clock->take(); !record.readings.empty() || record.ends_unreferenced)
      records.push_back(std::move(record));
  }
  return records;
}

Status choose_field(LogLine& line, const table::Row& fields, const SeriesOptions& options) {
  const double number = table::parse_number(options.column).value_or(0.0);
  if (number == static_cast<double>(line.field + 1) || options.column == line.column) return done();
  const bool there = number >= 1.0 && number <= static_cast<double>(fields.size());
  const auto value =
      there ? table::parse_number(fields[static_cast<std::size_t>(number) - 1]) : std::nullopt;
  if (!value || (options.unit.empty() && options.input.empty())) {
    return Error{
        formatted("in this {} the offset is field {}: leave --column out, or give the "
                  "number of another numeric field and its --unit",
                  line.format, line.field + 1)};
  }
  line.reading = {.value = *value};
  line.column = "the field that --column names";
  line.unit = "";
  return done();
}

}  // namespace

bool is_daemon_log(table::TextFile& file) {
  table::Row fields;
  return std::any_of(file.head().begin(), file.head().end(), [&](std::string text) {
    unwrap_log_line(text);
    table::split(text, table::kBlanks, fields);
    const auto line = parse_log_line(text, fields);
    return line && (line->unreferenced || !std::isnan(line->reading.value));
  });
}

Result<ClockRecords> read_daemon_log(table::TextFile& file, const SeriesOptions& options) {
  constexpr std::size_t kProcessesMax = 16 * kClocksMax;
  std::vector<LoggedClock> processes;
  std::map<std::string, std::size_t> places;
  table::Row fields;
  for (std::string text; file.next(text);) {
    unwrap_log_line(text);
    table::split(text, table::kBlanks, fields);
    std::optional<LogLine> line = parse_log_line(text, fields);
    if (!line) continue;
    if (line->is_for_all) {
      for (LoggedClock& each : processes) each.add_if_meant(*line);
      continue;
    }
    if (!options.column.empty() && line->kind == LogKind::kOffset) {
      if (Status chosen = choose_field(*line, fields, options); !chosen.ok()) return chosen.error();
    }
    const auto [place, is_new] =
        places.try_emplace(line->clock + '\n' + line->process + line->format, processes.size());
    if (is_new) processes.emplace_back(*line, file.line_number());
    if (processes.size() > kProcessesMax) {
      return Error{"more than 4096 clocks or processes, the last \"" + line->clock +
                   "\": cut off a prefix that changes from line to line"};
    }
    processes[place->second].add(*line, file.line_number());
  }
  return records_of(processes);
}

}  // namespace driftlock::cli
