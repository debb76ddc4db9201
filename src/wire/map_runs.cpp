#include "src/wire/map_runs.hpp"

#include <algorithm>

#include "src/wire/slots.hpp"

namespace driftlock::wire {
namespace {

constexpr std::size_t kHeadBytes = 4;
constexpr std::size_t kSlotCountAt = 2;  // 0 there: runs follow the owners
constexpr std::size_t kEpochsAt = std::size_t{kSlotCount} * sizeof(std::uint16_t);
constexpr std::size_t kTableBytes = kEpochsAt + std::size_t{kSlotCount} * sizeof(std::uint32_t);

struct [[gnu::packed]] SlotRun {
  std::uint16_t slots = 0;
  std::uint16_t owner = 0;
  std::uint32_t epoch = 0;
};

std::size_t table_offset(std::span<const std::uint8_t> map) {
  return kHeadBytes + load<std::uint16_t>(map.data()) * sizeof(std::uint64_t);
}

SlotRun slot_at(const std::uint8_t* table, std::size_t slot) {
  return {1, load<std::uint16_t>(table + slot * sizeof(std::uint16_t)),
          load<std::uint32_t>(table + kEpochsAt + slot * sizeof(std::uint32_t))};
}

}  // namespace

std::size_t pack_map(std::span<const std::uint8_t> map, std::span<std::uint8_t> out) {
  if (map.size() < kHeadBytes || map.size() < table_offset(map) + kTableBytes) return 0;
  std::size_t used = table_offset(map);
  const std::uint8_t* table = map.data() + used;
  const std::span<const std::uint8_t> tail = map.subspan(used + kTableBytes);
  if (out.size() < used) return 0;
  std::copy_n(map.begin(), used, out.begin());
  store(out.data() + kSlotCountAt, std::uint16_t{0});
  for (std::size_t slot = 0; slot < kSlotCount; used += sizeof(SlotRun)) {
    SlotRun run = slot_at(table, slot);
    while (++slot < kSlotCount) {
      const SlotRun next = slot_at(table, slot);
      if (next.owner != run.owner || next.epoch != run.epoch) break;
      ++run.slots;
    }
    if (out.size() < used + sizeof(SlotRun) + tail.size()) return 0;
    store(out.data() + used, run);
  }
  std::ranges::copy(tail, out.subspan(used).begin());
  return used + tail.size();
}

bool unpack_map(std::vector<std::uint8_t>& map) {
  if (map.size() < kHeadBytes || map.size() < table_offset(map)) return false;
  if (load<std::uint16_t>(map.data() + kSlotCountAt) != 0) return true;
  std::size_t at = table_offset(map);
  std::vector<std::uint8_t> plain(at + kTableBytes);
  std::copy_n(map.begin(), at, plain.begin());
  store(plain.data() + kSlotCountAt, static_cast<std::uint16_t>(kSlotCount));
  std::uint8_t* table = plain.data() + at;
  for (std::size_t slot = 0; slot < kSlotCount; at += sizeof(SlotRun)) {
    if (map.size() < at + sizeof(SlotRun)) return false;
    const auto run = load<SlotRun>(map.data() + at);
    if (run.slots > kSlotCount - slot) return false;
    for (const std::size_t end = slot + run.slots; slot < end; ++slot) {
      store(table + slot * sizeof(std::uint16_t), std::uint16_t{run.owner});
      store(table + kEpochsAt + slot * sizeof(std::uint32_t), std::uint32_t{run.epoch});
    }
  }
  plain.insert(plain.end(), map.begin() + static_cast<std::ptrdiff_t>(at), map.end());
  map = std::move(plain);
  return true;
}

}  // namespace driftlock::wire
