// What the clock commands say besides their results, and the JSON of a record's results.
#pragma once

#include <nlohmann/json.hpp>

#include "src/base/printable.hpp"
#include "src/command/clock/read/clock_record.hpp"

namespace driftlock::cli {

// Prints to standard error. The message may quote a file.
inline void tell(const char* command, const std::string& message) {
  std::fprintf(stderr, "driftlock clock %s: %s\n", command, printable(message).c_str());
}

[[nodiscard]] inline int refuse(const char* command, const Error& error) {
  tell(command, error.message);
  return 2;
}

inline void tell_reading(const char* command, const ClockRecord& record) {
  tell(command, record.file + ": " + describe_reading(record));
}

// Prints a heading if the file has several records.
inline void print_heading(const ClockRecords& records, const ClockRecord& record) {
  if (records.size() > 1) std::printf("\n== %s\n", printable(record.name).c_str());
}

[[nodiscard]] inline nlohmann::json reading_json(const ClockRecord& record) {
  return {{"file", record.file},
          {"name", record.name},
          {"format", record.format},
          {"column", record.column},
          {"unit", record.unit->name},
          {"values", record.readings.size()},
          {"interval_s", record.interval_s},
          {"gaps", record.gaps},
          {"notes", record.notes}};
}

inline void print_json(const nlohmann::json& object) {
  std::printf("%s\n",
              object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace).c_str());
}

// One record's object as it is, several under "records".
inline void print_results(const nlohmann::json& results) {
  print_json(results.size() == 1 ? results[0] : nlohmann::json{{"records", results}});
}

}  // namespace driftlock::cli
