#include "src/cluster/member/store_view.hpp"

#include <algorithm>
#include <charconv>

#include "src/base/mark.hpp"
#include "src/cluster/deadlines.hpp"

namespace driftlock::cluster {
namespace {

const KeyValue* find(const CoordinatorAnswer& answer, const std::string& key) {
  const auto found = std::find_if(answer.read.begin(), answer.read.end(),
                                  [&key](const KeyValue& pair) { return pair.key == key; });
  return found == answer.read.end() ? nullptr : &*found;
}

bool reads(const CoordinatorAnswer& answer, const std::string& name) {
  return std::find(answer.read_names.begin(), answer.read_names.end(), name) !=
         answer.read_names.end();
}

std::string place_of(const NodeRecord& record) {
  return record.name + " at " + address_text(record.client_endpoint());
}

bool same_machine(const NodeRecord& a, const NodeRecord& b) {
  return a.incarnation == b.incarnation && a.name == b.name &&
         a.client_endpoint() == b.client_endpoint();
}

// A slot's epoch rises with every change of the map that concerns it.
bool contradicts(const SlotMap& newer, const SlotMap& older) {
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    if (newer.slots[i].epoch < older.slots[i].epoch) return true;
  }
  return newer.version < older.version;
}

// See StoreKeys::map_written(). A field is 0 if the map's writer has not stated it.
struct MapWritten {
  Nanoseconds time_ns = 0;
  std::uint64_t first_token = 0;
};

MapWritten read_written(const KeyValue& map, const KeyValue* written) {
  MapWritten found;
  if (written == nullptr || written->mod_revision != map.mod_revision) return found;
  const char* const end = written->value.data() + written->value.size();
  const char* const blank = std::from_chars(written->value.data(), end, found.time_ns).ptr;
  if (blank != end) std::from_chars(blank + 1, end, found.first_token);
  return found;
}

// A record that is read again counts from its first arrival. Its deadlines never fall, but they
// rise if this node's clock was ahead from its start and has been corrected.
void take_record(const NodeRecord& written, std::int64_t revision, const SteadyTime& time,
                 PeerState& peer) {
  const bool is_new = revision != peer.mod_revision || written.renewal() != peer.record.renewal();
  if (is_new) peer.read_at_ns = time.arrival();
  NodeRecord record = as_read(written, peer.read_at_ns, time);
  if (is_new || record.shift_ns >= peer.record.shift_ns) peer.record = std::move(record);
  peer.mod_revision = revision;
}

}  // namespace

void StoreView::absorb_map(const CoordinatorAnswer& answer, Nanoseconds horizon_ns) {
  revisions_.newest = std::max(revisions_.newest, answer.revision);
  compare_clocks(answer);
  if (const KeyValue* map = find(answer, keys_.map())) {
    read_map(*map, find(answer, keys_.map_written()), horizon_ns);
  } else if (reads(answer, keys_.map()) && revisions_.map == 0) {
    if (std::exchange(map_, {}).version != 0) ++map_changes_;
  }
}

// A record that appears after the first read was written just now. The first record of a peer comes
// together with a map that this peer has dated.
void StoreView::compare_clocks(const CoordinatorAnswer& answer) {
  for (const KeyValue& pair : answer.read) {
    if (!pair.key.starts_with(keys_.nodes()) || pair.mod_revision <= revisions_.nodes) continue;
    const Result<NodeRecord> record = decode_node_record(pair.value);
    if (!record.ok() || record->start == self_.start || record->written_ns == 0) continue;
    context_.time.note_spread(record->id, record->spread_ns);
    if (revisions_.nodes != 0)
      context_.time.compare_with({record->id, record->start, record->written_ns});
  }
}

// A starting node reads the coordinator before it has heard a peer's clock.
void StoreView::date_anew() {
  if (const Nanoseconds later_ns = context_.time.date_anew(map_dating_); later_ns != 0) {
    map_ = later_by(map_, later_ns);
    ++map_changes_;
  }
  joining_.date_anew(context_.time);
}

void StoreView::absorb_records(const CoordinatorAnswer& answer) {
  absorb_nodes(answer);
  for (const KeyValue& pair : answer.read) {
    if (!pair.key.starts_with(keys_.announcements())) continue;
    const Result<Announcement> announcement = decode_announcement(pair.value);
    if (announcement.ok()) joining_.found_announcement(announcement.value(), pair.mod_revision);
  }
}

