#include "src/command/clock/replay/replay.hpp"

#include <algorithm>
#include <cmath>
#include <optional>
#include <random>

#include "src/base/assert.hpp"
#include "src/command/clock/replay/record_jumps.hpp"
#include "src/command/clock/replay/replay_baseline.hpp"

namespace driftlock {
namespace {

constexpr double kTicksPerNs = 65536.0;  // finer than the noise of any clock, where that fits
constexpr double kTicksMost = 0x1p62;
constexpr Nanoseconds kStartTaiNs = 1'700'000'000 * kSecond;
constexpr double kNoiseCut = 6.0;  // standard deviations: the noise has a hard limit as well

// The recorded clock counts the ticks; the reference is TAI.
class Record {
 public:
  Record(std::span<const double> values_ns, const ReplayOptions& options)
      : options_(options), values_ns_(values_ns) {
    const std::vector<double> phase_ns = bridge_gaps({values_ns.begin(), values_ns.end()});
    jumps_ = find_jumps(phase_ns, options.worst_case_drift_ppb * options.interval_s);
    const auto [least_ns, most_ns] = std::ranges::minmax(phase_ns);
    const double span_ns =
        static_cast<double>(phase_ns.size()) * options.interval_s * 1e9 + most_ns - least_ns;
    while (span_ns * ticks_per_ns_ > kTicksMost) ticks_per_ns_ /= 2.0;
    std::mt19937_64 random(options.seed);
    std::normal_distribution<double> normal;
    std::uniform_real_distribution<double> uniform;
    for (std::size_t k = 0; k < phase_ns.size(); ++k) {
      const double elapsed_ns = std::round(static_cast<double>(k) * options.interval_s * 1e9);
      true_ns_.push_back(elapsed_ns);
      // In two parts, so that a double's fraction is left for the phase.
      const std::int64_t phase_ticks = std::llround((phase_ns[k] - phase_ns[0]) * ticks_per_ns_);
      phase_ns_.push_back(static_cast<double>(phase_ticks) / ticks_per_ns_);
      ticks_.push_back(static_cast<std::uint64_t>(elapsed_ns * ticks_per_ns_) + (1ULL << 40) +
                       phase_ticks);
      double error = std::clamp(normal(random), -kNoiseCut, kNoiseCut) * options.noise_ns;
      if (uniform(random) < options.outlier_probability) error += options.outlier_ns;
      read_ns_.push_back(static_cast<Nanoseconds>(std::llround(elapsed_ns + error)));
    }
  }
  [[nodiscard]] std::size_t size() const { return ticks_.size(); }
  [[nodiscard]] bool has(std::size_t k) const { return k < size() && !std::isnan(values_ns_[k]); }
  [[nodiscard]] const std::vector<std::size_t>& jumps() const { return jumps_; }
  [[nodiscard]] double ns_per_tick() const { return 1.0 / ticks_per_ns_; }
  [[nodiscard]] ClockSample sample(std::size_t k) const {
    ClockSample sample;
    sample.ticks_before = sample.ticks_after = ticks_[k];
    sample.tai_ns = kStartTaiNs + read_ns_[k];
    sample.max_error_ns = static_cast<Nanoseconds>(
        std::ceil(kNoiseCut * options_.noise_ns + std::fabs(options_.outlier_ns)) + 1.0);
    sample.noise_ns = options_.noise_ns;
    sample.synchronized = true;
    return sample;
  }
  [[nodiscard]] std::uint64_t ticks(std::size_t k) const { return ticks_[k]; }
  [[nodiscard]] Nanoseconds true_tai_ns(std::size_t k) const {
    return kStartTaiNs + static_cast<Nanoseconds>(true_ns_[k]);
  }
  // Local time since the first sample, ns.
  [[nodiscard]] double local_ns(std::size_t k) const {
    return static_cast<double>(static_cast<std::int64_t>(ticks_[k] - ticks_[0])) / ticks_per_ns_;
  }
  // TAI less local time since the first sample: the truth, and as read.
  [[nodiscard]] double offset_ns(std::size_t k) const {
    return -static_cast<double>(read_ns_[0]) - phase_ns_[k];
  }
  [[nodiscard]] double read_offset_ns(std::size_t k) const {
    return static_cast<double>(read_ns_[k] - read_ns_[0]) - true_ns_[k] - phase_ns_[k];
  }

