// How full etcd is, and how much of its history is kept. Pure.
//
// etcd keeps every revision until somebody compacts it, and refuses all writes at its quota.
// Compaction affects all of etcd's users, so the node keeps a long history and lets the operator's
// own retention act first. An etcd with other users it compacts only to keep it from filling up.
#pragma once

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <deque>
#include <optional>
#include <string>

#include "src/cluster/coordinator.hpp"

namespace driftlock {

[[nodiscard]] constexpr const char* etcd_full_advice(bool is_own) {
  return is_own ? "run `driftlock cluster compact` as root on a node"
                : "run `etcdctl compact REVISION`, `etcdctl defrag --cluster` and `etcdctl alarm "
                  "disarm`";
}

// kUnknown: etcd has not answered yet, or does not show the node its other keys.
enum class EtcdUsers : std::uint8_t { kUnknown, kOnlyDriftlock, kOthersToo };

struct EtcdSpace {
  std::int64_t size_bytes = 0;  // of its file, which is what the quota counts; 0: not known
  std::int64_t quota_bytes = std::int64_t{2} << 30;
  std::int64_t used_bytes = 0;     // of that file: a compaction frees pages, and leaves its size
  std::int64_t written_bytes = 0;  // by the cluster, since those figures were read

  // From its /metrics: its status call needs the root role since 3.6, and has no quota before.
  [[nodiscard]] static EtcdSpace from_metrics(const std::string& text) {
    const auto read = [&text](const std::string& name, std::int64_t& bytes) {
      const std::size_t at = text.find("\n" + name + " ");
      const double value =
          at == std::string::npos ? 0.0 : std::strtod(&text[at + name.size() + 1], nullptr);
      if (value >= 1.0 && value < 1e15) bytes = static_cast<std::int64_t>(value);
    };
    EtcdSpace space;
    read("etcd_mvcc_db_total_size_in_bytes", space.size_bytes);
    read("etcd_server_quota_backend_bytes", space.quota_bytes);
    read("etcd_mvcc_db_total_size_in_use_in_bytes", space.used_bytes);
    return space;
  }

  [[nodiscard]] std::int64_t percent() const { return 100 * size_bytes / quota_bytes; }
  [[nodiscard]] bool nearly_full() const { return percent() >= 80; }
  // Pages are only half full at worst. If etcd does not tell its size, nothing is held back.
  [[nodiscard]] cluster::StoreRoom room() const {
    const std::int64_t part =
        used_bytes == 0 ? 0 : 100 * (used_bytes + 2 * written_bytes) / quota_bytes;
    if (part >= 85) return cluster::StoreRoom::kNone;
    return part >= 70 ? cluster::StoreRoom::kScarce : cluster::StoreRoom::kPlenty;
  }
  [[nodiscard]] bool may_be_compacted(EtcdUsers users) const {
    return users == EtcdUsers::kOnlyDriftlock || 2 * used_bytes >= quota_bytes;
  }
  [[nodiscard]] bool is_outdated() const { return written_bytes > quota_bytes / 32; }
  // A node's record takes some 200 bytes, so these fill a twentieth of the quota.
  [[nodiscard]] std::int64_t revisions_kept() const {
    return std::max<std::int64_t>(quota_bytes / 4096, 16);
  }
  // The revision to compact to, if any. Rounded to whole steps, so that all nodes ask for the same
  // one.
  [[nodiscard]] std::optional<std::int64_t> compaction(std::int64_t revision,
                                                       std::int64_t last) const {
    // Each compaction makes etcd commit, and the pages that a commit frees count for a while.
    const std::int64_t step = std::max<std::int64_t>(revisions_kept() / 16, 32);
    const std::int64_t up_to = (revision - revisions_kept()) / step * step;
    return up_to > 0 && up_to != last ? std::optional(up_to) : std::nullopt;
  }
};

// A revision with values is up to a thousand times larger than a node's record. So the history is
// also limited by the bytes that the cluster has written, to an eighth of the quota.
class WrittenBytes {
 public:
  // Returns the revision to compact to, if it is time.
  [[nodiscard]] std::optional<std::int64_t> add(std::int64_t revision, std::size_t bytes,
                                                const EtcdSpace& space) {
    constexpr std::int64_t kStepsPerQuota = 32;
    if (!steps_.empty() && revision < steps_.back()) steps_.clear();  // etcd was restored
    bytes_ += static_cast<std::int64_t>(bytes);
    if (bytes_ < space.quota_bytes / kStepsPerQuota) return std::nullopt;
    bytes_ = 0;
    steps_.push_back(revision);
    if (std::ssize(steps_) < kStepsPerQuota / 8) return std::nullopt;
    const std::int64_t up_to = steps_.front();
    steps_.pop_front();
    return up_to;
  }

 private:
  std::deque<std::int64_t> steps_;  // the revision at the end of each step
  std::int64_t bytes_ = 0;          // since the last one
};

}  // namespace driftlock
