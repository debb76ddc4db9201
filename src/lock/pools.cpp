#include "src/lock/pools.hpp"

#include <algorithm>

namespace driftlock {
namespace {

constexpr std::uint32_t kSuffixesPerSearch = 8;  // a longer search goes on in a later turn
constexpr std::uint32_t kItemsPerTurn = 16;
constexpr std::uint32_t kSuspectsPassed = 8;

}  // namespace

Pools::Pools(Ledger& ledger, Authority& authority, Ranks& ranks, std::pmr::memory_resource* memory)
    : ledger_(ledger),
      authority_(authority),
      ranks_(ranks),
      lists_(ledger.options.item_lists_max, memory),
      texts_(ledger.options.item_lists_max, memory),
      wishes_(ledger.locks.claims_max(), memory) {}

bool Pools::is_latest(const LockKey& pool) const {
  return latest_ != kNoList && lists_[latest_].namespace_id == pool.namespace_id &&
         texts_[latest_].pool.view() == as_text(pool.key);
}

std::optional<ItemList> Pools::read_list(const LockKey& pool, std::string_view bytes) const {
  if (is_latest(pool)) {
    const ItemList latest = items_of(latest_);
    if (latest.is_all_of(bytes)) return latest;
  }
  return ItemList::check(bytes, pool.key.size());
}

std::uint32_t Pools::find_pool(const LockKey& name) const {
  if (is_latest(name) && has_waiters(latest_)) return lists_[latest_].pool;
  return ledger_.locks.find(ledger_.locks.hash(name), name);
}

Pools::ListId Pools::list_for(const LockKey& pool, const ItemList& items) {
  if (latest_ != kNoList && items.bytes().data() == items_of(latest_).bytes().data())
    return latest_;
  const std::span bytes(reinterpret_cast<const std::uint8_t*>(items.bytes().data()),
                        items.bytes().size());
  const std::uint64_t digest = ledger_.locks.hash({pool.namespace_id, bytes});
  for (ListId id = 0; id < static_cast<ListId>(lists_.size()); ++id) {
    if (lists_[id].digest == digest && lists_[id].namespace_id == pool.namespace_id &&
        texts_[id].pool.view() == as_text(pool.key) && texts_[id].items.view() == items.bytes())
      return latest_ = id;
  }
  for (std::size_t left = lists_.size(); left > 0; --left) {
    const ListId id = replaced_ = static_cast<ListId>((replaced_ + 1U) % lists_.size());
    if (has_waiters(id)) continue;
    lists_[id] = {.digest = digest,
                  .namespace_id = pool.namespace_id,
                  .size = static_cast<std::uint16_t>(items.size())};
    texts_[id].pool.assign(as_text(pool.key));
    texts_[id].items.assign(items.bytes());
    std::fill_n(texts_[id].suffixes.begin(), items.size(), 0);
    return latest_ = id;
  }
  return kNoList;
}

bool Pools::may_wait(ListId list) const {
  const auto is_of_namespace = [&](const List& each) {
    return each.waiters != 0 && each.namespace_id == lists_[list].namespace_id;
  };
  return has_waiters(list) ||
         2 * std::ranges::count_if(lists_, is_of_namespace) < std::ssize(lists_);
}

KeyText Pools::key_at(ListId list, std::uint16_t index) const {
  const KeyText item = items_of(list).at(index);
  return ItemKey{texts_[list].pool.view(), item.view(), texts_[list].suffixes[index]}.text();
}

std::uint32_t Pools::find(ListId list, const KeyText& key) const {
  const LockKey name{lists_[list].namespace_id, key.bytes()};
  return ledger_.locks.find(ledger_.locks.hash(name), name);
}

std::uint16_t Pools::suffix_at(ListId list, std::uint16_t index) {
  std::uint16_t& suffix = texts_[list].suffixes[index];
  if (suffix == 0) {
    suffix = suffix_of_item({lists_[list].namespace_id, texts_[list].pool.bytes()},
                            items_of(list).at(index).view());
  }
  return suffix;
}

Pools::FreeItem Pools::find_free(ListId id, const ClockReading& now) {
  List& list = lists_[id];
  FreeItem found;
  std::uint32_t suffixes_left = kSuffixesPerSearch;
  for (std::uint16_t left = list.size; left > 0; --left) {
    const std::uint16_t index = list.next;
    if (texts_[id].suffixes[index] == 0 && suffixes_left-- == 0) return {wire::Status::kMoving};
    list.next = static_cast<std::uint16_t>((index + 1) % list.size);
    const ItemAnswer item{index, suffix_at(id, index)};
    const KeyText key = key_at(id, index);
    if (find(id, key) != kNil) continue;
    found.status = authority_.ownership.may_grant(now, {list.namespace_id, key.bytes()});
    if (found.status == wire::Status::kOk) return {found.status, item, key};
    if (found.status != wire::Status::kNotReady) break;  // that holds for all items
  }
  return found;
}

void Pools::begin_wait(std::uint32_t waiter, const Wish& wish) {
  wishes_[waiter - ledger_.locks.locks_max()] = wish;
  // If others passed it at its item, it would wait there although other items become free.
  if (wish.list == kNoList) return ranks_.enter(waiter, Ranks::kNotPassed, false);
  lists_[wish.list].pool = ledger_.locks.lock_of(waiter);
  ++lists_[wish.list].waiters;
  ++ledger_.pool_waiters;
}

void Pools::leave_list(std::uint32_t waiter) {
  const ListId list = std::exchange(wishes_[waiter - ledger_.locks.locks_max()].list, kNoList);
  if (list == kNoList) return;
  --ledger_.pool_waiters;
  if (--lists_[list].waiters == 0) lists_[list].pool = kNil;
}

// A suspect waiter gets the item only if no other is near.
std::uint32_t Pools::first_taker(std::uint32_t pool, const ItemKey& key, ItemAnswer& item) {
  const LockTable& locks = ledger_.locks;
  std::uint32_t taker = kNil;
  std::uint32_t passed = 0;
  ListId lacking = kNoList;
  for (std::uint32_t i = locks.first_waiter(pool); i != kNil && passed <= kSuspectsPassed;
       i = locks.next_waiter(i)) {
    const ListId list = wish_of(i).list;
    const auto index = list == lacking ? std::nullopt : items_of(list).index_of(key.item);
    if (!index) {
      lacking = list;
      continue;
    }
    // Any other suffix would be a second lock for this item.
    if (suffix_at(list, *index) != key.suffix) return kNil;
    const bool is_healthy = !ledger_.is_unhealthy(locks.claim(i).session);
    if (is_healthy || passed++ == 0) {
      taker = i;
      item = {*index, key.suffix};
    }
    if (is_healthy) break;
  }
  return taker;
}

bool Pools::offer(std::uint32_t lock, const ClockReading& now) {
  LockTable& locks = ledger_.locks;
  std::array<std::uint8_t, wire::kKeyBytesMax> bytes;
  const LockKey name{locks.namespace_of(lock), {bytes.data(), locks.copy_key(lock, bytes)}};
  const std::optional<ItemKey> parts = ItemKey::parse(as_text(name.key));
  if (!parts) return false;
  const LockKey pool_name{name.namespace_id, name.key.first(parts->pool.size())};
  const std::uint32_t pool = find_pool(pool_name);
  if (pool == kNil || !ledger_.is_pool(pool) || !locks.has_waiters(pool)) return false;
  if (locks.lock(lock).permits_max != kRwPermits ||
      authority_.ownership.may_grant(now, lock) != wire::Status::kOk) {
    unsettle(pool);
    return false;
  }
  ItemAnswer item{};
  const std::uint32_t taker = first_taker(pool, *parts, item);
  if (taker == kNil) return false;
  ranks_.note_turn(taker);
  leave_list(taker);
  begin_wait(taker, {.item = item});
  locks.move_to_lock(taker, lock);
  // The grant waits until the roster lists this lock.
  static_cast<void>(authority_.leases.covers(locks.claim(taker).session, locks.hash(name), name));
  ledger_.vacancies.add(lock);
  ledger_.forget_if_idle(pool);
  return true;
}

void Pools::unsettle(std::uint32_t pool) {
  for (List& list : lists_) list.is_unsettled = list.is_unsettled || list.pool == pool;
  ledger_.vacancies.put_off(pool);
}

void Pools::serve(std::uint32_t pool, const ClockReading& now) {
  std::uint32_t items_left = kItemsPerTurn;
  for (ListId id = 0; id < static_cast<ListId>(lists_.size()); ++id) {
    for (List& list = lists_[id]; list.pool == pool && list.is_unsettled;) {
      FreeItem found = items_left == 0 ? FreeItem{wire::Status::kMoving} : find_free(id, now);
      list.is_unsettled = found.status != wire::Status::kBusy;
      if (!list.is_unsettled) break;
      const LockKey name{list.namespace_id, found.key.bytes()};
      const std::uint32_t lock =
          found.status != wire::Status::kOk
              ? kNil
              : ledger_.find_or_create(ledger_.locks.hash(name), name, kRwPermits, found.status);
      if (lock == kNil) {
        ledger_.vacancies.put_off(pool);
        break;
      }
      --items_left;
      if (!offer(lock, now)) ledger_.forget(lock);
    }
  }
}

}  // namespace driftlock
