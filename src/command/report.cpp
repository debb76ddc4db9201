#include "src/command/report.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <ctime>
#include <nlohmann/json.hpp>

#include "src/answers/codec.hpp"
#include "src/base/json_ids.hpp"
#include "src/base/json_names.hpp"
#include "src/base/printable.hpp"
#include "src/command/settings.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

// What is no UTF-8, as a lock's key may be, is replaced: the rest of the line is of use all the
// same.
std::string line_of(nlohmann::json object) {
  add_ids_as_text(object);
  add_names_as_bytes(object);
  return object.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

// Names come from clients and files. None may control the terminal, even if a caller forgets that.
std::string for_terminal(std::string_view text) {
  if (std::ranges::all_of(text, [](char c) { return c == '\n' || (c >= ' ' && c <= '~'); }))
    return std::string(text);
  std::string shown;
  for (std::size_t end = text.find('\n'); end != std::string_view::npos; end = text.find('\n')) {
    shown += printable(text.substr(0, end)) + '\n';
    text.remove_prefix(end + 1);
  }
  return shown + printable(text);
}

}  // namespace

// What could not be written was not said: a full disk must not pass for success.
int after_output(int code) {
  const bool written = std::fflush(stdout) == 0 && std::ferror(stdout) == 0;
  if (written) return code;
  std::fprintf(stderr, "driftlock: the output cannot be written: %s\n", std::strerror(errno));
  return code == kExitOk ? kExitOutput : code;
}

void Report::result(nlohmann::json object, const std::string& text) const {
  const std::string done_at = object.contains("done_at") ? object.value("done_at", "") : "";
  std::printf("%s\n", json_ ? line_of(std::move(object)).c_str() : for_terminal(text).c_str());
  std::fflush(stdout);  // whoever waits at the other end of a pipe waits for this line
  if (!done_at.empty()) note("done at " + done_at);
}

void Report::print(admin::Value object, const std::string& text) const {
  std::puts((json_ ? admin::write_json(object) : for_terminal(text)).c_str());
  std::fflush(stdout);
}

void Report::note(const std::string& text) const {
  if (!json_) std::fprintf(stderr, "driftlock: %s\n", for_terminal(text).c_str());
}

int Report::fail(int code, const std::string& reason, const std::string& message) const {
  if (json_) {
    const nlohmann::json object{{"error", reason}, {"message", message}, {"exit", code}};
    std::printf("%s\n", line_of(object).c_str());
    std::fflush(stdout);
  } else {
    std::fprintf(stderr, "driftlock: %s\n", for_terminal(message).c_str());
  }
  return code;
}

int Report::fail(const Error& error) const {
  return fail(exit_code_for(error), std::string(admin::word_for(error.code)), error.message);
}

int exit_code_for(const Error& error) {
  using enum ErrorCode;
  if (error.code == kUsage || error.code == kWrongTarget) return kExitUsage;
  return error.code == kNoAnswer || error.code == kNobodyListens ? kExitUnreachable : kExitRefused;
}

std::string format_tai(Nanoseconds tai_ns) {
  const auto seconds = static_cast<double>(tai_ns / kSecond);
  return formatted("{}.{:09} TAI", date_text(seconds, "%F %T"), tai_ns % kSecond);
}

std::string format_until(Nanoseconds left_ns) {
  timespec now{};
  clock_gettime(CLOCK_REALTIME, &now);
  const std::time_t end = now.tv_sec + (now.tv_nsec + left_ns) / kSecond;
  std::tm today{};
  std::tm fields{};
  localtime_r(&now.tv_sec, &today);
  localtime_r(&end, &fields);
  const bool same_day = today.tm_yday == fields.tm_yday && today.tm_year == fields.tm_year;
  std::array<char, 64> text{};
  std::strftime(text.data(), text.size(), same_day ? "%H:%M:%S %Z" : "%Y-%m-%d %H:%M:%S %Z",
                &fields);
  if (left_ns >= 600 * kSecond) return text.data() + (" (in " + format_duration(left_ns) + ")");
  return formatted("{} (in {:.1f} s)", text.data(), static_cast<double>(left_ns) / 1e9);
}

}  // namespace driftlock::cli
