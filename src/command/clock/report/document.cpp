#include "src/command/clock/report/document.hpp"

#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using Kind = ClockEvent::Kind;
constexpr std::size_t kRowsMax = 50;  // of each kind of event
constexpr std::size_t kRowsOpen = 12;

// File names omit the folder, unless only the folder tells two apart.
std::vector<std::string> names_of(std::span<const Assessment> clocks) {
  const auto base = [](const Assessment& clock) {
    return clock.record.file.substr(clock.record.file.rfind('/') + 1);
  };
  std::vector<std::string> names;
  for (const Assessment& clock : clocks) {
    const bool twice = std::any_of(clocks.begin(), clocks.end(), [&](const Assessment& other) {
      return other.record.file != clock.record.file && base(other) == base(clock);
    });
    names.push_back(joined({twice ? clock.record.file : base(clock), clock.record.name}, ": "));
  }
  return names;
}

// The same for every clock; "-" if its record does not tell.
std::vector<Figure> figures_of(const Assessment& clock) {
  std::vector<double> delays;
  delays.reserve(clock.record.readings.size());
  for (const Reading& reading : clock.record.readings) delays.push_back(reading.delay_ns);
  const bool has_phase = clock.record.holds != ClockRecord::Holds::kMagnitudes;
  const auto changes = clock.reference_changes();
  return {{"max|TE|", time_text(clock.error.max_abs)},
          {"constant TE", time_text(clock.error.constant)},
          {"dynamic TE, p-p", time_text(clock.error.dynamic)},
          {"dynamic TE, rms", time_text(clock.error.deviation)},
          {"median path delay", time_text(median(std::move(delays)))},
          {"steps / outliers",
           has_phase ? formatted("{} / {}", clock.count(Kind::kStep), clock.count(Kind::kOutlier))
                     : "-"},
          {"reference changes", changes ? std::to_string(*changes) : "-"},
          {"shortest lease", time_text(clock.verdict.shortest_lease_ns)}};
}

Table mask_table(const Assessment& clock) {
  Table table{"ITU-T limits",
              {{"mask", "result", "worst figure"}},
              "\"In part\": the record is too short, too sparse or of the wrong kind for some of "
              "the limits."};
  for (const MaskResult& result : clock.masks)
    table.rows.push_back({result.mask->name, result.outcome(), result.worst});
  return table;
}

std::string moment_of(const ClockRecord& record, std::size_t reading) {
  return moment_text(record.readings[reading].time_s, record.calendar);
}

Table event_table(const ClockRecord& record) {
  Table table{formatted("Events ({})", record.events.size()), {{"at or before", "event"}}};
  std::array<std::size_t, 4> listed{};
  for (const ClockEvent& event : record.events) {
    if (++listed[static_cast<std::size_t>(event.kind)] > kRowsMax) {
      table.note = formatted("The first {} of each kind are listed.", kRowsMax);
    } else {
      table.rows.push_back({moment_of(record, event.reading), event.text});
    }
  }
  table.folded = table.rows.size() > kRowsOpen;
  return table;
}

Table forecast_table(const Assessment& clock) {
  Table table{"Forecasts",
              {{"ahead", "made", "rms error", "bound", "held", "stated"}},
              "driftlock's clock model, run over this record. Its statistical bound should hold "
              "as often as stated, which is less in a short record."};
  if (clock.forecast_stride > 1) {
    table.note += formatted(" One value in {} was used; driftlock clock replay uses all.",
                            clock.forecast_stride);
  }
  if (!clock.forecasts.jumps.empty())
    table.note += " Forecasts across a step of the clock are not counted.";
  for (const HorizonResult& at : clock.forecasts.horizons) {
    table.rows.push_back({time_text(at.horizon_s * 1e9), std::to_string(at.forecasts),
                          time_text(at.rms_ns), time_text(at.statistical_half_width_ns),
                          formatted("{:.3f}%", 100 * at.statistical_coverage),
                          formatted("{:.1f}%", 100 * at.stated_coverage)});
  }
  return table;
}