 private:
  const ReplayOptions& options_;
  std::span<const double> values_ns_;
  std::vector<std::size_t> jumps_;
  double ticks_per_ns_ = kTicksPerNs;
  std::vector<double> true_ns_;
  std::vector<double> phase_ns_;  // since the first value, in whole ticks
  std::vector<std::uint64_t> ticks_;
  std::vector<Nanoseconds> read_ns_;
};

struct Tally {
  double squares = 0.0;
  double statistical = 0.0;
  double hard = 0.0;
  std::uint64_t bounded = 0;  // forecasts that have a hard bound
  std::uint64_t within = 0;
  std::uint64_t count = 0;
  std::uint64_t cold_within = 0;
  std::uint64_t cold_count = 0;
  std::uint64_t violations = 0;
  std::uint64_t over_jumps = 0;
};

// Whether one of the jumps comes after `now`, and not after `then`: no forecast can know of it.
bool set_between(const std::vector<std::size_t>& jumps, std::size_t now, std::size_t then) {
  const auto next = std::upper_bound(jumps.begin(), jumps.end(), now);
  return next != jumps.end() && *next <= then;
}

std::optional<ForecastMiss> tally(Tally& sums, const Record& record, const ClockModel& model,
                                  const ClockSnapshot& snapshot, std::size_t now, std::size_t then,
                                  double horizon_s, bool warm) {
  const ForecastCurve curve = model.forecast(horizon_s);
  const double ahead_s = (record.local_ns(then) - record.local_ns(now)) * 1e-9;
  const ClockReading reading = read_clock(snapshot, record.ticks(then));
  // The two bounds are scored apart. A noisy record breaks the hard bound's limits of an
  // oscillator, and a forecast that is clamped to that bound follows the noise.
  const double error = curve.mean_at(ahead_s) - record.offset_ns(then);
  const double half = kStatisticalSigmas * std::sqrt(curve.variance_at(ahead_s));
  sums.violations += reading.tai.contains(record.true_tai_ns(then)) ? 0 : 1;
  const bool within = std::fabs(error) <= half;
  if (!warm) {
    ++sums.cold_count;
    sums.cold_within += within ? 1 : 0;
    return std::nullopt;
  }
  ++sums.count;
  sums.within += within ? 1 : 0;
  sums.squares += error * error;
  sums.statistical += half;
  if (reading.tai.latest != kNever) {
    sums.hard += static_cast<double>(reading.tai.half_width());
    ++sums.bounded;
  }
  if (within) return std::nullopt;
  return ForecastMiss{then, horizon_s, error, half};
}

HorizonResult summary(const Tally& sums, double horizon_s) {
  const auto n = static_cast<double>(std::max<std::uint64_t>(sums.count, 1));
  const auto cold = static_cast<double>(std::max<std::uint64_t>(sums.cold_count, 1));
  HorizonResult result;
  result.horizon_s = horizon_s;
  result.forecasts = sums.count;
  result.rms_ns = std::sqrt(sums.squares / n);
  result.statistical_half_width_ns = sums.statistical / n;
  result.statistical_coverage = static_cast<double>(sums.within) / n;
  result.stated_coverage = stated_coverage(n);
  result.cold_coverage = static_cast<double>(sums.cold_within) / cold;
  result.hard_half_width_ns =
      sums.bounded == 0 ? NAN : sums.hard / static_cast<double>(sums.bounded);
  result.hard_violations = sums.violations;
  result.over_jumps = sums.over_jumps;
  return result;
}

std::size_t samples_in(double span_s, double interval_s) {
  return static_cast<std::size_t>(std::llround(span_s / interval_s));
}

// What can be asked of this record: a whole number of samples ahead, and at least one.
std::vector<double> horizons_of(const ReplayOptions& options) {
  std::vector<double> horizons;
  for (const double wanted_s : options.horizons_s) {
    const auto steps = std::max<std::size_t>(samples_in(wanted_s, options.interval_s), 1);
    const double horizon_s = static_cast<double>(steps) * options.interval_s;
    if (horizons.empty() || horizon_s > horizons.back()) horizons.push_back(horizon_s);
  }
  return horizons;
}

// Where a part that one model can follow ends: its ticks neither go far back nor overflow.
std::size_t end_of_part(const std::vector<double>& phase_ns, std::size_t begin, double interval_s) {
  constexpr double kFurthest_ns = 1e15;
  constexpr double kLongest_s = 1e9;
  constexpr double kIntervalsBack = 8.0;
  double before_ns = phase_ns[begin];
  std::size_t end = begin + 1;
  for (; end < phase_ns.size() && static_cast<double>(end - begin) * interval_s < kLongest_s;
       ++end) {
    if (std::isnan(phase_ns[end])) continue;
    if (!(std::fabs(phase_ns[end] - phase_ns[begin]) < kFurthest_ns)) break;
    if (std::exchange(before_ns, phase_ns[end]) - phase_ns[end] > kIntervalsBack * interval_s * 1e9)
      break;
  }
  return end;
}

// Sums over the parts of a record.
class Scorer {
 public:
  explicit Scorer(ReplayOptions options) : options_(std::move(options)) {
    options_.horizons_s = horizons_of(options_);
    tallies_.resize(options_.horizons_s.size());
  }

