#include "src/cluster/standby.hpp"

#include <algorithm>
#include <utility>

namespace driftlock::cluster {

std::optional<RosterReceipt> Standby::received(RosterUpdate update) {
  const auto peer = member_.peers().find(update.from);
  if (peer == member_.peers().end()) return std::nullopt;
  Copy& copy = copies_[update.from];
  if (copy.start != peer->second.record.start) {
    copy = {};
    copy.start = peer->second.record.start;
  }
  if (update.after <= copy.received && update.through >= copy.received) {
    copy.received = update.through;
    copy.newest = std::max(copy.newest, update.newest);
    for (auto& each : update.entries) copy.staged[each.first] = std::move(each.second);
    if (update.is_last() && update.newest == copy.newest) {
      for (auto& [place, entry] : std::exchange(copy.staged, {})) {
        copy.entries.erase(place);
        if (!entry.empty()) copy.entries.emplace(place, std::move(entry));
      }
      copy.version = update.through;
      if (update.record_end_ns > copy.record_end_ns) copy.renewed_at_ns = member_.time().arrival();
      copy.record_end_ns = std::max(copy.record_end_ns, update.record_end_ns);
      copy.slots = update.slots;
    }
  }
  return RosterReceipt{update.to, update.from, copy.received, copy.version, copy.record_end_ns};
}

std::vector<Standby::Window> Standby::step(const ClockReading& now) {
  follow_map(now);
  std::vector<Window> windows;
  if (gains_.empty() || now.state == ClockState::kLost) return windows;
  if (!member_.view().knows_records()) {
    member_.requests().read_records();
    return windows;
  }
  for (auto gain = gains_.begin(); gain != gains_.end();) {
    const Copy* copy = whole_copy(gain->first, now);
    if (copy != nullptr) open(gain->first, gain->second, *copy, now, windows);
    const bool done = copy != nullptr || now.tai.earliest > gain->second.until_ns;
    gain = done ? gains_.erase(gain) : std::next(gain);
  }
  return windows;
}

// Rosters apply only between consecutive maps; otherwise a slot may have had another owner in
// between. Nor do they apply after a lapse, in which a restore may have reset the map's versions.
void Standby::follow_map(const ClockReading& now) {
  const std::uint64_t interruptions = member_.counters().absences + member_.counters().put_backs;
  if (std::exchange(interruptions_, interruptions) != interruptions ||
      member_.tenure().lease().lapsed()) {
    map_.version = 0;
    return gains_.clear();
  }
  const SlotMap& map = member_.map();
  if (map.version == map_.version) return;
  const NodeId self = member_.self().id;
  const auto version = static_cast<std::uint32_t>(map.version);
  for (std::uint16_t i = 0; map_.version != 0 && map.version == map_.version + 1 && i < kSlotCount;
       ++i) {
    const SlotEntry& before = map_.slots[i];
    const SlotEntry& after = map.slots[i];
    if (after.owner.node != self || after.handed_over || before.owner.node == self) continue;
    Gain& gain = gains_[before.owner.node];
    if (gain.map_version != version) {
      gain = {version, saturating_add(now.tai.latest, member_.options().ownership_ns), {}};
    }
    gain.slots.push_back({i, before.epoch, after});
  }
  map_ = map;
}

// A copy is whole if its node has granted nothing without this node's receipt. An old copy is not
// trusted, since a restore may have made the record match it.
const Standby::Copy* Standby::whole_copy(NodeId node, const ClockReading& now) const {
  const auto peer = member_.peers().find(node);
  const auto copy = copies_.find(node);
  if (peer == member_.peers().end() || copy == copies_.end() || member_.take_over().retires())
    return nullptr;
  const NodeRecord& record = peer->second.record;
  const Nanoseconds end_ns = copy->second.record_end_ns;
  const bool is_whole = peer->second.mod_revision != 0 && record.start == copy->second.start &&
                        record.renewal() <= end_ns;
  Nanoseconds since_ns = saturating_add(saturating_add(end_ns, record.shift_ns), -record.spread_ns);
  if (record.spread_ns != 0) since_ns = std::max(since_ns, copy->second.renewed_at_ns);
  const bool is_recent = now.tai.earliest <= saturating_add(since_ns, record.grace_ns * 5 / 6);
  return is_whole && is_recent ? &copy->second : nullptr;
}

void Standby::open(NodeId node, const Gain& gain, const Copy& copy, const ClockReading& now,
                   std::vector<Window>& windows) const {
  // A live former owner may keep renewing until it learns of the map. Only the horizon, which the
  // engine also respects, bounds those leases.
  const bool has_stopped = now.tai.earliest > member_.take_over().stops_at(node, now);
  const Nanoseconds renewed_ns = has_stopped ? now.tai.latest : kNever;
  std::vector<RosterEntry> sessions;
  for (const auto& [place, entry] : copy.entries) {
    ListedLease& lease = sessions.emplace_back(entry).lease;
    if (lease.term_ns == 0) continue;
    lease.until_ns = std::max(lease.until_ns, saturating_add(renewed_ns, lease.term_ns));
  }
  std::map<std::uint16_t, ReclaimWindow::Epochs> epochs;  // by lcore
  for (const GainedSlot& each : gain.slots) {
    if (!copy.slots.slots[each.slot] || each.former_epoch > copy.slots.highest_epoch) continue;
    epochs[member_.self().lcore_of(each.entry.owner.shard)][each.slot] = each.entry.epoch;
  }
  for (const auto& [lcore, own] : epochs) {
    windows.push_back({node, lcore, sessions.size(),
                       std::make_unique<ReclaimWindow>(gain.map_version, own, sessions)});
  }
}

}  // namespace driftlock::cluster
