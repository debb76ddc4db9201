#include "src/node/admin/clock_answers.hpp"

#include <nlohmann/json.hpp>

#include "src/node/threads/clock_thread.hpp"
#include "src/node/web/metric_writer.hpp"
#include "src/wire/byte_text.hpp"

namespace driftlock {
namespace {

using nlohmann::json;

// The time until the clock would be LOST without further samples.
Nanoseconds holdover_left_ns(const ClockSnapshot& snapshot, const ClockReading& now) {
  const auto room_ns = static_cast<double>(snapshot.lost_ns - now.tai.half_width());
  return std::llround(std::clamp(room_ns / growth_ppb(snapshot) * 1e9, 0.0, 1e18));
}

// What the bound rests on; what nobody states is left out.
json evidence_answer(const ClockEvidence& evidence) {
  json answer{{"assumed_error_ns", evidence.assumed_ns}};
  if (!evidence.keeper.empty()) answer["keeper"] = evidence.keeper;
  if (!evidence.stated.empty()) answer["stated"] = evidence.stated;
  if (!evidence.assumed.empty()) answer["assumed"] = evidence.assumed;
  if (!evidence.unasked.empty()) answer["unasked"] = evidence.unasked;
  if (!evidence.contradiction.empty()) answer["contradiction"] = evidence.contradiction;
  return answer;
}

json reference_answer(const ClockReference& reference) {
  return {{"name", reference.name},
          {"protocol", reference.by_ptp ? "PTP" : "NTP"},
          {"steps_removed", reference.steps_removed},
          {"offset_ns", reference.offset_ns},
          {"path_delay_ns", reference.path_delay_ns}};
}

// First the node's forecast and oscillator against its source, then that source against its own.
json sources_answer(const ClockReport& report) {
  const ClockStatus& status = report.status;
  std::vector<ClockUpstream> all = report.evidence.upstreams;
  if (status.accepted != 0) {
    all.insert(all.begin(), {report.source, "sampled", -status.innovation_ns,
                             status.measurement_sigma_ns, -status.frequency_ppb});
  }
  json sources = json::array();
  for (const ClockUpstream& each : all) {
    json& source = sources.emplace_back(json{{"name", each.name}, {"role", each.role}});
    if (each.offset_ns) source["offset_ns"] = *each.offset_ns;
    if (each.deviation_ns) source["deviation_ns"] = *each.deviation_ns;
    if (each.frequency_ppb) source["frequency_error_ppb"] = *each.frequency_ppb;
  }
  return sources;
}

json choice_answer(const SourceState& source) {
  if (!source.trouble.empty()) return {{"name", source.name}, {"trouble", source.trouble}};
  return {{"name", source.name}, {"serves", source.serves}, {"error_ns", source.error_ns}};
}

void add_ages(json& answer, const ClockReport& report) {
  const auto add = [&](const char* name, const ClockReport::Moment& moment) {
    if (moment)
      answer[name] = std::chrono::nanoseconds(std::chrono::steady_clock::now() - *moment).count();
  };
  add("state_age_ns", report.state_since);
  add("synchronized_age_ns", report.synchronized_since);
  add("accepted_age_ns", report.last_accepted);
  add("suspicious_age_ns", report.last_suspicious);
  add("step_age_ns", report.last_step);
}

}  // namespace

json clock_answer(const ClockThread& clock) {
  const ClockReading now = clock.now();
  const ClockReport report = clock.report();
  json answer{{"state", to_string(now.state)},
              {"source", report.source},
              {"frequency_ppb", report.status.frequency_ppb},
              {"accepted", report.status.accepted},
              {"suspicious", report.status.suspicious},
              {"missed", report.status.missed},
              {"steps", report.status.steps},
              {"tai_offset_ns", report.tai_offset_ns},
              {"sources", sources_answer(report)},
              {"evidence", evidence_answer(report.evidence)}};
  add_ages(answer, report);
  for (const SourceState& each : report.choices) answer["choices"].push_back(choice_answer(each));
  if (report.evidence.reference) answer["reference"] = reference_answer(*report.evidence.reference);
  if (!report.trouble.empty()) answer["trouble"] = report.trouble;
  if (!report.recording_trouble.empty()) answer["recording_trouble"] = report.recording_trouble;
  // Without a bound there is nothing to state.
  if (now.state == ClockState::kLost) return answer;
  answer["earliest_ns"] = now.tai.earliest;
  answer["latest_ns"] = now.tai.latest;
  answer["half_width_ns"] = now.tai.half_width();
  // An expired lock is free only after both ends of the bound have passed its lease end.
  answer["takeover_delay_ns"] = 2 * now.tai.half_width();
  answer["estimate_ns"] = now.estimate_ns;
  answer["sigma_ns"] = now.sigma_ns;
  const ClockSnapshot snapshot = clock.published().load();
  answer["growth_ppb"] = growth_ppb(snapshot);
  answer["holdover_left_ns"] = holdover_left_ns(snapshot, now);
  answer["lost_half_width_ns"] = snapshot.lost_ns;
  return answer;
}

json clock_recording_answer(const ClockThread& clock) {
  return {{"recording", to_base64(clock.recent_recording())}};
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