  void add(const std::vector<double>& stretch_ns) {
    for (std::size_t begin = 0, end = 0; begin < stretch_ns.size(); begin = end) {
      end = end_of_part(stretch_ns, begin, options_.interval_s);
      if (!std::isnan(stretch_ns[begin])) {
        if (begin != 0) result_.jumps.push_back(first_);
        if (end - begin > 2) run(Record({&stretch_ns[begin], end - begin}, options_));
      }
      first_ += end - begin;
    }
  }

  ReplayResult finish() {
    for (std::size_t i = 0; i < tallies_.size(); ++i) {
      result_.horizons.push_back(summary(tallies_[i], options_.horizons_s[i]));
      for (BaselineResult& line : result_.baselines) {
        line.rms_ns[i] = std::sqrt(line.rms_ns[i] / std::max(compared_[i], 1.0));
      }
    }
    result_.nis /= std::max(gated_, 1.0);
    return std::move(result_);
  }

 private:
  void run(const Record& record) {
    const std::size_t warm =
        std::min(samples_in(options_.warmup_s, options_.interval_s), record.size() / 5);
    ClockModelOptions model_options;
    model_options.ns_per_tick = record.ns_per_tick();
    model_options.worst_case_drift_ppb = options_.worst_case_drift_ppb;
    model_options.lost_half_width_ns = kNever;
    model_options.estimator.bank.interval_s = options_.interval_s;
    ClockModel model(model_options);
    for (std::size_t k = 0; k < record.size(); ++k) {
      if (!record.has(k)) continue;
      model.update(record.sample(k));
      if (k >= warm && model.state() != ClockState::kSuspect) {
        result_.nis += model.estimator().nis();
        gated_ += 1.0;
      }
      if (k > 0) score(record, model, k, k >= warm);
    }
    const ClockStatus status = model.status();
    result_.warmup_s = std::max(result_.warmup_s, static_cast<double>(warm) * options_.interval_s);
    result_.learned_noise_ns = status.measurement_sigma_ns;
    result_.learned = status.noise;
    result_.suspicious += status.suspicious;
    result_.steps += status.steps;
    for (const std::size_t jump : record.jumps()) result_.jumps.push_back(first_ + jump);
    if (options_.baselines) compare(record, warm);
  }

  void score(const Record& record, const ClockModel& model, std::size_t now, bool warm) {
    const ClockSnapshot snapshot = model.hard_snapshot();
    for (std::size_t i = 0; i < tallies_.size(); ++i) {
      const double horizon_s = options_.horizons_s[i];
      const std::size_t then = now + samples_in(horizon_s, options_.interval_s);
      if (!record.has(then)) continue;
      if (set_between(record.jumps(), now, then)) {
        ++tallies_[i].over_jumps;
      } else if (const auto miss =
                     tally(tallies_[i], record, model, snapshot, now, then, horizon_s, warm)) {
        result_.misses.emplace_back(*miss).value += first_;
      }
    }
  }

  // The baselines' rms_ns are sums of squares until finish().
  void compare(const Record& record, std::size_t warm) {
    std::vector<double> offsets;
    for (std::size_t k = 0; k < record.size(); ++k) offsets.push_back(record.read_offset_ns(k));
    const std::vector<Baseline> baselines = run_baselines(offsets, options_.interval_s);
    compared_.resize(tallies_.size());
    for (std::size_t b = result_.baselines.size(); b < baselines.size(); ++b) {
      result_.baselines.push_back({baselines[b].name, std::vector<double>(tallies_.size())});
    }
    for (std::size_t i = 0; i < tallies_.size(); ++i) {
      const std::size_t steps = samples_in(options_.horizons_s[i], options_.interval_s);
      for (std::size_t k = warm; k < record.size(); ++k) {
        if (!record.has(k) || !record.has(k + steps) || set_between(record.jumps(), k, k + steps))
          continue;
        compared_[i] += 1.0;
        const double ahead_s = (record.local_ns(k + steps) - record.local_ns(k)) * 1e-9;
        for (std::size_t b = 0; b < baselines.size(); ++b) {
          const Belief& belief = baselines[b].after[k];
          const double error =
              belief.offset_ns + belief.frequency * ahead_s - record.offset_ns(k + steps);
          result_.baselines[b].rms_ns[i] += error * error;
        }
      }
    }
  }

  ReplayOptions options_;
  ReplayResult result_;
  std::vector<Tally> tallies_;    // for each horizon
  std::vector<double> compared_;  // forecasts of a baseline, for each horizon
  double gated_ = 0.0;
  std::size_t first_ = 0;  // values before the present part
};

}  // namespace

ReplayResult replay(const std::vector<double>& phase_ns, const ReplayOptions& options) {
  return replay_stretches({&phase_ns, 1}, options);
}

ReplayResult replay_stretches(std::span<const std::vector<double>> stretches_ns,
                              const ReplayOptions& options) {
  DRIFTLOCK_ASSERT(options.interval_s > 0.0);
  Scorer scorer(options);
  for (const std::vector<double>& stretch : stretches_ns) scorer.add(stretch);
  return scorer.finish();
}

}  // namespace driftlock
