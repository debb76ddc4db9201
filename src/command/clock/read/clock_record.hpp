// ClockRecord: what a file tells of one clock. A format's reader fills in the readings as they are
// written; finish_record() turns them into phase in ns and lays them on an even grid. A value.
// Invariant: no value is made up; if a reading is missing, the grid has NaN.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "src/base/result.hpp"
#include "src/command/clock/replay/stability.hpp"
#include "src/command/clock/statistics.hpp"
#include "src/command/text/dates.hpp"

namespace driftlock::cli {

inline constexpr std::size_t kReadingsMin = 8;
inline constexpr std::size_t kClocksMax = 256;  // in one file

// The user's options for a file. Empty or 0 means auto-detect.
struct SeriesOptions {
  std::string file;
  std::string input;  // phase-s, freq-hz, freq, offset (ns), samples
  std::string unit;
  std::string column;       // number from 1, or name
  std::string time_column;  // the same, or "none"
  std::string record;       // which of several clocks
  std::string separator;    // comma, semicolon, tab, space, none
  std::string decimal;      // point, comma
  std::string date_order;   // dmy, mdy
  double interval_s = 0.0;
  double skip_s = 0.0;  // seconds to skip at the start
  double nominal_hz = 0.0;
  double scale = 1.0;  // factor on each value
};

struct Unit {
  enum class Of { kPhase, kRate, kHertz };
  const char* name = "s";
  Of of = Of::kPhase;
  double factor = 1e9;  // to ns, s/s or Hz
};
// "ns", "µs", "seconds", "ppb", "Hz", "s/s" ...
[[nodiscard]] std::optional<Unit> find_unit(std::string_view word);

struct Reading {
  double time_s = kMissing;
  double value = kMissing;     // once finished: the clock minus its reference, ns
  double delay_ns = kMissing;  // of the path to the reference, one way
  double bound_ns = kMissing;  // largest error, as the file states it
  bool unreferenced = false;   // the clock had no master or server since the reading before
  bool restarts = false;       // the phase does not go on from the reading before
};

struct ClockEvent {
  enum class Kind { kStep, kOutlier, kReference, kState };
  Kind kind = Kind::kState;
  std::size_t reading = 0;  // index of the first reading after the event
  std::string text;
};

struct ClockRecord {
  enum class Holds {
    kOffsets,     // from a reference
    kOscillator,  // phase from an arbitrary origin
    kMagnitudes,  // the largest |offset| of each period
  };

  std::string file;
  std::string name;  // server, port or column; may be empty
  std::string format;
  std::string column;
  std::optional<Unit> unit;
  Holds holds = Holds::kOffsets;
  table::Calendar calendar = table::Calendar::kNone;
  std::vector<Reading> readings;
  std::vector<ClockEvent> events;
  double unlocked_ns = 0.0;        // largest |offset| left out because a servo had lost its lock
  std::size_t times_lost = 0;      // how often a node lost its bound
  bool ends_unreferenced = false;  // it lost its master or server after the last reading
  bool is_of_source = false;       // one of an NTP daemon's sources
  std::set<std::string> selected;  // the sources that the daemon followed, as far as the log says
  bool unit_assumed = false;
  bool from_table = false;         // nothing but a column's name says that the values are a clock's
  std::vector<std::string> notes;  // what was assumed or left out

  double interval_s = 0.0;  // of the grid; a reader sets it if the file states it
  PhaseStretches stretches_ns;
  // For each grid point, the reading at or before it.
  std::vector<std::vector<std::size_t>> reading_at;
  double silent_at_end_s = 0.0;  // the time from the last value to the last row
  std::size_t gaps = 0;
  double longest_gap_s = 0.0;

  void add_event(ClockEvent::Kind kind, std::string text) {
    events.push_back({kind, readings.size(), std::move(text)});
  }
};
using ClockRecords = std::vector<ClockRecord>;

[[nodiscard]] Status finish_record(ClockRecord& record, const SeriesOptions& options);
// Format, column, unit, interval, gaps and notes, in one line.
[[nodiscard]] std::string describe_reading(const ClockRecord& record);
[[nodiscard]] bool has_any(const ClockRecord& record, double Reading::*field);
[[nodiscard]] const std::vector<double>& longest_of(const PhaseStretches& stretches);
// Fits a line to the readings' values over time.
[[nodiscard]] Line line_through(std::span<const Reading> readings);
// Takes the mean rate and the mean out of the readings between each two restarts; returns that
// rate, of the longest such run, in ppb.
double remove_mean_rate(ClockRecord& record);

}  // namespace driftlock::cli
