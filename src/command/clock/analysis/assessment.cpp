#include "src/command/clock/analysis/assessment.hpp"

#include "src/command/words.hpp"

namespace driftlock::cli {
namespace {

// How far the phase moves between readings beyond its usual rate, and how far is ordinary.
class PhaseMoves {
 public:
  explicit PhaseMoves(const ClockRecord& record) : record_(record) {
    constexpr double kSigmas = 8.0;
    constexpr double kSigmasAt90 = 1.645;
    std::vector<double> each(record.readings.size(), kMissing);
    for (std::size_t k = 1; k < each.size(); ++k) {
      if (span_s(k - 1, k) > 0.0) each[k] = between(k - 1, k) / span_s(k - 1, k);
    }
    usual_ppb_ = median(each);
    for (std::size_t k = 1; k < each.size(); ++k) each[k] = std::fabs(between(k - 1, k));
    // Readings of coarse resolution mostly repeat.
    const double usual_ns = quantile(each, 0.9);
    limit_ns_ =
        kSigmas / kSigmasAt90 * (usual_ns > 0.0 ? usual_ns : std::max(quantile(each, 0.99), 1.0));
  }

  [[nodiscard]] double between(std::size_t from, std::size_t to) const {
    return record_.readings[to].value - record_.readings[from].value -
           usual_ppb_ * span_s(from, to);
  }
  [[nodiscard]] bool is_sudden(std::size_t to) const {
    return to < record_.readings.size() && !record_.readings[to].restarts &&
           std::fabs(between(to - 1, to)) >
               limit_ns_ * std::max(span_s(to - 1, to) / record_.interval_s, 1.0);
  }

 private:
  [[nodiscard]] double span_s(std::size_t from, std::size_t to) const {
    return record_.readings[to].time_s - record_.readings[from].time_s;
  }

  const ClockRecord& record_;
  double usual_ppb_ = 0.0;
  double limit_ns_ = 0.0;
};

// A sudden move is an outlier if the phase comes back within 8 readings, as in the node; otherwise
// a step. Events that the file itself reports are not repeated.
void find_steps_and_outliers(ClockRecord& record) {
  constexpr std::size_t kStepAfter = 8;
  using Kind = ClockEvent::Kind;
  const PhaseMoves moves(record);
  const std::size_t size = record.readings.size();
  std::vector<bool> told(size);
  for (const ClockEvent& event : record.events) {
    if (event.kind == Kind::kStep || event.kind == Kind::kOutlier) told[event.reading] = true;
  }
  for (std::size_t k = 1; k < size; ++k) {
    if (!moves.is_sudden(k)) continue;
    const std::size_t first = k;
    const double move_ns = moves.between(first - 1, first);
    bool returns = false;
    for (std::size_t later = first + 1; !returns && later < std::min(first + kStepAfter, size);
         ++later) {
      returns = moves.between(first - 1, later) / move_ns < 0.5;
      if (returns) k = later;
    }
    while (moves.is_sudden(k + 1)) ++k;
    if (told[first]) continue;
    const std::string over = k == first ? "" : " over " + counted(k - first + 1, "value");
    record.events.push_back(
        returns ? ClockEvent{Kind::kOutlier, first, "outlier of " + time_text(move_ns)}
                : ClockEvent{Kind::kStep, first,
                             "step of " + time_text(moves.between(first - 1, k)) + over});
  }
  std::stable_sort(record.events.begin(), record.events.end(),
                   [](const ClockEvent& a, const ClockEvent& b) { return a.reading < b.reading; });
}

ReplayResult try_forecasts(const ClockRecord& record, std::size_t stride) {
  constexpr std::size_t kValuesMin = 32;
  PhaseStretches thinned;
  std::vector<std::size_t> readings;
  for (std::size_t i = 0; i < record.stretches_ns.size(); ++i) {
    if (record.stretches_ns[i].size() < kValuesMin * stride) continue;
    thinned.emplace_back();
    for (std::size_t k = 0; k < record.stretches_ns[i].size(); k += stride) {
      thinned.back().push_back(record.stretches_ns[i][k]);
      readings.push_back(record.reading_at[i][k]);
    }
  }
  ReplayOptions options;
  options.interval_s = record.interval_s * static_cast<double>(stride);
  options.horizons_s = {options.interval_s, 10 * options.interval_s, 100 * options.interval_s};
  ReplayResult result = replay_stretches(thinned, options);
  for (ForecastMiss& miss : result.misses) miss.value = readings[miss.value];
  std::erase_if(result.horizons, [](const HorizonResult& at) { return at.forecasts == 0; });
  return result;
}

}  // namespace

std::size_t Assessment::count(ClockEvent::Kind kind) const {
  return std::count_if(record.events.begin(), record.events.end(),
                       [kind](const ClockEvent& event) { return event.kind == kind; });
}

std::optional<std::size_t> Assessment::reference_changes() const {
  std::size_t changes = 0;
  std::string_view followed;
  for (const ClockEvent& event : record.events) {
    if (event.kind != ClockEvent::Kind::kReference) continue;
    changes += event.reading != 0 && event.text != followed ? 1 : 0;
    followed = event.text;
  }
  return followed.empty() ? std::nullopt : std::optional(changes);
}

Assessment assess(ClockRecord record, double lease_ns, std::size_t forecast_stride) {
  Assessment clock;
  clock.rate_ppb = record.holds == ClockRecord::Holds::kOscillator
                       ? remove_mean_rate(record)
                       : line_through(record.readings).slope;
  clock.error = measure_time_error(record);
  for (const Mask& mask : itu_masks()) clock.masks.push_back(check_mask(mask, clock.error));
  if (record.holds != ClockRecord::Holds::kMagnitudes) {
    find_steps_and_outliers(record);
    clock.stability = estimate_stability(record.stretches_ns, record.interval_s);
    clock.forecasts = try_forecasts(record, forecast_stride);
    clock.forecast_stride = forecast_stride;
  }
  clock.record = std::move(record);
  clock.verdict = judge_for_leases(clock, lease_ns);
  return clock;
}

}  // namespace driftlock::cli
