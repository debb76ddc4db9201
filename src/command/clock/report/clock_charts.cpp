// The charts of a report. Their size does not depend on the record's length.
#include "src/command/clock/report/document.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using Scale = Axis::Scale;
using Style = Trace::Style;
using Holds = ClockRecord::Holds;

// A 900th of the record's span: about a pixel.
double column_s(const ClockRecord& record) {
  const auto [first, last] =
      std::minmax_element(record.readings.begin(), record.readings.end(),
                          [](const Reading& a, const Reading& b) { return a.time_s < b.time_s; });
  return (last->time_s - first->time_s) / 900;
}

// The lowest and the highest of each column, so that no peak is lost. Gaps break the line.
std::vector<Point> envelope(const ClockRecord& record, double Reading::*field,
                            double origin_s = 0.0) {
  const std::vector<Reading>& readings = record.readings;
  const double width_s = column_s(record);
  std::vector<Point> points;
  for (std::size_t begin = 0, end = 0; begin < readings.size(); begin = end) {
    const Reading* low = &readings[begin];
    const Reading* high = low;
    if (begin != 0 && std::fabs(low->time_s - readings[begin - 1].time_s) >
                          std::max(2.5 * record.interval_s, width_s)) {
      points.push_back({low->time_s - origin_s, kMissing});
    }
    for (; end < readings.size() &&
           std::fabs(readings[end].time_s - readings[begin].time_s) <= width_s;
         ++end) {
      if (readings[end].*field < low->*field || std::isnan(low->*field)) low = &readings[end];
      if (readings[end].*field > high->*field || std::isnan(high->*field)) high = &readings[end];
    }
    if (high < low) std::swap(low, high);
    points.push_back({low->time_s - origin_s, low->*field});
    if (high != low) points.push_back({high->time_s - origin_s, high->*field});
  }
  return points;
}

// At most one mark per pixel column.
std::vector<Point> marks(const ClockRecord& record, std::vector<std::size_t> readings) {
  std::sort(readings.begin(), readings.end());
  const double width_s = column_s(record);
  std::vector<Point> points;
  for (const std::size_t k : readings) {
    const Point point{record.readings[k].time_s, record.readings[k].value};
    if (points.empty() || std::fabs(point.x - points.back().x) > width_s) points.push_back(point);
  }
  return points;
}

std::vector<Point> marks(const ClockRecord& record, ClockEvent::Kind kind) {
  std::vector<std::size_t> readings;
  for (const ClockEvent& event : record.events) {
    if (event.kind == kind && (event.reading != 0 || kind == ClockEvent::Kind::kStep))
      readings.push_back(event.reading);
  }
  return marks(record, std::move(readings));
}

Chart over_time(const ClockRecord& record, const char* title, double Reading::*field,
                Colour colour) {
  return {title,
          moment_text(record.readings.front().time_s, record.calendar) + " to " +
              moment_text(record.readings.back().time_s, record.calendar),
          {Scale::kMoments, record.calendar},
          {Scale::kNanoseconds},
          {{"", colour, Style::kLine, envelope(record, field)}}};
}

Chart offset_chart(const Assessment& clock) {
  using Kind = ClockEvent::Kind;
  const ClockRecord& record = clock.record;
  Chart chart = over_time(record, "Offset", &Reading::value, kBlue);
  if (record.holds == Holds::kOscillator) chart.title = "Phase, less the mean rate";
  if (record.holds == Holds::kMagnitudes) chart.title = "Largest |offset| of each summary";
  std::vector<std::size_t> missed;
  missed.reserve(clock.forecasts.misses.size());
  for (const ForecastMiss& miss : clock.forecasts.misses) missed.push_back(miss.value);
  chart.traces.push_back({"step", kRed, Style::kRules, marks(record, Kind::kStep)});
  chart.traces.push_back({"state change", kGrey, Style::kRules, marks(record, Kind::kState)});
  chart.traces.push_back(
      {"new grandmaster or server", kGreen, Style::kRules, marks(record, Kind::kReference)});
  chart.traces.push_back(
      {"forecast failed", kPurple, Style::kDots, marks(record, std::move(missed))});
  chart.traces.push_back({"outlier", kOrange, Style::kDots, marks(record, Kind::kOutlier)});
  chart.traces.push_back({"", kRed, Style::kDots, marks(record, Kind::kStep)});
  return chart;
}

