#include "src/cluster/standby.hpp"

#include <algorithm>
#include <iterator>
#include <tuple>
#include <utility>

#include "src/base/mark.hpp"
#include "src/cluster/deadlines.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::size_t kLossesMax = 32;

// The shortest outage in which the coordinator may have been restored.
Nanoseconds restore_ns(Nanoseconds grace_ns) {
  return grace_ns * 5 / 6;
}

bool is_stand_in(const RosterEntry& session) {
  return session.lease.client_life == kStandInLife;
}

// The holds of `stand_in` that may belong to the giver's `session`, under that session's life.
RosterEntry share_of(const RosterEntry& stand_in, const RosterEntry& session) {
  if (session.lease.client_id != stand_in.lease.client_id) return {};
  RosterEntry share = stand_in.lease.any_lock ? session : stand_in;
  share.lease.client_life = session.lease.client_life;
  share.lease.until_ns = stand_in.lease.until_ns;
  if (!session.lease.any_lock) {
    std::erase_if(share.locks, [&](LockPrint lock) {
      return std::ranges::find(session.locks, lock) == session.locks.end();
    });
  }
  return share;
}

}  // namespace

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
      Snapshot& latest = copy.latest;
      if (update.map_version > latest.map_version) {
        const bool was_whole = update.awaited_from != 0 && update.awaited_from <= copy.version + 1;
        copy.earlier = was_whole ? std::optional(latest) : std::nullopt;
      }
      for (auto& [place, entry] : std::exchange(copy.staged, {})) {
        latest.entries.erase(place);
        if (!entry.empty()) latest.entries.emplace(place, std::move(entry));
      }
      copy.version = update.through;
      if (update.record_end_ns > latest.record_end_ns)
        latest.renewed_at_ns = member_.time().arrival();
      latest.record_end_ns = std::max(latest.record_end_ns, update.record_end_ns);
      latest.slots = update.slots;
      latest.map_version = update.map_version;
    }
  }
  return RosterReceipt{update.to, update.from, copy.received, copy.version,
                       copy.latest.record_end_ns};
}

std::vector<Standby::Window> Standby::step(const ClockReading& now) {
  follow_map(now);
  std::vector<Window> windows;
  if (now.state == ClockState::kLost) return windows;
  const Nanoseconds restorable_ns =
      saturating_add(written_ns_, restore_ns(member_.options().grace_ns));
  if (now.tai.earliest > restorable_ns) outage_ns_ = now.tai.latest;
  written_ns_ = member_.tenure().lease().written().lease_end_ns;
  for (Loss& loss : losses_) {
    if (!loss.awaits_copy_until_ns) continue;
    const Snapshot* copy = copy_before(loss);
    if (copy == nullptr && !member_.view().knows_records()) {
      member_.requests().read_records();
      break;
    }
    if (copy == nullptr) copy = whole_copy(loss.node, now);
    const std::optional<Snapshot> recorded =
        copy == nullptr ? recorded_copy(loss.node, now) : std::nullopt;
    DRIFTLOCK_MARK("goes-by-a-recorded-roster", recorded.has_value());
    if (recorded) copy = &*recorded;
    if (copy != nullptr) {
      loss.roster = {{}, copy->slots, copy->map_version};
      for (const auto& [place, entry] : copy->entries) loss.roster->sessions.push_back(entry);
      if (!loss.is_hand_over) open(loss, now, windows);
    }
    if (loss.roster || now.tai.earliest > *loss.awaits_copy_until_ns)
      loss.awaits_copy_until_ns.reset();
  }
  while (!losses_.empty() && !losses_.front().awaits_copy_until_ns &&
         now.tai.earliest > losses_.front().leases_until_ns)
    losses_.pop_front();
  return windows;
}

// Rosters apply only between consecutive maps; otherwise a slot may have had another owner in
// between. Nor do they apply after a lapse, in which a restore may have reset the map's versions.
void Standby::follow_map(const ClockReading& now) {
  const std::uint64_t interruptions = member_.counters().absences + member_.counters().put_backs;
  if (std::exchange(interruptions_, interruptions) != interruptions ||
      member_.tenure().lease().lapsed()) {
    map_.version = 0;
    for (auto& [node, copy] : copies_) copy.earlier.reset();
    return losses_.clear();
  }
  const SlotMap& map = member_.map();
  if (map.version == map_.version) return;
  if (map_.version != 0 && map.version == map_.version + 1) note_losses(map, now);
  map_ = map;
}

