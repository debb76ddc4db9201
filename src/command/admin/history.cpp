// `driftlock history`: who held a lock when, and how that ended.
#include <algorithm>
#include <cmath>
#include <ctime>
#include <map>
#include "src/base/printable.hpp"
#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/lock_names.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/commands.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

struct HistorySettings : SearchSettings {
  std::string at;
  std::string since;
  std::string until;
};

// The UNIX time of a date, and what follows it: nothing, or a zone.
std::optional<std::time_t> seconds_of(std::tm fields, const std::string& zone) {
  std::tm utc = fields;
  const std::time_t utc_s = timegm(&utc);
  if (utc.tm_mday != fields.tm_mday || fields.tm_year < 70 || fields.tm_year > 300)
    return std::nullopt;
  fields.tm_isdst = -1;
  if (zone.empty()) return std::mktime(&fields);
  if (zone == " UTC") return utc_s;
  const char* rest = strptime(zone.c_str(), "%z", &fields);
  if (rest == nullptr || *rest != '\0') return std::nullopt;
  return utc_s - fields.tm_gmtoff;
}

// Replaces "yesterday" or "today" by the date, and gives a date alone its first minute.
std::string with_date(std::string given, std::time_t now_s) {
  for (const auto& [word, days_ago] : {std::pair<std::string, int>("today", 0), {"yesterday", 1}}) {
    if (!given.starts_with(word)) continue;
    std::tm fields{};
    localtime_r(&now_s, &fields);
    fields.tm_mday -= days_ago;
    given.replace(0, word.size(), date_text(static_cast<double>(timegm(&fields)), "%F"));
  }
  std::tm fields{};
  const char* const rest = strptime(given.c_str(), "%F", &fields);
  return rest != nullptr && *rest == '\0' ? given + " 00:00" : given;
}

// The minute, second or millisecond that --at names, in UNIX nanoseconds.
std::optional<Interval> parse_moment(std::string given) {
  const std::time_t now_s = std::time(nullptr);
  given = with_date(std::move(given), now_s);
  if (given.ends_with(" ago")) {
    const Result<Nanoseconds> ago_ns = parse_duration(given.substr(0, given.size() - 4));
    if (!ago_ns.ok()) return std::nullopt;
    return Interval{now_s * kSecond - ago_ns.value(), (now_s + 1) * kSecond - ago_ns.value()};
  }
  for (const std::string format : {"%FT%T", "%F %T", "%T", "%FT%R", "%F %R", "%R"}) {
    std::tm fields{};
    localtime_r(&now_s, &fields);
    fields.tm_sec = 0;
    char* rest = strptime(given.c_str(), format.c_str(), &fields);
    if (rest == nullptr) continue;
    const bool has_seconds = format.ends_with('T');
    const bool has_fraction = has_seconds && *rest == '.';
    const double fraction = has_fraction ? std::strtod(rest, &rest) : 0.0;
    std::optional<std::time_t> seconds = seconds_of(fields, rest);
    if (seconds > now_s && !format.starts_with("%F")) {  // yesterday
      --fields.tm_mday;
      timegm(&fields);
      seconds = seconds_of(fields, rest);
    }
    if (!seconds || fraction >= 1.0) return std::nullopt;
    const Nanoseconds from_ns = *seconds * kSecond + std::llround(fraction * 1e9);
    return Interval{from_ns, from_ns + (has_fraction  ? kMillisecond
                                        : has_seconds ? kSecond
                                                      : 60 * kSecond)};
  }
  return std::nullopt;
}

Nanoseconds middle_of(const admin::TimeSpan& time) {
  const Nanoseconds earliest_ns = time.earliest_ns.value_or(0);
  return earliest_ns + (time.latest_ns.value_or(earliest_ns) - earliest_ns) / 2;
}

std::string reason_of(const admin::PastClaim& claim) {
  std::string reason = printable(claim.reason);
  std::ranges::replace(reason, '_', ' ');
  return reason;
}

