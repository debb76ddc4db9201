#include "hw/clock/ptp/timescale_finder.hpp"

#include <cstdlib>
#include <string>

#include "src/clock/witness.hpp"

namespace driftlock {

std::optional<Nanoseconds> find_timescale(Nanoseconds phc_less_kernel_tai_ns,
                                          Nanoseconds tai_offset_ns) {
  const Nanoseconds near_ns = tai_offset_ns / 2;
  if (std::abs(phc_less_kernel_tai_ns) <= near_ns) return 0;
  if (std::abs(phc_less_kernel_tai_ns + tai_offset_ns) <= near_ns) return tai_offset_ns;
  return std::nullopt;
}

Nanoseconds TimescaleFinder::difference(const ClockSample& phc, const ClockSample& other) const {
  return compare_with_witness(phc, other, ns_per_tick_).difference_ns;
}

Result<Nanoseconds> TimescaleFinder::find(const ClockSample& phc,
                                          const std::optional<ClockSample>& kernel,
                                          AnnouncedScale announced,
                                          Nanoseconds announced_offset_ns) {
  if (last_ && std::abs(difference(phc, *last_)) > tai_offset_ns_ / 2) {
    has_jumped_ = true;
    // Without the kernel's clock, the timescale in which the PHC has not jumped is the likelier.
    if (to_tai_ns_ && !kernel) {
      const Nanoseconds other_ns = tai_offset_ns_ - *to_tai_ns_;
      if (std::abs(difference(phc, *last_) + other_ns - *to_tai_ns_) < kSecond)
        to_tai_ns_ = other_ns;
    }
  }
  last_ = phc;
  // TAI - UTC has only ever grown. A grandmaster that vouches for less has a true TAI and an old
  // offset, or has made its time from UTC and that offset.
  const Nanoseconds lacks_ns =
      announced == AnnouncedScale::kKnownTai ? tai_offset_ns_ - announced_offset_ns : 0;
  const bool says_tai = announced >= AnnouncedScale::kTai && lacks_ns <= 0;
  std::optional<Nanoseconds> found_ns;
  if (kernel) found_ns = find_timescale(difference(phc, *kernel), tai_offset_ns_);
  if (kernel && lacks_ns > 0 && std::abs(difference(phc, *kernel) + lacks_ns) < kSecond / 2)
    found_ns = lacks_ns;
  if (announced == AnnouncedScale::kKnownTai && says_tai) found_ns = 0;
  if (found_ns && (!to_tai_ns_ || has_jumped_ || (says_tai && found_ns == 0))) {
    to_tai_ns_ = found_ns;
    // A PHC that is still wrong confirms nothing: it may come back in small steps.
    if (!kernel || std::abs(difference(phc, *kernel) + *found_ns) < kSecond) has_jumped_ = false;
  }
  if (to_tai_ns_) return *to_tai_ns_;
  if (says_tai) return Nanoseconds{0};  // if the kernel's clock differs, either may be wrong
  if (kernel) {
    return Error{"is " + std::to_string(difference(phc, *kernel) / kSecond) +
                 " s from the kernel's clock, and so shows neither TAI nor UTC: is it set?"};
  }
  if (announced == AnnouncedScale::kNothing) return Nanoseconds{0};
  if (lacks_ns > 0) {
    return Error{"follows a grandmaster that announces " +
                 std::to_string(announced_offset_ns / kSecond) +
                 " s for TAI - UTC, which is less than clock.tai_offset_s: correct the "
                 "grandmaster's utc_offset, or set clock.phc_timescale"};
  }
  return Error{
      "follows a grandmaster that does not say that its time is TAI, and the kernel's clock is not "
      "synchronized, to compare it with: set clock.phc_timescale"};
}

}  // namespace driftlock
