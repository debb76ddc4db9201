// One line of a time daemon's log: chronyd's statistics, tracking, measurements and refclocks,
// ntpd's loopstats and peerstats, ptpd's statistics, the messages of ptp4l, phc2sys and ts2phc.
// Whatever syslog, the journal or a container has put in front is allowed. Pure.
#pragma once

#include "src/command/clock/read/clock_record.hpp"
#include "src/command/text/cells.hpp"

namespace driftlock::cli {

struct LogLine {
  enum class Kind { kOffset, kSummary, kReference, kState };
  enum class Servo { kLocked, kUnlocked, kStepped };

  Kind kind = Kind::kOffset;
  const char* format = "";
  const char* column = "";
  const char* unit = "s";
  std::string clock;    // tells this clock from others in the file
  std::string process;  // its id, if the line has one
  std::string text;     // of an event; beside an offset: the server that is followed
  std::optional<table::Date> date;
  double uptime_s = kMissing;
  std::size_t field = 0;      // of the offset, from 0
  Reading reading;            // without its time
  bool unreferenced = false;  // the line says that the clock follows no master or server
  bool is_for_all = false;    // it is about every clock of its process, and names none
  Servo servo = Servo::kLocked;
  bool is_of_source = false;  // the offset is from one of an NTP daemon's sources
  std::string selected;       // the source that this daemon follows, if the line says so
};

// Rewrites an entry of `journalctl -o json` as a plain line. Other lines lose their quotes.
void unwrap_log_line(std::string& line);

// `fields`: the line split at blanks. Nothing if the line is unrecognized or truncated.
[[nodiscard]] std::optional<LogLine> parse_log_line(std::string_view line,
                                                    const table::Row& fields);

}  // namespace driftlock::cli
