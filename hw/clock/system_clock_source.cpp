#include "hw/clock/system_clock_source.hpp"

#include <sys/timex.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <ctime>

namespace driftlock {
namespace {

constexpr int kLeastTaiOffset = 10;  // since 1972: below it, leap seconds were counted from 0

// Beyond this NTP itself calls a clock unsynchronized (the kernel's MAXPHASE is 16 s).
constexpr Nanoseconds kHopelessErrorNs = 16 * kSecond;

// What adjtime() has left to do, which adjtimex tells only when asked for it: ntpd without the
// kernel's discipline and openntpd slew that way. Reading it needs no privilege.
Nanoseconds adjtime_left_ns() {
  timex left{};
  left.modes = ADJ_OFFSET_SS_READ;
  return adjtimex(&left) < 0 ? 0 : Nanoseconds{left.offset} * kMicrosecond;
}

// CLOCK_TAI runs through a leap second without repeating; it equals CLOCK_REALTIME where the kernel
// does not know the offset.
ClockSample tightest_reading(TimeHost& host, int readings) {
  ClockSample best;
  for (int i = 0; i < readings; ++i) {
    ClockSample sample;
    sample.ticks_before = host.ticks();
    sample.tai_ns = host.read(CLOCK_TAI);
    sample.ticks_after = host.ticks();
    if (i == 0 || sample.ticks_after - sample.ticks_before < best.ticks_after - best.ticks_before) {
      best = sample;
    }
  }
  return best;
}

}  // namespace

bool KernelClockState::errors_stated() const {
  return max_error_ns < kHopelessErrorNs && estimated_error_ns > 0 &&
         estimated_error_ns < kHopelessErrorNs;
}

bool KernelClockState::errors_forgotten() const {
  return max_error_ns >= kHopelessErrorNs;
}

void set_slewing(KernelClockState& state, Nanoseconds remaining_ns, int shift) {
  constexpr int kShiftMost = 16;
  const Nanoseconds parts = Nanoseconds{1} << (2 + std::clamp(shift, 0, kShiftMost));
  const Nanoseconds this_second = remaining_ns / (parts - 1);
  state.slewing_ns = remaining_ns + this_second / 2;
  state.slewing_doubt_ns = std::abs(this_second) / 2 + (remaining_ns == 0 ? 0 : 1);
}

Result<KernelClockState> read_kernel_clock_state() {
  timex kernel{};
  const int status = adjtimex(&kernel);
  if (status < 0) return Error{std::string("adjtimex: ") + std::strerror(errno)};
  KernelClockState state;
  state.max_error_ns = Nanoseconds{kernel.maxerror} * kMicrosecond;
  state.estimated_error_ns = Nanoseconds{kernel.esterror} * kMicrosecond;
  state.synchronized = status != TIME_ERROR && (kernel.status & STA_UNSYNC) == 0 &&
                       state.max_error_ns < kHopelessErrorNs;
  // ppm in 16-bit fractions, and microseconds in the hundredth of a second that a tick stands for.
  state.steering_ppb = static_cast<double>(kernel.freq) * 1000.0 / 65536.0 +
                       static_cast<double>(kernel.tick - 10'000) * 1e5;
  state.tai_offset_s = kernel.tai;
  state.uses_pll = (kernel.status & STA_PLL) != 0;
  const bool in_ns = (kernel.status & STA_NANO) != 0;
  set_slewing(state, Nanoseconds{kernel.offset} * (in_ns ? 1 : kMicrosecond),
              static_cast<int>(kernel.constant));
  constexpr Nanoseconds kAdjtimeASecond = 500 * kMicrosecond;
  const Nanoseconds by_adjtime = adjtime_left_ns();
  state.slewing_ns += by_adjtime;
  if (by_adjtime != 0) state.slewing_doubt_ns += kAdjtimeASecond;
  return state;
}

Nanoseconds read_tai_offset_ns(std::int64_t default_s) {
  const Result<KernelClockState> state = read_kernel_clock_state();
  const int told_s = state.ok() ? state->tai_offset_s : 0;
  return (told_s + (told_s < kLeastTaiOffset ? default_s : 0)) * kSecond;
}

Result<ClockSample> judge_kernel_clock(const SystemClockOptions& options,
                                       const KernelClockState& state, const ClockSample& reading) {
  ClockSample sample = reading;
  if (state.tai_offset_s < kLeastTaiOffset) sample.tai_ns += options.default_tai_offset_s * kSecond;
  sample.steering_ppb = state.steering_ppb;
  sample.synchronized = true;
  if (options.is_measured) return sample;
  sample.tai_ns += state.slewing_ns;
  sample.max_error_ns = state.max_error_ns + state.slewing_doubt_ns;
  sample.estimated_error_ns = state.estimated_error_ns;
  if (state.synchronized) return sample;
  if (!options.trust_unsynchronized) {
    return Error{
        "the kernel's clock is not synchronized (STA_UNSYNC): run chrony (with `rtcsync`, or set "
        "clock.source = \"chrony\") or ptp4l with phc2sys, or, if all nodes run on one machine, "
        "set clock.trust_unsynchronized and its assumed error"};
  }
  sample.max_error_ns = options.assumed_error_ns;
  sample.estimated_error_ns = options.assumed_error_ns / 3;
  return sample;
}

SystemClockSource::SystemClockSource(const SystemClockOptions& options, TimeHost& host)
    : options_(options), host_(host) {}

Result<ClockSample> SystemClockSource::sample() {
  const Result<KernelClockState> state = host_.kernel_state();
  if (!state.ok()) return state.error();
  state_ = state.value();
  const bool forgotten = state_.errors_forgotten();
  keeper_told_ = keeper_told_ || !forgotten;
  if (options_.assumed_error_ns == 0 && keeper_told_ && forgotten) {
    return Error{"somebody has set the kernel's clock, and its keeper has not put it right yet"};
  }
  return judge_kernel_clock(options_, state_, tightest_reading(host_, options_.readings));
}

std::string SystemClockSource::name() const {
  if (state_.synchronized || options_.assumed_error_ns == 0) return "system";
  return options_.trust_unsynchronized ? "system (unsynchronized, error assumed)"
                                       : "system (unsynchronized)";
}

ClockEvidence SystemClockSource::evidence() const {
  ClockEvidence evidence;
  if (state_.synchronized) {
    evidence.stated = "maximum error, by the kernel";
  } else if (options_.trust_unsynchronized) {
    evidence.assumed = "error of a clock without NTP or PTP (clock.assumed_error_ns)";
    evidence.assumed_ns = options_.assumed_error_ns;
  }
  return evidence;
}

}  // namespace driftlock
