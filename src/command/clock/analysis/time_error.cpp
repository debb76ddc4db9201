#include "src/command/clock/analysis/time_error.hpp"

#include <numbers>

#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

constexpr double kObservation_s = 1000.0;

std::size_t observed_values(double interval_s) {
  return std::max<std::size_t>(static_cast<std::size_t>(kObservation_s / interval_s), 1);
}

std::vector<Deviations> wander_of(const PhaseStretches& stretches, double interval_s) {
  std::vector<Deviations> wander = analyze_stability(stretches, 1e-9, interval_s);
  const std::size_t m = observed_values(interval_s);
  if (m >= longest_of(stretches).size()) return wander;
  const auto place = std::find_if(wander.begin(), wander.end(),
                                  [&](const Deviations& at) { return at.averaging >= m; });
  wander.insert(place, deviations_at(stretches, 1e-9, interval_s, m));
  return wander;
}

// Considers each window that has at least half of its values.
double worst_mean(const std::vector<double>& x, std::size_t window) {
  double worst = kMissing;
  double sum = 0.0;
  double count = 0.0;
  const auto add = [&](double value, double sign) {
    if (std::isnan(value)) return;
    sum += sign * value;
    count += sign;
  };
  for (std::size_t k = 0; k < x.size(); ++k) {
    add(x[k], 1.0);
    if (k >= window) add(x[k - window], -1.0);
    if (k + 1 >= window && 2 * count >= static_cast<double>(window))
      worst = std::fmax(worst, std::fabs(sum / count));
  }
  return worst;
}

// The filter starts from the median of its first values, so that its start is no wander.
std::vector<double> low_passed(std::vector<double> x, double interval_s) {
  constexpr double kCorner_hz = 0.1;
  const double gain = 1.0 - std::exp(-2 * std::numbers::pi * kCorner_hz * interval_s);
  const auto first = std::min<std::ptrdiff_t>(std::ssize(x), std::lround(2 / gain));
  double state = median({x.begin(), x.begin() + first});
  for (double& value : x) {
    if (!std::isnan(value)) value = state += gain * (value - state);
  }
  return x;
}

void measure_filtered(const ClockRecord& record, TimeError& error) {
  PhaseStretches lows;
  for (std::vector<double> high : record.stretches_ns) {
    const std::vector<double>& low = lows.emplace_back(low_passed(high, record.interval_s));
    for (std::size_t k = 0; k < low.size(); ++k) {
      high[k] -= low[k];
      error.max_abs_low = std::fmax(error.max_abs_low, std::fabs(low[k]));
    }
    error.dynamic_high = std::fmax(
        error.dynamic_high, maximum_time_interval_error(high, observed_values(record.interval_s)));
  }
  error.wander_low = wander_of(lows, record.interval_s);
}

void check_limit(MaskResult& result, const std::string& name, double value, double limit) {
  if (std::isnan(limit)) return;
  if (std::isnan(value)) result.complete = false;
  if (std::isnan(value) || value / limit <= result.worst_share) return;
  result.worst_share = value / limit;
  result.worst = name + " " + time_text(value) + ", limit " + time_text(limit);
}

}  // namespace

TimeError measure_time_error(const ClockRecord& record) {
  const std::vector<Reading>& readings = record.readings;
  const auto [low, high] =
      std::minmax_element(readings.begin(), readings.end(),
                          [](const Reading& a, const Reading& b) { return a.value < b.value; });
  TimeError error;
  error.max_abs = std::max(std::fabs(low->value), std::fabs(high->value));
  if (record.holds == ClockRecord::Holds::kMagnitudes) return error;
  const auto count = static_cast<double>(readings.size());
  error.constant = 0.0;
  for (const Reading& reading : readings) error.constant += reading.value / count;
  double squares = 0.0;
  for (const Reading& reading : readings) squares += std::pow(reading.value - error.constant, 2);
  error.deviation = std::sqrt(squares / count);
  error.dynamic = high->value - low->value;
  for (const std::vector<double>& x : record.stretches_ns) {
    error.worst_constant =
        std::fmax(error.worst_constant, worst_mean(x, observed_values(record.interval_s)));
  }
  error.span_s = static_cast<double>(longest_of(record.stretches_ns).size()) * record.interval_s;
  error.wander = wander_of(record.stretches_ns, record.interval_s);
  if (record.interval_s < 1.1) measure_filtered(record, error);
  if (record.holds == ClockRecord::Holds::kOscillator) {
    error.max_abs = error.max_abs_low = error.constant = error.worst_constant = kMissing;
  }
  return error;
}

