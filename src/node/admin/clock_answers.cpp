#include "src/node/admin/clock_answers.hpp"

#include "src/node/admin/health.hpp"
#include "src/node/web/metric_writer.hpp"
#include "src/wire/byte_text.hpp"

namespace driftlock {
namespace {

// The time until the clock would be LOST without further samples.
Nanoseconds holdover_left_ns(const ClockSnapshot& snapshot, const ClockReading& now) {
  const auto room_ns = static_cast<double>(snapshot.lost_ns - now.tai.half_width());
  return std::llround(std::clamp(room_ns / growth_ppb(snapshot) * 1e9, 0.0, 1e18));
}

// First the node's forecast and oscillator against its source, then that source against its own.
std::vector<admin::Source> sources_of(const ClockReport& report) {
  const ClockStatus& status = report.status;
  std::vector<admin::Source> sources;
  if (status.accepted != 0) {
    sources.push_back({report.source, "sampled", -status.innovation_ns, status.measurement_sigma_ns,
                       -status.frequency_ppb});
  }
  for (const ClockUpstream& each : report.evidence.upstreams)
    sources.push_back(
        {each.name, each.role, each.offset_ns, each.deviation_ns, each.frequency_ppb});
  return sources;
}

admin::SourceChoice choice_of(const SourceState& source) {
  if (!source.trouble.empty()) return {.name = source.name, .trouble = source.trouble};
  return {.name = source.name, .serves = source.serves, .error_ns = source.error_ns};
}

std::optional<Nanoseconds> age_of(const ClockReport::Moment& moment) {
  if (!moment) return std::nullopt;
  return std::chrono::nanoseconds(std::chrono::steady_clock::now() - *moment).count();
}

void add_bound(const ClockSnapshot& snapshot, const ClockReading& now, admin::Clock& answer) {
  answer.earliest_ns = now.tai.earliest;
  answer.latest_ns = now.tai.latest;
  answer.half_width_ns = now.tai.half_width();
  // An expired lock is free only after both ends of the bound have passed its lease end.
  answer.takeover_delay_ns = 2 * now.tai.half_width();
  answer.estimate_ns = now.estimate_ns;
  answer.sigma_ns = now.sigma_ns;
  answer.growth_ppb = growth_ppb(snapshot);
  answer.holdover_left_ns = holdover_left_ns(snapshot, now);
  answer.lost_half_width_ns = snapshot.lost_ns;
}

admin::PeerClock peer_clock_of(const GossipReport::Clock& clock) {
  constexpr const char* kVerdicts[] = {"used", "silent", "false", "improbable"};
  admin::PeerClock answer{.node = clock.id,
                          .self = clock.self,
                          .member = gossip::to_string(clock.member),
                          .state = to_string(clock.state),
                          .stage = gossip::to_string(clock.stage),
                          .verdict = kVerdicts[static_cast<std::size_t>(clock.verdict)],
                          .offset_ns = clock.offset_ns,
                          .half_width_ns = clock.half_width_ns,
                          .sigma_ns = clock.sigma_ns,
                          .weight = clock.weight,
                          .age_ns = clock.age_ns,
                          .grandmaster = clock.grandmaster};
  if (clock.round_trip_ns >= 0 && clock.round_trip_ns != kNever)
    answer.round_trip_ns = clock.round_trip_ns;
  return answer;
}

}  // namespace

admin::Clock clock_answer(const ClockThread& clock) {
  const ClockReading now = clock.now();
  const ClockReport report = clock.report();
  const ClockEvidence& evidence = report.evidence;
  admin::Clock answer{.state = to_string(now.state),
                      .source = report.source,
                      .frequency_ppb = report.status.frequency_ppb,
                      .accepted = report.status.accepted,
                      .suspicious = report.status.suspicious,
                      .missed = report.status.missed,
                      .steps = report.status.steps,
                      .tai_offset_ns = report.tai_offset_ns,
                      .sources = sources_of(report),
                      .evidence = {evidence.assumed_ns, evidence.keeper, evidence.stated,
                                   evidence.assumed, evidence.unasked, evidence.contradiction},
                      .trouble = report.trouble,
                      .recording_trouble = report.recording_trouble,
                      .state_age_ns = age_of(report.state_since),
                      .synchronized_age_ns = age_of(report.synchronized_since),
                      .accepted_age_ns = age_of(report.last_accepted),
                      .suspicious_age_ns = age_of(report.last_suspicious),
                      .step_age_ns = age_of(report.last_step)};
  for (const SourceState& each : report.choices) answer.choices.push_back(choice_of(each));
  if (const auto& reference = evidence.reference) {
    answer.reference = {reference->name, reference->by_ptp ? "PTP" : "NTP",
                        reference->steps_removed, reference->offset_ns, reference->path_delay_ns};
  }
  if (now.state != ClockState::kLost) add_bound(clock.published().load(), now, answer);
  return answer;
}

admin::Clock judged_clock_answer(const NodeView& view) {
  admin::Clock answer = clock_answer(view.clock);
  for (const Problem& problem : judge_health(view)) {
    if (problem.peer == 0 && std::string_view(problem.cause) == "clock_off")
      answer.clock_off = problem.text;
  }
  return answer;
}

Result<admin::Clocks> clocks_answer(const NodeView& view) {
  if (view.gossip == nullptr) return Error{"this node does not gossip: gossip.address is empty"};
  const GossipReport report = view.gossip->report();
  admin::Clocks answer{.stage = gossip::to_string(report.stage),
                       .reason = gossip::to_string(report.reason),
                       .guard_ns = report.guard_ns,
                       .offset_ns = report.offset_ns,
                       .offset_sigma_ns = report.offset_sigma_ns,
                       .fused_valid = report.valid,
                       .fused_half_width_ns = report.fused_half_width_ns,
                       .fused_sigma_ns = report.fused_sigma_ns,
                       .voters = report.voters,
                       .rejected = report.rejected,
                       .faulty_max = report.faulty_max,
                       .worst_closure_ns = report.worst_closure_ns,
                       .open_loops = report.counters.open_loops,
                       .may_take_ownership = view.gossip->take_over_allowed()};
  for (const GossipReport::Clock& clock : report.clocks)
    answer.clocks.push_back(peer_clock_of(clock));
  return answer;
}

admin::ClockRecording clock_recording_answer(const ClockThread& clock) {
  return {to_base64(clock.recent_recording())};
}

void write_clock_reference(MetricWriter& out, const ClockThread& clock) {
  const ClockReading now = clock.now();
  if (now.state != ClockState::kLost) {
    out.gauge("driftlock_clock_holdover_left_seconds",
              "How long the clock would stay valid without its source; absent while LOST.",
              seconds(holdover_left_ns(clock.published().load(), now)));
  }
  const ClockReport report = clock.report();
  out.counter("driftlock_clock_grandmaster_changes_total",
              "Changes of the grandmaster or server that the clock follows.",
              report.reference_changes);
  if (!report.evidence.reference || !report.trouble.empty()) return;
  const ClockReference& reference = *report.evidence.reference;
  out.gauge("driftlock_clock_grandmaster_info", "1; the labels name the grandmaster or server.");
  out.value(1, {{"identity", reference.name}, {"protocol", reference.by_ptp ? "PTP" : "NTP"}});
  out.gauge("driftlock_clock_path_delay_seconds",
            "PTP's mean path delay, or half of NTP's root delay.",
            seconds(reference.path_delay_ns));
  out.gauge("driftlock_clock_steps_removed", "PTP's steps from the grandmaster, or NTP's stratum.",
            reference.steps_removed);
  out.gauge("driftlock_clock_reference_offset_seconds",
            "The clock less its master or server, as its keeper last measured.",
            seconds(reference.offset_ns));
}

}  // namespace driftlock
