#include "src/command/clock/report/chart.hpp"

#include "src/command/clock/statistics.hpp"
#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

using AxisScale = Axis::Scale;
constexpr double kTicksMax = 5.0;  // what a phone has room for

bool is_logarithmic(const Axis& axis) {
  return axis.scale != AxisScale::kMoments && axis.scale != AxisScale::kNanoseconds;
}

double step_of(const Axis& axis, double span) {
  const double least = span / kTicksMax;
  if (is_logarithmic(axis)) return std::ceil(least);
  if (axis.scale == AxisScale::kMoments &&
      (axis.calendar != table::Calendar::kNone || span > 10'000)) {
    for (const double step :
         {1, 2, 5, 10, 15, 30, 60, 120, 300, 600, 900, 1800, 3600, 7200, 10'800, 21'600, 43'200}) {
      if (step >= span / (kTicksMax - 1)) return step;
    }
    return std::ceil(span / (kTicksMax - 1) / table::kDay_s) * table::kDay_s;
  }
  const double decade = std::pow(10.0, std::floor(std::log10(least)));
  for (const double factor : {1.0, 2.0, 5.0}) {
    if (factor * decade >= least) return factor * decade;
  }
  return 10 * decade;
}

std::string moment_label(table::Calendar calendar, double seconds, double step) {
  if (calendar == table::Calendar::kNone ||
      (calendar == table::Calendar::kTimeOfDay && step >= table::kDay_s)) {
    if (step >= table::kDay_s) return formatted("{:.9g} d", seconds / table::kDay_s);
    return step >= 3600 ? formatted("{:.9g} h", seconds / 3600) : formatted("{:.9g} s", seconds);
  }
  const bool dated =
      calendar != table::Calendar::kTimeOfDay && std::fmod(seconds, table::kDay_s) == 0.0;
  return date_text(seconds, step < 60 ? "%T" : dated ? "%b %d" : "%R");
}

// A label with enough digits to tell the ticks apart.
std::string nanoseconds_label(double ns) {
  constexpr const char* kUnits[] = {"ps", "ns", "us", "ms", "s"};
  if (ns == 0.0) return "0";
  const double thousands = std::clamp(std::floor(std::log10(std::fabs(ns)) / 3 + 1e-9), -1.0, 3.0);
  return formatted("{:.7g} {}", ns / std::pow(1e3, thousands),
                   kUnits[static_cast<int>(thousands) + 1]);
}

std::string label_of(const Axis& axis, double value, double step) {
  switch (axis.scale) {
    case AxisScale::kMoments:
      return moment_label(axis.calendar, value, step);
    case AxisScale::kNanoseconds:
      return nanoseconds_label(value);
    case AxisScale::kLogNanoseconds:
      return nanoseconds_label(std::pow(10.0, value));
    case AxisScale::kLogSeconds:
      return formatted("{:g}", std::pow(10.0, value));
    case AxisScale::kLogRatio:
      break;
  }
  return formatted("1e{:.0f}", value + 0.0);
}

void fit_axis(Axis& axis, std::vector<Trace>& traces, double Point::*coordinate) {
  double low = kMissing;
  double high = kMissing;
  for (Trace& trace : traces) {
    for (Point& point : trace.points) {
      double& value = point.*coordinate;
      if (is_logarithmic(axis)) value = value > 0.0 ? std::log10(value) : kMissing;
      low = std::fmin(low, value);
      high = std::fmax(high, value);
    }
  }
  if (std::isnan(low)) return;
  const double share = axis.scale == AxisScale::kMoments ? 0.005 : 0.04;
  const double margin = std::max(high > low ? share * (high - low) : 1.0, 1e-12 * std::fabs(high));
  const bool decades =
      is_logarithmic(axis) && (axis.scale != AxisScale::kLogSeconds || high - low < 2);
  low = decades ? std::floor(low - 1e-9 * (high == low)) : low - margin;
  high = decades ? std::ceil(high) : high + margin;
  const double step = step_of(axis, high - low);
  for (auto n = std::llround(std::ceil(low / step)); static_cast<double>(n) * step <= high; ++n) {
    const double value = static_cast<double>(n) * step;
    axis.ticks.push_back({(value - low) / (high - low), label_of(axis, value, step)});
  }
  for (Trace& trace : traces) {
    for (Point& point : trace.points) point.*coordinate = (point.*coordinate - low) / (high - low);
  }
}

}  // namespace

void fit_axes(Chart& chart) {
  fit_axis(chart.x, chart.traces, &Point::x);
  fit_axis(chart.y, chart.traces, &Point::y);
  std::erase_if(chart.traces, [](const Trace& trace) {
    return std::all_of(trace.points.begin(), trace.points.end(),
                       [](const Point& point) { return std::isnan(point.y); });
  });
  for (Trace& trace : chart.traces) {
    if (trace.style != Trace::Style::kRules) continue;
    for (const Point& point : std::exchange(trace.points, {})) {
      trace.points.insert(trace.points.end(),
                          {{point.x, 0.0}, {point.x, 1.0}, {point.x, kMissing}});
    }
  }
}

}  // namespace driftlock::cli
