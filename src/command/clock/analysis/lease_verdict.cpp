// Is a clock good enough for leases of some length? With an error of e the holder stops e early and
// the next is served e late. A clock is good enough if those 2 e, at the record's worst, are no
// more than a tenth of the lease.
#include "src/command/clock/analysis/assessment.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

constexpr double kLeasePerError = 20.0;

// Asymmetry can hide as much as the one-way delay. A negative delay shows stamps that are as wrong.
double measured_error(const Reading& reading) {
  return std::fabs(reading.value) + std::fmax(std::fabs(reading.delay_ns), 0.0);
}

std::string limited_by(const Assessment& clock, const Reading& worst, double error_ns,
                       double usual_ns) {
  const ClockRecord& record = clock.record;
  if (error_ns > 4 * usual_ns) {
    const bool is_early = &worst < record.readings.data() + kReadingsMin;
    return "a short excursion, at " + moment_text(worst.time_s, record.calendar) +
           ". For 95% of the values the error is within " + time_text(usual_ns) +
           ", enough for leases of " + time_text(kLeasePerError * usual_ns) +
           (is_early ? ". --skip leaves a start-up out" : "");
  }
  if (record.holds == ClockRecord::Holds::kOscillator || error_ns > 2 * measured_error(worst)) {
    return "the error that is stated or assumed of its source, more than what is measured here";
  }
  if (std::fabs(worst.delay_ns) > std::fabs(worst.value)) {
    return "the path delay of " + time_text(worst.delay_ns) +
           ", which an asymmetric path can turn into an error that no offset shows";
  }
  for (const ClockEvent& event : record.events) {
    if (event.kind != ClockEvent::Kind::kOutlier || &record.readings[event.reading] != &worst)
      continue;
    return "an outlier, at " + moment_text(worst.time_s, record.calendar);
  }
  const double span_s = record.readings.back().time_s - record.readings.front().time_s;
  const double ramp_ns = std::fabs(clock.rate_ppb) * span_s;  // its deviation is this over sqrt 12
  if (ramp_ns > clock.error.max_abs / 2 &&
      ramp_ns / std::sqrt(12.0) > 0.95 * clock.error.deviation) {
    return "a frequency offset of " + rate_text(clock.rate_ppb) +
           ", by which the error keeps changing";
  }
  if (std::fabs(clock.error.constant) >
      std::max(clock.error.max_abs / 2, 2 * clock.error.deviation)) {
    return "a constant offset of " + time_text(clock.error.constant);
  }
  const std::string moves = clock.count(ClockEvent::Kind::kStep) != 0 ? "steps" : "noise";
  return "the " + moves + " and wander of its offset, up to " + time_text(clock.error.max_abs);
}

LeaseVerdict judge_oscillator(const Assessment& clock, double lease_ns) {
  LeaseVerdict verdict;
  verdict.headline =
      "An oscillator: for leases of " + time_text(lease_ns) + " its time source decides";
  verdict.reasons.push_back("The record tells no time error. Its mean frequency offset of " +
                            rate_text(clock.rate_ppb) + " is taken out of all figures.");
  double held_s = 0.0;
  for (const StabilityPoint& point : clock.stability) {
    if (point.mtie_ns * kLeasePerError <= lease_ns) held_s = point.tau_s;
  }
  const std::string allowed =
      "the " + time_text(lease_ns / kLeasePerError) + " that such leases allow";
  verdict.reasons.push_back(held_s > 0.0 ? "At that rate it stays within " + allowed +
                                               " for at least " + time_text(held_s * 1e9) + "."
                                         : "From one value to the next it moves by more than " +
                                               allowed + ".");
  if (const std::size_t steps = clock.count(ClockEvent::Kind::kStep)) {
    verdict.reasons.push_back("These figures include " + counted(steps, "step") +
                              ", which may be its reference's.");
  }
  return verdict;
}

// While nothing measures the error, it is taken to grow as a node's bound would.
double growth_ns(double span_s) {
  return span_s * ClockModelOptions().worst_case_drift_ppb;
}

