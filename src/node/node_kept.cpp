// Node: the kept locks that a node takes along if its store changes.
#include "src/cluster/kept/kept_record.hpp"
#include "src/node/log/log.hpp"
#include "src/node/node.hpp"
#include "src/node/state/kept_file_io.hpp"
#include "src/node/state/left_kept.hpp"

namespace driftlock {

Status Node::read_kept() {
  const std::string& directory = life_->directory();
  if (!past_options(options_).in_cluster) {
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
  std::vector<std::string> records;
  for (const auto& lcore : lcores_) {
    lcore->engine->kept().store_all();
    for (KeptChange change; lcore->engine->kept().take_change(change, now);) {
      const cluster::SlotEntry& slot = report.map.slots[slot_of(change.hold.name())];
      const bool is_current = slot.owner.node == report.self && slot.epoch == change.epoch;
      const bool only_resumes = change.hold.until_ns == 0 && change.hold.value.empty();
      if (is_current && !change.is_deleted && !only_resumes)
        records.push_back(cluster::encode(change.hold));
    }
  }
  if (records.empty()) return;
  if (const Status written = write_left_kept(life_->directory(), std::move(records));
      !written.ok()) {
    log_line(LogLevel::kWarning, "the kept locks are only in etcd: start this node with that etcd",
             {{"trouble", written.error().message}});
  }
}

}  // namespace driftlock