class HistoryText {
 public:
  explicit HistoryText(Nanoseconds tai_offset_ns) : tai_offset_ns_(tai_offset_ns) {}

  [[nodiscard]] std::string of_hold(const admin::PastClaim& hold) const {
    const bool is_run = hold.count > 1U;
    const std::string token = std::to_string(hold.token.value_or(0));
    const std::string wait = format_duration(hold.waited_us.value_or(0) * kMicrosecond);
    const Nanoseconds error_ns = middle_of(hold.began) - hold.began.earliest_ns.value_or(0);
    return heading(hold) + "\n  " +
           joined({is_run ? formatted("{} short holds", *hold.count) : "",
                   resumptions(hold.suspensions) + ending(hold), hold.mode,
                   hold.priority == 0 ? "" : "priority " + std::to_string(hold.priority),
                   is_run ? formatted("tokens {} to {}", token, hold.last_token.value_or(0))
                          : "token " + token,
                   !hold.waited_us       ? "wait unknown"
                   : hold.waited_us == 0 ? "did not wait"
                                         : (is_run ? "waited up to " : "waited ") + wait,
                   hold.nodes.empty() ? ""
                                      : (hold.nodes.size() == 1 ? "node " : "moved from node ") +
                                            list_nodes(hold.nodes, " to "),
                   hold.began.latest_ns ? "clock +-" + format_duration(error_ns)
                                        : "the clock was LOST"},
                  ", ");
  }

  [[nodiscard]] std::string of_failed_wait(const admin::PastClaim& wait) const {
    return heading(wait) + formatted("\n  waited {} in vain ({}), {}",
                                     format_duration(wait.waited_us.value_or(0) * kMicrosecond),
                                     reason_of(wait), wait.mode);
  }

  [[nodiscard]] std::string of_gap(const admin::Gap& gap) const {
    return "gap " + (gap.earliest_ns ? "from " + date(*gap.earliest_ns) + " " : "") + "until " +
           (gap.latest_ns ? date(*gap.latest_ns) : "now") + ": " + printable(gap.text);
  }

 private:
  [[nodiscard]] std::string date(Nanoseconds tai_ns, const char* format = "%F %T") const {
    const Nanoseconds unix_ns = tai_ns - tai_offset_ns_;
    const std::time_t seconds = unix_ns / kSecond;
    std::tm fields{};
    if (unix_ns <= 0 || localtime_r(&seconds, &fields) == nullptr) return "an unknown time";
    return date_text(static_cast<double>(seconds + fields.tm_gmtoff), format) +
           formatted(".{:03} {}", static_cast<int>(unix_ns % kSecond / kMillisecond),
                     fields.tm_zone);
  }

  [[nodiscard]] std::string heading(const admin::PastClaim& claim) const {
    return joined({date(middle_of(claim.began)) + (claim.may_be_older ? " or earlier" : ""),
                   lock_label(claim), name_claimant(claim)},
                  "  ");
  }

  [[nodiscard]] static std::string resumptions(std::uint32_t count) {
    if (count <= 1) return count == 0 ? "" : "resumed once, ";
    return "resumed " + std::to_string(count) + " times, ";
  }

  [[nodiscard]] std::string ending(const admin::PastClaim& hold) const {
    if (!hold.ended) return "still held";
    std::string reason = reason_of(hold);
    if (!hold.cause.empty()) reason += ": " + printable(hold.cause);
    if (!hold.successor.empty()) reason += "; the lock went to " + printable(hold.successor);
    const std::string state = hold.state + (reason.empty() ? "" : " (" + reason + ")");
    const Nanoseconds length_ns =
        std::max<Nanoseconds>(middle_of(*hold.ended) - middle_of(hold.began), 0);
    const char* format = length_ns < 3600 * kSecond ? "%T" : "%F %T";
    if (state != "unknown" && state != "moved" && hold.ended->latest_ns)
      return state + " at " + date(middle_of(*hold.ended), format) + " after " +
             format_duration(length_ns);
    return (state == "unknown" ? "end unknown" : state) + ", held until " +
           date(hold.ended->earliest_ns.value_or(0), format) + " or later";
  }

