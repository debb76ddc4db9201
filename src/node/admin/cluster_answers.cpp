#include "src/node/admin/cluster_answers.hpp"

#include "src/node/admin/cluster_problems.hpp"
#include "src/node/admin/etcd_answers.hpp"
#include "src/node/admin/status_answer.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/state/drain_mark.hpp"
#include "src/node/state/state_file.hpp"

namespace driftlock {
namespace {

admin::ListedNode member_of(const ClusterReport::NodeLine& node) {
  return {.node = node.record.id,
          .name = node.record.name,
          .address = address_text(node.record.client_endpoint()),
          .incarnation = node.record.incarnation,
          .state = node.record.state == cluster::NodeState::kUp ? "up" : "draining",
          .alive = node.alive,
          .slots = node.slots,
          .lease_end_ns = node.record.lease_end_tai_ns,
          .horizon_ns = node.record.horizon_tai_ns};
}

std::vector<admin::SlotRange> ranges_of(const cluster::SlotMap& map) {
  std::vector<admin::SlotRange> ranges;
  for (std::uint32_t first = 0; first < kSlotCount;) {
    std::uint32_t last = first;
    const cluster::SlotEntry& entry = map.slots[first];
    while (last + 1 < kSlotCount && map.slots[last + 1].owner == entry.owner &&
           map.slots[last + 1].epoch == entry.epoch) {
      ++last;
    }
    ranges.push_back({first, last, entry.owner.node, entry.owner.shard, entry.epoch});
    first = last + 1;
  }
  return ranges;
}

// The time since the peer that was heard least recently sent a datagram.
Nanoseconds longest_silence(const ClusterReport& report, const ClockReading& now) {
  Nanoseconds heard_at_ns = now.tai.latest;
  for (const ClusterReport::NodeLine& node : report.nodes)
    heard_at_ns = std::min(heard_at_ns, node.heard_at_ns);
  return heard_at_ns == kLongAgo ? kNever : now.tai.latest - heard_at_ns;
}

std::vector<admin::Wait> waits_of(const cluster::WaitList& waits) {
  std::vector<admin::Wait> listed;
  for (const cluster::ListedWait& wait : waits) {
    listed.push_back({{{wait.namespace_id}, wait.key},
                      wait.waiter,
                      wait.blocker,
                      wait.waited_ms,
                      wait.node,
                      wait.waiters});
  }
  return listed;
}

Result<admin::Removing> remove_here(ClusterThread& cluster, std::int64_t id) {
  const std::string who = "node " + std::to_string(id);
  const ClusterReport report = cluster.report();
  const auto node = static_cast<cluster::NodeId>(id);
  bool is_known = node == id && report.voters.contains(node);
  if (is_known && report.answering.contains(node))
    return Error{who + " runs, perhaps by another etcd: stop it first", ErrorCode::kStillThere};
  for (const ClusterReport::NodeLine& line : report.nodes) {
    if (line.record.id != id) continue;
    if (line.alive || node == report.self)
      return Error{who + " runs: stop it first", ErrorCode::kStillThere};
    if (line.slots != 0 && report.serving && std::ranges::count(report.awaited, node) == 0)
      return Error{who + " still owns slots, which the other nodes have yet to take over",
                   ErrorCode::kTooSoon};
    is_known = true;
  }
  if (!is_known) return Error{"there is no " + who, ErrorCode::kNoSuchNode};
  cluster.remove(node);
  return admin::Removing{{}, id};
}

admin::Draining drain_here(const NodeView& view, bool draining) {
  view.cluster.drain(draining);
  admin::Draining answer{{}, draining, view.node_id()};
  if (const std::optional<Problem> lack = lack_of_room(view.for_peers()); lack && draining)
    answer.warning = lack->text;
  const ClusterReport report = view.cluster.report();
  const bool has_taker = std::ranges::any_of(report.nodes, [&report](const auto& node) {
    return node.alive && node.record.id != report.self &&
           node.record.state == cluster::NodeState::kUp;
  });
  if (draining && !has_taker)
    answer.warning = "no other node can take the slots now, so this one keeps them until one can";
  // A node with a broken disk must be drained all the same.
  if (const Status marked = mark_drained(view.options.node.state_directory, draining); !marked.ok())
    answer.warning = "a restart undoes this: " + marked.error().message;
  return answer;
}

Result<admin::Draining> drain_other(const PeerView& view, const admin::DrainOrder& order,
                                    bool draining) {
  const auto node = static_cast<cluster::NodeId>(*order.node);
  NodeAnswers<admin::Draining> answers;
  if (node == *order.node && node != 0) {
    answers = draining ? ask_peers<admin::Draining>(view, order, node)
                       : ask_peers<admin::Draining>(view, admin::UndrainOrder{order}, node);
  }
  if (answers.empty()) return Error{"there is no node " + std::to_string(*order.node)};
  if (answers.front().ok()) return answers.front().answer;
  return Error{answers.front().failure() + "; give the order at that node"};
}

admin::OptionValues option_values(Options options) {
  admin::OptionValues values;
  for (const OptionRow& row : option_rows())
    std::visit([&](const auto& kind) { values[std::string(row.name)] = kind.field(options); },
               row.kind);
  return values;
}

}  // namespace

std::uint16_t slot_of_name(std::uint16_t namespace_id, std::string_view name) {
  const std::string key = key_of_name(name);
  return slot_of({namespace_id, {reinterpret_cast<const std::uint8_t*>(key.data()), key.size()}});
}

void add_deadlocks_of_cluster(const PeerView& view, const std::set<cluster::NodeId>& heard,
                              std::vector<admin::Deadlock>& deadlocks) {
  for (const cluster::WaitList& cycle : cluster::lasting_deadlocks(view.cluster.waits())) {
    const cluster::NodeId node = cycle.front().node;
    if (!heard.contains(node) ||
        std::ranges::count(cycle, node, &cluster::ListedWait::node) != std::ssize(cycle))
      deadlocks.push_back(waits_of(cycle));
  }
}

// A lapse of the ownership lease is usually over within a moment.
Status check_in_touch(const PeerView& view) {
  for (int looks = 0; !view.cluster.report().serving; ++looks) {
    if (looks == 40)
      return Error{"this node does not serve, so it may not know of a revocation: ask another one"};
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  return done();
}

Error alone_error() {
  return Error{
      "this node is alone: cluster.coordinator = \"standalone\". To add nodes, see \"From one node "
      "to three\" in docs/cluster.md"};
}

admin::Cluster cluster_answer(const NodeView& view, const admin::Question& question) {
  const ClusterReport report = view.cluster.report();
  const ClockReading now = view.clock.now();
  admin::Cluster answer{.self = report.self,
                        .serving = report.serving,
                        .drained = report.is_drained,
                        .settled = is_settled(report, now, view.options.cluster.rebalance) &&
                                   has_asked_etcd_members(view.options, report),
                        .map_version = report.map.version,
                        .etcd = report.etcd,
                        .ranges = ranges_of(report.map),
                        .problems = problems_answer(view, question),
                        .trouble = report.trouble,
                        .renewals = report.counters.renewals,
                        .renewals_failed = report.counters.renewals_failed,
                        .standbys = report.standbys,
                        .sessions_busy = report.busy_sessions,
                        .lapses = report.counters.lapses,
                        .slots_taken_over = report.counters.take_overs,
                        .slots_moved = report.counters.moves};
  for (const ClusterReport::NodeLine& node : report.nodes)
    answer.nodes.emplace_back(member_of(node)).heard = is_heard(node, now);
  for (const cluster::NodeId id : stopped_voters(report))
    answer.stopped.push_back({id, address_text(report.voters.at(id))});
  if (answer.settled) answer.longest_silence_ns = longest_silence(report, now);
  if (report.serve_until_ns != kLongAgo) answer.serve_until_ns = report.serve_until_ns;
  return answer;
}

Result<admin::Owner> owner_answer(const NodeView& view, const admin::WhereQuestion& question) {
  if (question.key.empty() || question.key.size() > kNameBytesMax)
    return Error{"a lock's name has 1 to 1024 bytes"};
  const ClusterReport report = view.cluster.report();
  const std::uint16_t slot = slot_of_name(question.namespace_id, question.key);
  for (const ClusterReport::NodeLine& node : report.nodes) {
    if (node.record.id == report.map.slots[slot].owner.node)
      return admin::Owner{member_of(node), slot};
  }
  return Error{"this node knows of no owner of slot " + std::to_string(slot)};
}

admin::Busiest busiest_answer(const NodeView& view) {
  const cluster::WaitList waits = view.cluster.waits();
  admin::Busiest answer{{}, waits_of(cluster::busiest(waits))};
  for (const ClusterReport::NodeLine& node : view.cluster.report().nodes) {
    const std::string who = "node " + std::to_string(node.record.id);
    const std::size_t listed =
        std::ranges::count(waits, node.record.id, &cluster::ListedWait::node);
    if (listed >= cluster::kListedWaitsMax)
      answer.note_incomplete(who + " has more waits than it lists; see `driftlock top`");
    if (!node.alive && node.slots != 0) answer.note_incomplete(who + " is silent");
  }
  return answer;
}

Result<admin::Draining> drain_node(const NodeView& view, const admin::DrainOrder& order) {
  const bool draining = order.action == admin::DrainOrder::kRow.action;
  if (order.node.value_or(view.node_id()) == view.node_id()) return drain_here(view, draining);
  if (order.is_for_cluster()) return drain_other(view.for_peers(), order, draining);
  return Error{"a node drains only itself, and this is node " + std::to_string(view.node_id())};
}

Result<admin::Moving> move_slots(const NodeView& view, const admin::MoveSlotsOrder& order) {
  const std::int64_t last = order.last.value_or(order.first);
  if (order.first < 0 || last < order.first || last >= kSlotCount || order.node < 1 ||
      order.node > 65535) {
    return Error{"move wants slots of 0 to 1023 and a node of 1 to 65535"};
  }
  if (!view.cluster.move(static_cast<std::uint16_t>(order.first), static_cast<std::uint16_t>(last),
                         static_cast<cluster::NodeId>(order.node))) {
    return Error{"there is no node " + std::to_string(order.node)};
  }
  return admin::Moving{{}, last - order.first + 1, order.node};
}

// Each node keeps its own list of voters. The node that is asked decides, and tells the others.
Result<admin::Removing> remove_node(const NodeView& view, const admin::RemoveOrder& order) {
  if (!order.is_for_cluster()) return remove_here(view.cluster, order.node);
  const Nanoseconds wait_ns =
      wait_before_removal(view.cluster.report(), view.clock.now(), order.node);
  if (wait_ns > 0) {
    return Error{"node " + std::to_string(order.node) + " has only just fallen silent: repeat in " +
                     std::to_string(wait_ns / kSecond + 1) + " s",
                 ErrorCode::kTooSoon};
  }
  Result<admin::Removing> answer = remove_here(view.cluster, order.node);
  remove_etcd_member(view, order.node, answer);
  if (!answer.ok()) return answer;
  for (const auto& each : ask_peers<admin::Removing>(view.for_peers(), order)) {
    if (each.ok() || each.answer.error().code == ErrorCode::kNoSuchNode || each.node == order.node)
      continue;
    answer->incomplete += (answer->incomplete.empty() ? "" : "; ") + each.failure();
  }
  return answer;
}

Result<admin::NodeFiles> node_files_answer(const NodeView& view) {
  if (view.is_alone()) return alone_error();
  if (const Status fit = check_in_touch(view.for_peers()); !fit.ok()) return fit.error();
  const Result<std::optional<std::string>> keys = read_file_if_any(view.options.auth.keys_file);
  if (!keys.ok()) return keys.error();
  if (!keys.value()) return Error{view.options.auth.keys_file + " is gone from this node"};
  return with_etcd_files(view, {{},
                                option_values(view.options),
                                *keys.value(),
                                view.cluster_keyring.key_file_text(),
                                view.cluster_keyring.rotated_text(),
                                view.settings.shared()->encode()});
}

admin::OptionValues options_answer(const Options& options) {
  admin::OptionValues values = option_values(options);
  if (options.cluster.etcd_endpoints.contains('@')) values.erase("cluster.etcd_endpoints");
  return values;
}

}  // namespace driftlock
