// The admin socket's answers about the cluster. Asked by the admin thread.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "src/node/node_view.hpp"

namespace driftlock {

// {"command": "cluster"}, with "action": "show" (or nothing), "drain", "undrain", or "move" with
// "first", "last" (slots) and "node".
[[nodiscard]] nlohmann::json cluster_answer(const NodeView& view, const nlohmann::json& question);

// Adds the deadlocks that this node cannot see in its own table.
void add_deadlocks_of_cluster(const NodeView& view, nlohmann::json& deadlocks);
// Why the locks that a `holders` question names may have holders that this node does not list.
// Empty if it lists all.
[[nodiscard]] std::string why_holders_unknown(const NodeView& view, const nlohmann::json& question);

}  // namespace driftlock