void StoreView::note_written(std::int64_t revision, bool has_joined) {
  revisions_.self = std::max(revisions_.self, revision);
  if (has_joined) revisions_.identity = revision;
}

void StoreView::forget_revisions() {
  DRIFTLOCK_ASSERT(context_.phase == MemberPhase::kPutBack);
  for (auto& [id, peer] : peers_) {
    peer.mod_revision = 0;
    peer.seen_to_renew = false;  // a restored record may have a key that the peer has replaced
  }
  revisions_ = {};
  joining_.forget();
}

std::int64_t StoreView::revision_of(const std::string& key) const {
  if (key == keys_.map()) return revisions_.map;
  if (key == keys_.node(self_.id)) return revisions_.self;
  if (key == keys_.identity(self_.id)) return revisions_.identity;
  const auto peer =
      std::ranges::find_if(peers_, [&](const auto& each) { return key == keys_.node(each.first); });
  return peer == peers_.end() ? 0 : peer->second.mod_revision;
}

void StoreView::read_map(const KeyValue& pair, const KeyValue* written, Nanoseconds horizon_ns) {
  if (pair.mod_revision < revisions_.map) return;
  Result<SlotMap> map = decode_slot_map(pair.value);
  if (!map.ok()) return context_.notes.add(keys_.map() + ": " + map.error().message, true);
  if (pair.mod_revision ==
      revisions_.map) {  // the same, or one that an emptied coordinator counted so
    if (map->version != map_.version || contradicts(*map, map_)) context_.was_put_back();
    return;
  }
  if (revisions_.map != 0 && contradicts(*map, map_)) return context_.was_put_back();
  // A slot counts as handed over only if its holders have arrived in this incarnation, whatever the
  // map says.
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    SlotEntry& slot = map->slots[i];
    const SlotEntry& before = map_.slots[i];
    if (slot.owner.node != self_.id || !slot.handed_over) continue;
    const bool same = before.owner == slot.owner && before.epoch == slot.epoch;
    slot.handed_over = same ? before.handed_over : known_holders_[i];
    known_holders_.reset(i);
  }
  const MapWritten stated = read_written(pair, written);
  map->first_token = stated.first_token;
  const Dating dating = context_.time.date(stated.time_ns);
  take_map(later_by(*map, dating.shift_ns), pair.mod_revision, horizon_ns);
  map_dating_ = dating;
}

void StoreView::take_map(const SlotMap& map, std::int64_t revision, Nanoseconds horizon_ns) {
  DRIFTLOCK_ASSERT(revision > revisions_.map);
  DRIFTLOCK_MARK("another-map-but-no-newer-version", map.version <= map_.version && map != map_);
  // A new epoch empties a slot, but this node's leases run on. The map may not know of them, even
  // if this node wrote it: its request may have been applied late.
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    SlotEntry& slot = map_.slots[i];
    const SlotEntry before = std::exchange(slot, map.slots[i]);
    if (slot.owner.node != self_.id || before.owner.node != self_.id) continue;
    const bool renamed = before.epoch != slot.epoch;
    DRIFTLOCK_MARK("new-epoch-over-promised-leases",
                   renamed && horizon_ns > slot.leases_until_tai_ns);
    slot.leases_until_tai_ns = std::max(
        {slot.leases_until_tai_ns, before.leases_until_tai_ns, renamed ? horizon_ns : kLongAgo});
  }
  map_dating_ = {};
  map_.version = map.version;
  map_.has_kept = map.has_kept;
  map_.is_sealed = map.is_sealed;
  map_.first_token = map.first_token;
  context_.tokens.follow(map_, {context_.time.arrival()});
  ++map_changes_;
  revisions_.map = revision;
  past_.highest_epoch = std::max(past_.highest_epoch, map_.highest_epoch());
  // The service runs, so its clients follow these versions. A jump at a take-over would look like
  // a missed map to the standbys, and void their rosters.
  if (context_.phase == MemberPhase::kMember) past_.least_version = 0;
  // It counts on from all that was known. Until this node has joined, one of the same version may
  // be another map than its clients know by that.
  if (map_.version >= past_.map_version + (context_.phase == MemberPhase::kMember ? 0 : 1))
    past_.restore_is_waited_out = false;
}

