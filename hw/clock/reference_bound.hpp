// What a PTP hardware clock says of its own error. Amazon's ENA driver publishes it as
// `phc_error_bound`, in ns, beside the device (the driver's documentation, "PHC error bound").
#pragma once

#include <optional>
#include <string>

#include "src/base/time.hpp"

namespace driftlock {

// `device` is its path, or a link to it. None if the device states nothing.
[[nodiscard]] std::optional<Nanoseconds> phc_error_bound(const std::string& device,
                                                         const std::string& sys = "/sys");

// The largest of all the machine's devices: for a reader that is not told which one is followed.
[[nodiscard]] std::optional<Nanoseconds> largest_phc_error_bound(const std::string& sys = "/sys");

// N of /dev/ptpN, under whatever name the device is; -1: unknown.
[[nodiscard]] int phc_index(const std::string& device, const std::string& sys = "/sys");

// What the driver calls the clock ("KVM virtual PTP", "hyperv", "ena-ptp-05"); empty: unknown.
[[nodiscard]] std::string phc_clock_name(const std::string& device,
                                         const std::string& sys = "/sys");

}  // namespace driftlock