Chart over_tau(const char* title, Scale scale) {
  return {title, "tau, s", {Scale::kLogSeconds}, {scale}};
}

void add_estimates(Chart& chart, const Assessment& clock, Estimate StabilityPoint::*field,
                   const std::string& label, Colour colour) {
  Trace line{label, colour};
  Trace bars{"", colour};
  for (const StabilityPoint& point : clock.stability) {
    const Estimate& estimate = point.*field;
    line.points.push_back({point.tau_s, estimate.value});
    bars.points.insert(
        bars.points.end(),
        {{point.tau_s, estimate.low}, {point.tau_s, estimate.high}, {point.tau_s, kMissing}});
  }
  chart.traces.push_back(std::move(bars));
  chart.traces.push_back(std::move(line));
}

void add_wander(Chart& chart, const std::vector<Deviations>& wander, double Deviations::*field,
                const std::string& label, Colour colour) {
  Trace& line = chart.traces.emplace_back(Trace{label, colour});
  for (const Deviations& at : wander) line.points.push_back({at.tau_s, at.*field * 1e9});
}

// The masks span the data's taus. Classes with the same curve share a line.
void add_masks(Chart& chart, const std::vector<Deviations>& wander, MaskCurve Mask::*curve,
               bool low_pass) {
  constexpr int kPoints = 96;
  constexpr std::array kMaskColours{kGreen, kOrange, kPurple, kRed};
  if (wander.empty()) return;
  const double from_s = wander.front().tau_s;
  const MaskCurve* before = nullptr;
  std::size_t drawn = 0;
  for (const Mask& mask : itu_masks()) {
    if (mask.low_pass != low_pass || (mask.*curve).empty()) continue;
    if (before != nullptr && *before == mask.*curve) {
      chart.traces.back().label += formatted(", {}", std::string_view(mask.name).back());
      continue;
    }
    before = &(mask.*curve);
    Trace& line = chart.traces.emplace_back(
        Trace{mask.name, kMaskColours[drawn++ % kMaskColours.size()], Style::kDashes});
    for (int i = 0; i <= kPoints; ++i) {
      const double tau_s = from_s * std::pow(wander.back().tau_s / from_s, 1.0 * i / kPoints);
      line.points.push_back({tau_s, limit_at(mask.*curve, tau_s)});
    }
  }
}

std::vector<Chart> fitted(std::vector<Chart> charts) {
  for (Chart& chart : charts) fit_axes(chart);
  std::erase_if(charts, [](const Chart& chart) { return chart.traces.empty(); });
  return charts;
}

}  // namespace

std::vector<Chart> charts_of(const Assessment& clock) {
  const TimeError& error = clock.error;
  Chart adev = over_tau("Allan deviation (ADEV)", Scale::kLogRatio);
  add_estimates(adev, clock, &StabilityPoint::adev, "overlapping, with 68% intervals", kBlue);
  Chart hdev = over_tau("Hadamard deviation (HDEV)", Scale::kLogRatio);
  add_estimates(hdev, clock, &StabilityPoint::hdev, "overlapping, with 68% intervals", kBlue);
  Chart tdev = over_tau("Time deviation (TDEV)", Scale::kLogNanoseconds);
  add_estimates(tdev, clock, &StabilityPoint::tdev_ns, "TDEV", kBlue);
  add_masks(tdev, error.wander, &Mask::tdev, false);
  Chart mtie = over_tau("Maximum time interval error (MTIE)", Scale::kLogNanoseconds);
  add_wander(mtie, error.wander, &Deviations::mtie_s, "MTIE", kBlue);
  add_estimates(mtie, clock, &StabilityPoint::mtie95_ns, "95% of windows", kGrey);
  add_masks(mtie, error.wander, &Mask::mtie, false);
  Chart low_tdev = over_tau("Dynamic time error below 0.1 Hz: TDEV", Scale::kLogNanoseconds);
  add_wander(low_tdev, error.wander_low, &Deviations::tdev_s, "TDEV", kBlue);
  add_masks(low_tdev, error.wander_low, &Mask::tdev, true);
  Chart low_mtie = over_tau("Dynamic time error below 0.1 Hz: MTIE", Scale::kLogNanoseconds);
  add_wander(low_mtie, error.wander_low, &Deviations::mtie_s, "MTIE", kBlue);
  add_masks(low_mtie, error.wander_low, &Mask::mtie, true);
  return fitted({offset_chart(clock),
                 over_time(clock.record, "Error bound", &Reading::bound_ns, kGold),
                 over_time(clock.record, "Path delay, one way", &Reading::delay_ns, kTeal), adev,
                 hdev, tdev, mtie, low_tdev, low_mtie});
}

