// Two DPDK devices of this process joined by rings in memory (net_ring): what one sends, the other
// receives, at no cost but that of handing over a pointer. For two lcores of one program.
#pragma once

#include <string>
#include <utility>

#include "src/base/result.hpp"

namespace driftlock {

// Creates the devices and returns their names for DpdkPortOptions::device. Each has `queues` queues
// per direction, paired by number. Call it once per process, after DPDK has started.
[[nodiscard]] Result<std::pair<std::string, std::string>> make_ring_devices(unsigned queues = 1);

}  // namespace driftlock
