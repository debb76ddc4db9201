// The admin socket's answers about the cluster. Asked by the admin thread.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include <set>
#include "src/node/node_view.hpp"

namespace driftlock {

// {"command": "cluster"}, with "action": "show" (or nothing), "drain", "undrain", or "move" with
// "first", "last" (slots) and "node".
[[nodiscard]] nlohmann::json cluster_answer(const NodeView& view, const nlohmann::json& question,
                                            const std::string& asker);

// Adds the deadlocks that none of the nodes in `heard` sees in its own table.
void add_deadlocks_of_cluster(const PeerView& view, const std::set<cluster::NodeId>& heard,
                              nlohmann::json& deadlocks);
// An Error if this node is out of touch with its cluster. It then gives no rights and no secrets.
[[nodiscard]] Status check_in_touch(const PeerView& view);

// By the object's "namespace" and "key".
[[nodiscard]] std::uint16_t slot_named_by(const nlohmann::json& question);

}  // namespace driftlock
