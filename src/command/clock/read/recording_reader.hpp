// RecordingReader: the turns of a compact recording (src/clock/recording.hpp), one after the other.
// Pure. Invariant: a damaged block costs its own turns and no others.
#pragma once

#include "src/clock/recording.hpp"

namespace driftlock::cli {

class RecordingReader {
 public:
  // The bytes outlive the reader.
  explicit RecordingReader(std::string_view bytes) : rest_(bytes) {}

  [[nodiscard]] bool next(ClockTurn& turn);

  // The header of the turn that next() returned.
  [[nodiscard]] const RecordingHeader& header() const { return header_; }
  [[nodiscard]] std::uint64_t number() const { return next_number_ - 1; }
  [[nodiscard]] bool begins_run() const { return begins_run_; }
  [[nodiscard]] std::size_t damaged_bytes() const { return damaged_bytes_; }

 private:
  [[nodiscard]] bool open_block();

  std::string_view rest_;
  std::string_view turns_;  // what is left of the open block
  RecordingHeader header_;
  TurnForecast forecast_;
  std::uint64_t next_number_ = 0;
  bool begins_run_ = false;
  std::size_t damaged_bytes_ = 0;
};

// Names the change between two decisions, such as "HOLDOVER" or "step"; empty if there is none.
[[nodiscard]] std::string describe_change(const ClockDecision& before, const ClockDecision& after);

}  // namespace driftlock::cli
