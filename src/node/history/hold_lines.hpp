// The lines of the history's files: one JSON object each (docs/history.md, "On disk"). Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "src/node/history/hold_record.hpp"

namespace driftlock {

// One line. Which of the last fields it has depends on its kind.
struct HistoryLine {
  enum class Kind : std::uint8_t {
    kBegin,  // of a file
    kHold,
    kGap,
    kMark,  // the incarnation has written all that happened before `time_ns`
    kEnd,   // the same, and it has ended in order
  };
  Kind kind = Kind::kMark;
  std::uint16_t node = 0;
  std::uint64_t start = 0;  // names the incarnation
  Nanoseconds time_ns = 0;  // when it was written, in TAI
  HoldRecord hold{};
  HistoryGap gap{};
};

// With its newline. `utc`: the time for people, which is not read again.
[[nodiscard]] std::string write_line(const HistoryLine& line, const std::string& utc);
// Nothing if the line is damaged, or of a later version's kind.
[[nodiscard]] std::optional<HistoryLine> read_line(std::string_view text);

}  // namespace driftlock
