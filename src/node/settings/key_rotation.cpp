#include "src/node/settings/key_rotation.hpp"

#include <nlohmann/json.hpp>

#include "hw/client/udp_transport.hpp"
#include "src/node/admin/cluster_problems.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/settings/ticket_renewal.hpp"

namespace driftlock {
namespace {

using nlohmann::json;
using RotationStage = ClusterKeyring::Stage;

// Nodes judge by etcd's records whether they share a key. So a stage counts only once the records
// of all nodes, as this node knows them, show it.
int stage_on_record(const SettingsView& view, const SecretKey& newest) {
  const std::uint32_t print =
      cluster::fingerprints_of({derive_cluster_keys(newest, newest).between_nodes}).front();
  int stage = static_cast<int>(RotationStage::kSigns);
  for (const ClusterReport::NodeLine& node : view.cluster.report().nodes) {
    const std::vector<std::uint32_t>& keys = node.record.keys;
    if (std::ranges::count(keys, print) == 0) return 0;
    if (keys.front() != print) stage = static_cast<int>(RotationStage::kAccepts);
  }
  return stage;
}

std::uint64_t serial_of(const NodeAnswer& node) {
  return node.answer.value("serial", std::uint64_t{0});
}

// Gives the order to every node. An Error names the first that fails.
Result<NodeAnswers> order_all(const SettingsView& view, json order) {
  order.update({{"command", "rotation"}, {"scope", "cluster"}});
  NodeAnswers answers = gather(view, order, follow_rotation(view, order));
  for (const NodeAnswer& each : answers) {
    if (!each.ok()) return Error{each.failure()};
  }
  return answers;
}

Status send_key(const SettingsView& view, const NodeAnswer& node,
                const ClusterKeyring::Progress& own) {
  const Result<std::string> box =
      ClusterKeyring::seal_for(node.answer.value("public_key", ""), own.newest);
  if (!box.ok()) return box.error();
  const json order{{"command", "rotation"}, {"serial", own.serial}, {"box", box.value()}};
  for (const NodeAnswer& each : ask_peers(view, order, node.node)) {
    if (!each.ok()) return Error{each.failure()};
  }
  return done();
}

// The serial ends with this node's id, so that no two rotations have the same.
Status begin_rotation(const SettingsView& view, const NodeAnswers& nodes) {
  const std::uint64_t highest = serial_of(std::ranges::max(nodes, {}, serial_of));
  const auto is_finished = [highest](const NodeAnswer& each) {
    return serial_of(each) == highest &&
           each.answer.value("stage", 0) == static_cast<int>(RotationStage::kHasNoOther);
  };
  const bool can_resume = highest != 0 && view.cluster_keyring.progress().serial == highest;
  if (can_resume && !std::ranges::all_of(nodes, is_finished)) return done();
  return view.cluster_keyring.accept(((highest >> 16U) + 1) << 16U | view.node_id(), random_seed());
}

// All nodes must get the same epoch, also if the last step is resumed.
std::uint32_t old_epoch_for(const SettingsView& view, const NodeAnswers& nodes) {
  for (const NodeAnswer& node : nodes) {
    if (const auto given = node.answer.value("old_epoch", 0U); given != 0) return given;
  }
  return view.cluster.report().map.highest_epoch();
}

// Returns the stage that all nodes have reached.
Result<int> take_step(const SettingsView& view, const NodeAnswers& nodes) {
  const ClusterKeyring::Progress own = view.cluster_keyring.progress();
  int reached = static_cast<int>(RotationStage::kHasNoOther);
  int on_record = static_cast<int>(RotationStage::kSigns);
  for (const NodeAnswer& node : nodes) {
    const bool follows = serial_of(node) == own.serial;
    if (!follows && node.node != view.node_id()) {
      if (const Status sent = send_key(view, node, own); !sent.ok()) return sent.error();
    }
    reached = std::min(reached, follows ? node.answer.value("stage", 0) : 0);
    on_record = std::min(on_record, follows ? node.answer.value("on_record", 0) : 0);
  }
  if (reached == 0 || on_record < reached) return reached;
  const auto ordered = order_all(
      view,
      {{"serial", own.serial}, {"stage", reached + 1}, {"epoch", old_epoch_for(view, nodes)}});
  if (!ordered.ok()) return ordered.error();
  return reached;
}

Result<json> rotate_or_fail(const SettingsView& view, const json& order) {
  const ClusterReport report = view.cluster.report();
  if (const auto stopped = stopped_voters(report); !stopped.empty())
    return Error{"node " + std::to_string(stopped.front()) + " is stopped: start or remove it"};
  const Result<NodeAnswers> nodes = order_all(view, json::object());
  if (!nodes.ok()) return nodes.error();
  if (!order.contains("serial")) {
    if (!report.trouble.empty()) return Error{"etcd: " + report.trouble};
    if (const Status begun = begin_rotation(view, nodes.value()); !begun.ok()) return begun.error();
  }
  const std::uint64_t serial = view.cluster_keyring.progress().serial;
  if (order.value("serial", serial) != serial) return Error{"another rotation has begun"};
  const Result<int> reached = take_step(view, nodes.value());
  if (!reached.ok()) return reached.error();
  json answer{{"serial", serial},
              {"stage", reached.value()},
              {"done", reached.value() == static_cast<int>(RotationStage::kHasNoOther)}};
  for (const NodeAnswer& node : nodes.value()) answer["nodes"].push_back(node.node);
  answer["slots_with_old_tickets"] = slots_with_old_tickets(view, report).count();
  answer["slots_move"] = may_move_for_tickets(view, report);
  return answer;
}

Status take_ordered_step(const SettingsView& view, const json& order) {
  const auto serial = order.value("serial", std::uint64_t{0});
  if (order.contains("box")) {
    const Result<SecretKey> key = view.cluster_keyring.unseal(order["box"].get<std::string>());
    return key.ok() ? view.cluster_keyring.accept(serial, key.value()) : key.error();
  }
  if (!order.contains("stage")) return done();
  const bool forgets = order["stage"] == static_cast<int>(RotationStage::kHasNoOther);
  return view.cluster_keyring.advance(serial,
                                      forgets ? RotationStage::kHasNoOther : RotationStage::kSigns,
                                      order.value("epoch", 0U));
}

}  // namespace

json rotate_key(const SettingsView& view, const json& order) {
  const Result<json> answer = rotate_or_fail(view, order);
  if (answer.ok()) return answer.value();
  return {{"error", "the key is not rotated: " + answer.error().message}};
}

json follow_rotation(const SettingsView& view, const json& order) {
  const ClusterKeyring::Progress before = view.cluster_keyring.progress();
  if (const Status taken = take_ordered_step(view, order); !taken.ok())
    return {{"error", taken.error().message}};
  const ClusterKeyring::Progress own = view.cluster_keyring.progress();
  if (own.stage == RotationStage::kHasNoOther && before.stage != own.stage)
    view.audit.note("cluster_key_rotated", {{"serial", std::to_string(own.serial)}});
  return {{"serial", own.serial},
          {"stage", static_cast<int>(own.stage)},
          {"old_epoch", own.old_epoch},
          {"on_record", stage_on_record(view, own.newest)},
          {"public_key", view.cluster_keyring.public_key()}};
}

}  // namespace driftlock
