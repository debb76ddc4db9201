#include "src/node/admin/cluster_answers.hpp"

#include <nlohmann/json.hpp>

#include "src/node/admin/cluster_problems.hpp"
#include "src/node/admin/etcd_answers.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/settings/key_rotation.hpp"
#include "src/node/state/drain_mark.hpp"

namespace driftlock {
namespace {

using nlohmann::json;

json node_answer(const ClusterReport::NodeLine& node) {
  return {{"node", node.record.id},
          {"name", node.record.name},
          {"address", address_text(node.record.client_endpoint())},
          {"incarnation", node.record.incarnation},
          {"state", node.record.state == cluster::NodeState::kUp ? "up" : "draining"},
          {"alive", node.alive},
          {"slots", node.slots},
          {"lease_end_ns", node.record.lease_end_tai_ns},
          {"horizon_ns", node.record.horizon_tai_ns}};
}

// Slots in a row with one owner and epoch.
json range_answers(const cluster::SlotMap& map) {
  json ranges = json::array();
  for (std::uint32_t first = 0; first < kSlotCount;) {
    std::uint32_t last = first;
    const cluster::SlotEntry& entry = map.slots[first];
    while (last + 1 < kSlotCount && map.slots[last + 1].owner == entry.owner &&
           map.slots[last + 1].epoch == entry.epoch) {
      ++last;
    }
    ranges.push_back({{"first", first},
                      {"last", last},
                      {"node", entry.owner.node},
                      {"shard", entry.owner.shard},
                      {"epoch", entry.epoch}});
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

json show(const NodeView& view, const json& question) {
  const ClusterReport report = view.cluster.report();
  const ClockReading now = view.clock.now();
  json nodes = json::array();
  for (const ClusterReport::NodeLine& node : report.nodes) {
    nodes.push_back(node_answer(node));
    nodes.back()["heard"] = is_heard(node, now);
  }
  json answer{{"self", report.self},
              {"serving", report.serving},
              {"drained", report.is_drained},
              {"map_version", report.map.version},
              {"etcd", report.etcd},
              {"nodes", std::move(nodes)},
              {"ranges", range_answers(report.map)},
              {"renewals", report.counters.renewals},
              {"renewals_failed", report.counters.renewals_failed},
              {"standbys", report.standbys},
              {"sessions_busy", report.busy_sessions},
              {"lapses", report.counters.lapses},
              {"slots_taken_over", report.counters.take_overs},
              {"slots_moved", report.counters.moves}};
  answer["stopped"] = json::array();
  for (const cluster::NodeId id : stopped_voters(report))
    answer["stopped"].push_back(
        {{"node", id}, {"peer_address", address_text(report.voters.at(id))}});
  answer["settled"] = is_settled(report, now, view.options.cluster.rebalance) &&
                      has_asked_etcd_members(view.options, report);
  if (answer["settled"]) answer["longest_silence_ns"] = longest_silence(report, now);
  const json own{{"problems", problem_answers(view.for_peers(), judge_health(view))}};
  answer["problems"] =
      join_status(view.for_peers(), {{"command", "status"}, {"scope", question.value("scope", "")}},
                  own)["problems"];
  if (!report.trouble.empty()) answer["trouble"] = report.trouble;
  if (report.serve_until_ns != kLongAgo) answer["serve_until_ns"] = report.serve_until_ns;
  return answer;
}

json where(const ClusterReport& report, const json& question) {
  const std::string name = question.value("key", "");
  if (name.empty() || name.size() > kNameBytesMax)
    return {{"error", "a lock's name has 1 to 1024 bytes"}};
  const std::uint16_t slot = slot_named_by(question);
  for (const ClusterReport::NodeLine& node : report.nodes) {
    if (node.record.id != report.map.slots[slot].owner.node) continue;
    json answer = node_answer(node);
    answer["slot"] = slot;
    return answer;
  }
  return {{"error", "this node knows of no owner of slot " + std::to_string(slot)}};
}

json wait_answers(const cluster::WaitList& waits) {
  json answers = json::array();
  for (const cluster::ListedWait& wait : waits) {
    answers.push_back({{"node", wait.node},
                       {"namespace", wait.namespace_id},
                       {"key", wait.key},
                       {"waiters", wait.waiters},
                       {"waited_ms", wait.waited_ms},
                       {"session_id", wait.waiter},
                       {"waits_for", wait.blocker}});
  }
  return answers;
}

json remove(ClusterThread& cluster, std::int64_t id) {
  const std::string who = "node " + std::to_string(id);
  const ClusterReport report = cluster.report();
  const auto node = static_cast<cluster::NodeId>(id);
  bool is_known = node == id && report.voters.contains(node);
  if (is_known && report.answering.contains(node))
    return {{"error", who + " runs, perhaps by another etcd: stop it first"},
            {"reason", "still_there"}};
  for (const ClusterReport::NodeLine& line : report.nodes) {
    if (line.record.id != id) continue;
    if (line.alive || node == report.self)
      return {{"error", who + " runs: stop it first"}, {"reason", "still_there"}};
    if (line.slots != 0 && report.serving && std::ranges::count(report.awaited, node) == 0)
      return {{"error", who + " still owns slots, which the other nodes have yet to take over"},
              {"reason", "too_soon"}};
    is_known = true;
  }
  if (!is_known) return {{"error", "there is no " + who}, {"reason", "no_such_node"}};
  cluster.remove(node);
  return {{"removing", id}};
}

// Each node keeps its own list of voters. The node that is asked decides, and tells the others.
json remove_everywhere(const NodeView& view, json order, const std::string& asker) {
  const std::int64_t id = order.value("node", std::int64_t{0});
  if (const Nanoseconds wait_ns = wait_before_removal(view.cluster.report(), view.clock.now(), id);
      wait_ns > 0 && is_for_cluster(view.for_peers(), order)) {
    return {{"error", "node " + std::to_string(id) + " has only just fallen silent: repeat in " +
                          std::to_string(wait_ns / kSecond + 1) + " s"},
            {"reason", "too_soon"}};
  }
  json answer = remove(view.cluster, id);
  if (is_for_cluster(view.for_peers(), order)) remove_etcd_member(view, id, answer);
  if (answer.contains("error") || !is_for_cluster(view.for_peers(), order)) return answer;
  order["by"] = asker;
  for (const NodeAnswer& each : ask_peers(view.for_peers(), order)) {
    const bool knows_none = each.answer.value("reason", "") == "no_such_node";
    if (!each.ok() && !knows_none && each.node != order["node"])
      note_incomplete(answer, each.failure());
  }
  return answer;
}

json drain(const NodeView& view, bool draining) {
  view.cluster.drain(draining);
  json answer{{"draining", draining}, {"node", view.node_id()}};
  if (const std::optional<Problem> lack = lack_of_room(view.for_peers()); lack && draining)
    answer["warning"] = lack->text;
  const ClusterReport report = view.cluster.report();
  const bool has_taker = std::ranges::any_of(report.nodes, [&report](const auto& node) {
    return node.alive && node.record.id != report.self &&
           node.record.state == cluster::NodeState::kUp;
  });
  if (draining && !has_taker)
    answer["warning"] =
        "no other node can take the slots now, so this one keeps them until one can";
  // A node with a broken disk must be drained all the same.
  if (const Status marked = mark_drained(view.options.node.state_directory, draining); !marked.ok())
    answer["warning"] = "a restart undoes this: " + marked.error().message;
  return answer;
}

json drain_other(const NodeView& view, json order, const std::string& asker) {
  const auto id = order["node"].get<std::int64_t>();
  const auto node = static_cast<cluster::NodeId>(id);
  order["by"] = asker;
  const NodeAnswers answers =
      node == id && node != 0 ? ask_peers(view.for_peers(), order, node) : NodeAnswers();
  if (answers.empty()) return {{"error", "there is no node " + std::to_string(id)}};
  if (answers.front().ok()) return answers.front().answer;
  return {{"error", answers.front().failure() + "; give the order at that node"}};
}

}  // namespace

std::uint16_t slot_named_by(const json& question) {
  const std::string key = key_of_name(question.value("key", ""));
  return slot_of({question.value("namespace", std::uint16_t{0}),
                  {reinterpret_cast<const std::uint8_t*>(key.data()), key.size()}});
}

void add_deadlocks_of_cluster(const PeerView& view, const std::set<cluster::NodeId>& heard,
                              json& deadlocks) {
  for (const cluster::WaitList& cycle : cluster::lasting_deadlocks(view.cluster.waits())) {
    const cluster::NodeId node = cycle.front().node;
    if (!heard.contains(node) ||
        std::ranges::count(cycle, node, &cluster::ListedWait::node) != std::ssize(cycle))
      deadlocks.push_back(wait_answers(cycle));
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

json cluster_answer(const NodeView& view, const json& question, const std::string& asker) {
  if (view.is_alone()) {
    return {{"error",
             "this node is alone: cluster.coordinator = \"standalone\". To add nodes, see \"From "
             "one node to three\" in docs/cluster.md"}};
  }
  const std::string action = question.value("action", "show");
  if (action == "show") return show(view, question);
  if (action == "where") return where(view.cluster.report(), question);
  if (action == "busiest") return {{"locks", wait_answers(cluster::busiest(view.cluster.waits()))}};
  if (action == "remove") return remove_everywhere(view, question, asker);
  if (action == "rotate_key") return rotate_key(view.for_settings(), question);
  if (action == "drain" || action == "undrain") {
    if (question.contains("node") && question["node"] != view.node_id()) {
      if (is_for_cluster(view.for_peers(), question)) return drain_other(view, question, asker);
      return {{"error",
               "a node drains only itself, and this is node " + std::to_string(view.node_id())}};
    }
    return drain(view, action == "drain");
  }
  if (action != "move")
    return {
        {"error", "a cluster has show, where, busiest, drain, undrain, move, remove, rotate_key"}};
  const std::int64_t first = question.value("first", std::int64_t{-1});
  const std::int64_t last = question.value("last", first);
  const std::int64_t node = question.value("node", std::int64_t{0});
  if (first < 0 || last < first || last >= kSlotCount || node < 1 || node > 65535) {
    return {{"error", "move wants slots of 0 to 1023 and a node of 1 to 65535"}};
  }
  if (!view.cluster.move(static_cast<std::uint16_t>(first), static_cast<std::uint16_t>(last),
                         static_cast<cluster::NodeId>(node))) {
    return {{"error", "there is no node " + std::to_string(node)}};
  }
  return {{"moving", last - first + 1}, {"to", node}};
}

}  // namespace driftlock
