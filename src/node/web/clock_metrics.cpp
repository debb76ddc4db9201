#include "src/node/admin/clock_answers.hpp"
#include "src/node/web/metric_writer.hpp"
#include "src/node/web/metrics.hpp"

namespace driftlock {

void write_clock(MetricWriter& out, const ClockThread& clock) {
  constexpr double kPpb = 1e-9;
  const ClockReport report = clock.report();
  const ClockReading now = clock.now();
  const ClockStatus& status = report.status;
  out.gauge("driftlock_clock_state", "1 for the state that the node's clock is in.");
  for (const ClockState state :
       {ClockState::kLost, ClockState::kSync, ClockState::kHoldover, ClockState::kSuspect}) {
    out.value(now.state == state ? 1 : 0, {{"state", to_string(state)}});
  }
  if (now.state != ClockState::kLost) {
    out.gauge("driftlock_clock_hard_half_width_seconds",
              "Half the width of the interval that contains the true time; absent while LOST.",
              seconds(now.tai.half_width()));
    out.gauge("driftlock_clock_sigma_seconds",
              "Standard deviation of the filter's estimate; absent while LOST.",
              seconds(now.sigma_ns));
    out.gauge("driftlock_clock_tai_seconds", "The filter's estimate of TAI; absent while LOST.",
              seconds(now.estimate_ns));
  }
  out.gauge("driftlock_clock_offset_seconds",
            "TAI against the nominal tick counter since the first sample.",
            seconds(status.offset_ns));
  out.gauge("driftlock_clock_frequency_offset_ratio",
            "TAI's rate against the nominal tick counter, less 1.", status.frequency_ppb * kPpb);
  out.gauge("driftlock_clock_frequency_drift_per_second",
            "Change of the frequency offset in a second.", status.drift_ppb_per_s * kPpb);
  out.gauge("driftlock_clock_steering_ratio", "Frequency adjustment by the source's own servo.",
            status.steering_ppb * kPpb);
  out.gauge("driftlock_clock_innovation_seconds", "Latest sample against the forecast.",
            seconds(status.innovation_ns));
  out.gauge("driftlock_clock_measurement_sigma_seconds", "Learned noise of the source.",
            seconds(status.measurement_sigma_ns));
  out.gauge("driftlock_clock_normalized_innovation", "Mean normalized innovation squared; near 1.",
            status.nis);
  out.counter("driftlock_clock_samples_total", "Samples of the source, by what became of them.");
  out.value(status.accepted, {{"result", "accepted"}});
  out.value(status.suspicious, {{"result", "suspicious"}});
  out.value(status.missed, {{"result", "missed"}});
  out.counter("driftlock_clock_contradictions_total",
              "Suspicious samples that contradicted the hard bound.", status.contradictions);
  out.counter("driftlock_clock_steps_total", "Steps of the source that were believed.",
              status.steps);
  out.gauge("driftlock_clock_source_info", "1; the label names the source.");
  out.value(1, {{"source", report.source}});
  const ClockEvidence& evidence = report.evidence;
  out.gauge("driftlock_clock_assumed_error_seconds",
            "Part of the source's error that nobody states, so that it is assumed.",
            seconds(evidence.assumed_ns));
  out.gauge("driftlock_clock_keeper_info", "1; the label names who keeps the clock.");
  out.value(1, {{"keeper", evidence.keeper.empty() ? "unknown" : evidence.keeper}});
  out.gauge("driftlock_clock_contradicted",
            "1 while another clock of the machine excludes the source's time.",
            evidence.contradiction.empty() ? 0 : 1);
}

}  // namespace driftlock
