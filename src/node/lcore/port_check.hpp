// Whether the port can be opened, with one message for each cause. It is asked before the node
// begins an epoch, so that a service that waits for its interface uses none up.
#pragma once

#include "src/node/config/options.hpp"

namespace driftlock {

[[nodiscard]] Status check_port(const Options::Port& options);

}  // namespace driftlock
