#include "src/clock/clock_model.hpp"

#include <algorithm>
#include <cmath>

namespace driftlock {
namespace {

constexpr double kPpb = 1e-9;

HardBoundLimits limits_of(const ClockModelOptions& options) {
  return {options.ns_per_tick, options.tolerance_ppb * kPpb, options.worst_case_drift_ppb * kPpb};
}

Interval hull(const Interval& a, const Interval& b) {
  return {std::min(a.earliest, b.earliest), std::max(a.latest, b.latest)};
}

}  // namespace

ClockModel::ClockModel(const ClockModelOptions& options)
    : options_(options),
      trusted_(limits_of(options)),
      rival_(limits_of(options)),
      estimator_(options.estimator) {}

double ClockModel::span_ns(std::uint64_t from, std::uint64_t to) const {
  return static_cast<double>(static_cast<std::int64_t>(to - from)) * options_.ns_per_tick;
}

// The local timescale counts whole nanoseconds and keeps the fraction. Steering is the source's
// doing and known: the estimator sees the source as it would run without.
void ClockModel::advance(std::uint64_t ticks) {
  const double span = span_ns(ticks_, ticks);
  const double whole = std::floor(span + base_fraction_ns_);
  base_fraction_ns_ += span - whole;
  base_tai_ns_ += static_cast<Nanoseconds>(whole);
  steered_ns_ += steering_ppb_ * span * kPpb;
  estimator_.coast(span * kPpb);
  ticks_ = ticks;
}

void ClockModel::missed(std::uint64_t ticks) {
  ++counts_.missed;
  if (begun_ && static_cast<std::int64_t>(ticks - ticks_) > 0) advance(ticks);
}

void ClockModel::disrupted() {
  ClockModel afresh(options_);
  afresh.counts_ = counts_;
  afresh.jumped_ahead_ns_ = jumped_ahead_ns_;  // of the source, which has not moved
  *this = std::move(afresh);
}

void ClockModel::update(const ClockSample& sample) {
  const std::uint64_t sandwich = sample.ticks_after - sample.ticks_before;
  const std::uint64_t ticks = sample.ticks_before + sandwich / 2;
  const bool backwards = begun_ && static_cast<std::int64_t>(ticks - ticks_) <= 0;
  if (!sample.synchronized || backwards || static_cast<std::int64_t>(sandwich) < 0) {
    missed(sample.ticks_after);
    return;
  }
  if (!begun_) {
    begun_ = true;
    ticks_ = ticks;
    base_tai_ns_ = sample.tai_ns;
    if (options_.steering_is_input) steering_ppb_ = sample.steering_ppb;
  }
  advance(ticks);
  const double half_ns = 0.5 * static_cast<double>(sandwich + 1) * options_.ns_per_tick;
  const double widest_ns = half_ns * (1.0 + options_.tolerance_ppb * kPpb);
  const Nanoseconds error = saturating_add(
      saturating_add(std::max<Nanoseconds>(sample.max_error_ns, 0), options_.asymmetry_ns),
      static_cast<Nanoseconds>(std::ceil(widest_ns)) + 1);
  const SampleVerdict verdict =
      much_worse_than_usual(error) ? SampleVerdict::kSpared : estimate(sample, half_ns, error);
  const Interval stated = Interval::around(sample.tai_ns, error);
  if (sample.is_disputed && !is_disputed_) begin_dispute(ticks, stated);
  is_disputed_ = sample.is_disputed;
  bound(ticks, stated, verdict);
  if (undisputed_) follow_dispute(ticks);
}

// The earlier samples may be false, and so may the rate that was learned from them.
void ClockModel::begin_dispute(std::uint64_t ticks, const Interval& sample) {
  if (!young_ && !undisputed_) undisputed_ = trusted_;
  trusted_.widen(ticks, sample);
  rival_.widen(ticks, sample);
}

// A bound that widens at one end and then narrows at the other has stepped, without a gap.
void ClockModel::follow_dispute(std::uint64_t ticks) {
  const Interval before = undisputed_->at(ticks);
  const bool has_stepped = !before.overlaps(trusted_.at(ticks));
  if (has_stepped) count_step(before, trusted_.at(ticks));
  if (has_stepped || (!is_disputed_ && !has_rival_ && unproven_ == 0)) undisputed_.reset();
}

// In doubt the count errs forward.
void ClockModel::count_step(const Interval& from, const Interval& to) {
  const Nanoseconds jump_ns = to.earliest - from.earliest;
  const Nanoseconds back_ns = from.earliest - to.latest;  // at least
  jumped_ahead_ns_ =
      saturating_add(jumped_ahead_ns_, jump_ns > 0 ? jump_ns : -std::max<Nanoseconds>(back_ns, 0));
  ++counts_.steps;
}

// A source that suddenly admits to a far larger error has lost its reference: its time still bounds
// TAI, but says nothing that the forecast does not know better. One that stays so is the new usual.
bool ClockModel::much_worse_than_usual(Nanoseconds error_ns) {
  constexpr double kMuch = 8.0;
  constexpr int kNewUsual = 1024;
  constexpr double kMemory = 64.0;
  const auto error = static_cast<double>(error_ns);
  if (usual_error_ns_ <= 0.0 || worse_ >= kNewUsual) usual_error_ns_ = error;
  if (error > kMuch * usual_error_ns_) {
    ++worse_;
    return true;
  }
  worse_ = 0;
  usual_error_ns_ += (error - usual_error_ns_) / kMemory;
  return false;
}

// The instant of the reading is uniform within the sandwich: variance (2 half)^2 / 12.
SampleVerdict ClockModel::estimate(const ClockSample& sample, double half_ns,
                                   Nanoseconds error_ns) {
  const double offset =
      static_cast<double>(sample.tai_ns - base_tai_ns_) - base_fraction_ns_ - steered_ns_;
  if (options_.steering_is_input) steering_ppb_ = sample.steering_ppb;
  const auto own = static_cast<double>(sample.estimated_error_ns);
  const auto prior = static_cast<double>(error_ns);
  const SampleVerdict verdict = estimator_.observe(offset, half_ns * half_ns / 3.0, prior * prior);
  if (verdict != SampleVerdict::kSuspicious) {
    source_variance_ns2_ = own * own;
    source_noise_ns2_ = sample.noise_ns * sample.noise_ns;
  }
  return verdict;
}

// A sample that fits narrows the bound. One that does not is held beside it, as a rival, until a
// sample fits again (it was an outlier) or enough of them in a row agree (it was a step). After a
// silence the bound is so wide that a lie would fit, too: it is narrowed when as many agree. A
// sample so wide that it fits two bounds which exclude each other decides nothing.
void ClockModel::bound(std::uint64_t ticks, const Interval& sample, SampleVerdict verdict) {
  const bool silence_ends = was_silent(ticks);
  if (young_) return begin_bound(ticks, sample, verdict);
  unproven_ = silence_ends ? kLongEnough : std::max(unproven_ - 1, 0);
  // A sample that is too wide to serve, and contains the bound, says nothing against it.
  const Interval known = trusted_.at(ticks);
  if (unproven_ != 0 && sample.half_width() > options_.lost_half_width_ns &&
      sample.contains(known.earliest) && sample.contains(known.latest))
    return;
  const bool agrees = trusted_.agrees(ticks, sample);
  const bool fits_rival = contradicted_ > 0 && rival_.agrees(ticks, sample);
  // A lie told twice fits a bound that has aged meanwhile: it belongs to the nearer of the two.
  const auto distance_to = [&](const HardBound& bound) {
    return std::abs(bound.at(ticks).middle() - sample.middle());
  };
  const bool is_rivals = fits_rival && !sample.contains(trusted_.at(ticks).middle()) &&
                         distance_to(rival_) < distance_to(trusted_);
  const bool doubted = verdict == SampleVerdict::kSuspicious || verdict == SampleVerdict::kStepped;
  if (agrees && !is_rivals && !doubted && unproven_ == 0) {
    trusted_.narrow(ticks, sample);
    return settle_bound(ticks);
  }
  // Two honest readings can differ by the width of a sample. A smaller surprise is the source's
  // jitter: the bound holds both times, but the state stays SYNC and no step is counted.
  const bool jitter =
      agrees && !is_rivals &&
      std::fabs(estimator_.innovation_ns()) <= 2.0 * static_cast<double>(sample.half_width());
  counts_.suspicious += agrees && !doubted ? 0 : 1;
  counts_.contradictions += agrees ? 0 : 1;
  // The forecast knows better than a bound that has grown wide. But once the clock is LOST, the
  // forecast may rest on a source that has drifted away, and must not delay the recovery.
  if (unproven_ != 0 && agrees && doubted && known.half_width() <= options_.lost_half_width_ns) {
    contradicted_ = 0;
    return;
  }
  const Interval proven = rival_.at(ticks);  // without this one, which may be the first of new lies
  if (fits_rival) {
    rival_.narrow(ticks, sample);
  } else {
    rival_.restart(ticks, sample);
    contradicted_ = 0;
  }
  has_rival_ = true;
  suspicious_ = suspicious_ || !jitter;
  doubts_rate_ = doubts_rate_ || !agrees || is_rivals;
  if (!suspicious_ && unproven_ == 0) good_ticks_ = ticks;
  if (++contradicted_ >= options_.estimator.step_after)
    end_run(ticks, proven, !agrees || is_rivals, verdict);
}

// Enough samples in a row agree with each other. `proven` is their bound without the latest.
void ClockModel::end_run(std::uint64_t ticks, const Interval& proven, bool contradicts,
                         SampleVerdict verdict) {
  if (contradicts) {
    count_step(undisputed_.value_or(trusted_).at(ticks), rival_.at(ticks));
    undisputed_.reset();
    trusted_ = rival_;
    settle_bound(ticks);
  } else if ((unproven_ != 0 || verdict == SampleVerdict::kStepped) &&
             trusted_.agrees(ticks, proven)) {
    trusted_.narrow(ticks, proven);
    counts_.steps += suspicious_ && verdict == SampleVerdict::kStepped ? 1 : 0;
    settle_bound(ticks);
  }
}

void ClockModel::settle_bound(std::uint64_t ticks) {
  has_rival_ = suspicious_ = doubts_rate_ = false;
  contradicted_ = unproven_ = 0;
  ++counts_.accepted;
  good_ticks_ = ticks;
}

// Whether the sample comes after much longer than samples did; a source that is slower from now on
// is believed to be so in a few steps.
bool ClockModel::was_silent(std::uint64_t ticks) {
  constexpr double kMuch = 4.0;
  const double gap_ns = span_ns(heard_ticks_, ticks);
  heard_ticks_ = ticks;
  const bool silent = usual_gap_ns_ > 0.0 && gap_ns > kMuch * usual_gap_ns_ &&
                      gap_ns > static_cast<double>(options_.holdover_after_ns);
  usual_gap_ns_ = silent ? 2.0 * usual_gap_ns_ : gap_ns;
  return silent;
}

// Nothing tells which of the first samples are wrong: the clock stays LOST until enough in a row
// agree. A source that never gets so far is judged like any other after a while, all of it held.
void ClockModel::begin_bound(std::uint64_t ticks, const Interval& sample, SampleVerdict verdict) {
  ++counts_.accepted;
  good_ticks_ = ticks;
  trusted_.widen(ticks, sample);
  const bool agrees =
      contradicted_ > 0 && verdict != SampleVerdict::kSuspicious && rival_.agrees(ticks, sample);
  const bool proven = agrees && contradicted_ >= options_.estimator.step_after;
  if (proven) {
    trusted_ = rival_;  // without this one, which may be the first of the next lies
  } else if (agrees) {
    rival_.narrow(ticks, sample);
  } else {
    rival_.restart(ticks, sample);
    contradicted_ = 0;
  }
  ++contradicted_;
  young_ = !proven && --unproven_ > 0;
  if (!young_) contradicted_ = unproven_ = 0;
}

// A new rival knows nothing of the oscillator's rate. The learned rate holds for it too, unless a
// sample has contradicted the bound from which that rate was learned.
Interval ClockModel::hard() const {
  const Interval trusted = trusted_.at(ticks_);
  if (!has_rival_) return trusted;
  return hull(trusted, rival_.at(ticks_, doubts_rate_ ? rival_ : trusted_));
}

ClockState ClockModel::state() const {
  if (young_ || hard().half_width() > options_.lost_half_width_ns) return ClockState::kLost;
  if (suspicious_ && unproven_ == 0) return ClockState::kSuspect;
  const double age = span_ns(good_ticks_, ticks_);
  if (age > static_cast<double>(options_.holdover_after_ns)) return ClockState::kHoldover;
  return is_disputed_ ? ClockState::kSuspect : ClockState::kSync;
}

// White noise in the readings is either the source's, and no error of the forecast, or the local
// clock's own (quantised ticks, a servo's jitter), and then one like any other. Readings cannot
// tell: what is more than the source says of itself counts as the clock's. So do outliers, if
// the source states no noise: the next may be twice the largest.
ForecastCurve ClockModel::forecast(double ahead_s) const {
  ForecastCurve curve = estimator_.curve(ahead_s);
  const double scatter_ns = estimator_.measurement_sigma_ns();
  curve.variance[0] += std::max(scatter_ns * scatter_ns - source_noise_ns2_, 0.0);
  if (source_noise_ns2_ == 0.0) {
    constexpr double kShare = 2.0 / kStatisticalSigmas;
    curve.variance[0] += kShare * kShare * estimator_.outlier_ns2();
  }
  curve.mean[0] += steered_ns_;
  curve.mean[1] += steering_ppb_;
  curve.variance[0] += source_variance_ns2_;
  return curve;
}

ClockSnapshot ClockModel::hard_snapshot() const {
  ClockSnapshot snapshot;
  snapshot.lost_ns = options_.lost_half_width_ns;
  snapshot.holdover_after_ns = options_.holdover_after_ns;
  snapshot.state = state();
  snapshot.jumped_ahead_ns = jumped_ahead_ns_;
  if (!begun_) return snapshot;
  const Interval certain = hard();
  snapshot.anchor_ticks = ticks_;
  snapshot.hard_earliest_ns = certain.earliest;
  snapshot.hard_latest_ns = certain.latest;
  snapshot.tai_ns_per_tick = options_.ns_per_tick;
  snapshot.min_tai_ns_per_tick = trusted_.min_rate();
  snapshot.max_tai_ns_per_tick = trusted_.max_rate();
  if (has_rival_ && doubts_rate_) {
    snapshot.min_tai_ns_per_tick = std::min(snapshot.min_tai_ns_per_tick, rival_.min_rate());
    snapshot.max_tai_ns_per_tick = std::max(snapshot.max_tai_ns_per_tick, rival_.max_rate());
  }
  return snapshot;
}

ClockSnapshot ClockModel::snapshot() const {
  ClockSnapshot snapshot = hard_snapshot();
  if (!begun_) return snapshot;
  const ForecastCurve curve = forecast(options_.estimator.bank.interval_s);
  snapshot.anchor_tai_ns = base_tai_ns_ + std::llround(base_fraction_ns_ + curve.mean[0]);
  snapshot.tai_ns_per_tick = options_.ns_per_tick * (1.0 + curve.mean[1] * kPpb);
  snapshot.drift_per_ns = 2.0 * curve.mean[2] * kPpb * kPpb;
  double scale = 1.0;
  for (std::size_t i = 0; i < std::size(snapshot.variance); ++i, scale *= kPpb) {
    snapshot.variance[i] = curve.variance[i] * scale;
  }
  return snapshot;
}

ClockStatus ClockModel::status() const {
  ClockStatus status = counts_;
  status.state = state();
  status.hard = hard();
  if (!begun_) return status;
  const ForecastCurve curve = forecast(0.0);
  status.offset_ns = curve.mean[0];
  status.frequency_ppb = curve.mean[1];
  status.drift_ppb_per_s = 2.0 * curve.mean[2];
  status.sigma_ns = std::sqrt(curve.variance[0]);
  status.measurement_sigma_ns = estimator_.measurement_sigma_ns();
  status.innovation_ns = estimator_.innovation_ns();
  status.nis = estimator_.mean_nis();
  status.noise = estimator_.process_noise();
  status.steering_ppb = steering_ppb_;
  return status;
}

}  // namespace driftlock
