// SlotMap: who owns which slot, under which epoch. A plain value; the one in force is what the
// coordinator holds, changed by compare-and-swap and by nothing else.
//
// Invariants, kept by the writer of a new map (member.hpp): `version` rises with every map.
// A slot's epoch rises with every new owner or incarnation. No two owners ever share an epoch, even
// for different slots (NewEpochs), because clients identify locks by token. No former owner has
// promised a lease past leases_until.
#pragma once

#include <array>
#include <bitset>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "src/base/result.hpp"
#include "src/base/time.hpp"
#include "src/wire/slots.hpp"

namespace driftlock::cluster {

using NodeId = std::uint16_t;  // 1 to 65535; 0 = nobody

// An Engine with a UDP port of its own: a node with k lcores is k of them.
struct OwnerEndpoint {
  NodeId node = 0;
  std::uint16_t shard = 0;
  friend bool operator==(const OwnerEndpoint&, const OwnerEndpoint&) = default;
  friend bool operator<(const OwnerEndpoint& a, const OwnerEndpoint& b) {
    return a.node != b.node ? a.node < b.node : a.shard < b.shard;
  }
};

// Exclusive limit of the epochs that fit a token.
inline constexpr std::uint32_t kEpochEnd = 1U << 23;

struct SlotEntry {
  OwnerEndpoint owner;
  std::uint32_t epoch = 0;  // below 2^23
  // The latest end of any lease from a former owner. Holders may reclaim until `earliest` is past
  // it.
  Nanoseconds leases_until_tai_ns = kLongAgo;
  bool handed_over = false;  // the owner before gave its table: its holders are known

  // Nothing fresh is granted until `earliest` is past it.
  [[nodiscard]] Nanoseconds fresh_after_tai_ns() const {
    return handed_over ? kLongAgo : leases_until_tai_ns;
  }
  friend bool operator==(const SlotEntry&, const SlotEntry&) = default;
};

using SlotSet = std::bitset<kSlotCount>;

struct SlotMap {
  std::uint64_t version = 0;  // 0: there is none
  std::array<SlotEntry, kSlotCount> slots;
  // The coordinator may have kept locks, which a new owner must load. Once set, it stays set.
  bool has_kept = false;
  // With has_kept: their records may be encrypted. Once set, it stays set.
  bool is_sealed = false;
  // Where the tokens begin for an owner that gains a slot; 0: in the range of the slot's epoch. It
  // is stored beside the map (StoreKeys::map_written()).
  std::uint64_t first_token = 0;

  [[nodiscard]] std::uint32_t count_of(NodeId node) const;
  [[nodiscard]] std::uint32_t highest_epoch() const;
  friend bool operator==(const SlotMap&, const SlotMap&) = default;
};

// Allocates the epochs for one change of the map: one per new owner, above all existing ones.
class NewEpochs {
 public:
  explicit NewEpochs(const SlotMap& before, std::uint32_t above = 0);
  [[nodiscard]] std::uint32_t of(const OwnerEndpoint& owner);

 private:
  std::uint32_t last_ = 0;
  std::vector<std::pair<OwnerEndpoint, std::uint32_t>> given_;
};

// Whether `next` keeps the invariants above, as a successor of `before`.
[[nodiscard]] bool may_follow(const SlotMap& next, const SlotMap& before);

[[nodiscard]] std::string encode(const SlotMap& map);
[[nodiscard]] Result<SlotMap> decode_slot_map(std::string_view bytes);

}  // namespace driftlock::cluster
