// The readers, one for each family of formats. is_*() checks a file's head; read_*() goes through
// all of it and returns records that are not yet finished. Errors do not name the file.
#pragma once

#include "src/command/clock/read/clock_record.hpp"
#include "src/command/text/text_file.hpp"

namespace driftlock::cli {

// chronyd, ntpd, linuxptp. daemon_log.cpp
[[nodiscard]] bool is_daemon_log(table::TextFile& file);
[[nodiscard]] Result<ClockRecords> read_daemon_log(table::TextFile& file,
                                                   const SeriesOptions& options);

// instrument_file.cpp
[[nodiscard]] bool is_timelab(table::TextFile& file);
[[nodiscard]] Result<ClockRecords> read_timelab(table::TextFile& file);
[[nodiscard]] bool is_stable32(table::TextFile& file, std::string_view path);
[[nodiscard]] Result<ClockRecords> read_stable32(table::TextFile& file,
                                                 const SeriesOptions& options);

// driftlock's own, formats 1 and 2. own_recording.cpp
[[nodiscard]] bool is_samples(table::TextFile& file);
[[nodiscard]] Result<ClockRecords> read_samples(table::TextFile& file);
[[nodiscard]] Result<ClockRecords> read_recording(std::string_view bytes);

// Any other columns, after `header_lines`. No line is consumed if the head is refused.
// table_file.cpp
[[nodiscard]] Result<ClockRecords> read_table(table::TextFile& file, const SeriesOptions& options,
                                              std::size_t header_lines = 0);

}  // namespace driftlock::cli
