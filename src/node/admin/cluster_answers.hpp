// The admin socket's answers about the cluster. Asked by the admin thread.
#pragma once

#include <set>

#include "src/answers/cluster.hpp"
#include "src/node/node_view.hpp"

namespace driftlock {

// A single node's answer to each of the next six.
[[nodiscard]] Error alone_error();
[[nodiscard]] admin::Cluster cluster_answer(const NodeView& view, const admin::Question& question);
[[nodiscard]] Result<admin::Owner> owner_answer(const NodeView& view,
                                                const admin::WhereQuestion& question);
[[nodiscard]] admin::Busiest busiest_answer(const NodeView& view);
// Takes an UndrainOrder too.
[[nodiscard]] Result<admin::Draining> drain_node(const NodeView& view,
                                                 const admin::DrainOrder& order);
[[nodiscard]] Result<admin::Moving> move_slots(const NodeView& view,
                                               const admin::MoveSlotsOrder& order);
[[nodiscard]] Result<admin::Removing> remove_node(const NodeView& view,
                                                  const admin::RemoveOrder& order);

[[nodiscard]] Result<admin::NodeFiles> node_files_answer(const NodeView& view);
// Without a password, which those who only watch must not see.
[[nodiscard]] admin::OptionValues options_answer(const Options& options);

// Adds the deadlocks that none of the nodes in `heard` sees in its own table.
void add_deadlocks_of_cluster(const PeerView& view, const std::set<cluster::NodeId>& heard,
                              std::vector<admin::Deadlock>& deadlocks);
// An Error if this node is out of touch with its cluster. It then gives no rights and no secrets.
[[nodiscard]] Status check_in_touch(const PeerView& view);

[[nodiscard]] std::uint16_t slot_of_name(std::uint16_t namespace_id, std::string_view name);

}  // namespace driftlock