double longest_silence_s(const ClockRecord& record) {
  return std::max(record.longest_gap_s, record.silent_at_end_s);
}

double longest_outage_s(const ClockRecord& record) {
  const std::vector<Reading>& readings = record.readings;
  double longest_s = 0.0;
  for (std::size_t k = 1; k < readings.size(); ++k) {
    if (readings[k].unreferenced)
      longest_s = std::max(longest_s, readings[k].time_s - readings[k - 1].time_s);
  }
  return longest_s;
}

// With any lease from this length on, the verdict is "good enough", unless the clock was lost.
double shortest_lease_ns(const ClockRecord& record, double error_ns) {
  const double unmeasured_s = std::max(longest_silence_s(record), longest_outage_s(record));
  return kLeasePerError * std::fmax(error_ns + growth_ns(unmeasured_s), record.unlocked_ns);
}

std::string suited_leases(const ClockRecord& record, const LeaseVerdict& verdict) {
  if (record.ends_unreferenced || record.times_lost != 0) return ".";
  const std::string leases =
      "suits leases of " + time_text(verdict.shortest_lease_ns) + " and longer.";
  if (verdict.shortest_lease_ns <= kLeasePerError * verdict.error_ns) return ", which " + leases;
  if (verdict.shortest_lease_ns <= kLeasePerError * record.unlocked_ns)
    return ". With its loss of lock, it " + leases;
  const double unmeasured_s = std::max(longest_silence_s(record), longest_outage_s(record));
  return ". With the drift in a gap of " + time_text(unmeasured_s * 1e9) + ", it " + leases;
}

void judge_outages(LeaseVerdict& verdict, const ClockRecord& record, double lease_ns) {
  if (const double longest_s = longest_outage_s(record); longest_s > 0.0) {
    const double grown_ns = growth_ns(longest_s);
    if ((verdict.error_ns + grown_ns) * kLeasePerError > lease_ns) verdict.good = false;
    verdict.reasons.push_back(
        "It lost its master or server for up to " + time_text(longest_s * 1e9) +
        ", in which a node's bound would grow by " + time_text(grown_ns) + ".");
  }
  if (!record.ends_unreferenced) return;
  verdict.good = false;
  verdict.reasons.insert(verdict.reasons.begin(),
                         "It lost its master or server after " +
                             moment_text(record.readings.back().time_s, record.calendar) +
                             " and has none at the end. All figures are of the time before.");
}

// Why the values are no evidence of a clock's error; empty if they are.
std::string missing_evidence(const Assessment& clock) {
  const auto [least, most] = std::ranges::minmax(clock.record.readings, {}, &Reading::value);
  if (least.value == most.value) {
    return "Every value is " + time_text(least.value) +
           ", as of a clock that was never synchronized or is its own reference.";
  }
  if (clock.record.unit_assumed && clock.error.max_abs >= 1e9) {
    return "The file states no unit, and the values are too large for seconds: give --unit.";
  }
  return "";
}

// Why the values that are there do not show a good clock, however small; empty if they do.
std::string unobserved(const ClockRecord& record, double error_ns, double lease_ns) {
  const std::vector<Reading>& readings = record.readings;
  const auto differs = [&](const Reading& each) { return each.value != readings.back().value; };
  const auto stuck = static_cast<std::size_t>(
      std::find_if(readings.rbegin(), readings.rend(), differs) - readings.rbegin());
  if (2 * stuck > readings.size() && !has_any(record, &Reading::bound_ns))
    return "The last " + counted(stuck, "value") + " are equal: the measurement may have stopped.";
  const double gap_s = longest_silence_s(record);
  const double grown_ns = growth_ns(gap_s);
  if ((error_ns + grown_ns) * kLeasePerError <= lease_ns) return "";
  return "It has no value for " + time_text(gap_s * 1e9) +
         ". In that time a node's bound would grow by " + time_text(grown_ns) +
         ", too much for such leases.";
}

