#include "src/node/web/metrics.hpp"

#include <algorithm>
#include <array>
#include <vector>

#include "src/node/admin/lock_times.hpp"
#include "src/node/web/metric_writer.hpp"
#include "src/node/web/process_metrics.hpp"

namespace driftlock {
namespace {

// The operations that a client asks for; their `ok` series exist from the start, other results
// once they have happened.
constexpr std::size_t kFirstOp = static_cast<std::size_t>(wire::Op::kOpen);

void write_histogram(MetricWriter& out, const Lcores& lcores,
                     LatencyHistogram FastPathCounters::*histogram, const char* name,
                     const char* help) {
  out.histogram(name, help);
  const auto count = [&](int bucket) {
    return sum_of(lcores,
                  [&](const Lcore& each) { return (each.counters.*histogram).count(bucket); });
  };
  for (int i = 0; i < LatencyHistogram::kBuckets; ++i)
    out.bucket(count(i), seconds(LatencyHistogram::bound_ns(i)));
  const std::uint64_t sum_ns =
      sum_of(lcores, [&](const Lcore& each) { return (each.counters.*histogram).sum_ns(); });
  out.end_histogram(count(LatencyHistogram::kBuckets), seconds(sum_ns));
}

void write_spans(MetricWriter& out, const SpanCounts& spans) {
  for (int i = 0; i < SpanHistogram::kBuckets; ++i)
    out.bucket(spans.buckets[static_cast<std::size_t>(i)], seconds(SpanHistogram::bound_ns(i)));
  out.end_histogram(spans.buckets.back(), seconds(spans.sum_ns));
}

// Kubernetes gives every series a label `namespace`, so the lock's has another name.
void write_times(MetricWriter& out, const NodeView& view) {
  const std::map<std::string, LockTimes> all = lock_times_of(view);
  const auto write_each = [&](SpanCounts LockTimes::*spans) {
    SpanCounts sum;
    for (const auto& [name, times] : all) {
      out.begin_histogram({{"lock_namespace", name}});
      write_spans(out, times.*spans);
      sum.add(times.*spans);
    }
    return sum;
  };
  out.histograms(
      "driftlock_namespace_wait_seconds",
      "Time from joining a lock's queue to the grant, for the first 64 namespaces in use.");
  const SpanCounts waited = write_each(&LockTimes::waited);
  out.histograms("driftlock_namespace_hold_seconds",
                 "Time from a grant to its release, for the first 64 namespaces in use.");
  const SpanCounts held = write_each(&LockTimes::held);
  out.histogram("driftlock_wait_seconds", "Time from joining a lock's queue to the grant.");
  write_spans(out, waited);
  out.histogram("driftlock_hold_seconds", "How long locks were held, until they were given back.");
  write_spans(out, held);
}

void write_operations(MetricWriter& out, const Lcores& lcores) {
  out.counter("driftlock_operations_total", "Operations served, by kind and result.");
  for (std::size_t op = kFirstOp; op < wire::kOpCount; ++op) {
    if (to_string(static_cast<wire::Op>(op)) == std::string("unknown")) continue;
    for (std::size_t status = 0; status < wire::kStatusCount; ++status) {
      const std::uint64_t count = sum_of(
          lcores, [&](const Lcore& each) { return each.counters.operations[op][status].read(); });
      if (count == 0 && status != 0) continue;
      out.value(count, {{"operation", to_string(static_cast<wire::Op>(op))},
                        {"result", to_string(static_cast<wire::Status>(status))}});
    }
  }
  out.counter("driftlock_datagrams_rejected_total", "Datagrams not served, by reason.");
  for (std::size_t reason = 1; reason < wire::kRejectCount; ++reason) {
    out.value(
        sum_of(lcores, [&](const Lcore& each) { return each.counters.rejected[reason].read(); }),
        {{"reason", to_string(static_cast<wire::Reject>(reason))}});
  }
  out.counter("driftlock_datagrams_received_total", "Datagrams taken from the port.",
              sum_of(lcores, &FastPathCounters::datagrams_received));
  out.counter("driftlock_datagrams_answered_total", "Datagrams answered.",
              sum_of(lcores, &FastPathCounters::datagrams_answered));
  out.counter("driftlock_errors_sent_total", "Unauthenticated error datagrams sent.",
              sum_of(lcores, &FastPathCounters::errors_sent));
  out.counter("driftlock_errors_withheld_total",
              "Error datagrams that were not sent because of their rate limit.",
              sum_of(lcores, &FastPathCounters::errors_withheld));
  out.counter("driftlock_pushes_sent_total", "Late answers sent to waiting clients.",
              sum_of(lcores, &FastPathCounters::pushes_sent));
  out.counter("driftlock_polls_total", "Turns of the lcore's loop, by whether anything came.");
  const std::uint64_t idle = sum_of(lcores, &FastPathCounters::polls_idle);
  out.value(idle, {{"found", "nothing"}});
  out.value(sum_of(lcores, &FastPathCounters::polls) - idle, {{"found", "datagrams"}});
  out.counter("driftlock_receive_stamps_total",
              "Datagrams by where their time of receipt was taken.");
  for (std::size_t source = 0; source < lcores.front()->counters.stamps.size(); ++source) {
    out.value(
        sum_of(lcores, [&](const Lcore& each) { return each.counters.stamps[source].read(); }),
        {{"source", to_string(static_cast<StampSource>(source))}});
  }
  write_histogram(out, lcores, &FastPathCounters::residence, "driftlock_residence_seconds",
                  "Time from receipt of a datagram to its answer.");
  write_histogram(
      out, lcores, &FastPathCounters::clock_residual, "driftlock_release_clock_residual_seconds",
      "At releases: how far the client's clock was from the node's, least delay included.");
  write_histogram(out, lcores, &FastPathCounters::held_longer,
                  "driftlock_release_held_longer_seconds",
                  "At releases: how much longer than predicted the lock was held.");
  write_histogram(out, lcores, &FastPathCounters::held_shorter,
                  "driftlock_release_held_shorter_seconds",
                  "At releases: how much shorter than predicted the lock was held.");
}

void write_holds(MetricWriter& out, const Lcores& lcores) {
  out.counter("driftlock_grants_pushed_total", "Grants to waiting clients.",
              sum_of(lcores, &EngineGauges::grants_pushed));
  out.counter("driftlock_reclaims_total", "Locks taken up again by their holders after a restart.",
              sum_of(lcores, &EngineGauges::reclaims));
  out.counter("driftlock_holds_resumed_total",
              "Holds that their clients resumed after a suspension.",
              sum_of(lcores, &EngineGauges::holds_resumed));
  out.counter("driftlock_holds_not_resumed_total",
              "Suspended holds that went to another client, or whose time to resume ran out.",
              sum_of(lcores, &EngineGauges::holds_not_resumed));
  out.counter("driftlock_holds_unresumable_total",
              "Holds that cannot be resumed, because the table or quota of kept locks was full.",
              sum_of(lcores, &EngineGauges::holds_unresumable));
  out.counter("driftlock_holds_repaired_total",
              "Holds on which client and node disagreed until a renewal. Each is a bug.",
              sum_of(lcores, &EngineGauges::holds_repaired));
  out.counter("driftlock_take_overs_total", "Locks taken from their holders under a higher token.",
              sum_of(lcores, &EngineGauges::take_overs));
  out.counter("driftlock_revocations_total", "Take-overs from holders found to be silent.",
              sum_of(lcores, &EngineGauges::revocations));
  out.counter("driftlock_waiters_passed_over_total",
              "Waiters that were passed over because their client is about to fail.",
              sum_of(lcores, &EngineGauges::passed_over));
}

void write_occupancy(MetricWriter& out, const NodeView& view) {
  const Lcores& lcores = view.lcores;
  const Options::Limits& limits = view.options.limits;
  // Each lcore has tables of its own.
  const auto of_all = [&](std::int64_t limit) {
    return limit * static_cast<std::int64_t>(lcores.size());
  };
  out.gauge("driftlock_sessions", "Sessions open.", sum_of(lcores, &EngineGauges::sessions_active));
  out.gauge("driftlock_sessions_limit", "Limit on the number of sessions.",
            of_all(limits.sessions_max));
  out.gauge("driftlock_kept_locks", "Locks that are kept or have a value; see limits.kept_max.",
            sum_of(lcores, &EngineGauges::kept));
  out.gauge("driftlock_sessions_wide", "Sessions that count against limits.wide_sessions_max.",
            sum_of(lcores, &EngineGauges::sessions_wide));
  out.gauge("driftlock_locks", "Locks held or waited for.",
            sum_of(lcores, &EngineGauges::locks_in_use));
  out.gauge("driftlock_locks_limit", "Limit on the number of locks.", of_all(limits.locks_max));
  out.gauge("driftlock_holders", "Claims that hold a lock.",
            sum_of(lcores, &EngineGauges::holders));
  out.gauge("driftlock_waiters", "Claims that wait for a lock.",
            sum_of(lcores, &EngineGauges::waiters));
  out.gauge("driftlock_elections_leaderless", "Locks for which candidates wait while nobody leads.",
            view.predictor.leaderless());
  out.gauge("driftlock_pooled_claims", "Waiters and further holders of shared locks.",
            sum_of(lcores, &EngineGauges::pooled_claims));
  out.gauge("driftlock_pooled_claims_limit",
            "Limit on waiters and further holders of shared locks.", of_all(limits.claims_max));
  out.counter("driftlock_sessions_expired_total", "Sessions whose lease ran out.",
              sum_of(lcores, &EngineGauges::sessions_expired));
  out.counter("driftlock_sessions_died_total",
              "Sessions whose process ended, as its agent reported.",
              sum_of(lcores, &EngineGauges::sessions_died));
  out.counter("driftlock_sessions_withdrawn_total",
              "Sessions ended because their key was withdrawn.",
              sum_of(lcores, &EngineGauges::sessions_withdrawn));
  write_holds(out, lcores);
  write_times(out, view);
  out.gauge("driftlock_state_directory_trouble",
            "1 while the disk of the state directory is full, read-only or fails.",
            view.disk_trouble().empty() ? 0 : 1);
}

// By which one sees whether the load is spread.
void write_lcores(MetricWriter& out, const Lcores& lcores) {
  const auto each = [&](const auto& read) {
    for (std::size_t i = 0; i < lcores.size(); ++i) {
      out.value(read(*lcores[i]), {{"lcore", std::to_string(i)}});
    }
  };
  out.counter("driftlock_lcore_datagrams_total", "Datagrams that an lcore took from its port.");
  each([](const Lcore& lcore) { return lcore.counters.datagrams_received.read(); });
  out.counter("driftlock_lcore_hops_total",
              "Datagrams that reached their lcore through another lcore's queue.");
  each([](const Lcore& lcore) { return lcore.shard->figures().hops; });
  out.gauge("driftlock_lcore_sessions", "Sessions open with an lcore.");
  each([](const Lcore& lcore) { return lcore.engine->gauges().sessions_active.read(); });
  out.gauge("driftlock_lcore_locks", "Locks held or waited for at an lcore.");
  each([](const Lcore& lcore) { return lcore.engine->gauges().locks_in_use.read(); });
}

void write_early_grants(MetricWriter& out, const Lcores& lcores) {
  out.gauge("driftlock_advances", "Locks granted early and not known to be used.",
            sum_of(lcores, &EngineGauges::advances));
  out.counter("driftlock_advances_total", "Early grants, by what became of them.");
  const std::uint64_t crossed = sum_of(lcores, &EngineGauges::advances_crossed);
  const std::uint64_t expired = sum_of(lcores, &EngineGauges::advances_expired);
  out.value(sum_of(lcores, &EngineGauges::advances_used) - crossed, {{"result", "used"}});
  out.value(crossed, {{"result", "crossed"}});
  out.value(sum_of(lcores, &EngineGauges::advances_returned) - expired, {{"result", "returned"}});
  out.value(expired, {{"result", "expired"}});
  out.counter("driftlock_advances_made_total", "Early grants.",
              sum_of(lcores, &EngineGauges::advances_made));
  out.counter("driftlock_advances_recalled_total",
              "Early grants that were recalled because another client asked for the lock.",
              sum_of(lcores, &EngineGauges::advances_recalled));
}

void write_contention(MetricWriter& out, const Lcores& lcores) {
  using Figures = Speculator::Figures;
  out.counter("driftlock_advances_considered_total",
              "Free locks considered for an early grant, by what was decided.");
  out.value(sum_of(lcores, &Figures::advised), {{"decision", "advised"}});
  out.value(sum_of(lcores, &Figures::held_back_hit), {{"decision", "chance_too_low"}});
  out.value(sum_of(lcores, &Figures::held_back_gain), {{"decision", "no_gain"}});
  out.value(sum_of(lcores, &Figures::held_back_tail), {{"decision", "tail"}});
  out.gauge("driftlock_queue_places_kept",
            "Places in queues that are reserved for locks with forecast contention, used or not.",
            sum_of(lcores, &EngineGauges::places_kept));
  out.counter(
      "driftlock_queue_preparations_total",
      "Times that places in a lock's queue were reserved, or their reservation was extended.",
      sum_of(lcores, &Figures::prepared));
  out.counter("driftlock_next_requesters_total",
              "Requests for free locks whose requester was predicted, rightly or not.");
  out.value(sum_of(lcores, &Figures::right), {{"prediction", "right"}});
  out.value(sum_of(lcores, &Figures::judged) - sum_of(lcores, &Figures::right),
            {{"prediction", "wrong"}});
  out.counter("driftlock_wait_forecasts_total", "Waits that were forecast, and are over.",
              sum_of(lcores, &Figures::forecasts));
  out.counter("driftlock_wait_forecast_seconds_total", "Sum of the forecast lengths of waits.",
              seconds(sum_of(lcores, &Figures::forecast_sum_us) * kMicrosecond));
  out.counter("driftlock_wait_forecast_error_seconds_total",
              "Sum of the errors of the forecasts of waits.",
              seconds(sum_of(lcores, &Figures::forecast_error_us) * kMicrosecond));
  out.counter("driftlock_wait_forecast_waited_seconds_total",
              "Sum of the actual lengths of the waits that were forecast.",
              seconds(sum_of(lcores, &Figures::waited_sum_us) * kMicrosecond));
  out.counter("driftlock_lock_events_lost_total",
              "Lock events that were dropped before the predictor read them.",
              sum_of(lcores, &EngineGauges::lock_events_lost));
}

void write_port(MetricWriter& out, const NodeView& view) {
  PortFigures figures;
  for (const auto& lcore : view.lcores) figures.add(lcore->shard->figures());
  const Shard& first = *view.lcores.front()->shard;
  out.gauge("driftlock_port_info", "1; labels describe the port.");
  out.value(1, {{"kind", view.options.port.kind},
                {"address", first.address()},
                {"stamp_source", first.stamp_source()}});
  out.counter("driftlock_port_received_total", "Datagrams received.", figures.received);
  out.counter("driftlock_port_sent_total", "Datagrams sent.", figures.sent);
  out.counter("driftlock_port_send_drops_total", "Datagrams that could not be sent.",
              figures.send_drops);
  out.counter("driftlock_port_receive_drops_total",
              "Datagrams that the device or the kernel dropped before the node saw them.",
              figures.receive_drops + view.port.kernel_drops());
  out.gauge("driftlock_port_link_up", "1 while the port has a link.",
            view.port.link_is_up() ? 1 : 0);
  out.counter("driftlock_port_link_losses_total", "Times that the link went down.",
              view.port.link_losses());
  out.counter("driftlock_port_address_conflicts_total",
              "Times that another host claimed the node's address.", view.port.address_conflicts());
  out.counter("driftlock_port_buffer_shortages_total",
              "Pushes that were delayed because no buffer was free.", figures.no_buffer);
  out.counter("driftlock_port_stamps_out_of_range_total", "Receive stamps that made no sense.",
              figures.stamps_out_of_range);
  out.counter("driftlock_port_neighbour_answers_total",
              "Answers to ARP, neighbour discovery, ping and wrong UDP ports.",
              figures.neighbour_answers);
  out.counter("driftlock_port_hop_drops_total",
              "Datagrams dropped on their way to another lcore, which did not keep up.",
              figures.hop_drops);
  out.counter(
      "driftlock_shed_total",
      "Datagrams dropped unserved because more came than the node serves, by what they want.");
  out.value(figures.shed_upkeep, {{"work", "upkeep"}});
  out.value(figures.shed_new_work, {{"work", "new"}});
  if (figures.refused.empty()) return;
  out.counter("driftlock_port_frames_refused_total",
              "Frames that were damaged, fragmented or not addressed to the node, by reason.");
  for (const auto& [reason, count] : figures.refused) out.value(count, {{"reason", reason}});
}

// The probe's buckets, sixteen to a power of two, taken together by powers of two.
void write_probe_latency(MetricWriter& out, const ProbeHistogram& latency) {
  out.histogram("driftlock_probe_latency_seconds",
                "Request to reply at the probe's interface; whatever is longer falls into the last "
                "but one bucket.");
  for (int power = 0; power < PROBE_POWERS; ++power) {
    std::uint64_t count = 0;
    for (int sub = 0; sub < PROBE_SUB_BUCKETS; ++sub) {
      count += latency.buckets[static_cast<std::size_t>(power * PROBE_SUB_BUCKETS + sub)];
    }
    out.bucket(count, seconds(std::uint64_t{1} << (PROBE_FIRST_POWER + power + 1)));
  }
  out.end_histogram(0, seconds(latency.sum_ns));
}

void write_probe(MetricWriter& out, const PredictorReport& report) {
  const probe_counters& counters = report.probe.counters;
  out.counter("driftlock_probe_datagrams_total", "Datagrams at the probe's interface, by kind.");
  out.value(counters.requests, {{"kind", "request"}});
  out.value(counters.repeats, {{"kind", "repeat"}});
  out.value(counters.replies, {{"kind", "reply"}});
  out.value(counters.unmatched, {{"kind", "unmatched"}});
  out.value(counters.pushes, {{"kind", "push"}});
  out.value(counters.errors, {{"kind", "error"}});
  out.value(counters.malformed, {{"kind", "malformed"}});
  out.value(counters.fragments, {{"kind", "fragment"}});
  out.value(counters.unreadable, {{"kind", "unreadable"}});
  out.gauge("driftlock_probe_flights", "Requests without an answer yet.",
            report.probe.flights_present);
  out.gauge("driftlock_probe_clients", "Clients that the probe knows.",
            report.probe.clients_present);
  out.counter("driftlock_probe_evictions_total",
              "Entries that were evicted from the probe's maps.");
  out.value(report.probe.counters.flights_evicted, {{"map", "flights"}});
  out.value(report.probe.clients_evicted, {{"map", "clients"}});
  out.counter("driftlock_probe_events_total", "Sampled events, by whether the ring had room.");
  out.value(counters.events, {{"result", "taken"}});
  out.value(counters.events_lost, {{"result", "lost"}});
  write_probe_latency(out, report.probe_latency);
  out.counter("driftlock_probe_runs_total",
              "Packets that the probe checked; counted if kernel.bpf_stats_enabled is 1.",
              report.probe_cost.runs);
  out.counter("driftlock_probe_run_seconds_total",
              "Time that the probe took; counted if kernel.bpf_stats_enabled is 1.",
              seconds(report.probe_cost.run_time_ns));
}

void write_predictor(MetricWriter& out, const PredictorSummary& summary) {
  out.counter("driftlock_predictor_steps_total", "Scorings of all clients.", summary.steps);
  out.gauge("driftlock_profiles", "Sessions with a profile.", summary.profiles);
  out.gauge("driftlock_profiles_warming", "Profiles too young to score.", summary.warming);
  out.gauge("driftlock_profiles_with_path", "Profiles whose client the probe saw.",
            summary.with_path);
  out.gauge("driftlock_sessions_with_agent", "Sessions whose host's agent reports on them.",
            summary.with_agent);
  out.gauge("driftlock_sessions_failing", "Sessions that are about to fail, by their host's signs.",
            summary.failing);
  out.gauge("driftlock_detector_alarms",
            "Sessions above each detector's threshold; absent while it learns.");
  for (std::size_t i = 0; i < kDetectorNames.size(); ++i) {
    if (summary.is_ready[i]) out.value(summary.alarms[i], {{"detector", kDetectorNames[i]}});
  }
  out.gauge("driftlock_suspects", "Suspect clients, by cause.");
  for (std::size_t cause = 0; cause < summary.causes.size(); ++cause) {
    out.value(summary.causes[cause], {{"cause", to_string(static_cast<Feature>(cause))}});
  }
  out.gauge("driftlock_self_suspect",
            "1 if so many clients are suspect that the node suspects "
            "itself.",
            summary.self_suspect ? 1 : 0);
  out.gauge("driftlock_score_mean_ratio", "Mean score of the clients, 0 to 1.", summary.score_mean);
  out.gauge("driftlock_score_max_ratio", "Highest score of a client, 0 to 1.", summary.score_max);
}

void write_forecasts(MetricWriter& out, const PredictorSummary& summary) {
  out.counter("driftlock_forecasts_total",
              "Forecasts that a resource runs out, by what came of them.");
  for (std::size_t i = 0; i < kForecastOutcomeNames.size(); ++i) {
    out.value(summary.forecasts.count(static_cast<ForecastOutcome>(i)),
              {{"outcome", kForecastOutcomeNames[i]}});
  }
  out.counter("driftlock_forecasts_expected_total",
              "Sum of the probabilities of the scored forecasts: how many should have come true.",
              summary.forecasts.expected());
  out.gauge("driftlock_runs_remembered", "Records of earlier runs, one for each resource.",
            summary.runs_remembered);
  out.counter("driftlock_step_downs_total", "Runs that were asked to step down.",
              summary.step_downs);
  out.gauge("driftlock_sessions_backed_off",
            "Sessions that are left alone because an earlier run stepped down for the same reason.",
            summary.backed_off);
}

// Bounded, because each is a series of its own; those with most waiters come first.
void write_findings(MetricWriter& out, const std::vector<ClientFinding>& findings,
                    bool shows_names) {
  constexpr std::size_t kSeriesMax = 32;
  out.gauge("driftlock_holders_without_successor",
            "Failing holders that keep a lock, because no client that waits for it is healthier.",
            std::ranges::count_if(findings, &ClientFinding::lacks_successor));
  out.gauge("driftlock_client_finding_waiters",
            "Waiters behind a client that is suspect, or has another finding.");
  for (std::size_t i = 0; i < std::min(findings.size(), kSeriesMax); ++i) {
    const ClientFinding& finding = findings[i];
    out.value(finding.waiters,
              {{"client", shows_names ? finding.name : ""},
               {"program", shows_names ? finding.program : ""},
               {"session", std::to_string(finding.session_id)},
               {"cause", finding.cause},
               {"lock", shows_names && !finding.locks.empty() ? finding.locks.front() : ""},
               {"suspect", finding.kind == ClientFinding::Kind::kSuspect ? "true" : "false"}});
  }
}

void write_renewal(MetricWriter& out, const PredictorReport& report) {
  const RenewalSummary& summary = report.renewal;
  out.gauge("driftlock_prediction_mode", "1 for the mode in force: off, shadow or act.");
  for (const PredictionMode mode : kPredictionModes) {
    out.value(report.mode == mode ? 1 : 0, {{"mode", to_string(mode)}});
  }
  out.counter("driftlock_prediction_actions_total",
              "Steps taken about suspect clients; in mode shadow: that would have been taken.");
  for (std::size_t i = 0; i < kOrderKinds; ++i) {
    const char* action = to_string(static_cast<OrderKind>(i));
    out.value(summary.actions[i][0], {{"action", action}, {"mode", "act"}});
    out.value(summary.actions[i][1], {{"action", action}, {"mode", "shadow"}});
  }
  out.counter("driftlock_prediction_outcomes_total", "Outcomes of the steps that prediction took.");
  for (const auto kind : {OrderKind::kAskLow, OrderKind::kAskNormal, OrderKind::kFail}) {
    for (std::size_t k = 0; k < kRenewalOutcomes; ++k) {
      out.value(
          summary.outcomes[static_cast<std::size_t>(kind)][k],
          {{"action", to_string(kind)}, {"outcome", to_string(static_cast<RenewalOutcome>(k))}});
    }
  }
  out.counter("driftlock_prediction_held_back_total", "Steps not taken, by reason.");
  out.value(summary.out_of_budget, {{"reason", "budget"}});
  out.value(summary.self_suspicions, {{"reason", "self_suspicion"}});
  out.value(summary.pauses, {{"reason", "own_pause"}});
  out.counter("driftlock_prediction_revoked_total",
              "Locks taken from silent holders by revoke=silent.", summary.revoked);
  out.gauge("driftlock_prediction_clients", "Sessions by the last step taken about their silence.");
  constexpr std::array<const char*, 4> kStages = {"calm", "asked_low", "asked_normal", "failing"};
  for (std::size_t i = 0; i < kStages.size(); ++i) {
    out.value(summary.stages[i], {{"stage", kStages[i]}});
  }
  out.gauge("driftlock_prediction_term_seconds", "Mean of the sessions' terms.",
            summary.term_mean_s);
}

}  // namespace

std::vector<prometheus::MetricFamily> collect_metrics(const NodeView& view) {
  MetricWriter out;
  out.gauge("driftlock_build_info", "1; labels describe the build.");
  out.value(1, {{"version", version()}});
  out.gauge("driftlock_node_info", "1; labels name the node.");
  out.value(1, {{"node", view.name}});
  out.gauge("driftlock_epoch", "Rises at every start of the node.", view.epoch);
  out.gauge("driftlock_start_time_seconds", "When the node started, since the UNIX epoch.",
            seconds(view.started_unix_ns));
  write_process(out, seconds(view.started_unix_ns));
  write_operations(out, view.lcores);
  write_occupancy(out, view);
  write_health(out, view);
  write_lcores(out, view.lcores);
  write_early_grants(out, view.lcores);
  if (view.learns_locks()) write_contention(out, view.lcores);
  write_clock(out, view.clock);
  write_clock_reference(out, view.clock);
  write_port(out, view);
  if (view.gossip != nullptr) write_gossip(out, view.gossip->report());
  if (!view.is_alone()) write_cluster(out, view.cluster);
  const PredictorReport report = view.predictor.report();
  if (report.probing) write_probe(out, report);
  if (report.predicting) {
    write_predictor(out, report.predictor);
    write_forecasts(out, report.predictor);
    write_findings(out, report.findings, view.options.metrics.show_locks);
    write_renewal(out, report);
  }
  return out.take();
}

}  // namespace driftlock
