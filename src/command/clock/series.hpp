// The clocks in a file of any format that docs/clock-tools.md lists.
#pragma once

#include "src/command/clock/read/clock_record.hpp"
#include "src/command/text/text_file.hpp"

namespace driftlock::cli {

// Errors name the file.
class ClockFile {
 public:
  [[nodiscard]] static Result<ClockFile> open(const SeriesOptions& options);
  // A compact recording that is in memory; options.file is its name.
  ClockFile(SeriesOptions options, std::string recording)
      : options_(std::move(options)), recording_(std::move(recording)) {}

  // Empty for any other format.
  [[nodiscard]] const std::string& recording() const { return recording_; }
  // Returns at least one finished record. Call it once.
  [[nodiscard]] Result<ClockRecords> read();

 private:
  [[nodiscard]] Result<ClockRecords> read_text();

  SeriesOptions options_;
  std::string recording_;
  std::optional<table::TextFile> text_;
};

[[nodiscard]] Result<ClockRecords> read_clock_records(const SeriesOptions& options);
// Takes out the records of summaries, which have no phase; an Error if no other is left.
[[nodiscard]] Status keep_phase_records(ClockRecords& records);

}  // namespace driftlock::cli
