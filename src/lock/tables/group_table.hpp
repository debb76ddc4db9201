// GroupTable: for every group acquire that waits, or whose answer is remembered, its locks in the
// order of the request. Owned by one lcore; sized at construction.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <memory_resource>
#include <span>
#include <vector>

#include "src/lock/tables/key_index.hpp"
#include "src/lock/tables/session_table.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {

struct LockGroup {
  std::uint32_t session = kNil;
  std::uint32_t next_free = kNil;
  std::uint8_t slot = 0;
  std::uint8_t count = 0;
  std::uint8_t pending = 0;  // members that still wait
  std::array<std::uint32_t, wire::kGroupKeysMax> claims{};
  std::array<wire::Grant, wire::kGroupKeysMax> grants{};
  std::array<std::uint64_t, wire::kGroupKeysMax> reissued{};  // tokens since an upgrade; 0: none
  std::array<std::uint64_t, wire::kGroupKeysMax> moved{};     // tokens that went to another owner

  [[nodiscard]] bool is_divided() const { return moved != decltype(moved){}; }
  // The token under which the session holds that member now.
  [[nodiscard]] std::uint64_t token_of(std::size_t member) const {
    return reissued[member] != 0 ? reissued[member] : std::uint64_t{grants[member].token};
  }
  [[nodiscard]] std::span<const std::uint32_t> members() const { return {claims.data(), count}; }
};

class GroupTable {
 public:
  GroupTable(std::uint32_t groups_max, std::pmr::memory_resource* memory)
      : groups_(groups_max, memory) {
    for (std::uint32_t i = groups_max; i-- > 0;) release(i);
  }

  // kNil if the table is full.
  [[nodiscard]] std::uint32_t allocate(std::uint32_t session, std::uint8_t slot) {
    const std::uint32_t index = free_;
    if (index == kNil) return kNil;
    free_ = groups_[index].next_free;
    groups_[index] = LockGroup{};
    groups_[index].session = session;
    groups_[index].slot = slot;
    return index;
  }
  void release(std::uint32_t index) {
    groups_[index].session = kNil;
    groups_[index].next_free = free_;
    free_ = index;
  }
  // Forgets the group that the slot remembers, if it does.
  void release(RequestSlot& slot) {
    if (slot.op != wire::Op::kAcquireGroup || slot.group == kNil) return;
    release(slot.group);
    slot.group = kNil;
  }

  [[nodiscard]] LockGroup& at(std::uint32_t index) { return groups_[index]; }
  [[nodiscard]] const LockGroup& at(std::uint32_t index) const { return groups_[index]; }
  // Records a hold's new token, because the group's grant may still be cancelled.
  void note_reissued(std::uint32_t index, std::uint64_t before, std::uint64_t now) {
    LockGroup& group = groups_[index];
    for (std::size_t member = 0; member < group.count; ++member) {
      if (group.token_of(member) == before) group.reissued[member] = now;
    }
  }

 private:
  std::pmr::vector<LockGroup> groups_;
  std::uint32_t free_ = kNil;
};

}  // namespace driftlock
