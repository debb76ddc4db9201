// ClockModel: what the node believes about time. Samples of a source go in, a ClockSnapshot comes
// out; it combines a hard bound, which uses no statistics, and a statistical estimator. Pure: ticks
// and samples are arguments. Owned by the clock thread. Invariant: the published hard bound
// contains TAI whenever the source keeps within its stated error. If a sample contradicts the
// bound, or is disputed, the bound widens to cover both.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "src/clock/estimator.hpp"
#include "src/clock/hard_bound.hpp"
#include "src/clock/snapshot.hpp"
#include "src/clock/source.hpp"

namespace driftlock {

struct ClockModelOptions {
  double ns_per_tick = 1.0;                // nominal
  double tolerance_ppb = 500'000.0;        // tick rate against nominal, at all times
  double worst_case_drift_ppb = 50'000.0;  // between any two instants: how holdover grows
  Nanoseconds asymmetry_ns = 0;            // path asymmetry budget, added to each sample's error
  Nanoseconds lost_half_width_ns = 250 * kMillisecond;
  Nanoseconds holdover_after_ns = 5 * kSecond;  // without a good sample
  bool steering_is_input = true;  // the source's servo acts on its frequency, not on TAI's
  EstimatorOptions estimator;
};

// For metrics and people; a copy, so that another thread may keep it.
struct ClockStatus {
  ClockState state = ClockState::kLost;
  Interval hard;               // at the latest update
  double offset_ns = 0.0;      // TAI against nominal ticks since the first sample
  double frequency_ppb = 0.0;  // TAI's rate against nominal ticks
  double drift_ppb_per_s = 0.0;
  double sigma_ns = 0.0;
  double measurement_sigma_ns = 0.0;  // learned noise of the source
  double innovation_ns = 0.0;         // of the latest sample
  double nis = 1.0;                   // mean normalized innovation squared
  ProcessNoise noise;                 // learned noise of the oscillator
  double steering_ppb = 0.0;
  std::uint64_t accepted = 0;
  std::uint64_t suspicious = 0;      // gated by the filter or contradicting the hard bound
  std::uint64_t contradictions = 0;  // of these, against the hard bound
  std::uint64_t missed = 0;          // source unreadable or unsynchronized
  std::uint64_t steps = 0;
};

class ClockModel {
 public:
  explicit ClockModel(const ClockModelOptions& options);

  void update(const ClockSample& sample);
  // Records an attempt without a usable sample; the bounds grow.
  void missed(std::uint64_t ticks);
  // The local counter was disrupted (a live migration): its learned rate is void. The clock is LOST
  // until samples agree again.
  void disrupted();

  [[nodiscard]] ClockSnapshot snapshot() const;
  // A snapshot without the estimate, which is the expensive part.
  [[nodiscard]] ClockSnapshot hard_snapshot() const;
  [[nodiscard]] ClockStatus status() const;
  [[nodiscard]] const ClockStatus& counts() const { return counts_; }  // its counters alone
  [[nodiscard]] ClockState state() const;
  // True until enough samples in a row have agreed.
  [[nodiscard]] bool is_young() const { return young_; }
  // The same after a silence.
  [[nodiscard]] bool is_unproven() const { return unproven_ != 0; }
  [[nodiscard]] const OffsetEstimator& estimator() const { return estimator_; }
  // The estimator's forecast of TAI minus local time, steering included, by the model that has
  // proved best for `ahead_s`.
  [[nodiscard]] ForecastCurve forecast(double ahead_s) const;

 private:
  void advance(std::uint64_t ticks);
  [[nodiscard]] SampleVerdict estimate(const ClockSample& sample, double half_ns,
                                       Nanoseconds error_ns);
  [[nodiscard]] bool much_worse_than_usual(Nanoseconds error_ns);
  void bound(std::uint64_t ticks, const Interval& sample, SampleVerdict verdict);
  void begin_dispute(std::uint64_t ticks, const Interval& sample);
  void follow_dispute(std::uint64_t ticks);
  void count_step(const Interval& from, const Interval& to);
  void end_run(std::uint64_t ticks, const Interval& proven, bool contradicts,
               SampleVerdict verdict);
  void settle_bound(std::uint64_t ticks);
  [[nodiscard]] bool was_silent(std::uint64_t ticks);
  void begin_bound(std::uint64_t ticks, const Interval& sample, SampleVerdict verdict);
  [[nodiscard]] Interval hard() const;
  [[nodiscard]] double span_ns(std::uint64_t from, std::uint64_t to) const;

  ClockModelOptions options_;
  HardBound trusted_;  // intersection of the samples that agreed
  HardBound rival_;    // bound of the suspect samples since the last one that agreed
  std::optional<HardBound> undisputed_;  // trusted_ as it was before a dispute of the sources
  OffsetEstimator estimator_;
  bool begun_ = false;
  bool is_disputed_ = false;  // the latest sample
  bool has_rival_ = false;
  bool suspicious_ = false;   // the rival is more than jitter
  bool doubts_rate_ = false;  // one of the rival's samples has contradicted trusted_
  int contradicted_ = 0;  // consecutive suspect samples; while young_, consecutive agreeing ones
  bool young_ = true;     // no bound is proven yet
  // The number of samples allowed for establishing the time, at the start and after a silence.
  // After that, an inconsistent source is judged by the normal rules.
  static constexpr int kLongEnough = 64;
  int unproven_ = kLongEnough;
  std::uint64_t heard_ticks_ = 0;  // of the latest sample
  double usual_gap_ns_ = 0.0;      // between samples
  Nanoseconds jumped_ahead_ns_ = 0;
  std::uint64_t ticks_ = 0;       // of base_tai_ns_
  std::uint64_t good_ticks_ = 0;  // of the latest accepted sample
  Nanoseconds base_tai_ns_ = 0;   // local timescale: the first sample and nominal ticks since
  double base_fraction_ns_ = 0.0;
  double steered_ns_ = 0.0;  // total offset that the servo's steering has added to the source
  double steering_ppb_ = 0.0;
  double usual_error_ns_ = 0.0;       // of the samples that the estimator takes
  int worse_ = 0;                     // consecutive samples withheld from the estimator
  double source_variance_ns2_ = 0.0;  // from the standard error that the source states
  double source_noise_ns2_ = 0.0;     // from the scatter that the source states
  ClockStatus counts_;  // the counters and the latest innovation; the rest is filled on demand
};

}  // namespace driftlock