void StoreView::absorb_nodes(const CoordinatorAnswer& answer) {
  const bool all = reads(answer, keys_.nodes());
  if (all && answer.revision < revisions_.nodes) return;
  if (all) revisions_.nodes = answer.revision;
  absorb_identity(answer);
  if (context_.phase == MemberPhase::kPutBack) return;
  std::vector<NodeId> seen;
  for (const KeyValue& pair : answer.read) {
    if (pair.key.rfind(keys_.nodes(), 0) != 0) continue;
    const Result<NodeRecord> record = decode_node_record(pair.value);
    if (!record.ok() || keys_.node(record.value().id) != pair.key) {
      context_.notes.add(
          pair.key + ": " + (record.ok() ? "another node's record" : record.error().message), true);
      continue;
    }
    seen.push_back(record.value().id);
    if (record.value().id == self_.id) {
      absorb_self(record.value(), pair.mod_revision);
      continue;
    }
    PeerState& peer = peers_[record.value().id];
    if (pair.mod_revision < peer.mod_revision) continue;
    if (peer.record.incarnation != record.value().incarnation) {
      peer.promised_end_ns = peer.promised_horizon_ns = kLongAgo;
    }
    if (peer.mod_revision != 0 && pair.mod_revision > peer.mod_revision) peer.seen_to_renew = true;
    take_record(record.value(), pair.mod_revision, context_.time, peer);
  }
  if (!all) return;
  if (std::find(seen.begin(), seen.end(), self_.id) == seen.end()) {
    // The record is gone: this incarnation has left, or a late request of the previous one was
    // applied. Its leases still count, but the next write must not expect a record.
    if (context_.phase == MemberPhase::kLeaving) context_.phase = MemberPhase::kLeft;
    revisions_.self = 0;
  }
  joining_.found_all(context_.now());
  for (auto it = peers_.begin(); it != peers_.end();) {
    const bool there = std::find(seen.begin(), seen.end(), it->first) != seen.end();
    // An owner whose record is gone still owns, until somebody takes over.
    if (!there) it->second.mod_revision = 0;
    const bool stays = there || map_.count_of(it->first) != 0;
    if (!stays) context_.time.forget(it->first);
    it = stays ? std::next(it) : peers_.erase(it);
  }
}

void StoreView::absorb_self(const NodeRecord& written, std::int64_t revision) {
  const NodeRecord record = as_read(written, context_.time.arrival(), context_.time);
  const bool newer = revision > revisions_.self;
  if (revision >= revisions_.self) recorded_state_ = record.state;
  revisions_.self = std::max(revisions_.self, revision);
  if (!newer) return;
  if (context_.phase == MemberPhase::kReading || context_.phase == MemberPhase::kJoining) {
    if (!joining_.found_record(record, context_.time.date(written.written_ns)))
      context_.end_service(record, place_of(record) + " is running, and renews its record");
  } else if (context_.phase == MemberPhase::kMember && !same_machine(record, self_)) {
    context_.end_service(record, place_of(record) + " has taken its place");
  }
}

void StoreView::absorb_identity(const CoordinatorAnswer& answer) {
  const std::string key = keys_.identity(self_.id);
  const KeyValue* pair = find(answer, key);
  if (pair == nullptr) {
    if (!reads(answer, key)) return;
    revisions_.identity = 0;
    joining_.found_no_identity();
    // Nobody removes it but with all the rest.
    if (context_.phase == MemberPhase::kMember || context_.phase == MemberPhase::kLeaving)
      context_.was_put_back();
    return;
  }
  if (pair->mod_revision <= revisions_.identity) return;
  const Result<Identity> identity = decode_identity(pair->value);
  if (!identity.ok()) context_.notes.add(key + ": " + identity.error().message, true);
  revisions_.identity = pair->mod_revision;
  const Identity found = identity.ok() ? identity.value() : Identity{};
  joining_.found_identity(found);
  if (context_.phase == MemberPhase::kReading || context_.phase == MemberPhase::kJoining) return;
  if (found == context_.identity) return;
  const KeyValue* node = find(answer, keys_.node(self_.id));
  const Result<NodeRecord> record = decode_node_record(node == nullptr ? "" : node->value);
  context_.end_service(record.ok() ? record.value() : NodeRecord{},
                       (record.ok() ? place_of(record.value()) : std::string("another machine")) +
                           " has taken its place");
}

}  // namespace driftlock::cluster
