#include "src/node/settings/key_rotation.hpp"

#include "hw/client/udp_transport.hpp"
#include "src/node/admin/cluster_problems.hpp"
#include "src/node/admin/whole_cluster.hpp"
#include "src/node/settings/ticket_renewal.hpp"

namespace driftlock {
namespace {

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

std::uint64_t serial_of(const NodeAnswer<RotationPart>& node) {
  return node.answer->serial;
}

// Gives the step to every node. An Error names the first that fails.
Result<NodeAnswers<RotationPart>> order_all(const SettingsView& view, RotationStep step) {
  step.scope = admin::kWholeCluster;
  NodeAnswers<RotationPart> answers = gather(view, step, follow_rotation(view, step));
  for (const auto& each : answers) {
    if (!each.ok()) return Error{each.failure()};
  }
  return answers;
}

Status send_key(const SettingsView& view, const NodeAnswer<RotationPart>& node,
                const ClusterKeyring::Progress& own) {
  const Result<std::string> box = ClusterKeyring::seal_for(node.answer->public_key, own.newest);
  if (!box.ok()) return box.error();
  const RotationStep step{{}, own.serial, box.value()};
  for (const auto& each : ask_peers<RotationPart>(view, step, node.node)) {
    if (!each.ok()) return Error{each.failure()};
  }
  return done();
}

// The serial ends with this node's id, so that no two rotations have the same.
Status begin_rotation(const SettingsView& view, const NodeAnswers<RotationPart>& nodes) {
  const std::uint64_t highest = serial_of(std::ranges::max(nodes, {}, serial_of));
  const auto is_finished = [highest](const NodeAnswer<RotationPart>& each) {
    return serial_of(each) == highest &&
           each.answer->stage == static_cast<int>(RotationStage::kHasNoOther);
  };
  const bool can_resume = highest != 0 && view.cluster_keyring.progress().serial == highest;
  if (can_resume && !std::ranges::all_of(nodes, is_finished)) return done();
  return view.cluster_keyring.accept(((highest >> 16U) + 1) << 16U | view.node_id(), random_seed());
}

// All nodes must get the same epoch, also if the last step is resumed.
std::uint32_t old_epoch_for(const SettingsView& view, const NodeAnswers<RotationPart>& nodes) {
  for (const NodeAnswer<RotationPart>& node : nodes) {
    if (const auto given = node.answer->old_epoch; given != 0) return given;
  }
  return view.cluster.report().map.highest_epoch();
}

// Returns the stage that all nodes have reached.
Result<int> take_step(const SettingsView& view, const NodeAnswers<RotationPart>& nodes) {
  const ClusterKeyring::Progress own = view.cluster_keyring.progress();
  int reached = static_cast<int>(RotationStage::kHasNoOther);
  int on_record = static_cast<int>(RotationStage::kSigns);
  for (const NodeAnswer<RotationPart>& node : nodes) {
    const bool follows = serial_of(node) == own.serial;
    if (!follows && node.node != view.node_id()) {
      if (const Status sent = send_key(view, node, own); !sent.ok()) return sent.error();
    }
    reached = std::min(reached, follows ? node.answer->stage : 0);
    on_record = std::min(on_record, follows ? node.answer->on_record : 0);
  }
  if (reached == 0 || on_record < reached) return reached;
  const auto ordered =
      order_all(view, {{}, own.serial, std::nullopt, reached + 1, old_epoch_for(view, nodes)});
  if (!ordered.ok()) return ordered.error();
  return reached;
}

Result<admin::Rotation> rotate_or_fail(const SettingsView& view, const admin::RotateOrder& order) {
  const ClusterReport report = view.cluster.report();
  if (const auto stopped = stopped_voters(report); !stopped.empty())
    return Error{"node " + std::to_string(stopped.front()) + " is stopped: start or remove it"};
  const auto nodes = order_all(view, {});
  if (!nodes.ok()) return nodes.error();
  if (!order.serial) {
    if (!report.trouble.empty()) return Error{"etcd: " + report.trouble};
    if (const Status begun = begin_rotation(view, nodes.value()); !begun.ok()) return begun.error();
  }
  const std::uint64_t serial = view.cluster_keyring.progress().serial;
  if (order.serial.value_or(serial) != serial) return Error{"another rotation has begun"};
  const Result<int> reached = take_step(view, nodes.value());
  if (!reached.ok()) return reached.error();
  admin::Rotation answer{{}, serial, reached.value()};
  answer.done = reached.value() == static_cast<int>(RotationStage::kHasNoOther);
  for (const auto& node : nodes.value()) answer.nodes.push_back(node.node);
  answer.slots_with_old_tickets = slots_with_old_tickets(view, report).count();
  answer.slots_move = may_move_for_tickets(view, report);
  return answer;
}

Status take_ordered_step(const SettingsView& view, const RotationStep& step) {
  if (step.box) {
    const Result<SecretKey> key = view.cluster_keyring.unseal(*step.box);
    return key.ok() ? view.cluster_keyring.accept(step.serial, key.value()) : key.error();
  }
  if (!step.stage) return done();
  const bool forgets = step.stage == static_cast<int>(RotationStage::kHasNoOther);
  return view.cluster_keyring.advance(
      step.serial, forgets ? RotationStage::kHasNoOther : RotationStage::kSigns, step.epoch);
}

}  // namespace

Result<admin::Rotation> rotate_key(const SettingsView& view, const admin::RotateOrder& order) {
  Result<admin::Rotation> answer = rotate_or_fail(view, order);
  if (answer.ok()) return answer;
  return Error{"the key is not rotated: " + answer.error().message};
}

Result<RotationPart> follow_rotation(const SettingsView& view, const RotationStep& step) {
  const ClusterKeyring::Progress before = view.cluster_keyring.progress();
  if (const Status taken = take_ordered_step(view, step); !taken.ok()) return taken.error();
  const ClusterKeyring::Progress own = view.cluster_keyring.progress();
  if (own.stage == RotationStage::kHasNoOther && before.stage != own.stage)
    view.audit.note("cluster_key_rotated", {{"serial", std::to_string(own.serial)}});
  return RotationPart{own.serial, static_cast<int>(own.stage), own.old_epoch,
                      stage_on_record(view, own.newest), view.cluster_keyring.public_key()};
}

}  // namespace driftlock
