#include "src/cluster/member/joining.hpp"

#include <algorithm>

#include "src/cluster/deadlines.hpp"
#include "src/lock/lease_clock.hpp"

namespace driftlock::cluster {

Joining::Joining(const MemberOptions& options, const Incarnation& self)
    : options_(options), self_(self) {}

// One renewal may be the late request of an incarnation that has ended. Two are not.
bool Joining::found_record(const NodeRecord& record, const Dating& dating) {
  if (has_predecessor() && ++found_.renewals >= 2) return false;
  found_.record = record;
  found_.dating = dating;
  return true;
}

void Joining::date_anew(const SteadyTime& time) {
  if (found_.record) {
    const Nanoseconds later_ns = time.date_anew(found_.dating);
    found_.record = later_by(*std::move(found_.record), later_ns);
    found_.record->spread_ns = saturating_add(found_.record->spread_ns, later_ns);
  }
  if (self_.horizon_written_ns == 0) return;
  if (disk_dating_.written_ns == 0) disk_dating_ = {self_.horizon_written_ns, time.arrival(), 0};
  disk_horizon_ns_ = after_setting(disk_horizon_ns_, time.date_anew(disk_dating_));
}

void Joining::found_announcement(const Announcement& announcement, std::int64_t revision) {
  Announced& known = found_.announcements[announcement.id];
  if (revision > known.revision) known = {announcement.address, revision};
}

std::optional<Endpoint> Joining::announced(NodeId node, std::int64_t record_revision) const {
  const auto found = found_.announcements.find(node);
  if (found == found_.announcements.end() || found->second.revision < record_revision)
    return std::nullopt;
  return found->second.address;
}

bool Joining::must_announce(std::int64_t record_revision) const {
  std::optional<Endpoint> told = announced(self_.record.id, record_revision);
  if (!told && found_.record) told = found_.record->peer_endpoint();
  return told != self_.record.peer_endpoint();
}

void Joining::found_all(const ClockReading& now) {
  if (found_.read_at_ns == kNever) found_.read_at_ns = now.tai.latest;
}

void Joining::unanswered(bool knows_nothing) {
  was_unanswered_ = true;
  if (knows_nothing) found_.read_at_ns = kNever;  // the wait for better informed nodes begins anew
}

Nanoseconds Joining::joins_after(const SlotMap* map, const KnownPast& past) const {
  if (found_.identity == self_.identity) return kLongAgo;
  // An empty coordinator may have been emptied. A node that remembers nothing lets the others go
  // first, unless it was told that the service is new and the coordinator answered at once.
  if (map == nullptr && past.map_version == 0 && past_is_unknown()) {
    return saturating_add(found_.read_at_ns,
                          options_.grace_ns + options_.quiet_ns() + 2 * options_.ownership_ns);
  }
  if (!found_.record) {
    const bool was_removed_with_slots = map != nullptr && map->count_of(self_.record.id) != 0;
    return was_removed_with_slots ? saturating_add(found_.read_at_ns, options_.grace_ns) : kLongAgo;
  }
  const NodeRecord& before = *found_.record;
  // The first release tells no identity; its record is taken for this state directory's.
  if (!found_.identity.known()) return before.lease_end_tai_ns;
  // A predecessor in this state directory has ended. One elsewhere may still serve on its peers'
  // promises.
  const bool has_ended = found_.identity.home == self_.identity.home;
  return has_ended ? kLongAgo : saturating_add(before.lease_end_tai_ns, before.grace_ns);
}

// A reboot changes the home, but keeps the address and what is on the disk.
bool Joining::replaces_another_machine() const {
  if (!follows_another_home()) return false;
  const bool was_rebooted =
      self_.map_version != 0 && found_.record->peer_endpoint() == self_.record.peer_endpoint();
  return !was_rebooted && found_.record->majority != 0;
}

std::uint32_t Joining::incarnation() const {
  return has_predecessor() ? found_.record->incarnation + 1 : 0;
}

Nanoseconds Joining::inherited_leases_end(bool has_map, const ClockReading& now) const {
  Nanoseconds end_ns = disk_horizon_ns_;
  if (has_predecessor()) {
    const bool on_disk = !found_.identity.known() || found_.identity.home == self_.identity.home;
    end_ns = std::max(end_ns, saturating_add(found_.record->horizon_tai_ns,
                                             on_disk ? 0 : found_.record->grace_ns));
  }
  return has_map ? end_ns : std::max(end_ns, unknown_leases_end(now));
}

Nanoseconds Joining::unknown_leases_end(const ClockReading& now) const {
  if (!past_is_unknown()) return kLongAgo;
  return saturating_add(std::min(found_.read_at_ns, now.tai.latest), self_.unknown_leases_ns);
}

std::optional<SlotMap> map_for_join(const SlotMap& current, bool has_map, const NodeRecord& self,
                                    Nanoseconds leases_until_ns, const KnownPast& past) {
  SlotMap map = current;
  // A node that was alone gave its clients maps too, with its epochs as their versions.
  const std::uint64_t lone_version = has_map ? 0 : past.highest_epoch;
  map.version = std::max({current.version, past.map_version, lone_version}) + 1;
  NewEpochs epochs(current, past.highest_epoch);
  const std::uint32_t owned = has_map ? current.count_of(self.id) : kSlotCount;
  std::uint32_t dealt = 0;
  // After a restore, raise the version above any cached one, or the map is ignored.
  bool is_needed = past.restore_is_waited_out && current.version <= past.map_version;
  for (SlotEntry& slot : map.slots) {
    is_needed = is_needed || slot.leases_until_tai_ns < past.leases_until_ns;
    slot.leases_until_tai_ns = std::max(slot.leases_until_tai_ns, past.leases_until_ns);
    if (!has_map || slot.owner.node == self.id) {
      // Redistribute the slots: this incarnation may have a different number of lcores.
      slot.owner = {self.id, static_cast<std::uint16_t>(dealt++ * self.shards / owned)};
      slot.leases_until_tai_ns = std::max(slot.leases_until_tai_ns, leases_until_ns);
    } else if (slot.epoch > past.epoch_at_restore) {
      continue;  // otherwise its owner may not know that others had it in the lost state
    }
    slot.epoch = epochs.of(slot.owner);
    slot.handed_over = false;
    is_needed = true;
  }
  return is_needed ? std::optional(map) : std::nullopt;
}

}  // namespace driftlock::cluster
