#include "hw/clock/ptp/same_clock.hpp"

#include <cstdlib>
#include <string>

#include "src/base/time_text.hpp"

namespace driftlock {

Status check_clock_identity(const Ptp4lState& state, const JudgedClock& clock) {
  if (clock.kind == JudgedClock::kKernel && !state.software_stamps.value_or(true)) {
    return Error{
        "ptp4l uses hardware time stamps, so it says nothing of the kernel's clock: set "
        "clock.source = \"phc\""};
  }
  if (clock.kind != JudgedClock::kPhc) return done();
  if (state.software_stamps.value_or(false)) {
    return Error{
        "ptp4l uses software time stamps, so it says nothing of a PHC: set clock.source = "
        "\"system\""};
  }
  if (state.phc_index < 0 || clock.phc_index < 0 || state.phc_index == clock.phc_index)
    return done();
  return Error{"ptp4l keeps /dev/ptp" + std::to_string(state.phc_index) +
               ", but the node reads /dev/ptp" + std::to_string(clock.phc_index) +
               ": set clock.phc_interface to ptp4l's interface"};
}

void SyncTimes::add(Nanoseconds lag_ns, Nanoseconds age_max_ns) {
  constexpr int kSyncsAfterMisfit = 8;
  // ptp4l takes a Sync in only after its Follow_Up, and may wait for a processor.
  constexpr Nanoseconds kHandlingNs = 250 * kMillisecond;
  has_sync_ = true;
  if (lag_ns < -kMillisecond || lag_ns > age_max_ns + kHandlingNs) {
    syncs_owed_ = kSyncsAfterMisfit;
    apart_ns_ = lag_ns;
  } else if (syncs_owed_ > 0) {
    --syncs_owed_;
  }
}

Status SyncTimes::check() const {
  if (!has_sync_) return Error{"ptp4l has not told the time of a Sync yet"};
  if (syncs_owed_ == 0) return done();
  return Error{"the clock that the node reads is " + format_duration(std::abs(apart_ns_)) +
               (apart_ns_ < 0 ? " behind" : " ahead of") +
               " ptp4l's time of its last Sync, so ptp4l keeps another clock or hears no Sync: "
               "check clock.source and clock.phc_interface"};
}

}  // namespace driftlock
