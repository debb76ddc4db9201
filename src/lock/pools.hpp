// Pools: which item a request gets. An item is an ordinary exclusive lock (src/wire/pools.hpp), so
// exclusion, tokens and failovers need nothing from here. Each request lists the items that it
// accepts. If all are taken, it waits in the pool's one queue. An item that becomes free goes to
// the first waiter that lists it, which then waits for that lock alone. Owned by one lcore.
//
// Invariant: no item is free while a waiter of the pool lists it, unless that list is unsettled.
#pragma once

#include <array>
#include <cstdint>
#include <memory_resource>
#include <optional>
#include <vector>

#include "src/lock/failover/authority.hpp"
#include "src/lock/ranks.hpp"

namespace driftlock {

class Pools {
 public:
  using ListId = std::uint16_t;
  static constexpr ListId kNoList = UINT16_MAX;

  struct FreeItem {
    // kBusy if all are taken. kNotReady or kMoving if that is not known yet.
    wire::Status status = wire::Status::kBusy;
    ItemAnswer item{};
    KeyText key{};
  };
  // A wait in the pool's queue has a list. A wait for one item has that item.
  struct Wish {
    ListId list = kNoList;
    ItemAnswer item{};
  };

  Pools(Ledger& ledger, Authority& authority, Ranks& ranks, std::pmr::memory_resource* memory);

  // Like ItemList::check(). Most requests repeat the latest list, which needs no check.
  [[nodiscard]] std::optional<ItemList> read_list(const LockKey& pool,
                                                  std::string_view bytes) const;
  // The lock of that name, or kNil. It is quickest for the pool of the latest list.
  [[nodiscard]] std::uint32_t find_pool(const LockKey& name) const;
  // Valid until the next call, or while it has waiters. kNoList if all lists have waiters.
  [[nodiscard]] ListId list_for(const LockKey& pool, const ItemList& items);
  // Whether the list may get a waiter. One namespace gets half of all lists.
  [[nodiscard]] bool may_wait(ListId list) const;
  [[nodiscard]] bool has_waiters(ListId list) const { return lists_[list].waiters != 0; }
  // The record of its queue. Only while it has waiters.
  [[nodiscard]] std::uint32_t pool_of(ListId list) const { return lists_[list].pool; }
  [[nodiscard]] FreeItem find_free(ListId list, const ClockReading& now);

  void begin_wait(std::uint32_t waiter, const Wish& wish);
  void end_wait(std::uint32_t waiter) {
    if (ledger_.pool_waiters != 0) leave_list(waiter);
  }
  [[nodiscard]] const Wish& wish_of(std::uint32_t waiter) const {
    return wishes_[waiter - ledger_.locks.locks_max()];
  }

  // Moves a waiter of the pool to this idle lock, if it is an item that the waiter lists.
  [[nodiscard]] bool offer(std::uint32_t lock, const ClockReading& now);
  // Gives out the free items of the pool's unsettled lists.
  void serve(std::uint32_t pool, const ClockReading& now);
  // Some item of the pool may be free, and cannot be given out yet.
  void unsettle(std::uint32_t pool);

  // Calls visit(lock) for each item that the waiter lists and that is in use.
  template <typename Visit>
  void visit_taken(std::uint32_t waiter, const Visit& visit) const {
    const ListId list = wish_of(waiter).list;
    for (std::uint16_t index = 0; index < lists_[list].size; ++index) {
      if (texts_[list].suffixes[index] == 0) continue;
      const std::uint32_t lock = find(list, key_at(list, index));
      if (lock != kNil) visit(lock);
    }
  }

 private:
  struct List {
    std::uint64_t digest = 0;
    std::uint32_t pool = kNil;  // the record of its queue, while it has waiters
    std::uint32_t waiters = 0;
    std::uint16_t namespace_id = 0;
    std::uint16_t size = 0;
    std::uint16_t next = 0;  // the item that is tried first
    bool is_unsettled = false;
  };
  struct ListText {
    KeyText pool;
    FixedText<kItemListBytesMax> items;
    std::array<std::uint16_t, wire::kItemsMax> suffixes{};  // 0: not computed yet
  };

  [[nodiscard]] ItemList items_of(ListId list) const { return ItemList(texts_[list].items.view()); }
  [[nodiscard]] bool is_latest(const LockKey& pool) const;
  [[nodiscard]] KeyText key_at(ListId list, std::uint16_t index) const;
  [[nodiscard]] std::uint32_t find(ListId list, const KeyText& key) const;
  std::uint16_t suffix_at(ListId list, std::uint16_t index);
  [[nodiscard]] std::uint32_t first_taker(std::uint32_t pool, const ItemKey& key, ItemAnswer& item);
  void leave_list(std::uint32_t waiter);

  Ledger& ledger_;
  Authority& authority_;
  Ranks& ranks_;
  std::pmr::vector<List> lists_;
  std::pmr::vector<ListText> texts_;
  std::pmr::vector<Wish> wishes_;  // by pooled claim
  ListId replaced_ = 0;
  ListId latest_ = kNoList;  // that a request has named
};

}  // namespace driftlock
