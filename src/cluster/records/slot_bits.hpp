// A set of slots in a message: one bit each, slot 0 the lowest of the first byte.
#pragma once

#include "src/cluster/records/slot_map.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::cluster {

inline void store_slots(std::uint8_t* out, const SlotSet& slots) {
  const SlotSet low_word(UINT64_MAX);
  for (std::size_t at = 0; at < kSlotCount; at += 64)
    wire::store(out + at / 8, std::uint64_t{((slots >> at) & low_word).to_ullong()});
}

inline SlotSet load_slots(const std::uint8_t* in) {
  SlotSet slots;
  for (std::size_t at = 0; at < kSlotCount; at += 64)
    slots |= SlotSet(wire::load<std::uint64_t>(in + at / 8)) << at;
  return slots;
}

}  // namespace driftlock::cluster
