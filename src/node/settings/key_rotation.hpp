// The rotation of the cluster's key, as steps between nodes. ClusterKeyring has its invariant.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "src/node/node_view.hpp"

namespace driftlock {

// Takes the next step that all nodes are ready for. Without "serial" in the order it begins a
// rotation, or resumes an unfinished one. The operator's command repeats the order with the
// answer's "serial" until that says "done".
[[nodiscard]] nlohmann::json rotate_key(const SettingsView& view, const nlohmann::json& order);
// This node's part: takes the step that `order` names, if any, and reports how far the node is.
[[nodiscard]] nlohmann::json follow_rotation(const SettingsView& view, const nlohmann::json& order);

}  // namespace driftlock
