// What health, `cluster add` and `cluster remove` know of the cluster's own etcd. Any control
// thread.
#pragma once

#include "src/answers/cluster.hpp"
#include "src/node/admin/health.hpp"

namespace driftlock {

void judge_etcd_members(const ClusterReport& report, Problems& problems);
// False while a node that has just started cannot tell whether the members answer.
[[nodiscard]] bool has_asked_etcd_members(const Options& options, const ClusterReport& report);
void judge_etcd_certificate(const Options& options, Problems& problems);
// Adds what a new node needs to join etcd to the answer of `node_files`.
[[nodiscard]] Result<admin::NodeFiles> with_etcd_files(const NodeView& view,
                                                       admin::NodeFiles files);
// How long the removal of a node must wait, so that it costs the other nodes no lock.
[[nodiscard]] Nanoseconds wait_before_removal(const ClusterReport& report, const ClockReading& now,
                                              std::int64_t node_id);
// Removes a node's member after the node's own removal, and completes that removal's `answer`.
void remove_etcd_member(const NodeView& view, std::int64_t node_id,
                        Result<admin::Removing>& answer);

}  // namespace driftlock
