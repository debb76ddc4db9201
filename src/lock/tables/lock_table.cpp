#include "src/lock/tables/lock_table.hpp"

#define XXH_INLINE_ALL  // short keys: the call would cost more than the hash
#include <xxhash.h>

namespace driftlock {
LockTable::LockTable(const Limits& limits, std::uint32_t sessions_max,
                     std::pmr::memory_resource* memory)
    : locks_max_(limits.locks_max),
      locks_(limits.locks_max, memory),
      claims_(limits.claims_max, memory),
      crowds_(limits.claims_max, memory),
      pooled_holders_(limits.claims_max, memory),
      lists_(limits.locks_max + limits.claims_max, sessions_max, memory),
      keys_(limits.long_keys_max, memory),
      index_(limits.locks_max, memory),
      hash_seed_(limits.hash_seed),
      reserve_(limits.claims_max) {
  DRIFTLOCK_ASSERT(limits.locks_max > 0 && limits.claims_max > 0);
  DRIFTLOCK_ASSERT(std::uint64_t{limits.locks_max} + limits.claims_max < kNil);
  for (std::uint32_t i = limits.locks_max; i-- > 0;) {
    locks_[i].crowd = free_lock_;
    free_lock_ = i;
  }
  for (std::uint32_t i = limits.claims_max; i-- > 0;) {
    claims_[i].lock_next = free_claim_;
    free_claim_ = limits.locks_max + i;
    crowds_[i].next_free = free_crowd_;
    free_crowd_ = i;
  }
}

[[gnu::flatten]] std::uint64_t LockTable::hash_under(std::uint64_t hash_seed, const LockKey& name) {
  // The namespace enters by the seed, times an odd constant so that it does not only touch low
  // bits.
  const std::uint64_t seed = hash_seed ^ (name.namespace_id * 0x9E3779B97F4A7C15ULL);
  return XXH3_64bits_withSeed(name.key.data(), name.key.size(), seed);
}

std::uint64_t LockTable::hash_of(std::uint32_t lock) const {
  std::array<std::uint8_t, wire::kKeyBytesMax> key;
  const std::size_t length = copy_key(lock, key);
  return hash({namespace_of(lock), {key.data(), length}});
}

[[gnu::flatten]] std::uint32_t LockTable::find(std::uint64_t hash, const LockKey& name) const {
  return index_.find(hash,
                     [&](std::uint32_t index) { return keys_.equals(locks_[index].name, name); });
}

[[gnu::flatten]] std::uint32_t LockTable::create(std::uint64_t hash, const LockKey& name,
                                                 std::uint16_t permits_max) {
  if (free_lock_ == kNil) return kNil;
  const std::uint32_t index = free_lock_;
  LockRecord& lock = locks_[index];
  if (!keys_.put(lock.name, name)) return kNil;
  if (!index_.insert(hash, index)) {
    keys_.erase(lock.name);
    return kNil;
  }
  free_lock_ = lock.crowd;
  prefetch_claim(free_lock_);  // for the next new lock
  DRIFTLOCK_ASSERT(lock.first.vacant() && lock.permits_used == 0);
  lock.crowd = kNil;
  lock.permits_max = permits_max;
  ++locks_in_use_;
  locks_end_ = std::max(locks_end_, index + 1);
  return index;
}

void LockTable::erase(std::uint32_t index, std::uint64_t hash) {
  LockRecord& lock = locks_[index];
  DRIFTLOCK_ASSERT(idle(index) && lock.first.vacant());
  index_.erase(hash, index);
  keys_.erase(lock.name);
  lock.crowd = free_lock_;
  free_lock_ = index;
  --locks_in_use_;
}

void LockTable::change_permits(std::uint32_t index, std::uint16_t permits) {
  Claim& holder = claim(index);
  LockRecord& lock = locks_[lock_of(index)];
  const int used = lock.permits_used - holder.permits + permits;
  DRIFTLOCK_ASSERT(permits > 0 && used <= lock.permits_max);
  lock.permits_used = static_cast<std::uint16_t>(used);
  holder.permits = permits;
}

// The claim's lock has a crowd from now on.
std::uint32_t LockTable::allocate_claim(std::uint32_t lock) {
  if (free_claim_ == kNil) return kNil;
  const std::uint32_t index = free_claim_;
  PooledClaim& fresh = pooled(index);
  free_claim_ = fresh.lock_next;
  fresh.clear();
  fresh.lock = lock;
  fresh.lock_next = kNil;
  fresh.lock_previous = kNil;
  ++claims_in_use_;
  return index;
}

void LockTable::count_claims(std::uint32_t lock, int change) {
  Crowd& crowd = crowd_at(lock);
  crowd.claims += static_cast<std::uint32_t>(change);
  if (!reserve_.empty()) reserve_.changed(hash_of(lock), crowd.claims);
}

Crowd& LockTable::crowd_at(std::uint32_t lock) {
  std::uint32_t& crowd = locks_[lock].crowd;
  if (crowd == kNil) {
    DRIFTLOCK_ASSERT(free_crowd_ != kNil);
    crowd = free_crowd_;
    free_crowd_ = crowds_[crowd].next_free;
    crowds_[crowd] = Crowd{};
  }
  return crowds_[crowd];
}

void LockTable::forget_empty_crowd(std::uint32_t lock) {
  const std::uint32_t index = locks_[lock].crowd;
  Crowd& crowd = crowds_[index];
  if (crowd.others_head != kNil || crowd.waiters_head != kNil) return;
  locks_[lock].crowd = kNil;
  crowd.next_free = free_crowd_;
  free_crowd_ = index;
}

void LockTable::link_session(std::uint32_t index, ClaimList& of_session) {
  claim(index).place = lists_.push(of_session, index);
}

void LockTable::unlink_session(std::uint32_t index, ClaimList& of_session) {
  const std::uint32_t place = claim(index).place;
  const std::uint32_t moved = lists_.remove(of_session, place);
  if (moved != kNil) claim(moved).place = place;
  prefetch_claim(lists_.last(of_session));  // who gives back one lock often gives back more
}

[[gnu::flatten]] std::uint32_t LockTable::add_holder(std::uint32_t lock_index,
                                                     std::uint32_t session, ClaimList& of_session,
                                                     std::uint16_t permits, std::uint64_t token) {
  LockRecord& lock = locks_[lock_index];
  DRIFTLOCK_ASSERT(token != 0 && (token & Claim::kWaiterBit) == 0 && permits > 0 &&
                   (lock.permits_used + permits <= lock.permits_max || lock.name.is_resized));
  std::uint32_t index = lock_index;
  if (!lock.first.vacant()) {
    index = allocate_claim(lock_index);
    if (index == kNil) return kNil;
    link_holder(index);
    pooled_holders_.insert(token, index - locks_max_);
    count_claims(lock_index, +1);
  }
  Claim& holder = claim(index);
  holder.session = session;
  holder.token = token;
  holder.permits = permits;
  holder.depth = 1;
  lock.permits_used = static_cast<std::uint16_t>(lock.permits_used + permits);
  link_session(index, of_session);
  return index;
}

std::uint32_t LockTable::add_waiter(std::uint32_t lock_index, std::uint32_t session,
                                    ClaimList& of_session, std::uint16_t permits, WaitKind kind) {
  // Only waiters: a waiter that becomes a holder takes the place that it has just left.
  if (!reserve_.empty() && !reserve_.allows(hash_of(lock_index), claims_max() - claims_in_use_)) {
    return kNil;
  }
  const std::uint32_t index = allocate_claim(lock_index);
  if (index == kNil) return kNil;
  Claim& waiter = claim(index);
  waiter.session = session;
  waiter.permits = permits;
  waiter.depth = static_cast<std::uint8_t>(kind);
  link_waiter(index, kind == WaitKind::kUpgrade);
  count_claims(lock_index, +1);
  link_session(index, of_session);
  return index;
}

void LockTable::link_holder(std::uint32_t index) {
  PooledClaim& holder = pooled(index);
  Crowd& crowd = crowd_at(holder.lock);
  holder.lock_next = crowd.others_head;
  if (crowd.others_head != kNil) pooled(crowd.others_head).lock_previous = index;
  crowd.others_head = index;
}

void LockTable::link_waiter(std::uint32_t index, bool first) {
  PooledClaim& waiter = pooled(index);
  Crowd& crowd = crowd_at(waiter.lock);
  ++crowd.waiters;
  if (crowd.waiters_head == kNil) {
    waiter.token = Claim::kFirstWaiter;
    crowd.waiters_head = crowd.waiters_tail = index;
  } else if (first) {
    waiter.token = pooled(crowd.waiters_head).token - 1;
    waiter.lock_next = crowd.waiters_head;
    pooled(crowd.waiters_head).lock_previous = index;
    crowd.waiters_head = index;
  } else {
    waiter.token = pooled(crowd.waiters_tail).token + 1;
    waiter.lock_previous = crowd.waiters_tail;
    pooled(crowd.waiters_tail).lock_next = index;
    crowd.waiters_tail = index;
  }
}

void LockTable::unlink_waiter(std::uint32_t index) {
  const PooledClaim& waiter = pooled(index);
  Crowd& crowd = crowd_at(waiter.lock);
  --crowd.waiters;
  if (waiter.lock_previous != kNil) {
    pooled(waiter.lock_previous).lock_next = waiter.lock_next;
  } else {
    crowd.waiters_head = waiter.lock_next;
  }
  if (waiter.lock_next != kNil) {
    pooled(waiter.lock_next).lock_previous = waiter.lock_previous;
  } else {
    crowd.waiters_tail = waiter.lock_previous;
  }
}

void LockTable::move_to_end(std::uint32_t waiter) {
  DRIFTLOCK_ASSERT(!claim(waiter).holds());
  unlink_waiter(waiter);
  pooled(waiter).lock_next = kNil;
  pooled(waiter).lock_previous = kNil;
  link_waiter(waiter, false);
}

void LockTable::move_to_lock(std::uint32_t waiter, std::uint32_t lock) {
  PooledClaim& moved = pooled(waiter);
  unlink_waiter(waiter);
  count_claims(moved.lock, -1);
  forget_empty_crowd(moved.lock);
  moved.lock = lock;
  moved.lock_next = kNil;
  moved.lock_previous = kNil;
  link_waiter(waiter, false);
  count_claims(lock, +1);
}

void LockTable::move_before(std::uint32_t waiter, std::uint32_t other) {
  DRIFTLOCK_ASSERT(waiter != other && !claim(waiter).holds() && !claim(other).holds());
  unlink_waiter(waiter);
  PooledClaim& moved = pooled(waiter);
  ++crowd_at(moved.lock).waiters;
  moved.token = pooled(other).token - 1;
  moved.lock_next = other;
  moved.lock_previous = pooled(other).lock_previous;
  pooled(other).lock_previous = waiter;
  if (moved.lock_previous != kNil) {
    pooled(moved.lock_previous).lock_next = waiter;
  } else {
    crowd_at(moved.lock).waiters_head = waiter;
  }
  for (std::uint32_t i = moved.lock_previous; i != kNil; i = pooled(i).lock_previous) {
    --pooled(i).token;
  }
}

void LockTable::unlink_holder(std::uint32_t index) {
  const Claim& holder = claim(index);
  LockRecord& lock = locks_[lock_of(index)];
  lock.permits_used = static_cast<std::uint16_t>(lock.permits_used - holder.permits);
  if (index < locks_max_) return;
  const PooledClaim& other = pooled(index);
  pooled_holders_.erase(other.token, index - locks_max_);
  if (other.lock_previous != kNil) {
    pooled(other.lock_previous).lock_next = other.lock_next;
  } else {
    crowd_at(other.lock).others_head = other.lock_next;
  }
  if (other.lock_next != kNil) pooled(other.lock_next).lock_previous = other.lock_previous;
}

[[gnu::flatten]] void LockTable::remove_claim(std::uint32_t index, ClaimList& of_session) {
  Claim& gone = claim(index);
  DRIFTLOCK_ASSERT(!gone.vacant());
  unlink_session(index, of_session);
  if (gone.holds()) {
    unlink_holder(index);
  } else {
    unlink_waiter(index);
  }
  gone.clear();
  if (index < locks_max_) return;
  count_claims(pooled(index).lock, -1);
  forget_empty_crowd(pooled(index).lock);
  pooled(index).lock_next = free_claim_;
  free_claim_ = index;
  --claims_in_use_;
}

std::uint32_t LockTable::waiters_before(std::uint32_t index) const {
  const std::uint32_t head = first_waiter(lock_of(index));
  return static_cast<std::uint32_t>(claim(index).token - claim(head).token);
}

std::uint32_t LockTable::waiters(std::uint32_t lock) const {
  return locks_[lock].crowd == kNil ? 0 : crowds_[locks_[lock].crowd].waiters;
}

std::uint32_t LockTable::first_holder(std::uint32_t lock) const {
  return locks_[lock].first.vacant() ? others_of(lock) : lock;
}

std::uint32_t LockTable::holder_of(std::uint32_t lock, std::uint32_t session,
                                   const ClaimList& of_session) const {
  std::uint32_t of_lock = first_holder(lock);
  if (of_lock == kNil || claim(of_lock).session == session) return of_lock;
  for (std::uint32_t own = last_of_session(of_session); own != kNil; own = next_of_session(own)) {
    if (lock_of(own) == lock && claim(own).holds()) return own;
    of_lock = next_holder(of_lock);
    if (of_lock == kNil || claim(of_lock).session == session) return of_lock;
  }
  return kNil;
}

std::uint32_t LockTable::pooled_holder_with(std::uint32_t lock, std::uint64_t token) const {
  const std::uint32_t found = pooled_holders_.find(token, [&](std::uint32_t each) {
    return claims_[each].token == token && claims_[each].lock == lock;
  });
  return found == kNil ? kNil : locks_max_ + found;
}

void LockTable::change_token(std::uint32_t holder, std::uint64_t token) {
  if (holder >= locks_max_) {
    pooled_holders_.erase(claim(holder).token, holder - locks_max_);
    pooled_holders_.insert(token, holder - locks_max_);
  }
  claim(holder).token = token;
}

}  // namespace driftlock
