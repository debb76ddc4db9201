// The one file that sees spdlog and libsystemd.
#include "src/node/log/log.hpp"

#include <spdlog/async.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>
#define SD_JOURNAL_SUPPRESS_LOCATION  // where this file calls it says nothing
#include <systemd/sd-journal.h>
#include <unistd.h>

#include <cctype>
#include <memory>
#include <vector>

#include "src/base/printable.hpp"
#include "src/node/log/log_budget.hpp"

namespace driftlock {
namespace {

constexpr const char* kTimePattern = "%Y-%m-%dT%H:%M:%S.%eZ %l %v";
constexpr const char* kJournalPattern = "%v";

constexpr const char* kJournalSocket = "/run/systemd/journal/socket";

// writer: start_log(), before there are other threads
bool for_journal = false;   // by priorities at the beginnings of lines
bool into_journal = false;  // by its own protocol

constexpr std::size_t kQueuedLinesMax = 16384;  // more than a burst of log.grants

LogBudget budget;
thread_local bool is_in_background = false;
std::atomic<spdlog::level::level_enum> least_level{spdlog::level::info};

spdlog::level::level_enum level_of(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return spdlog::level::debug;
    case LogLevel::kInfo:
      return spdlog::level::info;
    case LogLevel::kWarning:
      return spdlog::level::warn;
    case LogLevel::kError:
      return spdlog::level::err;
  }
  return spdlog::level::err;
}

// What systemd's journal reads at the beginning of a line (sd-daemon(3)).
const char* journal_priority(LogLevel level) {
  switch (level) {
    case LogLevel::kDebug:
      return "<7>";
    case LogLevel::kInfo:
      return "<6>";
    case LogLevel::kWarning:
      return "<4>";
    case LogLevel::kError:
      return "<3>";
  }
  return "<3>";
}

// "SESSION_ID" of "session_id"; systemd.journal-fields(7) has what is allowed.
std::string journal_field(std::string_view key, const std::string& value) {
  std::string field = "DRIFTLOCK_";
  for (const char c : key) {
    const auto letter = static_cast<unsigned char>(c);
    field += std::isalnum(letter) != 0 ? static_cast<char>(std::toupper(letter)) : '_';
  }
  return field + "=" + (value.contains('\0') ? printable(value) : value);
}

// Each field ends with a zero byte.
std::string journal_entry(LogLevel level, const std::string& line,
                          std::span<const LogField> fields) {
  std::string entry = "MESSAGE=" + line + '\0' + "SYSLOG_IDENTIFIER=driftlockd" + '\0' +
                      "PRIORITY=" + journal_priority(level)[1] + '\0';
  for (const LogField& field : fields) entry += journal_field(field.key, field.value) + '\0';
  return entry;
}

// spdlog's own sink for the journal sends no further fields.
class JournalSink final : public spdlog::sinks::base_sink<spdlog::details::null_mutex> {
  void sink_it_(const spdlog::details::log_msg& entry) override {
    std::string text(entry.payload.data(), entry.payload.size());
    std::vector<iovec> fields;
    for (std::size_t at = 0; at < text.size(); at += fields.back().iov_len + 1)
      fields.push_back({&text[at], text.find('\0', at) - at});
    sd_journal_sendv(fields.data(), static_cast<int>(fields.size()));
  }
  void flush_() override {}
};

// It is made by a thread of the node, so that its thread has that signal mask. At the
// program's end it writes the lines that still wait.
struct Background {
  Background() { logger->set_level(spdlog::level::debug); }

  const std::shared_ptr<spdlog::details::thread_pool> queue =
      std::make_shared<spdlog::details::thread_pool>(
          kQueuedLinesMax, 1, [] { pthread_setname_np(pthread_self(), "log"); });
  const std::shared_ptr<spdlog::logger> logger = std::make_shared<spdlog::async_logger>(
      "background", spdlog::default_logger_raw()->sinks().front(), queue,
      spdlog::async_overflow_policy::overrun_oldest);
  std::atomic<std::size_t> reported_drops = 0;
};

Background& background() {
  static Background only;
  return only;
}

// Whoever reads the log in a terminal reads control characters as what they are.
void append_value(std::string& line, const std::string& value) {
  if (!value.empty() && value.find_first_of(" \t\n\"=") == std::string::npos) {
    line += printable(value);
    return;
  }
  std::string quoted;
  for (const char c : value) {
    if (c == '"' || c == '\\') quoted += '\\';
    quoted += c;
  }
  line += '"' + printable(quoted) + '"';
}

}  // namespace

void start_log(const Options::Log& options) {
  into_journal = options.format == "journal" && access(kJournalSocket, W_OK) == 0;
  for_journal = options.format == "journal" && !into_journal;
  spdlog::sink_ptr sink = std::make_shared<spdlog::sinks::stderr_sink_mt>();
  if (into_journal) sink = std::make_shared<JournalSink>();
  auto logger = std::make_shared<spdlog::logger>("driftlock", std::move(sink));
  logger->set_pattern(for_journal ? kJournalPattern : kTimePattern, spdlog::pattern_time_type::utc);
  logger->set_level(spdlog::level::debug);
  least_level = spdlog::level::from_str(options.level);
  spdlog::set_default_logger(std::move(logger));
}

bool set_log_level(const std::string& level) {
  const auto known = spdlog::level::from_str(level);  // `off` for what it does not know
  if (known == spdlog::level::off && level != "off") return false;
  least_level = known;
  return true;
}

void start_background_log() {
  static_cast<void>(background());
}

void log_in_background() {
  static_cast<void>(background());
  is_in_background = true;
}

void log_line(LogLevel level, std::string_view message, std::span<const LogField> fields) {
  const bool is_audit = message == "audit";
  if (!is_audit && level_of(level) < least_level) return;
  // The audit log has a budget for each kind of event.
  const std::optional<std::uint64_t> left_out = is_audit ? 0 : budget.take(message);
  if (!left_out) return;
  std::string line = for_journal ? journal_priority(level) : "";
  line += message;
  const auto append = [&line](std::string_view key, const std::string& value) {
    line += ' ';
    line += key;
    line += '=';
    append_value(line, value);
  };
  for (const LogField& field : fields) append(field.key, field.value);
  if (*left_out != 0) append("left_out_before", std::to_string(*left_out));
  spdlog::logger* logger = spdlog::default_logger_raw();
  if (is_in_background) {
    logger = background().logger.get();
    const std::size_t drops = background().queue->overrun_counter();
    if (background().reported_drops.exchange(drops) != drops)
      append("lines_dropped_so_far", std::to_string(drops));
  }
  logger->log(level_of(level), into_journal ? journal_entry(level, line, fields) : line);
}

}  // namespace driftlock
