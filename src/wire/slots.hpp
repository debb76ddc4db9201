// Slots: the unit of ownership in a cluster. A lock's slot is a public hash of its name, the same
// for every client and node: low 10 bits of XXH3-64, seed 0, over namespace id (little-endian) and
// key. (The lock table uses a different, secret hash.)
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "src/wire/lock_key.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {

inline constexpr std::uint32_t kSlotCount = 1024;

// The bytes hashed for a name; at most 66.
struct SlotInput {
  std::array<std::uint8_t, sizeof(std::uint16_t) + wire::kKeyBytesMax> bytes{};
  std::size_t size = 0;

  explicit SlotInput(const LockKey& name) : size(sizeof(std::uint16_t) + name.key.size()) {
    wire::store(bytes.data(), name.namespace_id);
    std::copy(name.key.begin(), name.key.end(), bytes.begin() + sizeof(std::uint16_t));
  }
};

[[nodiscard]] std::uint16_t slot_of(const LockKey& name);

// The low 32 bits of the same hash: by these, nodes tell each other which locks a session has.
using LockPrint = std::uint32_t;
[[nodiscard]] LockPrint print_of(const LockKey& name);
[[nodiscard]] constexpr std::uint16_t slot_of(LockPrint lock) {
  return static_cast<std::uint16_t>(lock & (kSlotCount - 1));
}

}  // namespace driftlock
