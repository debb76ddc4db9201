// Node: the kept locks that a node takes along if its store changes.
#include "src/cluster/kept/kept_record.hpp"
#include "src/node/log/log.hpp"
#include "src/node/node.hpp"
#include "src/node/state/kept_file_io.hpp"
#include "src/node/state/left_kept.hpp"

namespace driftlock {
namespace {

// Returns the records that are read and not loaded, and the brought records that etcd still lacks.
std::vector<std::string> kept_outside_engines(const cluster::ClusterNode& node) {
  std::vector<std::string> records = node.kept_loader().unloaded();
  for (const auto& [key, change] : node.kept_writer().unwritten()) {
    if (change.is_brought && !change.record.empty()) records.push_back(change.record);
  }
  return records;
}

bool only_resumes(const std::string& record) {
  const StoredHold hold = cluster::decode_stored_hold(record).value();
  return hold.until_ns == 0 && hold.value.empty() && !hold.is_size();
}

}  // namespace

Status Node::read_kept() {
  const std::string& directory = life_->directory();
  if (!has_peers_) {
    if (Status adopted = adopt_left_kept(directory); !adopted.ok()) return adopted;
  }
  Result<std::vector<std::string>> left = read_left_kept(directory);
  if (!left.ok()) return left.error();
  kept_at_stop_ = std::move(left).value();
  Result<cluster::KeptContent> kept = read_kept_file(directory);
  if (!kept.ok()) return kept.error();
  kept_before_ = std::move(kept).value();
  return done();
}

// Call it once etcd has all kept locks.
void Node::forget_kept() {
  if (!std::exchange(kept_before_, {}).records.empty()) remove_kept_file(life_->directory());
  if (!std::exchange(kept_at_stop_, {}).empty()) remove_left_kept(life_->directory());
}

// The lcores have stopped. If the node has not served since its start, the former file stays.
void Node::leave_kept() const {
  if (!kept_at_stop_.empty()) return;
  const ClusterReport report = cluster_->report();
  const ClockReading now = clock_->now();
  const cluster::ClusterNode& node = cluster_->stopped_node();
  std::vector<std::string> records = kept_outside_engines(node);
  for (const auto& lcore : lcores_) {
    lcore->engine->kept().store_all();
    for (KeptChange change; lcore->engine->kept().take_change(change, now);) {
      const cluster::SlotEntry& slot = report.map.slots[slot_of(change.hold.name())];
      const bool is_current = slot.owner.node == report.self && slot.epoch == change.epoch;
      if (is_current && !change.is_deleted) records.push_back(cluster::encode(change.hold));
    }
  }
  std::erase_if(records, only_resumes);
  Status saved = records.empty() ? done() : write_left_kept(life_->directory(), std::move(records));
  if (saved.ok() && node.kept_loader().has_unread_slots())
    saved = Error{"the node stops before it has read those of its newest slots"};
  if (saved.ok()) return;
  log_line(LogLevel::kWarning, "the kept locks are only in etcd: start this node with that etcd",
           {{"trouble", saved.error().message}});
}

}  // namespace driftlock
