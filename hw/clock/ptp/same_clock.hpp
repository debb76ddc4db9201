// Whether ptp4l speaks of the clock that the node reads. Its offset and path delay are no error of
// any other clock. Two checks: the clock's identity, if ptp4l tells it, and the time that ptp4l
// read from its clock at each Sync. Pure; owned by one thread.
#pragma once

#include <cstdint>

#include "hw/clock/ptp/pmc_message.hpp"
#include "src/base/result.hpp"

namespace driftlock {

struct JudgedClock {
  enum Kind : std::uint8_t {
    kKernel,     // ptp4l steers or measures the kernel's clock
    kCopyOfPhc,  // the kernel's clock, to which phc2sys copies ptp4l's PHC
    kPhc,
  };
  Kind kind = kKernel;
  int phc_index = -1;        // N of /dev/ptpN; -1: unknown
  Nanoseconds added_ns = 0;  // by the PHC's source, to the time that the device shows
};

// An Error if ptp4l says that it has another clock.
[[nodiscard]] Status check_clock_identity(const Ptp4lState& state, const JudgedClock& clock);

class SyncTimes {
 public:
  // Call once for each new Sync. `lag_ns`: a reading of the clock, less ptp4l's time of that Sync.
  // `age_max_ns`: how long before the reading ptp4l can have taken the Sync in.
  void add(Nanoseconds lag_ns, Nanoseconds age_max_ns);
  // An Error before the first Sync, and from a Sync that does not fit until eight in a row do.
  [[nodiscard]] Status check() const;

 private:
  bool has_sync_ = false;
  int syncs_owed_ = 0;
  Nanoseconds apart_ns_ = 0;  // the lag of the latest Sync that did not fit
};

}  // namespace driftlock
