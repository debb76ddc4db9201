// Member: changes of the map: taking over from a node whose lease has ended, and giving away at
// once. Every one is a swap on condition that the map is as it was known.
#include <algorithm>

#include "src/cluster/member.hpp"

namespace driftlock::cluster {
namespace {

std::vector<OwnerEndpoint> endpoints_of(const NodeRecord& record) {
  std::vector<OwnerEndpoint> endpoints;
  for (std::uint16_t shard = 0; shard < record.shards; ++shard) {
    endpoints.push_back({record.id, shard});
  }
  return endpoints;
}

}  // namespace

// By its record as it was read, and by what this node has promised it.
Nanoseconds Member::stops_at(NodeId node, const ClockReading& now) const {
  const bool has_standing = phase_ == MemberPhase::kMember && !lapsed_ && !yielding_ &&
                            may_take_over_ &&
                            now.tai.latest < saturating_add(written_end_ns_, self_.standing_ns);
  if (!has_standing) return kNever;
  const auto found = peers_.find(node);
  const bool known = found != peers_.end();
  const Nanoseconds grace =
      std::max(options_.grace_ns, known ? found->second.record.grace_ns : Nanoseconds{0});
  // Back for long enough that nobody relies on promises without asking this node.
  Nanoseconds from = saturating_add(continuous_since_ns_, grace);
  if (!known) return from;
  const PeerState& peer = found->second;
  from = std::max({from, peer.record.lease_end_tai_ns, peer.promised_end_ns});
  return peer.mod_revision == 0 ? saturating_add(from, grace) : from;
}

void Member::consider_take_over(const ClockReading& now) {
  if (open_.waits_for_a_map()) return;
  const auto rank = std::ranges::count_if(peers_, [&](const auto& each) {
    return each.first < self_.id && seems_alive(each.second, now);
  });
  for (const NodeId id : placement_.owners(map_)) {
    if (id == self_.id) continue;
    const Nanoseconds from = saturating_add(stops_at(id, now), rank * options_.stagger_ns);
    if (now.tai.earliest > from) return begin_take_over(id, now);
    wake(saturating_add(from, now.tai.half_width() + kMicrosecond));
  }
}

void Member::begin_take_over(NodeId gone, const ClockReading& now) {
  std::vector<OwnerEndpoint> survivors = living(peers_, self_, !lapsed_ && !yielding_, now);
  if (survivors.empty()) survivors = endpoints_of(self_);
  const PeerState& peer = peers_[gone];
  Nanoseconds leases_until = std::max(peer.record.horizon_tai_ns, peer.promised_horizon_ns);
  if (peer.record.confirmed_revision < joined_revision_) {
    // It may not know that this node is back, and have raised its horizon without asking it.
    leases_until =
        std::max(leases_until, saturating_add(peer.record.horizon_tai_ns, peer.record.grace_ns));
  }
  if (!peer.heard) {
    highest_epoch_ = std::max(highest_epoch_, unheard_.epoch);
    leases_until = std::max(leases_until, unheard_.leases_until_ns);
  }
  SlotMap map = map_;
  ++map.version;
  NewEpochs epochs(map_, highest_epoch_);
  for (const SlotMove& move : fail_over(map_, gone, survivors)) {
    SlotEntry& slot = map.slots[move.slot];
    slot.owner = move.to;
    slot.epoch = epochs.of(slot.owner);
    slot.leases_until_tai_ns = std::max(slot.leases_until_tai_ns, leases_until);
    slot.handed_over = false;
  }
  PendingRequest& open = begin_map_change(Purpose::kTakeOver, map, now);
  requests_.back().expected.push_back({keys_.node(gone), peer.mod_revision});
  open.gone = gone;
  open.taken = map.count_of(self_.id) - map_.count_of(self_.id);
}

PendingRequest& Member::begin_map_change(Purpose purpose, const SlotMap& map,
                                         const ClockReading& now) {
  CoordinatorRequest& request = ask(purpose, now);
  request.puts = {{keys_.map(), encode(map), 0}};
  // Who sees that slots have left this node sees why: else they would be given back to balance it.
  if (self_.state == NodeState::kDraining) {
    request.expected.push_back({keys_.node(self_.id), self_revision_});
    request.puts.push_back({keys_.node(self_.id), encode(self_), 0});
  }
  PendingRequest& open = open_.begin(request.id);
  open.map = map;
  return open;
}

void Member::yield() {
  if (phase_ != MemberPhase::kMember || yielding_ || map_.count_of(self_.id) == 0) return;
  notes_.add("clients do not reach this node: its slots are given away", true);
  stage_ = MoveStage::kNone;  // whatever was asked for: nothing is served until the map is newer
  yielding_ = true;
  yield_stopped_ = false;
  unreached_ = true;
  look_at_state();
}

void Member::begin_yield(const ClockReading& now) {
  if (!yield_stopped_ || open_.waits_for_a_map() || now.tai.latest >= lease_end()) return;
  const std::vector<OwnerEndpoint> others = living(peers_, self_, !lapsed_ && !yielding_, now);
  const bool over = map_.count_of(self_.id) == 0;
  if (over || others.empty()) {
    // With nobody to take them they are better served for few than for nobody; but not before what
    // was asked for can no longer give them away.
    SlotMap same = map_;
    ++same.version;
    if (!over && open_.may_change_map()) {
      begin_map_change(Purpose::kKeep, same, now);
      return;
    }
    yielding_ = false;
    if (!over) end_yield();
    return;
  }
  SlotMap map = map_;
  ++map.version;
  NewEpochs epochs(map_, highest_epoch_);
  for (const SlotMove& move : fail_over(map_, self_.id, others)) {
    SlotEntry& slot = map.slots[move.slot];
    slot.owner = move.to;
    slot.epoch = epochs.of(slot.owner);
    slot.leases_until_tai_ns = std::max(slot.leases_until_tai_ns, horizon_ns_);
    slot.handed_over = false;
  }
  begin_map_change(Purpose::kYield, map, now);
}

}  // namespace driftlock::cluster
