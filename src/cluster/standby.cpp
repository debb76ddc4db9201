#include "src/cluster/standby.hpp"

#include <algorithm>
#include <utility>

#include "src/base/mark.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::size_t kLossesMax = 16;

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
      for (auto& [place, entry] : std::exchange(copy.staged, {})) {
        copy.entries.erase(place);
        if (!entry.empty()) copy.entries.emplace(place, std::move(entry));
      }
      copy.version = update.through;
      if (update.record_end_ns > copy.record_end_ns) copy.renewed_at_ns = member_.time().arrival();
      copy.record_end_ns = std::max(copy.record_end_ns, update.record_end_ns);
      copy.slots = update.slots;
      copy.map_version = update.map_version;
    }
  }
  return RosterReceipt{update.to, update.from, copy.received, copy.version, copy.record_end_ns};
}

std::vector<Standby::Window> Standby::step(const ClockReading& now) {
  follow_map(now);
  std::vector<Window> windows;
  if (now.state == ClockState::kLost) return windows;
  for (Loss& loss : losses_) {
    if (!loss.awaits_copy_until_ns) continue;
    if (!member_.view().knows_records()) {
      member_.requests().read_records();
      break;
    }
    if (const Copy* const copy = whole_copy(loss.node, now)) {
      loss.roster = {{}, copy->slots, copy->map_version};
      for (const auto& [place, entry] : copy->entries) loss.roster->sessions.push_back(entry);
      open(loss, now, windows);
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
    return losses_.clear();
  }
  const SlotMap& map = member_.map();
  if (map.version == map_.version) return;
  if (map_.version != 0 && map.version == map_.version + 1) note_losses(map, now);
  map_ = map;
}

void Standby::note_losses(const SlotMap& map, const ClockReading& now) {
  std::map<NodeId, Loss> by_node;
  for (std::uint16_t i = 0; i < kSlotCount; ++i) {
    const SlotEntry& before = map_.slots[i];
    const SlotEntry& after = map.slots[i];
    if (after.handed_over || after.owner.node == before.owner.node) continue;
    Loss& loss = by_node[before.owner.node];
    loss.leases_until_ns = std::max(loss.leases_until_ns, after.leases_until_tai_ns);
    loss.slots[i] = {before.epoch, after};
  }
  for (auto& [node, loss] : by_node) {
    loss.node = node;
    loss.map_version = map.version;
    if (node != member_.self().id) {
      loss.awaits_copy_until_ns = saturating_add(now.tai.latest, member_.options().ownership_ns);
    } else if (own_ != nullptr) {
      loss.roster = own_->whole();
    }
    if (losses_.size() == kLossesMax) losses_.pop_front();
    losses_.push_back(std::move(loss));
  }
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

bool Standby::Loss::lists(std::uint16_t slot) const {
  return roster->slots.slots[slot] && slots.at(slot).former_epoch <= roster->slots.highest_epoch;
}

// The earlier losses whose rosters have the holders that the roster of `loss` lacks in the slot.
// Nothing if some holders are on no roster here. Each change of a slot's owner changes its epoch.
std::optional<Standby::Losses> Standby::losses_before(const Loss& loss, std::uint16_t slot) const {
  Losses earlier;
  for (const Loss* later = &loss; !later->lists(slot);) {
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

std::vector<RosterEntry> Standby::awaited(const Loss& loss, const Losses& earlier,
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
  // These clients may have reclaimed their locks since, with any term.
  for (const Loss* const each : earlier) {
    for (const RosterEntry& session : each->roster->sessions)
      sessions.emplace_back(session).lease.until_ns = kNever;
  }
  return sessions;
}

// Each lcore gets one window for the listed slots, and one for the others.
void Standby::open(const Loss& loss, const ClockReading& now, std::vector<Window>& windows) const {
  struct Part {
    ReclaimWindow::Epochs epochs{};
    Losses earlier;
  };
  std::map<std::pair<std::uint16_t, bool>, Part> parts;
  for (const auto& [slot, lost] : loss.slots) {
    if (lost.entry.owner.node != member_.self().id) continue;
    std::optional<Losses> earlier = losses_before(loss, slot);
    if (!earlier) continue;
    DRIFTLOCK_MARK("awaits-an-earlier-roster", !earlier->empty());
    Part& part = parts[{member_.self().lcore_of(lost.entry.owner.shard), earlier->empty()}];
    part.epochs[slot] = lost.entry.epoch;
    part.earlier.merge(*earlier);
  }
  const auto version = static_cast<std::uint32_t>(loss.map_version);
  for (const auto& [place, part] : parts) {
    const std::vector<RosterEntry> sessions = awaited(loss, part.earlier, now);
    windows.push_back({loss.node, place.first, sessions.size(),
                       std::make_unique<ReclaimWindow>(version, part.epochs, sessions)});
  }
}

}  // namespace driftlock::cluster
