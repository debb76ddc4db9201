// What would keep a node from starting on this machine, for --check-config. It needs no privilege
// but to read the keys, and does not disturb a node that runs. So it does not see ports in use.
#pragma once

#include <string>
#include <vector>

#include "src/node/config/options.hpp"

namespace driftlock {

// One message for each obstacle, which names the option.
[[nodiscard]] std::vector<std::string> check_start(const Options& options);
// Only the addresses that this machine lacks.
[[nodiscard]] std::vector<std::string> check_addresses(const Options& options);

}  // namespace driftlock
