// StoreView: the map and the nodes' records as the coordinator has told them. Owned by the Member.
//
// Invariant: a map replaces only one of an older revision. An answer that contradicts what is known
// changes nothing here: it shows that the coordinator was restored.
#pragma once

#include <string>

#include "src/cluster/coordinator.hpp"
#include "src/cluster/member/joining.hpp"
#include "src/cluster/member/member_context.hpp"
#include "src/cluster/member/told_renewals.hpp"

namespace driftlock::cluster {

class StoreView {
 public:
  // The newest revisions that the coordinator has reported, overall and for each key.
  struct Revisions {
    std::int64_t newest = 0;
    std::int64_t map = 0;
    std::int64_t self = 0;
    std::int64_t identity = 0;
    std::int64_t nodes = 0;
  };

  StoreView(MemberContext& context, const Incarnation& self)
      : context_(context), joining_(context.options, self) {}

  // `horizon_ns`: this node has promised no lease past it.
  void absorb_map(const CoordinatorAnswer& answer, Nanoseconds horizon_ns);
  void take_map(const SlotMap& map, std::int64_t revision, Nanoseconds horizon_ns);
  void absorb_records(const CoordinatorAnswer& answer);
  // Before the join: moves the map's and the predecessor's deadlines, if this clock has proved
  // ahead.
  void date_anew();
  // The coordinator has written this node's record, and with a join its identity too.
  void note_written(std::int64_t revision, bool has_joined);
  // The coordinator was restored, so its revisions count anew.
  void forget_revisions();
  // The engine has every holder in these slots, and in no other slot of another node.
  void know_holders(const SlotSet& slots) { known_holders_ = slots; }
  [[nodiscard]] bool knows_holders(std::uint16_t slot) const { return known_holders_[slot]; }

  [[nodiscard]] const SlotMap& map() const { return map_; }
  // Rises whenever map() changes. Its version may not: a restored coordinator counts anew.
  [[nodiscard]] std::uint64_t map_changes() const { return map_changes_; }
  // The newest map version that the node has heard of. It belongs on the disk.
  [[nodiscard]] std::uint64_t newest_version() const {
    return std::max(past_.map_version, map_.version);
  }
  [[nodiscard]] const Revisions& revisions() const { return revisions_; }
  // 0 if the key is gone.
  [[nodiscard]] std::int64_t revision_of(const std::string& key) const;
  // Whether the peers' records were read no earlier than map() was written.
  [[nodiscard]] bool knows_records() const { return revisions_.nodes >= revisions_.map; }
  // In this node's record, as last read.
  [[nodiscard]] NodeState recorded_state() const { return recorded_state_; }
  [[nodiscard]] Peers& peers() { return peers_; }
  [[nodiscard]] const Peers& peers() const { return peers_; }
  [[nodiscard]] Joining& joining() { return joining_; }
  [[nodiscard]] const Joining& joining() const { return joining_; }
  [[nodiscard]] ToldRenewals& told_renewals() { return told_renewals_; }
  [[nodiscard]] const ToldRenewals& told_renewals() const { return told_renewals_; }

 private:
  void compare_clocks(const CoordinatorAnswer& answer);
  void read_map(const KeyValue& pair, const KeyValue* written, Nanoseconds horizon_ns);
  void absorb_nodes(const CoordinatorAnswer& answer);
  void absorb_self(const NodeRecord& written, std::int64_t revision);
  void absorb_identity(const CoordinatorAnswer& answer);

  MemberContext& context_;
  const StoreKeys& keys_ = context_.keys;
  const NodeRecord& self_ = context_.self;
  KnownPast& past_ = context_.past;
  Revisions revisions_;
  SlotMap map_;
  Dating map_dating_;
  std::uint64_t map_changes_ = 0;
  SlotSet known_holders_;
  Peers peers_;
  NodeState recorded_state_ = NodeState::kUp;
  Joining joining_;
  ToldRenewals told_renewals_;
};

}  // namespace driftlock::cluster
