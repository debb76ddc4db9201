// VmclockSource: the clock that a hypervisor shows its guests in a page of memory (vmclock-abi.h of
// Linux 6.13): the relation of the processor's counter to real time, and a marker that changes when
// the counter has been disrupted, as by a live migration. Owned by the clock thread. Invariant: the
// device is only read.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "src/clock/source.hpp"

namespace driftlock {

struct Vmclock {
  std::uint32_t sequence = 0;  // odd: being written
  std::uint64_t disruption_marker = 0;
  std::uint8_t counter = 0xFF;  // 0: ARM's virtual counter, 1: x86's TSC
  std::uint8_t status = 0;      // 2: synchronized, 3: free running
  bool has_time = false;        // the fields below are there
  bool is_tai = false;          // else UTC
  std::optional<int> tai_offset_s;
  std::uint64_t counter_value = 0;
  std::uint64_t period = 0;  // in 2^-(64 + shift) s, as is its largest error
  std::uint8_t period_shift = 0;
  std::uint64_t time_s = 0;
  std::uint64_t time_fraction = 0;  // in 2^-64 s
  std::optional<Nanoseconds> max_error_ns;
  std::optional<double> period_error;  // relative
};

// An Error if it is no such page, or one of another version.
[[nodiscard]] Result<Vmclock> parse_vmclock(std::span<const std::uint8_t> page);

// The time at a count of that counter, in ns since 1970 on the clock's own timescale.
[[nodiscard]] Nanoseconds vmclock_time_ns(const Vmclock& clock, std::uint64_t counter);

// Reads a consistent copy from a device or file.
[[nodiscard]] Result<Vmclock> read_vmclock(const std::string& path);

// False if there is no such device; an Error if it is there and cannot be read.
[[nodiscard]] Result<bool> has_vmclock(const std::string& path);

struct VmclockOptions {
  std::string device = "/dev/vmclock0";
  Nanoseconds tai_offset_ns = 37 * kSecond;            // if the hypervisor does not say
  Nanoseconds unstated_error_ns = 100 * kMillisecond;  // used if the hypervisor states no error
};

class VmclockSource final : public ClockSource {
 public:
  explicit VmclockSource(VmclockOptions options) : options_(std::move(options)) {}

  [[nodiscard]] Result<ClockSample> sample() override;
  [[nodiscard]] std::string name() const override { return "vmclock:" + options_.device; }
  [[nodiscard]] ClockEvidence evidence() const override { return evidence_; }

 private:
  VmclockOptions options_;
  ClockEvidence evidence_;
};

}  // namespace driftlock