// It exceeds the bound if a node corrected the clock that it reads, or did not follow its step.
double largest_bounded_offset(const ClockRecord& record) {
  double largest_ns = 0.0;
  if (record.holds != ClockRecord::Holds::kOffsets) return largest_ns;
  for (const Reading& reading : record.readings) {
    if (!std::isnan(reading.bound_ns)) largest_ns = std::fmax(largest_ns, std::fabs(reading.value));
  }
  return largest_ns;
}

void add_caveats(LeaseVerdict& verdict, const ClockRecord& record, double lease_ns) {
  const ClockModelOptions node;
  const double span_s = record.readings.back().time_s - record.readings.front().time_s;
  if (span_s < 60.0)
    verdict.reasons.push_back("The record covers only " + time_text(span_s * 1e9) + ".");
  if (verdict.error_ns > static_cast<double>(node.lost_half_width_ns)) {
    verdict.reasons.emplace_back(
        "With such an error a node is LOST by default (clock.lost_half_width_ns).");
  }
  if (record.unlocked_ns > verdict.error_ns) {
    if (record.unlocked_ns * kLeasePerError > lease_ns) verdict.good = false;
    verdict.reasons.push_back(
        "That is while the servo was locked: it lost its lock, and the offset reached " +
        time_text(record.unlocked_ns) + ".");
  }
  if (const double offset_ns = largest_bounded_offset(record); offset_ns > verdict.error_ns) {
    verdict.reasons.insert(verdict.reasons.begin() + 1,
                           "That is the error of the node's own time, which leases use. The clock "
                           "that the node reads was off by up to " +
                               time_text(offset_ns) + ".");
  }
  if (record.times_lost != 0) {
    verdict.good = false;
    verdict.reasons.push_back("The node became LOST " + counted(record.times_lost, "time") +
                              ", and granted nothing then.");
  }
}

}  // namespace

LeaseVerdict judge_for_leases(const Assessment& clock, double lease_ns) {
  const ClockRecord& record = clock.record;
  const bool stated = has_any(record, &Reading::bound_ns);
  if (!stated && record.holds == ClockRecord::Holds::kOscillator)
    return judge_oscillator(clock, lease_ns);
  if (const std::string why = stated ? "" : missing_evidence(clock); !why.empty()) {
    return {.good = std::nullopt, .headline = "No verdict", .reasons = {why}};
  }
  std::vector<double> errors;
  errors.reserve(record.readings.size());
  for (const Reading& reading : record.readings) {
    errors.push_back(stated ? std::fmax(reading.bound_ns, 0.0) : measured_error(reading));
  }
  const auto largest = std::max_element(errors.begin(), errors.end());
  const Reading& worst = record.readings[largest - errors.begin()];
  const char* basis = std::isnan(worst.delay_ns)
                          ? "the offset alone; path and reference are not in the file"
                          : "offset and path delay; the reference's own error is not in the file";
  LeaseVerdict verdict;
  verdict.error_ns = *largest;
  verdict.shortest_lease_ns = shortest_lease_ns(record, *largest);
  verdict.good = kLeasePerError * *largest <= lease_ns;
  verdict.reasons.push_back("Its error is at most " + time_text(*largest) + " (" +
                            (stated ? "the recorded bound" : basis) + ")" +
                            suited_leases(record, verdict));
  verdict.reasons.push_back("It is limited by " +
                            limited_by(clock, worst, *largest, quantile(errors, 0.95)) + ".");
  judge_outages(verdict, record, lease_ns);
  add_caveats(verdict, record, lease_ns);
  verdict.headline =
      (*verdict.good ? "Good enough for leases of " : "Not good enough for leases of ") +
      time_text(lease_ns);
  if (const std::string why = *verdict.good ? unobserved(record, *largest, lease_ns) : "";
      !why.empty()) {
    verdict.good.reset();
    verdict.headline = "No verdict";
    verdict.reasons.insert(verdict.reasons.begin(), why);
  }
  return verdict;
}

}  // namespace driftlock::cli
