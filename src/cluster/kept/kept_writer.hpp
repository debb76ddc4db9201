// KeptWriter: writes the engines' changes of kept locks to the coordinator, in batches and one
// batch at a time. Owned by the ClusterNode.
//
// Invariants:
//  - a batch is bound to the map. So a node that reads after it has become a slot's owner finds
//    every record that an earlier owner has confirmed, and none is added later;
//  - a batch is bound to the node's batch before, by a key that each one rewrites. So an unanswered
//    batch cannot be applied after a later one;
//  - no record is written until the map says that the cluster has kept locks. Releases that know
//    none cannot read such a map, and so cannot serve;
//  - likewise, records are encrypted only under a map that says so, which all nodes have wanted;
//  - the namespaces with changes share each batch equally.
//
// A record is *brought* if the coordinator lacks it: after a restore, or from the node's time
// alone. It is written whoever owns its slot. After a restore, the node also brings its copies of
// another node's records, unless that node says that it brings them itself.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "src/base/token_bucket.hpp"
#include "src/cluster/engines.hpp"
#include "src/cluster/kept/kept_copies.hpp"
#include "src/cluster/kept/kept_tasks.hpp"

namespace driftlock::cluster {

class KeptWriter {
 public:
  // The ids of its requests have this bit.
  static constexpr std::uint64_t kIdBit = std::uint64_t{1} << 63;

  using Key = std::pair<std::uint16_t, std::uint64_t>;  // namespace and token
  struct Unwritten {
    std::uint16_t slot = 0;
    std::string record;  // empty: the key is deleted
    std::uint32_t epoch = 0;
    std::size_t lcore = 0;
    KeptReceipt receipt;
    Nanoseconds since_ns = kLongAgo;
    bool is_brought = false;
    bool may_be_stored = true;  // false: the coordinator has certainly no record with this token
    NodeId copied_from = 0;     // the former owner, if the record is one of the KeptCopies
  };

  // Both lists have records in the form of kept_record.hpp. Those `at_stop` are brought only if the
  // node finds the coordinator restored or replaced before it joins.
  KeptWriter(Member& member, const Engines& engines, KeptCopies& copies, const StoreTraits& store,
             std::span<const std::string> brought, std::vector<std::string> at_stop = {});

  // Call it after the engines have their duties under the member's map.
  [[nodiscard]] std::optional<CoordinatorRequest> step(StoreRoom room, const ClockReading& now);
  void answered(const CoordinatorAnswer& answer, const ClockReading& now);
  void heard(const PeerMessage& message);

  [[nodiscard]] const std::map<Key, Unwritten>& unwritten() const { return unwritten_; }
  [[nodiscard]] bool has_brought() const { return has_brought_; }
  // Whether other nodes should wait for those records.
  [[nodiscard]] bool is_bringing() const {
    return (has_brought_ && gets_on_) || must_bring_from_stop();
  }
  [[nodiscard]] const StoreTraits& store() const { return store_; }
  [[nodiscard]] wire::Obstacle obstacle() const { return obstacle_; }

 private:
  struct Batch {
    std::uint64_t id = 0;
    std::vector<std::pair<Key, KeptReceipt>> receipts;
  };
  struct Tenant {
    std::uint64_t last_token = 0;  // its next batch goes on from there
    TokenBucket scarce_writes;
  };

  [[nodiscard]] bool must_bring_from_stop() const {
    // If the other nodes have joined an empty coordinator first, its map shows no loss.
    return !at_stop_.empty() &&
           (member_.counters().put_backs != 0 || member_.view().joining().was_unknown());
  }
  void bring(std::span<const std::string> records);
  void bring_copies();
  void follow_member();
  void follow_clock();
  [[nodiscard]] bool may_seal(const ClockReading& now) const;
  void take_changes(std::size_t lcore, const ClockReading& now);
  void note(const KeptChange& change, std::size_t lcore, const ClockReading& now);
  [[nodiscard]] bool is_void(const Unwritten& change) const;
  [[nodiscard]] wire::Obstacle find_obstacle(const ClockReading& now) const;
  [[nodiscard]] std::vector<std::uint16_t> waiting_namespaces() const;
  [[nodiscard]] std::vector<Key> choose_batch(StoreRoom room, const ClockReading& now);
  [[nodiscard]] CoordinatorRequest begin_batch(const std::vector<Key>& chosen);
  void confirm(const Batch& batch);

  Member& member_;
  const Engines& engines_;
  KeptCopies& copies_;
  const StoreTraits store_;
  const StoreKeys keys_;
  std::vector<std::string> at_stop_;
  std::map<Key, Unwritten> unwritten_;
  std::set<NodeId> copied_from_;                // of some in unwritten_
  std::uint32_t recovered_epoch_ = UINT32_MAX;  // until a peer is heard after a restore
  std::map<std::uint16_t, Tenant> tenants_;
  std::vector<std::uint64_t> changes_seen_;  // by lcore
  TakeChangesTask taking_;
  std::optional<Batch> batch_;  // under way
  std::uint64_t last_id_ = kIdBit;
  std::uint16_t last_namespace_ = 0;  // of the last batch
  bool has_brought_ = false;
  bool gets_on_ = true;
  bool was_sealed_ = false;  // the last map
  bool has_failed_ = false;  // a batch got no answer, and none was stored since
  std::int64_t mark_revision_ = 0;
  Nanoseconds failed_at_ns_ = kLongAgo;
  std::uint64_t map_changes_ = 0;
  std::uint64_t put_backs_ = 0;
  std::uint64_t witnesses_ = 0;  // a digest of the incarnations that know of a recent step; or 0
  wire::Obstacle obstacle_ = wire::Obstacle::kNone;
};

}  // namespace driftlock::cluster