Table miss_table(const Assessment& clock) {
  std::vector<ForecastMiss> misses = clock.forecasts.misses;
  Table table{formatted("Where forecasts failed ({})", misses.size()),
              {{"at", "ahead", "error", "bound"}},
              formatted("The worst first, {} at most.", kRowsMax),
              misses.size() > kRowsOpen};
  std::sort(misses.begin(), misses.end(), [](const ForecastMiss& a, const ForecastMiss& b) {
    return std::fabs(a.error_ns) - a.half_width_ns > std::fabs(b.error_ns) - b.half_width_ns;
  });
  misses.resize(std::min(misses.size(), kRowsMax));
  for (const ForecastMiss& miss : misses) {
    table.rows.push_back({moment_of(clock.record, miss.value), time_text(miss.horizon_s * 1e9),
                          time_text(std::fabs(miss.error_ns)), time_text(miss.half_width_ns)});
  }
  return table;
}

Table deviation_table(const Assessment& clock) {
  const auto text = [](const Estimate& each, bool is_time) {
    std::string value =
        is_time || std::isnan(each.value) ? time_text(each.value) : formatted("{:.3e}", each.value);
    if (!(each.value > 0.0)) return value;
    return value + formatted(" (-{:.1f}%, +{:.1f}%)", 100 * (1 - each.low / each.value),
                             100 * (each.high / each.value - 1));
  };
  Table table{"Deviations",
              {{"tau, s", "noise", "ADEV", "HDEV", "TDEV", "MTIE", "95% of windows"}},
              "In brackets: the 68% confidence interval.",
              true};
  for (const StabilityPoint& at : clock.stability) {
    table.rows.push_back({formatted("{:.6g}", at.tau_s), noise_name(at.noise), text(at.adev, false),
                          text(at.hdev, false), text(at.tdev_ns, true), time_text(at.mtie_ns),
                          text(at.mtie95_ns, true)});
  }
  return table;
}

Section section_of(const Assessment& clock, const std::string& name) {
  Section section{name,
                  describe_reading(clock.record),
                  figures_of(clock),
                  charts_of(clock),
                  {mask_table(clock), event_table(clock.record), forecast_table(clock),
                   miss_table(clock), deviation_table(clock)}};
  std::erase_if(section.figures, [](const Figure& figure) { return figure.value == "-"; });
  std::erase_if(section.tables, [](const Table& table) { return table.rows.size() == 1; });
  return section;
}

Section comparison_of(std::span<const Assessment> clocks, std::span<const std::string> names) {
  Table table{"Figures", {{"clock"}}};
  for (std::size_t i = 0; i < clocks.size(); ++i) {
    table.rows.push_back({names[i]});
    for (const Figure& figure : figures_of(clocks[i])) {
      if (i == 0) table.rows.front().push_back(figure.name);
      table.rows.back().push_back(figure.value);
    }
  }
  return {"Side by side",
          clocks.size() > kColours ? "The charts show the first eight clocks." : "",
          {},
          charts_comparing(clocks, names),
          {table}};
}

std::vector<std::string> method() {
  std::vector<std::string> sources;
  for (const Mask& mask : itu_masks())
    sources.push_back(formatted("{}: {}", mask.name, mask.source));
  return {
      "A clock's error costs a lease twice: the holder stops early, and the next is served late. "
      "Good enough means that this is at most a tenth of the lease, at the record's worst moment.",
      "An offset is positive where the clock is ahead. Time error (TE) is the offset as recorded; "
      "its mean is the constant part, the rest the dynamic part. Gaps are not filled. A move of "
      "more "
      "than 8 standard deviations is an outlier where the offset returns within 8 values, else a "
      "step.",
      "A daemon's log is its own view: it shows neither path asymmetry nor the error of the "
      "reference. The masks are for orientation; conformance needs a measurement against an "
      "independent reference.",
      joined(sources, ". ") + "."};
}

}  // namespace

Document compose_report(std::span<const Assessment> clocks) {
  const std::vector<std::string> names = names_of(clocks);
  Document document;
  // A node's offset and its oscillator are two views of one clock.
  const bool one_node = clocks.size() == 2 && clocks[0].record.file == clocks[1].record.file &&
                        clocks[1].record.holds == ClockRecord::Holds::kOscillator &&
                        clocks[0].record.holds == ClockRecord::Holds::kOffsets;
  if (clocks.size() > 1 && !one_node) document.sections.push_back(comparison_of(clocks, names));
  for (std::size_t i = 0; i < clocks.size(); ++i) {
    document.findings.push_back({names[i], clocks[i].verdict});
    document.sections.push_back(section_of(clocks[i], names[i]));
  }
  document.method = method();
  return document;
}

}  // namespace driftlock::cli
