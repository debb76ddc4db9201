// SystemClockSource: the kernel's clock as a source, with what its NTP discipline says of it
// (adjtimex: synchronized or not, maximum and estimated error, TAI offset, steering). Owned by the
// clock thread. Invariant: reads only; an unsynchronized kernel clock is refused unless the
// operator has said how far off it can be.
#pragma once

#include <string>

#include "hw/clock/time_host.hpp"
#include "src/clock/source.hpp"

namespace driftlock {

struct SystemClockOptions {
  // A kernel clock that nobody disciplines is used all the same, as if its error were at most
  // assumed_error_ns. For one machine alone: against others its times mean nothing.
  bool trust_unsynchronized = false;
  // 0: another program states the clock's error. After a step, its statement is void until it has
  // written its errors to the kernel again.
  Nanoseconds assumed_error_ns = 10 * kMillisecond;
  int default_tai_offset_s = 37;  // if the kernel was never told
  int readings = 5;               // per sample; the tightest counts
  // A daemon measures the clock as it is, and states its error. The kernel's pending slew and
  // maximum error describe the time to which the clock is being slewed, so neither is added.
  bool is_measured = false;
};

// `options` for a clock whose error a daemon states.
[[nodiscard]] inline SystemClockOptions measured_by_daemon(SystemClockOptions options = {}) {
  options.assumed_error_ns = 0;
  options.is_measured = true;
  return options;
}

// What the kernel says of its clock.
struct KernelClockState {
  bool synchronized = false;
  Nanoseconds max_error_ns = 0;
  Nanoseconds estimated_error_ns = 0;
  double steering_ppb = 0.0;
  int tai_offset_s = 0;  // 0: the kernel was never told; it counts leap seconds from there
  // The part of the keeper's offset that the kernel has not slewed away yet. It is uncertain by
  // half of the current second's slew.
  Nanoseconds slewing_ns = 0;
  Nanoseconds slewing_doubt_ns = 0;
  bool uses_pll = false;  // the kernel's phase-locked loop steers the clock (STA_PLL)
  // Somebody has stated errors since the clock was last set, whatever the flag says: chronyd leaves
  // it at "unsynchronized" without `rtcsync`.
  [[nodiscard]] bool errors_stated() const;
  // Whether the errors have the values that the kernel sets at a step.
  [[nodiscard]] bool errors_forgotten() const;
};

[[nodiscard]] Result<KernelClockState> read_kernel_clock_state();

// TAI - UTC as the kernel has it; if it was never told, counted from `default_s`.
[[nodiscard]] Nanoseconds read_tai_offset_ns(std::int64_t default_s);

// The remaining offset as adjtimex tells it, `shift` = its time constant: each second the kernel
// slews a part of 2^-(2 + shift), and counts it as done when the second begins. Pure.
void set_slewing(KernelClockState& state, Nanoseconds remaining_ns, int shift);

// Fills in what the state says; an Error if the options do not allow such a clock. Pure.
[[nodiscard]] Result<ClockSample> judge_kernel_clock(const SystemClockOptions& options,
                                                     const KernelClockState& state,
                                                     const ClockSample& reading);

class SystemClockSource final : public ClockSource {
 public:
  explicit SystemClockSource(const SystemClockOptions& options, TimeHost& host = this_host());

  [[nodiscard]] Result<ClockSample> sample() override;
  [[nodiscard]] std::string name() const override;
  [[nodiscard]] ClockEvidence evidence() const override;
  [[nodiscard]] const KernelClockState& state() const { return state_; }  // at the latest sample

 private:
  SystemClockOptions options_;
  TimeHost& host_;
  KernelClockState state_{true, 0, 0, 0.0, 0, 0, 0};
  bool keeper_told_ = false;  // a keeper has written an error since this source was opened
};

}  // namespace driftlock
