// What the admin socket answers; the cluster's part is in cluster_answers.cpp.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "src/base/json_names.hpp"
#include "src/node/admin/admin.hpp"
#include "src/node/admin/admin_orders.hpp"
#include "src/node/admin/answer_line.hpp"
#include "src/node/admin/client_answers.hpp"
#include "src/node/admin/clock_answers.hpp"
#include "src/node/admin/cluster_answers.hpp"
#include "src/node/admin/etcd_answers.hpp"
#include "src/node/admin/holder_answers.hpp"
#include "src/node/admin/lock_times.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/findings/client_problems.hpp"
#include "src/node/history/history_answers.hpp"
#include "src/node/settings/backup_answer.hpp"
#include "src/node/settings/key_rotation.hpp"
#include "src/node/settings/tenant_answers.hpp"
#include "src/node/state/state_file.hpp"
#include "src/node/web/history.hpp"

namespace driftlock {
namespace {

using nlohmann::json;

json contention_answer(const NodeView& view) {
  using Figures = Speculator::Figures;
  const Lcores& lcores = view.lcores;
  const auto mean_us = [](std::uint64_t sum_us, std::uint64_t count) {
    return count == 0 ? 0 : sum_us / count;
  };
  const std::uint64_t forecasts = sum_of(lcores, &Figures::forecasts);
  return {{"acting", lcores.front()->speculator->acting()},
          {"advances", sum_of(lcores, &EngineGauges::advances)},
          {"advances_made", sum_of(lcores, &EngineGauges::advances_made)},
          {"advances_used", sum_of(lcores, &EngineGauges::advances_used)},
          {"advances_returned", sum_of(lcores, &EngineGauges::advances_returned)},
          {"advances_recalled", sum_of(lcores, &EngineGauges::advances_recalled)},
          {"advised", sum_of(lcores, &Figures::advised)},
          {"places_kept", sum_of(lcores, &EngineGauges::places_kept)},
          {"waits_forecast", forecasts},
          {"wait_forecast_mean_us", mean_us(sum_of(lcores, &Figures::forecast_sum_us), forecasts)},
          {"wait_mean_us", mean_us(sum_of(lcores, &Figures::waited_sum_us), forecasts)},
          {"wait_forecast_error_mean_us",
           mean_us(sum_of(lcores, &Figures::forecast_error_us), forecasts)}};
}

json totals_answer(const NodeView& view) {
  const History::Totals totals = History::totals(view);
  return {{"grants", totals.grants},
          {"releases", totals.releases},
          {"refusals", totals.refusals},
          {"rejected", totals.rejected}};
}

// By what the predictor's last scoring found; suspects by cause.
json clients_answer(const PredictorSummary& summary) {
  json suspects = json::object();
  for (std::size_t cause = 0; cause < kFeatures; ++cause) {
    if (summary.causes[cause] == 0) continue;
    suspects[to_string(static_cast<Feature>(cause))] = summary.causes[cause];
  }
  return {{"profiles", summary.profiles},
          {"warming", summary.warming},
          {"suspects", summary.suspects},
          {"causes", std::move(suspects)},
          {"self_suspect", summary.self_suspect}};
}

// What one lcore has of its own; the node's figures are the sums.
json lcore_answers(const Lcores& lcores) {
  json answers = json::array();
  for (const auto& lcore : lcores) {
    const EngineGauges& gauges = lcore->engine->gauges();
    answers.push_back({{"address", lcore->shard->address()},
                       {"sessions", gauges.sessions_active.read()},
                       {"locks", gauges.locks_in_use.read()},
                       {"waiters", gauges.waiters.read()},
                       {"datagrams", lcore->counters.datagrams_received.read()}});
  }
  return answers;
}

json status_answer(const NodeView& view, const json& question, const std::string& metrics_url) {
  const bool has_names = question.value("names", true);
  const Options& options = view.options;
  const Lcores& lcores = view.lcores;
  const auto count = static_cast<std::int64_t>(lcores.size());
  Problems problems = judge_health(view);
  std::ranges::move(judge_clients(view), std::back_inserter(problems));
  const Problem* trouble = why_not_ready(problems);
  json answer{{"node", view.name},
              {"version", version()},
              {"epoch", view.epoch},
              {"uptime_s", (unix_now_ns() - view.started_unix_ns) / kSecond},
              {"ready", trouble == nullptr},
              {"problems", problem_answers(view.for_peers(), problems, has_names)},
              {"ready_in_ms", ready_in(view) / kMillisecond},
              {"sessions", sum_of(lcores, &EngineGauges::sessions_active)},
              {"sessions_max", options.limits.sessions_max * count},
              {"locks", sum_of(lcores, &EngineGauges::locks_in_use)},
              {"locks_max", options.limits.locks_max * count},
              {"waiters", sum_of(lcores, &EngineGauges::waiters)},
              {"waiters_max", options.limits.claims_max * count},
              {"clock", clock_answer(view.clock)},
              {"port",
               {{"kind", options.port.kind},
                {"device", options.port.device},
                {"address", lcores.front()->shard->address()},
                {"stamp_source", lcores.front()->shard->stamp_source()}}},
              {"lcores", lcore_answers(lcores)},
              {"totals", totals_answer(view)},
              {"metrics", metrics_url}};
  if (!view.is_alone()) answer["cluster_name"] = options.cluster.name;
  if (has_names) answer["quotas"] = quota_answers(view);
  if (trouble != nullptr) answer["not_ready_because"] = trouble->text;
  const PredictorReport predictor = view.predictor.report();
  if (predictor.predicting) answer["clients"] = clients_answer(predictor.predictor);
  answer["early_grants"] = {{"out", sum_of(lcores, &EngineGauges::advances)},
                            {"made", sum_of(lcores, &EngineGauges::advances_made)},
                            {"used", sum_of(lcores, &EngineGauges::advances_used)},
                            {"recalled", sum_of(lcores, &EngineGauges::advances_recalled)}};
  if (view.learns_locks()) answer["contention"] = contention_answer(view);
  return answer;
}

// The bound of a clock that the other nodes have outvoted is theirs, and does not show its error.
json judged_clock_answer(const NodeView& view) {
  json answer = clock_answer(view.clock);
  for (const Problem& problem : judge_health(view)) {
    if (problem.peer == 0 && std::string_view(problem.cause) == "clock_off")
      answer["clock_off"] = problem.text;
  }
  return answer;
}

json peer_clock_answer(const GossipReport::Clock& clock) {
  constexpr const char* kVerdicts[] = {"used", "silent", "false", "improbable"};
  json answer{{"node", clock.id},
              {"self", clock.self},
              {"member", gossip::to_string(clock.member)},
              {"state", to_string(clock.state)},
              {"stage", gossip::to_string(clock.stage)},
              {"verdict", kVerdicts[static_cast<std::size_t>(clock.verdict)]},
              {"offset_ns", clock.offset_ns},
              {"half_width_ns", clock.half_width_ns},
              {"sigma_ns", clock.sigma_ns},
              {"weight", clock.weight},
              {"age_ns", clock.age_ns},
              {"grandmaster", clock.grandmaster}};
  if (clock.round_trip_ns >= 0 && clock.round_trip_ns != kNever) {
    answer["round_trip_ns"] = clock.round_trip_ns;
  }
  return answer;
}

json clocks_answer(const NodeView& view) {
  if (view.gossip == nullptr)
    return {{"error", "this node does not gossip: gossip.address is empty"}};
  const GossipReport report = view.gossip->report();
  json clocks = json::array();
  for (const GossipReport::Clock& clock : report.clocks) clocks.push_back(peer_clock_answer(clock));
  return {{"stage", gossip::to_string(report.stage)},
          {"reason", gossip::to_string(report.reason)},
          {"guard_ns", report.guard_ns},
          {"offset_ns", report.offset_ns},
          {"offset_sigma_ns", report.offset_sigma_ns},
          {"fused_valid", report.valid},
          {"fused_half_width_ns", report.fused_half_width_ns},
          {"fused_sigma_ns", report.fused_sigma_ns},
          {"voters", report.voters},
          {"rejected", report.rejected},
          {"faulty_max", report.faulty_max},
          {"worst_closure_ns", report.worst_closure_ns},
          {"open_loops", report.counters.open_loops},
          {"may_take_ownership", view.gossip->take_over_allowed()},
          {"clocks", std::move(clocks)}};
}

const char* action_text(OrderKind kind) {
  switch (kind) {
    case OrderKind::kTerms:
      return "kept a lease's term ahead";
    case OrderKind::kAskLow:
      return "asked to renew, at low priority";
    case OrderKind::kAskNormal:
      return "asked to renew again";
    case OrderKind::kFail:
      return "overtaken while it is silent";
    case OrderKind::kRestore:
      return "trusted again";
    case OrderKind::kStepDown:
      return "asked to step down";
    case OrderKind::kRecovered:
      return "no longer about to fail";
  }
  return to_string(kind);
}

json forecasts_answer(const ForecastTally& tally) {
  json answer{{"expected", tally.expected()}};
  for (const ForecastTally::Quarter& each : tally.quarters()) {
    answer["quarters"].push_back(
        {{"scored", each.scored}, {"expected", each.expected}, {"came_true", each.came_true}});
  }
  for (std::size_t i = 0; i < kForecastOutcomeNames.size(); ++i)
    answer[kForecastOutcomeNames[i]] = tally.count(static_cast<ForecastOutcome>(i));
  return answer;
}

// The kill switch, and what prediction has done so far.
json predict_answer(const NodeView& view, const json& question) {
  if (question.contains("mode")) {
    PredictionMode mode = PredictionMode::kOff;
    if (!parse_mode(question["mode"].get<std::string>(), mode)) {
      return {{"error", "mode is one of off, shadow, act"}};
    }
    if (!view.predictor.set_mode(mode)) {
      return {{"error", "the node was started with predict.mode = \"off\" and has no profiles"}};
    }
    return {{"mode", to_string(mode)}};
  }
  const PredictorReport report = view.predictor.report();
  const RenewalSummary& renewal = report.renewal;
  json actions = json::object();
  for (std::size_t i = 0; i < kOrderKinds; ++i) {
    json outcomes = json::object();
    for (std::size_t k = 0; k < kRenewalOutcomes; ++k) {
      const std::uint64_t count = renewal.outcomes[i][k];
      if (count > 0) outcomes[to_string(static_cast<RenewalOutcome>(k))] = count;
    }
    actions[to_string(static_cast<OrderKind>(i))] = {
        {"text", action_text(static_cast<OrderKind>(i))},
        {"done", renewal.actions[i][0]},
        {"rehearsed", renewal.actions[i][1]},
        {"outcomes", std::move(outcomes)}};
  }
  return {{"mode", to_string(report.mode)},
          {"actions", std::move(actions)},
          {"forecasts", forecasts_answer(report.predictor.forecasts)},
          {"runs_remembered", report.predictor.runs_remembered},
          {"backed_off", report.predictor.backed_off},
          {"out_of_budget", renewal.out_of_budget},
          {"self_suspect", renewal.self_suspect},
          {"self_suspicions", renewal.self_suspicions},
          {"pauses", renewal.pauses},
          {"revoked", renewal.revoked},
          {"term_mean_s", renewal.term_mean_s},
          {"proving_s", 0.0}};
}

json option_values(Options options) {
  json values = json::object();
  for (const OptionRow& row : option_rows())
    std::visit([&](const auto& kind) { values[std::string(row.name)] = kind.field(options); },
               row.kind);
  return values;
}

// A URL of etcd's may hold a password, which those who only watch must not see.
json options_answer(const Options& options) {
  json values = option_values(options);
  if (options.cluster.etcd_endpoints.find('@') != std::string::npos)
    values.erase("cluster.etcd_endpoints");
  return values;
}

// The options and key files for a new node. The answer contains secrets.
json node_files_answer(const NodeView& view) {
  if (view.is_alone()) return cluster_answer(view, json::object(), "");
  if (const Status fit = check_in_touch(view.for_peers()); !fit.ok())
    return {{"error", fit.error().message}};
  const Result<std::optional<std::string>> keys = read_file_if_any(view.options.auth.keys_file);
  if (!keys.ok()) return {{"error", keys.error().message}};
  if (!keys.value()) return {{"error", view.options.auth.keys_file + " is gone from this node"}};
  return with_etcd_files(view, {{"options", option_values(view.options)},
                                {"keys_file", *keys.value()},
                                {"key_file", view.cluster_keyring.key_file_text()},
                                {"rotated_keys", view.cluster_keyring.rotated_text()},
                                {"settings", view.settings.shared()->encode()}});
}

struct Asked {
  const NodeView& view;
  const json& question;
  const std::string& metrics_url;
  const std::string& asker;
  bool is_remote;
};

// One command of the admin socket.
struct AdminCommand {
  std::string_view name;
  // Whether this question changes nothing, so that the socket for watching answers it.
  bool (*only_asks)(const json& question);
  json (*answer)(const Asked& asked);  // an object, or a string with the finished line
};

bool always(const json& /*question*/) {
  return true;
}
bool never(const json& /*question*/) {
  return false;
}
bool only_lists(const json& question) {
  return question.value("action", "list") == "list";
}
bool only_asks_about_cluster(const json& question) {
  const std::string action = question.value("action", "show");
  return action == "show" || action == "where" || action == "busiest";
}

constexpr AdminCommand kAdminCommands[] = {
    {"status", always,
     [](const Asked& a) {
       return join_status(a.view.for_peers(), a.question,
                          status_answer(a.view, a.question, a.metrics_url));
     }},
    {"holders", always,
     [](const Asked& a) { return holders_answer(a.view.for_holds(), a.question); }},
    {"history", always,
     [](const Asked& a) {
       return json(history_answer(a.view.for_holds(), *a.view.settings.tenants(), a.question));
     }},
    {"page", always, [](const Asked& a) { return a.view.page(a.question); }},
    {"options", always, [](const Asked& a) { return options_answer(a.view.options); }},
    {"clients", always,
     [](const Asked& a) {
       return join_clients(a.view.for_peers(), a.question,
                           clients_list_answer(a.view.for_holds(), a.question));
     }},
    {"times", always, [](const Asked& a) { return times_answer(a.view, a.question); }},
    {"clock", always, [](const Asked& a) { return judged_clock_answer(a.view); }},
    {"clocks", always, [](const Asked& a) { return clocks_answer(a.view); }},
    {"predict", [](const json& question) { return !question.contains("mode"); },
     [](const Asked& a) { return predict_answer(a.view, a.question); }},
    {"cluster", only_asks_about_cluster,
     [](const Asked& a) { return cluster_answer(a.view, a.question, a.asker); }},
    {"keys", only_lists,
     [](const Asked& a) {
       return keys_answer(a.view.for_settings(), a.question, a.asker, a.is_remote);
     }},
    {"namespaces", only_lists,
     [](const Asked& a) { return namespaces_answer(a.view.for_settings(), a.question); }},
    {"node_files", never, [](const Asked& a) { return node_files_answer(a.view); }},
    {"backup", never, [](const Asked& a) { return backup_answer(a.view); }},
    {"force_release", never,
     [](const Asked& a) { return take_lock_answer(a.view, a.question, a.asker); }},
    {"take_back", never,
     [](const Asked& a) { return take_lock_answer(a.view, a.question, a.asker); }},
    {"log_level", never, [](const Asked& a) { return log_level_answer(a.question); }},
    {"reload_keys", never, [](const Asked& a) { return reload_keys_answer(a.view); }},
    {"rehearse", never, [](const Asked& a) { return rehearse_answer(a.view, a.question); }},
    {"clock_recording", always,
     [](const Asked& a) { return clock_recording_answer(a.view.clock); }},
};

const AdminCommand* find_admin_command(std::string_view name) {
  const AdminCommand* found = std::ranges::find(kAdminCommands, name, &AdminCommand::name);
  return found == std::end(kAdminCommands) ? nullptr : found;
}

bool only_asks(const json& question) {
  const AdminCommand* command = find_admin_command(question.value("command", ""));
  return command != nullptr && command->only_asks(question);
}

json answer_question(const json& question, const NodeView& view, const std::string& metrics_url,
                     const std::string& asker, AdminRole role) {
  if (!question.is_object() || !question.contains("command")) {
    return {{"error", "ask with one JSON object a line, such as {\"command\": \"status\"}"}};
  }
  try {
    const std::string command = question["command"].get<std::string>();
    if (role == AdminRole::kWatcher && !only_asks(question)) {
      return {{"error", "this socket is for watching: orders go to admin.socket"},
              {"reason", "denied"}};
    }
    if (const AdminCommand* known = find_admin_command(command))
      return known->answer(
          {view, question, metrics_url, asker, role == AdminRole::kRemoteOperator});
    std::string names;
    for (const AdminCommand& each : kAdminCommands)
      names.append(names.empty() ? "" : ", ").append(each.name);
    return {{"error", "no such command: there are " + names}};
  } catch (const json::exception& error) {
    return {{"error", std::string("a field has the wrong type: ") + error.what()}};
  }
}

void audit_order(const NodeView& view, const json& question, const json& answer,
                 const std::string& asker) {
  const bool goes_on =
      question.is_object() && question.contains("serial") && answer.contains("serial");
  if (!answer.contains("error") && !only_asks(question) && !goes_on)
    view.audit.note("order", {{"order", json_line(question)}, {"by", asker}});
}

// Most clusters have the default name, so the node's address is needed too.
std::string name_of_service(const NodeView& view) {
  return (view.is_alone() ? "the single node "
                          : "cluster " + view.options.cluster.name + ", node ") +
         view.name + " (" + view.lcores.front()->shard->address() + ")";
}

// Nothing else can be asked or ordered from another node, and nothing is passed on again.
json answer_part(json question, const NodeView& view, cluster::NodeId from) {
  question.erase("scope");
  const std::string command = question.value("command", "");
  if (command == "status") return status_answer(view, question, "");
  if (command == "digests") return view.agreement.digests();
  if (command == "settings") return view.spread.answer_peer(view.for_settings(), question);
  if (command == "backup") return backup_part(view);
  if (command == "rotation") return follow_rotation(view.for_settings(), question);
  if (command == "holders") return holders_part(view.for_holds(), question);
  if (command == "history") return history_part(view.for_holds(), question);
  if (command == "times") return times_part(view);
  if (command == "clients") return clients_list_answer(view.for_holds(), question);
  const std::string action = command == "cluster" ? question.value("action", "") : "";
  const bool is_about_node = action == "remove" || action == "drain" || action == "undrain";
  if (command != "force_release" && command != "take_back" && !is_about_node)
    return {{"error", "it does not know the command " + command}};
  const std::string asker = question.value("by", "") + " at node " + std::to_string(from);
  json answer = is_about_node ? cluster_answer(view, question, asker)
                              : take_lock_answer(view, question, asker);
  audit_order(view, question, answer, asker);
  return answer;
}

}  // namespace

std::string answer_admin(const std::string& line, const NodeView& view,
                         const std::string& metrics_url, const std::string& asker, AdminRole role) {
  json question = json::parse(line, nullptr, false);
  take_names_from_bytes(question);
  json answer = answer_question(question, view, metrics_url, asker, role);
  if (answer.is_string()) return std::move(answer.get_ref<std::string&>());
  audit_order(view, question, answer, asker);
  if (!answer.contains("error") && !only_asks(question)) answer["done_at"] = name_of_service(view);
  return answer_line(*view.settings.tenants(), std::move(answer));
}

bool is_order(const std::string& line) {
  try {
    return !only_asks(json::parse(line));
  } catch (const json::exception&) {
    return true;
  }
}

std::string answer_peer(const std::string& bytes, const NodeView& view, cluster::NodeId from) {
  json answer;
  try {
    answer = answer_part(json::from_msgpack(bytes), view, from);
  } catch (const json::exception& error) {
    answer = {{"error", std::string("it does not understand the question: ") + error.what()}};
  }
  std::string packed;
  json::to_msgpack(answer, packed);
  if (packed.size() <= cluster::Inquiries::kAnswerBytesMax) return packed;
  packed.clear();
  json::to_msgpack({{"error", "its answer is longer than 16 MiB: lower the limit"}}, packed);
  return packed;
}

}  // namespace driftlock
