// `driftlock history`: who held a lock when, and how that ended.
#include <algorithm>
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
};

using nlohmann::json;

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

Nanoseconds middle_of(const json& time) {
  const Nanoseconds earliest_ns = number(time, "earliest_ns");
  return earliest_ns + (time.value("latest_ns", earliest_ns) - earliest_ns) / 2;
}

class HistoryText {
 public:
  explicit HistoryText(const json& answer) : tai_offset_ns_(number(answer, "tai_offset_ns")) {}

  [[nodiscard]] std::string of_hold(const json& hold) const {
    const json began = member(hold, "began");
    const bool is_run = number(hold, "count") > 1;
    const Nanoseconds waited_ns = number(hold, "waited_us") * kMicrosecond;
    std::vector<std::string> nodes;
    for (const json& node : member(hold, "nodes")) nodes.push_back(node.dump());
    return joined({date(middle_of(began)) + (hold.contains("may_be_older") ? " or earlier" : ""),
                   lock_label(hold), name_claimant(hold)},
                  "  ") +
           "\n  " +
           joined(
               {is_run ? text(hold, "count") + " short holds" : "",
                resumptions(hold) + ending(hold), text(hold, "mode"),
                is_run ? "tokens " + text(hold, "token") + " to " + text(hold, "last_token")
                       : "token " + text(hold, "token"),
                !hold.contains("waited_us") ? "wait unknown"
                : waited_ns == 0
                    ? "did not wait"
                    : (is_run ? "waited up to " : "waited ") + format_duration(waited_ns),
                nodes.empty()
                    ? ""
                    : (nodes.size() == 1 ? "node " : "moved from node ") + joined(nodes, " to "),
                began.contains("latest_ns")
                    ? "clock +-" + format_duration(middle_of(began) - number(began, "earliest_ns"))
                    : "the clock was LOST"},
               ", ");
  }

  [[nodiscard]] std::string of_failed_wait(const json& wait) const {
    std::string reason = shown(wait, "reason");
    std::ranges::replace(reason, '_', ' ');
    return joined({date(middle_of(member(wait, "began"))), lock_label(wait), name_claimant(wait)},
                  "  ") +
           formatted("\n  waited {} in vain ({}), {}",
                     format_duration(number(wait, "waited_us") * kMicrosecond), reason,
                     text(wait, "mode"));
  }

  [[nodiscard]] std::string of_gap(const json& gap) const {
    return "gap " +
           (gap.contains("earliest_ns") ? "from " + date(number(gap, "earliest_ns")) + " " : "") +
           "until " + (gap.contains("latest_ns") ? date(number(gap, "latest_ns")) : "now") + ": " +
           shown(gap, "text");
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

  [[nodiscard]] static std::string resumptions(const json& hold) {
    const auto count = number(hold, "suspensions");
    if (count <= 1) return count == 0 ? "" : "resumed once, ";
    return "resumed " + std::to_string(count) + " times, ";
  }

  [[nodiscard]] std::string ending(const json& hold) const {
    if (!hold.contains("ended")) return "still held";
    const json ended = member(hold, "ended");
    std::string reason = hold.contains("reason") ? shown(hold, "reason") : "";
    std::ranges::replace(reason, '_', ' ');
    if (hold.contains("cause")) reason += ": " + shown(hold, "cause");
    if (hold.contains("successor")) reason += "; the lock went to " + shown(hold, "successor");
    const std::string state = text(hold, "state") + (reason.empty() ? "" : " (" + reason + ")");
    const Nanoseconds length_ns =
        std::max<Nanoseconds>(middle_of(ended) - middle_of(member(hold, "began")), 0);
    const char* format = length_ns < 3600 * kSecond ? "%T" : "%F %T";
    if (state != "unknown" && state != "moved" && ended.contains("latest_ns"))
      return state + " at " + date(middle_of(ended), format) + " after " +
             format_duration(length_ns);
    return (state == "unknown" ? "end unknown" : state) + ", held until " +
           date(number(ended, "earliest_ns"), format) + " or later";
  }

  const Nanoseconds tai_offset_ns_;
};

std::string describe_history(const json& found) {
  const HistoryText words(found);
  std::multimap<Nanoseconds, std::string> in_order;
  for (const json& gap : member(found, "gaps"))
    in_order.emplace(gap.value("earliest_ns", number(gap, "latest_ns")), words.of_gap(gap));
  const bool is_loading = found.contains("loading");
  const json none;
  const json& holds = found.contains("holds") ? found["holds"] : none;  // too long for a copy
  if (!is_loading && holds.empty()) {
    in_order.emplace(kNever, in_order.empty()
                                 ? "there was no such hold at that time"
                                 : "no such hold is recorded; what happened in a gap is unknown");
  }
  for (const json& hold : holds)
    in_order.emplace(middle_of(member(hold, "began")), words.of_hold(hold));
  for (const json& wait : member(found, "failed_waits"))
    in_order.emplace(middle_of(member(wait, "began")), words.of_failed_wait(wait));
  std::vector<std::string> lines{
      member(found, "truncated") == true ? "... there are earlier holds: --limit and --at show them"
                                         : "",
      member(found, "waits_truncated") == true
          ? "... there are earlier waits that failed: --limit and --at show them"
          : ""};
  for (const auto& [at_ns, line] : in_order) lines.push_back(line);
  if (found.contains("incomplete"))
    lines.push_back(shown(found, "incomplete") +
                    (is_loading ? "" : "; copies of its records were used"));
  return joined(lines, "\n");
}

}  // namespace

int history_command(const HistorySettings& settings, const Report& report) {
  json question = question_for("history", settings);
  if (!settings.at.empty() && !settings.since.empty())
    return report.fail(kExitUsage, "usage", "give either --at or --since");
  if (const std::string given = settings.at + settings.since; !given.empty()) {
    const std::string option = settings.at.empty() ? "--since " : "--at ";
    const std::optional<Interval> at = parse_moment(given);
    if (!at) {
      return report.fail(kExitUsage, "usage",
                         option + "\"" + printable(given) +
                             "\" is no time such as 03:12, \"yesterday 03:12\", "
                             "\"2026-03-02 03:12:45.5\", 2026-03-02T03:12Z or \"10m ago\"");
    }
    if (at->earliest / kSecond > std::time(nullptr))
      return report.fail(kExitUsage, "usage", option + printable(given) + " is in the future");
    question["from_unix_ms"] = at->earliest / kMillisecond;
    if (settings.since.empty()) question["to_unix_ms"] = at->latest / kMillisecond;
  }
  AdminAnswer answer = ask_about_lock(settings, question, "holds");
  if (!answer.ok()) return answer.fail(report);
  const std::string described = report.json() ? "" : describe_history(answer.value());
  report.result(answer.take(), described);
  return kExitOk;
}

void add_history_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("history", "who held a lock when, and how that ended");
  auto& own = line.runs_with(history_command);
  line.option("name", own.key, "the lock [all]");
  line.option("--at", own.at,
              R"(holds at that time: 03:12, "yesterday 03:12", "2026-03-02 03:12:45", "10m ago")");
  line.option("--since", own.since, "holds from that time on");
  line.option("--limit", own.limit, "the newest holds shown [100]").between(1, 10'000);
  add_search_options(line, own);
}

}  // namespace driftlock::cli
