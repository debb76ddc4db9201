// Whether the node is ready to grant locks, for people, load balancers and orchestrators.
#pragma once

#include <string>

#include "src/node/node_view.hpp"

namespace driftlock {

// The reason why the node is not ready; empty if it is. Held locks are unaffected either way.
[[nodiscard]] std::string why_not_ready(const NodeView& view);
// How long leases of the previous incarnation may keep everybody else waiting; in a cluster each
// slot has an end of its own.
[[nodiscard]] Nanoseconds ready_in(const NodeView& view);

}  // namespace driftlock
