// The admin socket's answer about the health and the figures of a node and its peers.
#pragma once

#include "src/node/admin/health.hpp"

namespace driftlock {

[[nodiscard]] admin::NodeStatus status_answer(const NodeView& view,
                                              const admin::StatusQuestion& question,
                                              const std::string& metrics_url);
// This node's problems and, if the question is for the cluster, those of its peers.
[[nodiscard]] std::vector<admin::ListedProblem> problems_answer(const NodeView& view,
                                                                const admin::Question& question);

}  // namespace driftlock
