#include "src/cluster/member/take_over.hpp"

#include <algorithm>

#include "src/cluster/member/watchers.hpp"

namespace driftlock::cluster {
namespace {

std::vector<OwnerEndpoint> endpoints_of(const NodeRecord& record) {
  std::vector<OwnerEndpoint> endpoints;
  endpoints.reserve(record.shards);
  for (std::uint16_t shard = 0; shard < record.shards; ++shard) {
    endpoints.push_back({record.id, shard});
  }
  return endpoints;
}

}  // namespace

SlotMap failed_over(const SlotMap& before, NodeId gone, const std::vector<OwnerEndpoint>& survivors,
                    const Unheard& given) {
  SlotMap map = before;
  ++map.version;
  NewEpochs epochs(before, given.epoch);
  for (const SlotMove& move : fail_over(before, gone, survivors)) {
    SlotEntry& slot = map.slots[move.slot];
    slot.owner = move.to;
    slot.epoch = epochs.of(slot.owner);
    slot.leases_until_tai_ns = std::max(slot.leases_until_tai_ns, given.leases_until_ns);
    slot.handed_over = false;
  }
  return map;
}

// An owner that has seen this node's standing asks it for promises, and knows of no horizon that
// this node has not promised. Any other owner may be vouched for without this node.
DoubtVerdict TakeOver::judge_owner(NodeId node, const ClockReading& now) const {
  const auto found = peers_.find(node);
  const NodeRecord unknown;
  const NodeRecord& record = found == peers_.end() ? unknown : found->second.record;
  if (record.majority == kLastOfTwo && tenure_.quorum().voters().contains(node))
    return {.unclear = {node}};
  if (record.confirmed_revision >= lease_.standing_revision()) return {.have_lapsed = true};
  DoubtVerdict verdict = tenure_.vouching().judge(
      {.since_ns = std::max(record.lease_end_tai_ns, lease_.standing_since()),
       .grace_ns = std::max(options_.grace_ns, record.grace_ns),
       .majority = record.majority},
      tenure_.quorum().voters(), now);
  verdict.horizon_ns =
      std::max(verdict.horizon_ns, saturating_add(record.horizon_tai_ns, record.grace_ns));
  return verdict;
}

// By its record as it was read, and by what this node has promised it.
Nanoseconds TakeOver::stops_at(NodeId node, const ClockReading& now) const {
  const bool may = context_.phase == MemberPhase::kMember && tenure_.may_serve() &&
                   may_take_over_ && !context_.retires;
  if (!may || !lease_.has_standing(now) || !judge_owner(node, now).have_lapsed) return kNever;
  const auto found = peers_.find(node);
  const bool known = found != peers_.end();
  const Nanoseconds grace_ns =
      std::max(options_.grace_ns, known ? found->second.record.grace_ns : Nanoseconds{0});
  // By then no node relies on promises without asking this one.
  Nanoseconds from_ns = saturating_add(lease_.standing_since(), grace_ns);
  if (!known) return from_ns;
  const PeerState& peer = found->second;
  from_ns = std::max({from_ns, peer.record.lease_end_tai_ns, peer.promised_end_ns});
  return peer.mod_revision == 0 ? saturating_add(from_ns, grace_ns) : from_ns;
}

// Safety needs stops_at() alone. But a take-over costs the peer's clients a round trip to the
// coordinator, so the peer first gets as long to recover. And if this node's own lease was
// interrupted, the peer probably suffers from the same slow coordinator or host.
Nanoseconds TakeOver::takes_over_at(NodeId node, const ClockReading& now) const {
  const auto peer = peers_.find(node);
  const Nanoseconds heard_ns = peer == peers_.end() ? kLongAgo : peer->second.heard_at_ns;
  const Nanoseconds since_ns =
      std::max(tenure_.running_since(), std::min(heard_ns, lease_.steady_from()));
  const Nanoseconds slowness_ns = requests_.slowness(now);
  // Reading the kept locks costs a second round trip. The peer gets that too, unless the whole
  // failover would then endanger its clients' leases.
  const Nanoseconds spare_ns =
      options_.term_default_ns / 2 - 3 * std::min(slowness_ns, options_.term_default_ns);
  const Nanoseconds reading_ns =
      map_.has_kept ? std::min(std::max<Nanoseconds>(spare_ns, 0), slowness_ns) : 0;
  return saturating_add(
      std::max(stops_at(node, now), saturating_add(since_ns, options_.ownership_ns)),
      slowness_ns + reading_ns);
}

void TakeOver::consider(const std::vector<NodeId>& owners, const ClockReading& now) {
  if (requests_.pending().waits_for_a_map()) return;
  awaited_.clear();
  for (const NodeId id : owners) {
    if (id == self_.id) continue;
    const auto peer = peers_.find(id);
    const bool was_last = peer != peers_.end() && peer->second.record.majority == kLastOfTwo &&
                          !seems_alive(peer->second, now);
    if (was_last ||
        now.tai.earliest > saturating_add(lease_.standing_since(), 2 * options_.grace_ns)) {
      if (DoubtVerdict verdict = judge_owner(id, now); !verdict.have_lapsed)
        awaited_ = std::move(verdict.unclear);
    }
    const auto rank = static_cast<Nanoseconds>(rank_as_taker(self_.id, id, peers_, now));
    const Nanoseconds from_ns = saturating_add(takes_over_at(id, now), rank * options_.stagger_ns);
    if (now.tai.earliest > from_ns) return begin(id, now);
    context_.wake(saturating_add(from_ns, now.tai.half_width() + kMicrosecond));
  }
}

void TakeOver::begin(NodeId gone, const ClockReading& now) {
  DRIFTLOCK_ASSERT(gone != self_.id && context_.phase == MemberPhase::kMember);
  DRIFTLOCK_ASSERT_IN_TESTS(now.tai.earliest > stops_at(gone, now));
  std::vector<OwnerEndpoint> survivors = living(peers_, self_, tenure_.may_serve(), now);
  // A promise with a lead outlasts its node. This node has asked all peers since `gone` fell
  // silent.
  std::erase_if(survivors, [&](const OwnerEndpoint& each) {
    if (each.node == self_.id || !is_large(peers_)) return false;
    const PeerState& peer = peers_[each.node];
    return now.estimate_ns >= std::max(peer.record.lease_end_tai_ns,
                                       saturating_add(peer.heard_at_ns, options_.ownership_ns));
  });
  if (survivors.empty()) survivors = endpoints_of(self_);
  const PeerState& peer = peers_[gone];
  Unheard given{past_.highest_epoch,
                std::max(peer.record.horizon_tai_ns, peer.promised_horizon_ns)};
  given.raise({0, judge_owner(gone, now).horizon_ns});
  if (!peer.heard) given.raise(tenure_.resumption().unheard());
  // It may have served again since, in a state that the coordinator has lost.
  if (peer.has_retired() && given.epoch < kEpochEnd / 2) {
    const std::uint32_t epoch = std::max(map_.highest_epoch(), context_.epoch_of_day(now));
    given.raise({epoch + kEpochsLeftOut / 4, lease_.horizon_wanted()});
  }
  past_.highest_epoch = given.epoch;
  context_.tokens.outlast(peer.record, {now.tai.latest});
  const SlotMap map = failed_over(map_, gone, survivors, given);
  CoordinatorRequest& request = requests_.begin_map_change(Purpose::kTakeOver, map, now);
  request.expected.push_back({context_.keys.node(gone), peer.mod_revision});
  PendingRequest& open = requests_.pending().begin(request.id);
  open.gone = gone;
  open.taken = map.count_of(self_.id) - map_.count_of(self_.id);
}

}  // namespace driftlock::cluster
