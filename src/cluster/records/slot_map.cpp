#include "src/cluster/records/slot_map.hpp"

#include <algorithm>
#include <map>

#include "src/cluster/records/bytes.hpp"

namespace driftlock::cluster {
namespace {

constexpr std::uint32_t kMapMagic = 0x314D4C44;  // "DLM1"
// The same layout. Releases without kept locks cannot read it, so they cannot grant a kept lock.
constexpr std::uint32_t kMapWithKeptMagic = 0x324D4C44;  // "DLM2"
// Likewise for releases that would ignore an encrypted record.
constexpr std::uint32_t kSealedMapMagic = 0x334D4C44;  // "DLM3"

}  // namespace

std::uint32_t SlotMap::count_of(NodeId node) const {
  return static_cast<std::uint32_t>(
      std::count_if(slots.begin(), slots.end(),
                    [node](const SlotEntry& slot) { return slot.owner.node == node; }));
}

std::uint32_t SlotMap::highest_epoch() const {
  std::uint32_t highest = 0;
  for (const SlotEntry& slot : slots) highest = std::max(highest, slot.epoch);
  return highest;
}

NewEpochs::NewEpochs(const SlotMap& before, std::uint32_t above)
    : last_(std::max(above, before.highest_epoch())) {}

std::uint32_t NewEpochs::of(const OwnerEndpoint& owner) {
  for (const auto& [known, epoch] : given_) {
    if (known == owner) return epoch;
  }
  given_.emplace_back(owner, ++last_);
  return last_;
}

bool may_follow(const SlotMap& next, const SlotMap& before) {
  const std::uint32_t highest_epoch = before.highest_epoch();
  std::map<std::uint32_t, OwnerEndpoint> owners;  // by new epoch
  for (std::size_t i = 0; i < kSlotCount; ++i) {
    const SlotEntry& slot = next.slots[i];
    const SlotEntry& former = before.slots[i];
    if (slot.leases_until_tai_ns < former.leases_until_tai_ns) return false;
    if (slot.epoch == former.epoch && slot.owner == former.owner) continue;
    const OwnerEndpoint& first_owner = owners.try_emplace(slot.epoch, slot.owner).first->second;
    if (slot.epoch <= highest_epoch || first_owner != slot.owner) return false;
  }
  return next.version > before.version && (next.has_kept || !before.has_kept) &&
         (next.is_sealed || !before.is_sealed);
}

std::string encode(const SlotMap& map) {
  Writer writer;
  writer.put(map.is_sealed ? kSealedMapMagic : (map.has_kept ? kMapWithKeptMagic : kMapMagic));
  writer.put(map.version).put(kSlotCount);
  for (const SlotEntry& slot : map.slots) {
    writer.put(slot.owner.node).put(slot.owner.shard).put(slot.epoch);
    writer.put(slot.leases_until_tai_ns).put(static_cast<std::uint8_t>(slot.handed_over));
  }
  return writer.take();
}

Result<SlotMap> decode_slot_map(std::string_view bytes) {
  Reader reader(bytes);
  SlotMap map;
  const auto magic = reader.get<std::uint32_t>();
  map.is_sealed = magic == kSealedMapMagic;
  map.has_kept = magic == kMapWithKeptMagic || map.is_sealed;
  const bool known = magic == kMapMagic || map.has_kept;
  map.version = reader.get<std::uint64_t>();
  const bool sized = reader.get<std::uint32_t>() == kSlotCount;
  if (!known || !sized || map.version == 0) return Error{"this is no slot map of driftlock's"};
  for (SlotEntry& slot : map.slots) {
    slot.owner.node = reader.get<NodeId>();
    slot.owner.shard = reader.get<std::uint16_t>();
    slot.epoch = reader.get<std::uint32_t>();
    slot.leases_until_tai_ns = reader.get<Nanoseconds>();
    slot.handed_over = reader.get<std::uint8_t>() != 0;
  }
  if (!reader.complete()) return Error{"the slot map is damaged"};
  return map;
}

}  // namespace driftlock::cluster
