// Log: one line an event, `message key=value ...`, on standard error or in systemd's journal, there
// with each key as a field of its own. For starts, ends and changes of state; never for a packet.
// Of one kind of message 200 are written at once, then 20 a second; the next one that is written
// tells how many were left out. Any thread but an lcore's.
#pragma once

#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include "src/node/config/options.hpp"

namespace driftlock {

enum class LogLevel { kDebug, kInfo, kWarning, kError };

struct LogField {
  std::string_view key;  // a literal
  std::string value;
};

// Call once from the main thread, before other threads start.
void start_log(const Options::Log& options);
// Sets the level (option log.level); false if it is unknown. Any control thread.
[[nodiscard]] bool set_log_level(const std::string& level);

// For a thread that has deadlines: from now on its lines are only queued, so a stalled reader of
// the log cannot block it. A full queue drops its oldest lines, and later lines say how many.
void log_in_background();
// Starts the thread that writes such lines. Call it first, where a failure can be reported.
void start_background_log();

void log_line(LogLevel level, std::string_view message, std::span<const LogField> fields);
inline void log_line(LogLevel level, std::string_view message,
                     std::initializer_list<LogField> fields = {}) {
  log_line(level, message, std::span(fields.begin(), fields.size()));
}

}  // namespace driftlock
