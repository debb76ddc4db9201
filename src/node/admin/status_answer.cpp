#include "src/node/admin/status_answer.hpp"

#include <algorithm>

#include "src/node/admin/clock_answers.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/findings/client_problems.hpp"
#include "src/node/web/history.hpp"

namespace driftlock {
namespace {

std::vector<admin::ListedProblem> list_problems(const NodeView& view, const Problems& problems,
                                                bool has_names) {
  std::vector<admin::ListedProblem> listed;
  for (const Problem& each : problems) {
    const bool stops_locks = each.weight != Problem::Weight::kWarning;
    listed.push_back(
        {.cause = each.cause,
         .level = stops_locks ? admin::ProblemLevel::kError : admin::ProblemLevel::kWarning,
         .stops_locks = stops_locks,
         .node = each.peer != 0 ? each.peer : view.node_id(),
         .text = each.text,
         .remedy = each.remedy});
    if (has_names) listed.back().details = each.details;
  }
  return listed;
}

// Another node's problem does not stop this one. What both see, such as a silent third node, is
// listed once.
void add_peer_problems(const NodeAnswer<admin::NodeStatus>& peer,
                       std::vector<admin::ListedProblem>& problems) {
  if (!peer.ok()) return;
  for (admin::ListedProblem problem : peer.answer->problems) {
    const bool is_common = problem.cause == "deadlock" || problem.cause == "former_leases" ||
                           problem.cause == "no_room" || problem.cause.starts_with("etcd");
    const auto is_same = [&](const admin::ListedProblem& known) {
      return known.cause == problem.cause && (is_common || known.node == problem.node);
    };
    if (std::ranges::any_of(problems, is_same)) continue;
    if (problem.cause == "settings_differ") continue;  // this node compares itself with all
    problem.text =
        "node " + std::to_string(peer.node) + " (" + peer.name + ") says: " + problem.text;
    problem.level = admin::ProblemLevel::kWarning;
    problems.push_back(std::move(problem));
  }
}

admin::Contention contention_of(const Lcores& lcores) {
  using Figures = Speculator::Figures;
  const std::uint64_t forecasts = sum_of(lcores, &Figures::forecasts);
  const auto mean_us = [&](auto sum_us) {
    return forecasts == 0 ? 0 : sum_of(lcores, sum_us) / forecasts;
  };
  return {.acting = lcores.front()->speculator->acting(),
          .advances = sum_of(lcores, &EngineGauges::advances),
          .advances_made = sum_of(lcores, &EngineGauges::advances_made),
          .advances_used = sum_of(lcores, &EngineGauges::advances_used),
          .advances_returned = sum_of(lcores, &EngineGauges::advances_returned),
          .advances_recalled = sum_of(lcores, &EngineGauges::advances_recalled),
          .advised = sum_of(lcores, &Figures::advised),
          .places_kept = sum_of(lcores, &EngineGauges::places_kept),
          .waits_forecast = forecasts,
          .wait_forecast_mean_us = mean_us(&Figures::forecast_sum_us),
          .wait_mean_us = mean_us(&Figures::waited_sum_us),
          .wait_forecast_error_mean_us = mean_us(&Figures::forecast_error_us)};
}

// By the predictor's last scoring.
admin::JudgedClients judged_clients(const PredictorSummary& summary) {
  admin::JudgedClients clients{.profiles = summary.profiles,
                               .warming = summary.warming,
                               .suspects = summary.suspects,
                               .self_suspect = summary.self_suspect};
  for (std::size_t cause = 0; cause < kFeatures; ++cause) {
    if (summary.causes[cause] != 0)
      clients.causes[to_string(static_cast<Feature>(cause))] = summary.causes[cause];
  }
  return clients;
}

admin::Figures figures_of(const NodeView& view, bool is_ready) {
  const History::Totals totals = History::totals(view);
  admin::Figures figures{
      .version = version(),
      .epoch = view.epoch,
      .uptime_s = (unix_now_ns() - view.started_unix_ns) / kSecond,
      .ready = is_ready,
      .sessions = sum_of(view.lcores, &EngineGauges::sessions_active),
      .locks = sum_of(view.lcores, &EngineGauges::locks_in_use),
      .waiters = sum_of(view.lcores, &EngineGauges::waiters),
      .totals = {totals.grants, totals.releases, totals.refusals, totals.rejected},
      .clock = clock_answer(view.clock)};
  const PredictorReport predictor = view.predictor.report();
  if (predictor.predicting) figures.clients = judged_clients(predictor.predictor);
  return figures;
}

void add_lcores(const NodeView& view, admin::NodeStatus& status) {
  const Options& options = view.options;
  const Lcores& lcores = view.lcores;
  status.sessions_max = options.limits.sessions_max * std::ssize(lcores);
  status.locks_max = options.limits.locks_max * std::ssize(lcores);
  status.waiters_max = options.limits.claims_max * std::ssize(lcores);
  status.port = {options.port.kind, options.port.device, lcores.front()->shard->address(),
                 lcores.front()->shard->stamp_source()};
  for (const auto& lcore : lcores) {
    const EngineGauges& gauges = lcore->engine->gauges();
    status.lcores.push_back({lcore->shard->address(), gauges.sessions_active.read(),
                             gauges.locks_in_use.read(), gauges.waiters.read(),
                             lcore->counters.datagrams_received.read()});
  }
  status.early_grants = {sum_of(lcores, &EngineGauges::advances),
                         sum_of(lcores, &EngineGauges::advances_made),
                         sum_of(lcores, &EngineGauges::advances_used),
                         sum_of(lcores, &EngineGauges::advances_recalled)};
  if (view.learns_locks()) status.contention = contention_of(lcores);
}

void add_members(const PeerView& view, const admin::StatusQuestion& question,
                 admin::NodeStatus& status) {
  const ClusterReport report = view.cluster.report();
  for (const auto& each : gather<admin::NodeStatus>(view, question, status)) {
    admin::MemberStatus& member = status.nodes.emplace_back();
    if (each.ok()) static_cast<admin::Figures&>(member) = each.answer.value();
    if (!each.ok()) member.unknown = each.answer.error().message;
    member.node = each.node;
    member.name = each.name;
    member.slots = report.map.count_of(each.node);
    add_peer_problems(each, status.problems);
  }
}

}  // namespace

admin::NodeStatus status_answer(const NodeView& view, const admin::StatusQuestion& question,
                                const std::string& metrics_url) {
  Problems problems = judge_health(view);
  problems.append_range(judge_clients(view));
  const Problem* trouble = why_not_ready(problems);
  admin::NodeStatus status{figures_of(view, trouble == nullptr)};
  status.node = view.name;
  status.problems = list_problems(view, problems, question.names);
  status.ready_in_ms = ready_in(view) / kMillisecond;
  status.metrics = metrics_url;
  add_lcores(view, status);
  if (!view.is_alone()) status.cluster_name = view.options.cluster.name;
  if (question.names) status.quotas = quota_answers(view);
  if (trouble != nullptr) status.not_ready_because = trouble->text;
  if (is_for_cluster(view.for_peers(), question)) add_members(view.for_peers(), question, status);
  return status;
}

std::vector<admin::ListedProblem> problems_answer(const NodeView& view,
                                                  const admin::Question& question) {
  std::vector<admin::ListedProblem> problems = list_problems(view, judge_health(view), false);
  if (!is_for_cluster(view.for_peers(), question)) return problems;
  for (const auto& each : ask_peers<admin::NodeStatus>(view.for_peers(), admin::StatusQuestion()))
    add_peer_problems(each, problems);
  return problems;
}

}  // namespace driftlock
