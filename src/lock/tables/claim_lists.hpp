// ClaimLists: for every session the numbers of its claims, as a stack in blocks of seven. A claim
// remembers its place; one that is removed is replaced by the last, so that a removal touches one
// block and not, as a linked list would, the records of two other locks somewhere in memory. Owned
// by one lcore; nothing is allocated after construction.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/base/assert.hpp"
#include "src/base/prefetch.hpp"
#include "src/lock/tables/key_index.hpp"

namespace driftlock {

// A session's stack.
struct ClaimList {
  std::uint32_t top = kNil;  // place of the last claim

  [[nodiscard]] bool empty() const { return top == kNil; }
};

class ClaimLists {
 public:
  // Only each session's last block can be partly filled.
  ClaimLists(std::uint32_t claims_max, std::uint32_t sessions_max,
             std::pmr::memory_resource* memory)
      : blocks_(claims_max / kPerBlock + std::min(claims_max, sessions_max) + 1, memory) {
    DRIFTLOCK_ASSERT(blocks_.size() < (std::size_t{1} << (32 - kPlaceBits)));
    for (std::uint32_t i = 0; i < blocks_.size(); ++i) blocks_[i].below = i + 1;
    blocks_.back().below = kNil;
  }

  // Returns the place of the claim.
  [[nodiscard]] std::uint32_t push(ClaimList& list, std::uint32_t claim) {
    if (list.empty() || (list.top & kPlaceMask) == kPerBlock - 1) {
      const std::uint32_t fresh = free_;
      DRIFTLOCK_ASSERT(fresh != kNil);
      free_ = blocks_[fresh].below;
      blocks_[fresh].below = list.empty() ? kNil : list.top >> kPlaceBits;
      list.top = fresh << kPlaceBits;
    } else {
      ++list.top;
    }
    at(list.top) = claim;
    return list.top;
  }

  // Returns the claim that was moved into `place`; kNil if the last claim was removed.
  [[nodiscard]] std::uint32_t remove(ClaimList& list, std::uint32_t place) {
    DRIFTLOCK_ASSERT(!list.empty());
    const std::uint32_t last_place = list.top;
    const std::uint32_t last = at(last_place);
    if ((last_place & kPlaceMask) != 0) {
      --list.top;
    } else {
      const std::uint32_t emptied = last_place >> kPlaceBits;
      const std::uint32_t below = blocks_[emptied].below;
      list.top = below == kNil ? kNil : (below << kPlaceBits) + kPerBlock - 1;
      blocks_[emptied].below = free_;
      free_ = emptied;
    }
    if (last_place == place) return kNil;
    at(place) = last;
    return last;
  }

  [[nodiscard]] std::uint32_t last(const ClaimList& list) const {
    return list.empty() ? kNil : blocks_[list.top >> kPlaceBits].claims[list.top & kPlaceMask];
  }
  // The claim below the one at `place`; kNil at the bottom.
  [[nodiscard]] std::uint32_t before(std::uint32_t place) const {
    const Block& block = blocks_[place >> kPlaceBits];
    const std::uint32_t at = place & kPlaceMask;
    if (at > 0) return block.claims[at - 1];
    return block.below == kNil ? kNil : blocks_[block.below].claims[kPerBlock - 1];
  }

  void prefetch_head(const ClaimList& list) const {
    if (!list.empty()) prefetch(list.top);
  }
  void prefetch(std::uint32_t place) const { driftlock::prefetch(&blocks_[place >> kPlaceBits]); }
  [[nodiscard]] static constexpr double bytes_per_claim() {
    return static_cast<double>(sizeof(Block)) / kPerBlock;
  }

 private:
  static constexpr std::uint32_t kPerBlock = 7;
  static constexpr int kPlaceBits = 3;
  static constexpr std::uint32_t kPlaceMask = (1U << kPlaceBits) - 1;

  struct alignas(32) Block {
    std::array<std::uint32_t, kPerBlock> claims{};
    std::uint32_t below = kNil;  // the next older block; of a free one: the next free
  };
  static_assert(sizeof(Block) == 32);

  [[nodiscard]] std::uint32_t& at(std::uint32_t place) {
    return blocks_[place >> kPlaceBits].claims[place & kPlaceMask];
  }

  std::pmr::vector<Block> blocks_;
  std::uint32_t free_ = 0;
};

}  // namespace driftlock
