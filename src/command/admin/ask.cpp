// Questions that take no lock: ping and clock by the protocol, status and holders at the node's
// admin socket (one JSON object per line, either way).

#include <nlohmann/json.hpp>
#include <optional>

#include "src/command/admin/admin_socket.hpp"
#include "src/command/admin/clock_evidence.hpp"
#include "src/command/admin/live_clock.hpp"
#include "src/command/admin/page_relay.hpp"
#include "src/command/admin/phrases.hpp"
#include "src/command/clock_tools.hpp"
#include "src/command/commands.hpp"
#include "src/command/run/hold.hpp"
#include "src/command/words.hpp"
#include "src/lock/time_source.hpp"

namespace driftlock::cli {
namespace {

struct PredictSettings : Settings {
  std::string mode;  // to set; empty: to ask
};
struct ClockSettings : Settings {
  bool by_protocol = false;
  bool watch = false;
  Nanoseconds interval_ns = kSecond;
};
struct StatusSettings : SearchSettings {
  bool checks = false;
  bool serves_page = false;
};
struct PingSettings : Settings {
  std::uint32_t count = 5;
};

using nlohmann::json;

std::string describe_clock(const json& clock) {
  if (!clock.contains("earliest_ns")) {
    return "clock     " + text(clock, "state") + "  no bound  source " + text(clock, "source");
  }
  return "clock     " + text(clock, "state") + "  [" + format_tai(number(clock, "earliest_ns")) +
         ", +" + format_duration(number(clock, "latest_ns") - number(clock, "earliest_ns")) +
         "]  half width " + format_duration(number(clock, "half_width_ns")) + "  sigma " +
         format_duration(number(clock, "sigma_ns")) + "  frequency correction " +
         rate_text(clock.value("frequency_ppb", 0.0)) + "  source " + text(clock, "source");
}

}  // namespace

std::string describe_contention(const json& status) {
  const json contention = member(status, "contention");
  if (contention.empty()) return "";
  std::string line = "waits     ";
  if (number(contention, "waits_forecast") == 0) {
    line += "no forecast has been checked yet";
  } else {
    line += text(contention, "waits_forecast") + " were forecast to take " +
            format_duration(number(contention, "wait_forecast_mean_us") * kMicrosecond) +
            " on average and took " +
            format_duration(number(contention, "wait_mean_us") * kMicrosecond) + ", off by " +
            format_duration(number(contention, "wait_forecast_error_mean_us") * kMicrosecond);
  }
  return line + "\nearly     " + text(contention, "advances") + " grants out, " +
         text(contention, "advances_made") + " made, " + text(contention, "advances_used") +
         " used, " + text(contention, "advances_recalled") + " recalled; " +
         text(contention, "advised") + " advised" +
         (member(contention, "acting") == true ? "" : ", acted on none") + "; " +
         text(contention, "places_kept") + " places kept in queues\n";
}

namespace {

std::string describe_action(const std::string& name, const json& action) {
  std::string line = formatted("\n{:<32} ", action.value("text", name)) + text(action, "done") +
                     " done  " + text(action, "rehearsed") + " dry run";
  const json outcomes = member(action, "outcomes");
  for (const auto& [outcome, count] : outcomes.items()) {
    line += "  " + outcome + " " + count.dump();
  }
  return line;
}

std::string describe_forecasts(const json& answer) {
  const json forecasts = member(answer, "forecasts");
  if (forecasts.empty()) return "";
  const std::int64_t came_true =
      number(forecasts, "within") + number(forecasts, "earlier") + number(forecasts, "later");
  return "\nforecasts  " + std::to_string(came_true) + " of " +
         std::to_string(came_true + number(forecasts, "refuted")) + " came true " +
         formatted("({:.1f} expected), ", forecasts.value("expected", 0.0)) +
         text(forecasts, "within") + " of those within their interval; " +
         text(forecasts, "averted") + " averted by a step-down\nruns       " +
         text(answer, "runs_remembered") + " remembered, " + text(answer, "backed_off") +
         " left alone after a step-down";
}

}  // namespace

int predict_command(const PredictSettings& settings, const Report& report) {
  json question{{"command", "predict"}};
  if (!settings.mode.empty()) question["mode"] = settings.mode;
  const AdminAnswer answer = ask_admin(settings, question);
  if (!answer.ok()) return answer.fail(report);
  const json& found = answer.value();
  std::string lines = "mode       " + text(found, "mode");
  if (settings.mode.empty()) {
    const json actions = member(found, "actions");
    for (const auto& [name, action] : actions.items()) {
      lines += describe_action(name, action);
    }
    lines += "\nrevoked    " + text(found, "revoked") + "\nheld back  " +
             text(found, "out_of_budget") + " by budget  " + text(found, "self_suspicions") +
             " times by self-suspicion  " + text(found, "pauses") + " own pauses";
    lines += describe_forecasts(found);
  }
  report.result(found, lines);
  return kExitOk;
}

namespace {

// Where there are several.
std::string describe_lcores(const json& status) {
  const json lcores = member(status, "lcores");
  std::string lines;
  for (std::size_t i = 0; lcores.size() > 1 && i < lcores.size(); ++i) {
    lines += "\nlcore " + std::to_string(i) + "   " + text(lcores[i], "address") + "  sessions " +
             text(lcores[i], "sessions") + "  locks " + text(lcores[i], "locks") + "  datagrams " +
             text(lcores[i], "datagrams");
  }
  return lines;
}

std::string describe_quotas(const json& status) {
  constexpr std::size_t kShownMax = 10;
  const json quotas = member(status, "quotas");
  std::string lines;
  for (std::size_t i = 0; i < std::min(quotas.size(), kShownMax); ++i) {
    lines += "\nquota     " + shown(quotas[i], "of") + "  " + text(quotas[i], "quota") + " " +
             text(quotas[i], "each") + " at each lcore, " + text(quotas[i], "total") + " in all";
  }
  return quotas.size() > kShownMax ? lines + "\nquota     ... --json lists all" : lines;
}

// The answer of `holders --waiting`; empty if fewer than two clients wait.
json ask_waits(const StatusSettings& settings, const json& status) {
  std::int64_t waiters = 0;
  for (const json& node : member(status, "nodes")) waiters += number(node, "waiters");
  if (std::max(waiters, number(status, "waiters")) < 2) return json::object();
  json question = question_for("holders", settings);
  question["waiting"] = question["hottest"] = true;
  const AdminAnswer answer = ask_admin(settings, question);
  return answer.ok() ? answer.value() : json::object();
}

// As monitors expect it of a plugin: 0 good, 1 warning, 2 critical.
int check_status(const json& status) {
  const json problems = member(status, "problems");
  const auto stops_locks = [](const json& each) { return member(each, "stops_locks") == true; };
  if (member(status, "ready") != true || std::any_of(problems.begin(), problems.end(), stops_locks))
    return 2;
  return problems.empty() && !status.contains("deadlocks") ? 0 : 1;
}

}  // namespace

int status_command(const StatusSettings& settings, const Report& report) {
  if (settings.serves_page && (settings.checks || settings.local))
    return report.fail(kExitUsage, "usage", "--page does not go with --check or --local");
  if (settings.serves_page) return relay_page(settings, report);
  const AdminAnswer answer = ask_admin(settings, question_for("status", settings));
  if (!answer.ok()) return answer.fail(report);
  json status = answer.value();
  const json waits = ask_waits(settings, status);
  if (!member(waits, "deadlocks").empty()) status["deadlocks"] = waits["deadlocks"];
  const bool is_good = member(status, "problems") == json::array() && !status.contains("deadlocks");
  const json port = member(status, "port");
  report.result(
      status,
      "node      " + text(status, "node") + "  version " + text(status, "version") + "  epoch " +
          text(status, "epoch") + "  up " + format_duration(number(status, "uptime_s") * kSecond) +
          (status.contains("cluster_name") ? "  cluster " + shown(status, "cluster_name") : "") +
          (is_good ? "\nhealth    good" : describe_problems(status) + describe_deadlocks(waits)) +
          "\nsessions  " + text(status, "sessions") + " of " + text(status, "sessions_max") +
          "\nlocks     " + text(status, "locks") + " of " + text(status, "locks_max") +
          "\nwaiters   " + text(status, "waiters") + " of " + text(status, "waiters_max") + "\n" +
          describe_contention(status) + describe_clock(member(status, "clock")) +
          describe_evidence(member(status, "clock")) + "\nport      " + text(port, "kind") + "  " +
          text(port, "device") + "  " + text(port, "address") + "  stamps " +
          text(port, "stamp_source") + describe_lcores(status) + "\nmetrics   " +
          text(status, "metrics") + describe_quotas(status) + describe_members(status));
  return settings.checks ? check_status(status) : kExitOk;
}

namespace {

int clock_by_admin(const ClockSettings& settings, const Report& report) {
  const AdminAnswer answer = ask_admin(settings, {{"command", "clock"}});
  if (!answer.ok()) return answer.fail(report);
  const json& clock = answer.value();
  const std::string more =
      describe_synchronization(clock) + describe_evidence(clock) + describe_sources(clock);
  report.result(clock, describe_clock(clock) + (settings.watch ? "" : more));
  return kExitOk;
}

}  // namespace

namespace {

int clock_by_protocol(const Settings& settings, const Report& report, Signals& signals) {
  Connection connection = connect(settings, signals);
  if (!connection.client) {
    return report.fail(connection.exit_code, "no_session", connection.message);
  }
  const Result<wire::Reply> answer = connection.client->time();
  if (!answer.ok()) return report.fail(kExitUnreachable, "no_answer", answer.error().message);
  const Result<PingAnswer> ping = connection.client->ping();
  if (!ping.ok()) return report.fail(kExitUnreachable, "no_answer", ping.error().message);
  const auto& time = wire::as<wire::TimeReply>(answer.value());
  const Nanoseconds width = time.latest_ns - time.earliest_ns;
  const auto source = static_cast<TimeSource>(time.source);
  const PingAnswer& way = ping.value();
  const json object{{"state", to_string(way.clock_state)},
                    {"earliest_ns", std::int64_t{time.earliest_ns}},
                    {"latest_ns", std::int64_t{time.latest_ns}},
                    {"half_width_ns", width / 2},
                    {"sigma_ns", std::uint64_t{time.sigma_ns}},
                    {"source", to_string(source)},
                    {"stamp_source", to_string(way.stamp_source)},
                    {"offset_ns", way.offset_ns},
                    {"offset_error_ns", way.offset_error_ns}};
  report.result(object,
                "node      " + std::string(to_string(way.clock_state)) + "  [" +
                    format_tai(time.earliest_ns) + ", +" + format_duration(width) + "]  sigma " +
                    format_duration(static_cast<Nanoseconds>(std::uint64_t{time.sigma_ns})) +
                    "  source " + to_string(source) + "  stamps " + to_string(way.stamp_source) +
                    "\nthis machine's system clock is off it by " + format_duration(way.offset_ns) +
                    " +- " + format_duration(way.offset_error_ns));
  return kExitOk;
}

}  // namespace

// With --watch a line at each interval until a signal, also while the node does not answer.
int clock_command(const ClockSettings& settings, const Report& report) {
  Signals signals;
  while (true) {
    const int code = settings.by_protocol ? clock_by_protocol(settings, report, signals)
                                          : clock_by_admin(settings, report);
    if (!settings.watch) return code;
    const auto signal = signals.wait(settings.interval_ns);
    if (signal && ends_program(signal->number)) return kExitOk;
  }
}

int ping_command(const PingSettings& settings, const Report& report) {
  Signals signals;
  Connection connection = connect(settings, signals);
  if (!connection.client) {
    return report.fail(connection.exit_code, "no_session", connection.message);
  }
  for (std::uint32_t i = 0; i < settings.count; ++i) {
    const Result<PingAnswer> answer = connection.client->ping();
    if (!answer.ok()) return report.fail(kExitUnreachable, "no_answer", answer.error().message);
    const PingAnswer& ping = answer.value();
    const json object{{"sequence", i + 1},
                      {"round_trip_ns", ping.round_trip_ns},
                      {"residence_ns", ping.residence_ns},
                      {"stamp_source", to_string(ping.stamp_source)},
                      {"clock_state", to_string(ping.clock_state)},
                      {"offset_ns", ping.offset_ns},
                      {"offset_error_ns", ping.offset_error_ns}};
    report.result(object, settings.server + "  " + std::to_string(i + 1) + "  round trip " +
                              format_duration(ping.round_trip_ns) + "  in the node " +
                              format_duration(ping.residence_ns) + "  stamps " +
                              to_string(ping.stamp_source) + "  clock " +
                              to_string(ping.clock_state) + "  offset " +
                              format_duration(ping.offset_ns) + " +- " +
                              format_duration(ping.offset_error_ns));
    if (i + 1 == settings.count) break;
    const auto signal = signals.wait(kSecond / 5);
    if (signal && ends_program(signal->number)) return kExitSignal + signal->number;
  }
  return kExitOk;
}

void add_status_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("status", "the health of the node and of its cluster");
  auto& own = line.runs_with(status_command);
  line.flag("--local", own.local, "this node alone");
  line.flag("--page", own.serves_page,
            "serve the whole status page, with the names of locks, to a browser on this machine");
  line.flag("--check", own.checks,
            "exit with 1 after a warning, 2 if locks are not served or etcd is away, 3 without an "
            "answer");
}

void add_predict_command(CommandSyntax& parent) {
  CommandSyntax& line =
      parent.command("predict", "what prediction does, from the admin socket; or its kill switch");
  const std::vector<std::string> modes{"off", "shadow", "act"};
  line.option("mode", line.runs_with(predict_command).mode, "off, shadow or act, from now on")
      .one_of(modes);
  line.suggest(modes);
}

void add_clock_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("clock", "the node's clock; with a subcommand, any clock");
  auto& own = line.runs_with(clock_command);
  line.flag(
      "--remote", own.by_protocol,
      "ask by the protocol, and compare this machine's clock, instead of at the admin socket");
  line.flag("--watch", own.watch, "a sample at each interval, until interrupted");
  line.duration("--interval", own.interval_ns, "from one sample to the next [1s]");
  for (const ClockTool& tool : kClockTools)
    line.command(tool.name, tool.help).runs(clock_tool_command);
  add_wait_command(line);
}

void add_ping_command(CommandSyntax& parent) {
  CommandSyntax& line = parent.command("ping", "round trip to the node and back");
  line.option("--count,-c", line.runs_with(ping_command).count, "how many [5]");
}

}  // namespace driftlock::cli