Chart chart_of_noise(const std::vector<Deviations>& deviations, const NoiseFit& fit,
                     const std::string& title) {
  Chart chart = over_tau("", Scale::kLogRatio);
  chart.title = title;
  chart.traces = {{"ADEV", kGrey, Style::kDashes},
                  {"OADEV", kBlue},
                  {"MDEV", kOrange},
                  {"fit of q1, q2, q3", kGreen, Style::kDashes}};
  const ProcessNoise& q = fit.process;
  for (const Deviations& at : deviations) {
    const double tau = at.tau_s;
    const double variance = 3.0 * std::pow(fit.white_phase_ns / tau, 2) + q.q1 / tau +
                            q.q2 * tau / 3.0 + q.q3 * std::pow(tau, 3) / 20.0;
    const std::array values{at.adev, at.oadev, at.mdev, 1e-9 * std::sqrt(variance)};
    for (std::size_t i = 0; i < values.size(); ++i)
      chart.traces[i].points.push_back({tau, values[i]});
  }
  fit_axes(chart);
  return chart;
}

// On one time axis if all have dates and overlap, else each from its start.
std::vector<Chart> charts_comparing(std::span<const Assessment> clocks,
                                    std::span<const std::string> names) {
  const ClockRecord& first = clocks[0].record;
  const bool together = std::all_of(clocks.begin(), clocks.end(), [&](const Assessment& clock) {
    const ClockRecord& record = clock.record;
    return record.calendar == first.calendar &&
           record.readings.front().time_s < first.readings.back().time_s &&
           record.readings.back().time_s > first.readings.front().time_s;
  });
  Chart offset{"Offset",
               together ? "" : "since each record's start",
               {Scale::kMoments, together ? first.calendar : table::Calendar::kNone},
               {Scale::kNanoseconds}};
  Chart adev = over_tau("Allan deviation (ADEV)", Scale::kLogRatio);
  Chart hdev = over_tau("Hadamard deviation (HDEV)", Scale::kLogRatio);
  Chart tdev = over_tau("Time deviation (TDEV)", Scale::kLogNanoseconds);
  Chart mtie = over_tau("Maximum time interval error (MTIE)", Scale::kLogNanoseconds);
  for (std::size_t i = 0; i < std::min<std::size_t>(clocks.size(), kColours); ++i) {
    const auto colour = static_cast<Colour>(i);
    const ClockRecord& record = clocks[i].record;
    offset.traces.push_back(
        {names[i], colour, Style::kLine,
         envelope(record, &Reading::value, together ? 0.0 : record.readings[0].time_s)});
    add_estimates(adev, clocks[i], &StabilityPoint::adev, names[i], colour);
    add_estimates(hdev, clocks[i], &StabilityPoint::hdev, names[i], colour);
    add_estimates(tdev, clocks[i], &StabilityPoint::tdev_ns, names[i], colour);
    add_wander(mtie, clocks[i].error.wander, &Deviations::mtie_s, names[i], colour);
  }
  return fitted({offset, adev, hdev, tdev, mtie});
}

}  // namespace driftlock::cli
