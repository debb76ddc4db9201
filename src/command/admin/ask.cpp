// Questions that take no lock: ping and clock by the protocol, status and holders at the node's
// admin socket (one JSON object per line, either way).

#include <nlohmann/json.hpp>
#include <optional>

#include "src/answers/clients.hpp"
#include "src/base/printable.hpp"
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

std::string describe_clock(const admin::Clock& clock) {
  if (!clock.earliest_ns) return "clock     " + clock.state + "  no bound  source " + clock.source;
  return formatted(
      "clock     {}  [{}, +{}]  half width {}  sigma {}  frequency correction {}  source {}",
      clock.state, format_tai(*clock.earliest_ns),
      format_duration(clock.latest_ns.value_or(0) - *clock.earliest_ns),
      format_duration(clock.half_width_ns.value_or(0)), format_duration(clock.sigma_ns.value_or(0)),
      rate_text(clock.frequency_ppb), clock.source);
}

std::string describe_contention(const admin::Contention& contention) {
  const auto span = [](std::uint64_t time_us) {
    return format_duration(static_cast<Nanoseconds>(time_us) * kMicrosecond);
  };
  const std::string waits =
      contention.waits_forecast == 0
          ? "no forecast has been checked yet"
          : formatted("{} were forecast to take {} on average and took {}, off by {}",
                      contention.waits_forecast, span(contention.wait_forecast_mean_us),
                      span(contention.wait_mean_us), span(contention.wait_forecast_error_mean_us));
  return formatted(
      "waits     {}\nearly     {} grants out, {} made, {} used, {} recalled; {} advised{}; {} "
      "places "
      "kept in queues\n",
      waits, contention.advances, contention.advances_made, contention.advances_used,
      contention.advances_recalled, contention.advised, contention.acting ? "" : ", acted on none",
      contention.places_kept);
}

std::string describe_prediction(const admin::Prediction& prediction) {
  std::string lines = "mode       " + prediction.mode;
  for (const auto& [name, action] : prediction.actions) {
    lines += formatted("\n{:<32} {} done  {} dry run", action.text, action.done, action.rehearsed);
    for (const auto& [outcome, count] : action.outcomes)
      lines += formatted("  {} {}", outcome, count);
  }
  lines += formatted(
      "\nrevoked    {}\nheld back  {} by budget  {} times by self-suspicion  {} own pauses",
      prediction.revoked, prediction.out_of_budget, prediction.self_suspicions, prediction.pauses);
  const admin::Forecasts& forecasts = prediction.forecasts;
  const std::uint64_t came_true = forecasts.within + forecasts.earlier + forecasts.later;
  return lines + formatted(
                     "\nforecasts  {} of {} came true ({:.1f} expected), {} of those within their "
                     "interval; {} averted by a step-down\nruns       {} remembered, {} left alone "
                     "after a step-down",
                     came_true, came_true + forecasts.refuted, forecasts.expected, forecasts.within,
                     forecasts.averted, prediction.runs_remembered, prediction.backed_off);
}

}  // namespace

int predict_command(const PredictSettings& settings, const Report& report) {
  if (settings.mode.empty())
    return tell(settings, report, admin::PredictQuestion(), describe_prediction);
  return tell(settings, report, admin::PredictOrder{{}, settings.mode},
              [](const admin::PredictionSet& set) { return "mode       " + set.mode; });
}

namespace {

// Where there are several.
std::string describe_lcores(const std::vector<admin::LcoreFigures>& lcores) {
  std::string lines;
  for (std::size_t i = 0; lcores.size() > 1 && i < lcores.size(); ++i) {
    lines += formatted("\nlcore {}   {}  sessions {}  locks {}  datagrams {}", i, lcores[i].address,
                       lcores[i].sessions, lcores[i].locks, lcores[i].datagrams);
  }
  return lines;
}

std::string describe_quotas(const std::vector<admin::Quota>& quotas) {
  constexpr std::size_t kShownMax = 10;
  std::string lines;
  for (const admin::Quota& quota : std::span(quotas).first(std::min(quotas.size(), kShownMax))) {
    lines += formatted("\nquota     {}  {} {} at each lcore, {} in all", printable(quota.of),
                       quota.quota, quota.each, quota.total);
  }
  return quotas.size() > kShownMax ? lines + "\nquota     ... --json lists all" : lines;
}

// The answer of `holders --waiting`; empty if fewer than two clients wait.
admin::Holders ask_waits(const StatusSettings& settings, const admin::NodeStatus& status) {
  std::uint64_t waiters = 0;
  for (const admin::MemberStatus& node : status.nodes) waiters += node.waiters;
  if (std::max(waiters, status.waiters) < 2) return {};
  admin::HoldersQuestion question{search_of(settings)};
  question.waiting = question.hottest = true;
  const Result<admin::Holders> answer = ask_admin(settings, question);
  return answer.ok() ? answer.value() : admin::Holders();
}

// As monitors expect it of a plugin: 0 good, 1 warning, 2 critical.
int check_status(const admin::NodeStatus& status) {
  if (!status.ready || std::ranges::any_of(status.problems, &admin::ListedProblem::stops_locks))
    return 2;
  return status.problems.empty() && status.deadlocks.empty() ? 0 : 1;
}

std::string describe_status(const admin::NodeStatus& status, const admin::Holders& waits) {
  std::string lines =
      formatted("node      {}  version {}  epoch {}  up {}", status.node, status.version,
                status.epoch, format_duration(status.uptime_s * kSecond));
  if (!status.cluster_name.empty()) lines += "  cluster " + printable(status.cluster_name);
  lines += check_status(status) == 0
               ? "\nhealth    good"
               : describe_problems(status.problems, status.ready) + describe_deadlocks(waits);
  lines += formatted("\nsessions  {} of {}\nlocks     {} of {}\nwaiters   {} of {}\n",
                     status.sessions, status.sessions_max, status.locks, status.locks_max,
                     status.waiters, status.waiters_max);
  if (status.contention) lines += describe_contention(*status.contention);
  const admin::Port& port = status.port;
  return lines + describe_clock(status.clock) + describe_evidence(status.clock) +
         formatted("\nport      {}  {}  {}  stamps {}", port.kind, port.device, port.address,
                   port.stamp_source) +
         describe_lcores(status.lcores) + "\nmetrics   " + status.metrics +
         describe_quotas(status.quotas.value_or(std::vector<admin::Quota>())) +
         describe_members(status);
}

}  // namespace

int status_command(const StatusSettings& settings, const Report& report) {
  if (settings.serves_page && (settings.checks || settings.local))
    return report.fail(kExitUsage, "usage", "--page does not go with --check or --local");
  if (settings.serves_page) return relay_page(settings, report);
  Result<admin::NodeStatus> status =
      ask_admin(settings, admin::StatusQuestion{search_of(settings)});
  if (!status.ok()) return report.fail(status.error());
  const admin::Holders waits = ask_waits(settings, status.value());
  if (waits.deadlocks) status->deadlocks = *waits.deadlocks;
  report.answer(status.value(), describe_status(status.value(), waits));
  return settings.checks ? check_status(status.value()) : kExitOk;
}

namespace {

int clock_by_admin(const ClockSettings& settings, const Report& report) {
  return tell(settings, report, admin::ClockQuestion(), [&](const admin::Clock& clock) {
    if (settings.watch) return describe_clock(clock);
    return describe_clock(clock) + describe_synchronization(clock) + describe_evidence(clock) +
           describe_sources(clock);
  });
}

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
