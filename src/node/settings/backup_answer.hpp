// Gathers a Backup from this node, the other nodes and etcd. Invariant: if keys or kept locks may
// be missing, the answer is an error.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "src/node/node_view.hpp"

namespace driftlock {

// {"command": "backup"}: the file in base64. It contains secrets.
[[nodiscard]] nlohmann::json backup_answer(const NodeView& view);
// This node's configuration, and whether it has kept locks that etcd lacks.
[[nodiscard]] nlohmann::json backup_part(const NodeView& view);

}  // namespace driftlock