  const Nanoseconds tai_offset_ns_;
};

std::string describe_history(const admin::PastClaims& found) {
  const HistoryText words(found.tai_offset_ns);
  std::multimap<Nanoseconds, std::string> in_order;
  for (const admin::Gap& gap : found.gaps)
    in_order.emplace(gap.earliest_ns.value_or(gap.latest_ns.value_or(0)), words.of_gap(gap));
  if (!found.loading && found.holds.empty()) {
    in_order.emplace(kNever, in_order.empty()
                                 ? "there was no such hold at that time"
                                 : "no such hold is recorded; what happened in a gap is unknown");
  }
  for (const admin::PastClaim& hold : found.holds)
    in_order.emplace(middle_of(hold.began), words.of_hold(hold));
  for (const admin::PastClaim& wait : found.failed_waits)
    in_order.emplace(middle_of(wait.began), words.of_failed_wait(wait));
  std::vector<std::string> lines{
      found.truncated ? "... there are earlier holds: --limit and --until show them" : "",
      found.waits_truncated
          ? "... there are earlier waits that failed: --limit and --until show them"
          : ""};
  for (const auto& [at_ns, line] : in_order) lines.push_back(line);
  if (!found.incomplete.empty())
    lines.push_back(printable(found.incomplete) +
                    (found.loading ? "" : "; copies of its records were used"));
  return joined(lines, "\n");
}

Result<Interval> moment_of(const std::string& option, const std::string& given) {
  const std::optional<Interval> at = parse_moment(given);
  if (!at) {
    return Error{option + " \"" + printable(given) +
                     "\" is no time such as 03:12, \"yesterday 03:12\", "
                     "\"2026-03-02 03:12:45.5\", 2026-03-02T03:12Z or \"10m ago\"",
                 ErrorCode::kUsage};
  }
  if (at->earliest / kSecond > std::time(nullptr))
    return Error{option + " " + printable(given) + " is in the future", ErrorCode::kUsage};
  return *at;
}

}  // namespace

int history_command(const HistorySettings& settings, const Report& report) {
  if (!settings.at.empty() && !(settings.since + settings.until).empty())
    return report.fail(kExitUsage, "usage", "give either --at or --since and --until");
  admin::HistoryQuestion question{search_of(settings)};
  for (const auto& [option, given] : {std::pair<std::string, std::string>("--at", settings.at),
                                      {"--since", settings.since},
                                      {"--until", settings.until}}) {
    if (given.empty()) continue;
    const Result<Interval> at = moment_of(option, given);
    if (!at.ok()) return report.fail(at.error());
    if (option != "--until") question.from_unix_ms = at->earliest / kMillisecond;
    if (option != "--since") question.to_unix_ms = at->latest / kMillisecond;
  }
  const Result<admin::PastClaims> answer =
      ask_about_lock(settings, question, &admin::PastClaims::holds);
  if (!answer.ok()) return report.fail(answer.error());
  report.answer(answer.value(), report.json() ? "" : describe_history(answer.value()));
  return kExitOk;
}

void add_history_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("history", "who held a lock when, and how that ended");
  auto& own = line.runs_with(history_command);
  line.option("name", own.key, "the lock [all]");
  line.option("--at", own.at,
              R"(holds at that time: 03:12, "yesterday 03:12", "2026-03-02 03:12:45", "10m ago")");
  line.option("--since", own.since, "holds from that time on");
  line.option("--until", own.until, "holds that had begun by that time");
  line.option("--limit", own.limit, "the newest holds shown [100]").between(1, 10'000);
  add_search_options(line, own);
}

}  // namespace driftlock::cli