void Standby::note_losses(const SlotMap& map, const ClockReading& now) {
  std::map<std::pair<NodeId, bool>, Loss> by_node;
  for (std::uint16_t i = 0; i < kSlotCount; ++i) {
    const SlotEntry& before = map_.slots[i];
    const SlotEntry& after = map.slots[i];
    if (after.owner.node == before.owner.node) continue;
    Loss& loss = by_node[{before.owner.node, after.handed_over}];
    loss.leases_until_ns = std::max(loss.leases_until_ns, after.leases_until_tai_ns);
    loss.slots[i] = {before.epoch, after};
  }
  for (auto& [kind, loss] : by_node) {
    std::tie(loss.node, loss.is_hand_over) = kind;
    loss.map_version = map.version;
    if (loss.node != member_.self().id) {
      loss.awaits_copy_until_ns = saturating_add(now.tai.latest, member_.options().ownership_ns);
    } else if (own_ != nullptr) {
      loss.roster = own_->whole();
    }
    if (losses_.size() == kLossesMax) losses_.pop_front();
    losses_.push_back(std::move(loss));
  }
}

// Of the incarnation that has the node's record.
const Standby::Copy* Standby::copy_of(NodeId node) const {
  const auto peer = member_.peers().find(node);
  const auto copy = copies_.find(node);
  if (peer == member_.peers().end() || copy == copies_.end() || member_.take_over().retires())
    return nullptr;
  return copy->second.start == peer->second.record.start ? &copy->second : nullptr;
}

// The roster as it was until its node saw the map of `loss`, if that node has changed it since.
const Standby::Snapshot* Standby::copy_before(const Loss& loss) const {
  const Copy* const copy = copy_of(loss.node);
  if (copy == nullptr || !copy->earlier) return nullptr;
  const bool fits =
      copy->earlier->map_version < loss.map_version && loss.map_version <= copy->latest.map_version;
  return fits ? &*copy->earlier : nullptr;
}

// A copy from before an outage is not trusted, since a restore may have made the record match it.
bool Standby::is_recent(const Snapshot& snapshot, const NodeRecord& record,
                        const ClockReading& now) const {
  Nanoseconds since_ns =
      saturating_add(saturating_add(snapshot.record_end_ns, record.shift_ns), -record.spread_ns);
  if (record.spread_ns != 0) since_ns = std::max(since_ns, snapshot.renewed_at_ns);
  return since_ns > outage_ns_ ||
         now.tai.earliest <= saturating_add(since_ns, restore_ns(record.grace_ns));
}

// A copy is whole if its node has granted nothing without this node's receipt.
const Standby::Snapshot* Standby::whole_copy(NodeId node, const ClockReading& now) const {
  const Copy* const copy = copy_of(node);
  if (copy == nullptr) return nullptr;
  const PeerState& peer = member_.peers().at(node);
  const bool is_whole =
      peer.mod_revision != 0 && peer.record.renewal() <= copy->latest.record_end_ns;
  return is_whole && is_recent(copy->latest, peer.record, now) ? &copy->latest : nullptr;
}

// The newer of the roster in the node's record and the copy. A standby that has restarted may have
// acknowledged a later change than the record has, so it needs a copy too.
std::optional<Standby::Snapshot> Standby::recorded_copy(NodeId node,
                                                        const ClockReading& now) const {
  const Copy* const copy = copy_of(node);
  if (copy == nullptr || copy->version == 0) return std::nullopt;
  const PeerState& peer = member_.peers().at(node);
  std::vector<RosterUpdate> updates = decode_roster(peer.record.roster);
  if (updates.empty() || peer.mod_revision == 0) return std::nullopt;
  Snapshot snapshot = copy->latest;
  if (const RosterUpdate& head = updates.front(); head.newest > copy->version) {
    snapshot.slots = head.slots;
    snapshot.map_version = head.map_version;
    snapshot.entries.clear();
    for (RosterUpdate& update : updates) {
      update = later_by(std::move(update), peer.record.shift_ns);
      snapshot.entries.insert(update.entries.begin(), update.entries.end());
    }
  }
  snapshot.record_end_ns = peer.record.renewal();
  return is_recent(snapshot, peer.record, now) ? std::optional(std::move(snapshot)) : std::nullopt;
}