double limit_at(const MaskCurve& curve, double tau_s) {
  for (const MaskPiece& piece : curve) {
    if (tau_s >= kMaskFrom_s && tau_s <= piece.until_s)
      return piece.base + piece.factor * std::pow(tau_s, piece.power);
  }
  return kMissing;
}

// Noise generation at constant temperature. docs/clock-tools.md says where the figures were read.
std::span<const Mask> itu_masks() {
  constexpr const char* kBoundary = "ITU-T G.8273.2 (2017) with Amd. 2 (01/2019), noise generation";
  static const Mask kMasks[] = {
      {"G.8262 EEC 1",
       "ITU-T G.8262 (07/2010), tables 1 and 3",
       {{1, 40}, {100, 0, 40, 0.1}, {1000, 0, 25.25, 0.2}},
       {{25, 3.2}, {100, 0, 0.64, 0.5}, {1000, 6.4}}},
      {"G.8262 EEC 2",
       "ITU-T G.8262 (07/2010), tables 4 and 5",
       {{1, 20}, {10, 0, 20, 0.48}, {1000, 60}},
       {{2.5, 0, 3.2, -0.5}, {40, 2}, {1000, 0, 0.32, 0.5}, {1e4, 10}}},
      {"G.8272 PRTC-A",
       "ITU-T G.8272 (11/2018), tables 1 and 3",
       {{273, 25, 0.275}, {1e9, 100}},
       {{100, 3}, {1000, 0, 0.03}, {1e4, 30}},
       false,
       100},
      {"G.8272 PRTC-B",
       "ITU-T G.8272 (11/2018), tables 2 and 4",
       {{54.5, 25, 0.275}, {1e9, 40}},
       {{100, 1}, {500, 0, 0.01}, {1e5, 5}},
       false,
       40},
      {"G.8273.2 class A", kBoundary, {{1000, 40}}, {{1000, 4}}, true, 100, 50, 70},
      {"G.8273.2 class B", kBoundary, {{1000, 40}}, {{1000, 4}}, true, 70, 20, 70},
      {"G.8273.2 class C", kBoundary, {{1000, 10}}, {{1000, 2}}, true, 30, 10},
      {.name = "G.8273.2 class D", .source = kBoundary, .mtie = {}, .tdev = {}, .max_abs_low = 5}};
  return kMasks;
}

const char* MaskResult::outcome() const {
  if (std::isnan(worst_share)) return "not judged";
  if (worst_share > 1.0) return "exceeded";
  return complete ? "within" : "within, in part";
}

MaskResult check_mask(const Mask& mask, const TimeError& error) {
  constexpr double kTausForTdev = 12.0;  // in a shorter record it scatters too much
  MaskResult result;
  result.mask = &mask;
  result.complete = !error.wander_low.empty() &&
                    error.span_s >= kObservation_s * (mask.tdev.empty() ? 1.0 : kTausForTdev);
  check_limit(result, "max|TE|", error.max_abs, mask.max_abs);
  check_limit(result, "|cTE|", error.worst_constant, mask.constant);
  check_limit(result, "high-passed dTE", error.dynamic_high, mask.dynamic_high);
  check_limit(result, "low-passed max|TE|", error.max_abs_low, mask.max_abs_low);
  for (const Deviations& at : mask.low_pass ? error.wander_low : error.wander) {
    check_limit(result, formatted("MTIE({:.4g} s)", at.tau_s), at.mtie_s * 1e9,
                limit_at(mask.mtie, at.tau_s));
    if (at.tau_s * kTausForTdev > error.span_s) continue;
    check_limit(result, formatted("TDEV({:.4g} s)", at.tau_s), at.tdev_s * 1e9,
                limit_at(mask.tdev, at.tau_s));
  }
  return result;
}

}  // namespace driftlock::cli
