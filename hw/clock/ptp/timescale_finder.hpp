// TimescaleFinder: whether a PHC shows TAI or UTC. Pure; owned by one thread.
//
// Many grandmasters announce TAI although their clock was set to UTC, so the kernel's clock
// decides. But a kernel clock that jumps by TAI - UTC looks just like a PHC of the other timescale.
// Invariant: once the kernel's clock has confirmed a timescale, that clock alone never changes it.
#pragma once

#include <cstdint>
#include <optional>

#include "src/clock/source.hpp"

namespace driftlock {

// Returns the offset from a PHC's time to TAI, judged by a synchronized kernel clock. Returns
// nothing if the PHC is neither near TAI nor near UTC.
[[nodiscard]] std::optional<Nanoseconds> find_timescale(Nanoseconds phc_less_kernel_tai_ns,
                                                        Nanoseconds tai_offset_ns);

// The timescale that the grandmaster announces, as ptp4l reports it.
enum class AnnouncedScale : std::uint8_t {
  kNothing,    // no ptp4l speaks for the PHC
  kArbitrary,  // the grandmaster does not set ptpTimescale
  kTai,        // it sets that flag, as ptp4l does by default
  kKnownTai,   // it sets currentUtcOffsetValid too, which takes a reference or an operator
};

class TimescaleFinder {
 public:
  TimescaleFinder(Nanoseconds tai_offset_ns, double ns_per_tick)
      : tai_offset_ns_(tai_offset_ns), ns_per_tick_(ns_per_tick) {}

  // Returns the offset from `phc` to TAI. `kernel` is empty if that clock is not synchronized.
  // `announced_offset_ns`: the grandmaster's TAI - UTC; it counts only with kKnownTai.
  [[nodiscard]] Result<Nanoseconds> find(const ClockSample& phc,
                                         const std::optional<ClockSample>& kernel,
                                         AnnouncedScale announced, Nanoseconds announced_offset_ns);

 private:
  [[nodiscard]] Nanoseconds difference(const ClockSample& phc, const ClockSample& other) const;

  const Nanoseconds tai_offset_ns_;
  const double ns_per_tick_;
  std::optional<ClockSample> last_;       // the PHC's own time
  std::optional<Nanoseconds> to_tai_ns_;  // as last confirmed
  bool has_jumped_ = false;               // the PHC, since that confirmation
};

}  // namespace driftlock
