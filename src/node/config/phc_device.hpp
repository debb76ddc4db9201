// Which PTP hardware clock the options name.
#pragma once

#include <string>

#include "hw/os/interface.hpp"
#include "src/node/config/options.hpp"

namespace driftlock {

// The clock of clock.phc_interface if that is set, else clock.phc_device.
[[nodiscard]] inline Result<std::string> phc_device_of(const Options::Clock& clock) {
  if (clock.phc_interface.empty()) return clock.phc_device;
  const int index = timestamping_of(clock.phc_interface).value_or(TimestampAbilities{}).phc;
  if (index >= 0) return "/dev/ptp" + std::to_string(index);
  return Error{"clock.phc_interface: there is no interface " + clock.phc_interface +
               " with a PTP hardware clock; `ethtool -T INTERFACE` shows whether it has one"};
}

}  // namespace driftlock
