#include "src/cluster/member/absence.hpp"

#include <algorithm>
#include <vector>

namespace driftlock::cluster {
namespace {

// The gap grows with the silence, so that of two nodes that missed each other the later one ends up
// higher.
std::uint32_t epochs_in(Nanoseconds since_ns, Nanoseconds grace_ns, const ClockReading& now) {
  constexpr std::uint32_t kLeast = kEpochsLeftOut / 4;
  constexpr std::uint32_t kSteps = 16;
  const Nanoseconds step_ns = std::max<Nanoseconds>(grace_ns, 1);
  const Nanoseconds from_ns = std::max(since_ns, now.tai.latest - kSteps * step_ns);
  const auto steps = static_cast<std::uint32_t>((now.tai.latest - from_ns) / step_ns);
  return kLeast + steps * (2 * kLeast / kSteps);
}

}  // namespace

std::optional<Unheard> unheard_during(const Absence& absence, const NodeRecord& self,
                                      Nanoseconds term_ns, const Peers& peers, const SlotMap& map,
                                      const ClockReading& now) {
  const Nanoseconds long_ago_ns = saturating_add(now.tai.latest, -self.grace_ns);
  if (absence.since_ns >= long_ago_ns) return std::nullopt;
  Nanoseconds since_ns = absence.since_ns;
  std::vector<NodeId> missing;
  for (const auto& [id, peer] : peers) {
    const NodeRecord& record = peer.record;
    if (peer.heard || record.earliest_lease_end() >= long_ago_ns) continue;
    missing.push_back(id);
    since_ns = std::min(since_ns, record.earliest_lease_end());
    if (record.lease_end_tai_ns == kLongAgo || record.horizon_tai_ns == kLongAgo) continue;
    term_ns = std::max(term_ns, record.horizon_tai_ns - record.lease_end_tai_ns);
  }
  if (missing.empty() && !absence.misses_unrecorded) return std::nullopt;
  // Not the cluster's highest epoch: nodes that return one by one would add up their gaps.
  std::uint32_t epoch = 0;
  for (const SlotEntry& slot : map.slots) {
    const NodeId owner = slot.owner.node;
    if (owner == self.id || std::ranges::find(missing, owner) != missing.end()) {
      epoch = std::max({epoch, slot.epoch, absence.epoch});
    }
  }
  if (epoch == 0) return std::nullopt;
  if (epoch < kEpochEnd / 2) epoch += epochs_in(since_ns, self.grace_ns, now);
  return Unheard{epoch, saturating_add(now.tai.latest, term_ns)};
}

std::optional<SlotMap> renumbered(const SlotMap& map, NodeId node, const Unheard& unheard,
                                  std::uint32_t highest_epoch) {
  SlotMap next = map;
  NewEpochs epochs(map, std::max(highest_epoch, unheard.epoch));
  for (SlotEntry& slot : next.slots) {
    if (slot.owner.node != node || slot.epoch > unheard.epoch) continue;
    slot.epoch = epochs.of(slot.owner);
    slot.leases_until_tai_ns = std::max(slot.leases_until_tai_ns, unheard.leases_until_ns);
    slot.handed_over = false;
  }
  if (next == map) return std::nullopt;
  ++next.version;
  return next;
}

void Resumption::begin_absence(const Absence& absence) {
  absence_ = absence;
  listens_until_ns_ = kNever;
}

void Resumption::renewed(Nanoseconds confirmed_at_ns, const MemberOptions& options, Peers& peers,
                         const ClockReading& now) {
  if (now.tai.earliest > saturating_add(confirmed_at_ns, options.absence_ns()))
    listens_until_ns_ = kNever;
  if (listens_until_ns_ == kNever) {
    renumbers_ = false;
    for (auto& [id, peer] : peers) peer.heard = false;
  }
  listens_until_ns_ =
      std::min(listens_until_ns_, saturating_add(now.tai.latest, options.ownership_ns));
}

bool Resumption::listens(const Peers& peers, const ClockReading& now) const {
  if (listens_until_ns_ == kNever) return true;
  return !renumbers_ && now.tai.earliest <= listens_until_ns_ && misses_a_peer(peers, now);
}

}  // namespace driftlock::cluster