bool Standby::Loss::lists(std::uint16_t slot) const {
  return roster->slots.slots[slot] && slots.at(slot).former_epoch <= roster->slots.highest_epoch;
}

// The earlier losses whose rosters have the slot's holders from before the tenure that `loss` ends.
// Nothing if some holders are on no roster here. Each change of a slot's owner changes its epoch.
std::optional<Standby::Losses> Standby::losses_before(const Loss& loss, std::uint16_t slot) const {
  Losses earlier;
  for (const Loss* later = &loss; later == &loss || !later->lists(slot);) {
    const std::uint64_t changed_under = later->roster->map_version;
    if (changed_under == 0 || changed_under >= later->map_version) return std::nullopt;
    const auto before = std::ranges::find_if(losses_, [&](const Loss& each) {
      const auto lost = each.slots.find(slot);
      return each.map_version < later->map_version && lost != each.slots.end() &&
             lost->second.entry.epoch == later->slots.at(slot).former_epoch;
    });
    if (before == losses_.end() || !before->roster) return std::nullopt;
    later = *earlier.insert(&*before).first;
  }
  return earlier;
}

std::vector<RosterEntry> Standby::awaited(const Loss& loss, const Losses& earlier, Need need,
                                          const ClockReading& now) const {
  // A live former owner may keep renewing until it learns of the map. Only the horizon, which the
  // engine also respects, bounds those leases.
  const bool has_stopped = now.tai.earliest > member_.take_over().stops_at(loss.node, now);
  const Nanoseconds renewed_ns = has_stopped ? now.tai.latest : kNever;
  std::vector<RosterEntry> sessions = loss.roster->sessions;
  for (RosterEntry& session : sessions) {
    ListedLease& lease = session.lease;
    if (lease.term_ns == 0) continue;
    lease.until_ns = std::max(lease.until_ns, saturating_add(renewed_ns, lease.term_ns));
  }
  if (need == Need::kNothing) return sessions;
  // No client says "reclaim complete" for a stand-in, so the giver's sessions replace it.
  std::vector<RosterEntry> stand_ins;
  std::ranges::copy_if(sessions, std::back_inserter(stand_ins), is_stand_in);
  std::erase_if(sessions, is_stand_in);
  for (const Loss* const each : earlier) {
    for (const RosterEntry& session : each->roster->sessions) {
      if (need == Need::kHolders) {
        // The client may have reclaimed its locks since, with any term.
        sessions.emplace_back(session).lease.until_ns = kNever;
        continue;
      }
      for (const RosterEntry& stand_in : stand_ins) {
        if (RosterEntry share = share_of(stand_in, session); !share.empty())
          sessions.push_back(std::move(share));
      }
    }
  }
  return sessions;
}

// Each lcore gets one window for each kind of need.
void Standby::open(const Loss& loss, const ClockReading& now, std::vector<Window>& windows) const {
  struct Part {
    ReclaimWindow::Epochs epochs{};
    Losses earlier;
  };
  std::map<std::pair<std::uint16_t, Need>, Part> parts;
  const bool has_stand_ins = std::ranges::any_of(loss.roster->sessions, is_stand_in);
  for (const auto& [slot, lost] : loss.slots) {
    if (lost.entry.owner.node != member_.self().id) continue;
    Need need = has_stand_ins ? Need::kLivesOfStandIns : Need::kNothing;
    if (!loss.lists(slot)) need = Need::kHolders;
    std::optional<Losses> earlier;
    if (need != Need::kNothing) earlier = losses_before(loss, slot);
    if (!earlier && need == Need::kHolders) continue;
    if (!earlier) need = Need::kNothing;
    DRIFTLOCK_MARK("awaits-an-earlier-roster", need == Need::kHolders);
    Part& part = parts[{member_.self().lcore_of(lost.entry.owner.shard), need}];
    part.epochs[slot] = lost.entry.epoch;
    if (earlier) part.earlier.merge(*earlier);
  }
  const auto version = static_cast<std::uint32_t>(loss.map_version);
  for (const auto& [place, part] : parts) {
    const std::vector<RosterEntry> sessions = awaited(loss, part.earlier, place.second, now);
    windows.push_back({loss.node, place.first, sessions.size(),
                       std::make_unique<ReclaimWindow>(version, part.epochs, sessions)});
  }
}

}  // namespace driftlock::cluster
