// KeptPhcSource: a PTP hardware clock with a stated error: the device's own (ENA), ptp4l's, the
// operator's, or that of the kernel's clock, which it is compared with all the time. Owned by the
// clock thread. Invariant: a PHC without a stated error is refused; its timescale is checked
// against the kernel's clock before it is believed. Once ptp4l or the device has answered for the
// PHC, the operator's error only adds to theirs, and never replaces it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "hw/clock/ptp/ptp4l_source.hpp"
#include "hw/clock/ptp/timescale_finder.hpp"
#include "src/clock/source.hpp"
#include "src/clock/witness.hpp"

namespace driftlock {

enum class PhcTimescale { kFound, kTai, kUtc };  // kFound: by the driver, or TimescaleFinder

struct KeptPhcOptions {
  std::string device = "/dev/ptp0";
  PhcTimescale timescale = PhcTimescale::kFound;
  Nanoseconds tai_offset_ns = 37 * kSecond;    // TAI - UTC
  Nanoseconds added_ns = 0;                    // by the PHC's source, to the device's time
  std::optional<Nanoseconds> stated_error_ns;  // by the operator
  Ptp4lOptions ptp4l;
  bool needs_ptp4l = false;  // the operator has named its socket: without it nothing is known
  bool has_keeper = false;   // ptp4l or the device has answered for this PHC or its predecessor
  Nanoseconds unstated_error_ns = 100 * kMillisecond;  // of a hypervisor's clock
  std::string sys = "/sys";
};

// What a device's driver tells of it.
struct PhcNature {
  std::string name;
  bool of_host = false;  // a view of the hypervisor's clock, which this machine does not steer
  bool utc = false;      // that clock is known to show UTC
};
[[nodiscard]] PhcNature phc_nature(const std::string& clock_name);

class KeptPhcSource final : public ClockSource {
 public:
  // `phc` is the bare device, `kernel` the machine's own clock, the witness.
  KeptPhcSource(std::unique_ptr<ClockSource> phc, std::unique_ptr<ClockSource> kernel,
                const KeptPhcOptions& options, TimeHost& host = this_host());

  [[nodiscard]] Result<ClockSample> sample() override;
  [[nodiscard]] std::string name() const override;
  [[nodiscard]] ClockEvidence evidence() const override { return evidence_; }
  [[nodiscard]] bool has_keeper() const { return options_.has_keeper; }

 private:
  void ask_witness();
  [[nodiscard]] bool witness_bounds() const;
  [[nodiscard]] Result<ClockSample> read();
  [[nodiscard]] AnnouncedScale announced_scale() const;
  [[nodiscard]] Status place(ClockSample& sample);
  [[nodiscard]] Status bound(ClockSample& sample);

  TimeHost& host_;
  ClockSource* phc_;                     // the device that ptp4l_ judges
  std::unique_ptr<Ptp4lSource> ptp4l_;   // owns phc_
  std::unique_ptr<ClockSource> kernel_;  // the witness
  KeptPhcOptions options_;
  PhcNature nature_;
  TimescaleFinder timescale_;
  bool judged_ = false;                 // ptp4l judged the latest sample
  std::optional<ClockSample> witness_;  // the kernel's clock, if it is kept
  Nanoseconds asked_at_ns_ = 0;         // by CLOCK_MONOTONIC; 0 = never
  ClockEvidence evidence_;
};

}  // namespace driftlock
