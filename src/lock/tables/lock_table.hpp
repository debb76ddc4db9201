// LockTable: every lock that somebody holds or waits for, and the claims on it. Owned by one lcore;
// sized at construction, nothing is allocated after. It knows lists and permits; who may do what,
// and when, is the Engine's.
//
// Every mode is a count of permits. A reader-writer lock has kRwPermits of them: shared takes one,
// exclusive takes all. A semaphore of size N has N. A request fits if used + wanted <= all of them
// and nobody waits before it.
//
// A claim is a session's stake in a lock: it holds it or waits for it. The first holder's claim is
// part of the lock's own record, as is its name: an uncontended lock takes one cache line. Other
// claims come from a shared pool, and with the first of them the lock gets a Crowd, which has their
// lists. Claims are numbered in one space: below locks_max they are the embedded ones.
#pragma once

#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/base/prefetch.hpp"
#include "src/base/time.hpp"
#include "src/lock/tables/claim_lists.hpp"
#include "src/lock/tables/claim_reserve.hpp"
#include "src/lock/tables/key_index.hpp"
#include "src/lock/tables/key_store.hpp"
#include "src/lock/tables/token_index.hpp"

namespace driftlock {

// What a waiter waits for.
enum class WaitKind : std::uint8_t {
  kPlain,    // the lock
  kUpgrade,  // the rest of a lock that its session holds shared
  kGroup,    // the lock, as one of several
  kTry,      // the lock, if its early grant turns out unused
  kParked,   // its turn; its client then asks again. It has no request slot, and is never granted
};

struct [[gnu::packed, gnu::aligned(4)]] Claim {
  std::uint64_t token = 0;  // holder: fencing token; waiter: kWaiterBit + its number in the queue
  std::uint32_t session = kNil;  // kNil: vacant
  std::uint32_t place = kNil;    // in its session's list
  union [[gnu::packed]] {
    std::uint32_t predicted_release_us = 0;  // client's clock, modulo 2^32 us; 0 = not stated
    std::uint32_t parked_as;    // kParked: tells this wait from earlier ones in the same claim
    std::uint32_t early_grant;  // its number, if is_early
  };
  std::uint32_t since_us = 0;  // node's clock at grant or arrival, modulo 2^32 us
  std::uint16_t permits = 0;
  union [[gnu::packed]] {
    std::uint8_t request_slot = 0;  // waiter: of its session, to be answered
    std::uint8_t is_deadlocked;     // kParked: it was seen in a cycle of waits
    std::uint8_t is_early;          // holder: 1 while granted early and not known to be used
  };
  union [[gnu::packed]] {
    std::uint8_t depth = 0;  // holder: how often it is held; 0 = of a group not complete yet
    WaitKind wait_kind;      // waiter
  };

  [[nodiscard]] bool vacant() const {
    return session == kNil;
  }
  [[nodiscard]] bool holds() const {
    return (token & kWaiterBit) == 0;
  }
  [[nodiscard]] bool granted_early() const {
    return is_early != 0 && holds();
  }
  // Of a holder: it is neither an unused early grant nor part of an incomplete group.
  [[nodiscard]] bool is_in_use() const {
    return is_early == 0 && depth != 0;
  }

  // Clears field by field: `*this = Claim{}` copies a temporary, which stalls store forwarding.
  void clear() {
    token = 0;
    session = kNil;
    place = kNil;
    predicted_release_us = 0;
    since_us = 0;
    permits = 0;
    request_slot = 0;
    depth = 0;
  }

  static constexpr std::uint64_t kWaiterBit = std::uint64_t{1} << 63;  // never set in a token
  // Numbers start in the middle, since an upgrade goes before the first.
  static constexpr std::uint64_t kFirstWaiter = kWaiterBit + (std::uint64_t{1} << 32);
};
static_assert(sizeof(Claim) == 28);

struct [[gnu::packed, gnu::aligned(4)]] PooledClaim : Claim {
  std::uint32_t lock = kNil;
  std::uint32_t lock_next = kNil;  // among the lock's other holders, or its waiters as they came
  std::uint32_t lock_previous = kNil;
};
static_assert(sizeof(PooledClaim) == 40);

// The size of the record in which the waiters for a pool's items queue. Nobody holds that record.
inline constexpr std::uint16_t kPoolPermits = 0;

struct alignas(64) LockRecord {
  Claim first;                 // a holder; vacant if only others hold the lock
  std::uint32_t crowd = kNil;  // kNil: nobody but the first; of a free record: the next free one
  std::uint16_t permits_used = 0;
  std::uint16_t permits_max = 0;  // kRwPermits: a reader-writer lock; else the semaphore's size
  KeyRecord name;
};
static_assert(sizeof(LockRecord) == 64);

// A lock's waiters and its holders beyond the first.
struct Crowd {
  std::uint32_t others_head = kNil;  // holders past the first
  std::uint32_t waiters_head = kNil;
  std::uint32_t waiters_tail = kNil;
  std::uint32_t next_free = kNil;
  std::uint32_t claims = 0;  // the number of claims in this crowd
  std::uint32_t waiters = 0;
  std::uint32_t passes = 0;  // see Ranks
};

class LockTable {
 public:
  struct Limits {
    std::uint32_t locks_max = 1U << 16;
    std::uint32_t claims_max = 1U << 16;     // waiters, and holders of shared locks past the first
    std::uint32_t long_keys_max = 1U << 14;  // locks whose key is longer than 24 bytes
    // Secret, so that nobody can aim keys at one bucket; the same in every incarnation of the node,
    // since tickets are bound to the hash.
    std::uint64_t hash_seed = 0;
  };

  LockTable(const Limits& limits, std::uint32_t sessions_max, std::pmr::memory_resource* memory);

  [[nodiscard]] std::uint64_t hash(const LockKey& name) const {
    return hash_under(hash_seed_, name);
  }
  // The hash that a table with this seed would compute.
  [[nodiscard]] static std::uint64_t hash_under(std::uint64_t hash_seed, const LockKey& name);
  [[nodiscard]] std::uint64_t hash_of(std::uint32_t lock) const;
  // Three stages of fetching what an operation will touch: the index and the head of the session's
  // list, then the lock (returned: the likely one, kNil if there is none yet), then its place in
  // its holder's list.
  void prefetch_index(std::uint64_t hash, const ClaimList& of_session) const {
    index_.prefetch(hash);
    lists_.prefetch_head(of_session);
  }
  // What find() will come to, without looking at the name: seldom wrong, and then only slower.
  [[nodiscard]] std::uint32_t prefetch_lock(std::uint64_t hash, const ClaimList& of_session) const {
    const std::uint32_t found = index_.find(hash, [](std::uint32_t) { return true; });
    // A lock that is not there yet will take the next free record.
    prefetch_claim(found != kNil ? found : free_lock_);
    // Where the lock is given back, the session's last claim takes its place in the list.
    prefetch_claim(lists_.last(of_session));
    return found;
  }
  void prefetch_place(std::uint32_t lock) const {
    if (!locks_[lock].first.vacant()) lists_.prefetch(locks_[lock].first.place);
  }

  // kNil if there is no such lock.
  [[nodiscard]] std::uint32_t find(std::uint64_t hash, const LockKey& name) const;
  // kNil if the table, or the pool for long keys, is full. The name must not be in the table.
  [[nodiscard]] std::uint32_t create(std::uint64_t hash, const LockKey& name,
                                     std::uint16_t permits_max);
  // Whether the lock has no holder and no waiter.
  [[nodiscard]] bool idle(std::uint32_t lock) const {
    return locks_[lock].permits_used == 0 && locks_[lock].crowd == kNil && in_use(lock);
  }
  // False once the lock has been erased.
  [[nodiscard]] bool in_use(std::uint32_t lock) const { return locks_[lock].name.length != 0; }
  // Forgets an idle lock.
  void erase(std::uint32_t lock, std::uint64_t hash);
  // A holder now has `permits` of the lock instead of what it had.
  void change_permits(std::uint32_t claim, std::uint16_t permits);

  [[nodiscard]] LockRecord& lock(std::uint32_t index) { return locks_[index]; }
  [[nodiscard]] const LockRecord& lock(std::uint32_t index) const { return locks_[index]; }
  [[nodiscard]] Claim& claim(std::uint32_t index) {
    return index < locks_max_ ? locks_[index].first : pooled(index);
  }
  [[nodiscard]] const Claim& claim(std::uint32_t index) const {
    return index < locks_max_ ? locks_[index].first : pooled(index);
  }
  [[nodiscard]] std::uint32_t lock_of(std::uint32_t claim) const {
    return claim < locks_max_ ? claim : std::uint32_t{pooled(claim).lock};
  }

  // New claims, linked to the lock and last in the session's list. The caller fills in the rest.
  // kNil if the pool of claims is used up. A token is never 0.
  [[nodiscard]] std::uint32_t add_holder(std::uint32_t lock, std::uint32_t session,
                                         ClaimList& of_session, std::uint16_t permits,
                                         std::uint64_t token);
  [[nodiscard]] std::uint32_t add_waiter(std::uint32_t lock, std::uint32_t session,
                                         ClaimList& of_session, std::uint16_t permits,
                                         WaitKind kind);
  // Reserves pool places for a lock's waiters until `until_ns`. The lock need not exist yet; see
  // ClaimReserve.
  bool keep_claims(std::uint64_t hash, std::uint32_t places, Nanoseconds until_ns,
                   Nanoseconds now_ns) {
    return reserve_.keep(hash, places, until_ns, now_ns);
  }
  void expire_reserve(Nanoseconds now_ns) {
    if (!reserve_.empty()) reserve_.expire(now_ns);
  }
  [[nodiscard]] const ClaimReserve& reserve() const { return reserve_; }
  // A waiter goes to the end of its lock's queue.
  void move_to_end(std::uint32_t waiter);
  // Moves a waiter directly before `other`. Linear in the number of waiters ahead of `other`.
  void move_before(std::uint32_t waiter, std::uint32_t other);
  // Moves a waiter to the end of another lock's queue.
  void move_to_lock(std::uint32_t waiter, std::uint32_t lock);
  // Unlinks and frees; a holder's permits go back to the lock. Does not erase the lock.
  void remove_claim(std::uint32_t claim, ClaimList& of_session);

  // A claim by which the session holds `lock`, kNil if none. Looks through the lock's holders and
  // the session's claims in step, so that the shorter list decides the cost.
  [[nodiscard]] std::uint32_t holder_of(std::uint32_t lock, std::uint32_t session,
                                        const ClaimList& of_session) const;
  // The lock's holder with that token, kNil if none.
  [[nodiscard]] std::uint32_t holder_with(std::uint32_t lock, std::uint64_t token) const {
    const LockRecord& record = locks_[lock];
    if (record.first.token == token && !record.first.vacant()) return lock;
    return record.crowd == kNil ? kNil : pooled_holder_with(lock, token);
  }
  void change_token(std::uint32_t holder, std::uint64_t token);
  // A session's claims, newest first, in no order once some were removed.
  [[nodiscard]] std::uint32_t last_of_session(const ClaimList& of_session) const {
    return lists_.last(of_session);
  }
  [[nodiscard]] std::uint32_t next_of_session(std::uint32_t claim) const {
    return lists_.before(this->claim(claim).place);
  }

  [[nodiscard]] bool has_waiters(std::uint32_t lock) const { return first_waiter(lock) != kNil; }
  [[nodiscard]] std::uint32_t first_waiter(std::uint32_t lock) const {
    const std::uint32_t crowd = locks_[lock].crowd;
    return crowd == kNil ? kNil : crowds_[crowd].waiters_head;
  }
  [[nodiscard]] std::uint32_t next_waiter(std::uint32_t claim) const {
    return pooled(claim).lock_next;
  }
  // Both require that the lock has waiters.
  [[nodiscard]] std::uint32_t last_waiter(std::uint32_t lock) const {
    return crowds_[locks_[lock].crowd].waiters_tail;
  }
  [[nodiscard]] std::uint32_t& passes(std::uint32_t lock) {
    return crowds_[locks_[lock].crowd].passes;
  }
  [[nodiscard]] std::uint32_t first_holder(std::uint32_t lock) const;
  // An upper bound: waits that were cancelled in the middle of the queue may still count.
  [[nodiscard]] std::uint32_t waiters_before(std::uint32_t claim) const;
  [[nodiscard]] std::uint32_t waiters(std::uint32_t lock) const;
  [[nodiscard]] std::uint32_t next_holder(std::uint32_t claim) const {
    return claim < locks_max_ ? others_of(claim) : std::uint32_t{pooled(claim).lock_next};
  }

  [[nodiscard]] std::uint16_t namespace_of(std::uint32_t lock) const {
    return locks_[lock].name.namespace_id;
  }
  // Copies the lock's key into `key`; returns its length in bytes.
  std::size_t copy_key(std::uint32_t lock,
                       std::array<std::uint8_t, wire::kKeyBytesMax>& key) const {
    return keys_.copy(locks_[lock].name, key);
  }
  [[nodiscard]] std::uint32_t locks_in_use() const { return locks_in_use_; }
  // No record from this index on has ever been used.
  [[nodiscard]] std::uint32_t locks_end() const { return locks_end_; }
  [[nodiscard]] std::uint32_t claims_in_use() const { return claims_in_use_; }
  [[nodiscard]] std::uint32_t locks_max() const { return locks_max_; }
  [[nodiscard]] std::uint32_t claims_max() const {
    return static_cast<std::uint32_t>(claims_.size());
  }
  // What the table takes for each lock, bytes: its record, and its shares of the index and of the
  // sessions' lists.
  [[nodiscard]] double bytes_per_lock() const {
    return sizeof(LockRecord) + static_cast<double>(index_.bytes()) / locks_max_ +
           ClaimLists::bytes_per_claim();
  }
  // Claims of both kinds: timers and the like are indexed by claim.
  [[nodiscard]] std::uint32_t claim_index_end() const { return locks_max() + claims_max(); }

 private:
  [[nodiscard]] PooledClaim& pooled(std::uint32_t claim) { return claims_[claim - locks_max_]; }
  [[nodiscard]] const PooledClaim& pooled(std::uint32_t claim) const {
    return claims_[claim - locks_max_];
  }
  [[nodiscard]] std::uint32_t others_of(std::uint32_t lock) const {
    const std::uint32_t crowd = locks_[lock].crowd;
    return crowd == kNil ? kNil : crowds_[crowd].others_head;
  }
  // A lock's own record is its first holder's claim.
  void prefetch_claim(std::uint32_t index) const {
    if (index != kNil) prefetch(&claim(index));
  }
  [[nodiscard]] std::uint32_t pooled_holder_with(std::uint32_t lock, std::uint64_t token) const;
  [[nodiscard]] std::uint32_t allocate_claim(std::uint32_t lock);
  void count_claims(std::uint32_t lock, int change);
  [[nodiscard]] Crowd& crowd_at(std::uint32_t lock);
  void forget_empty_crowd(std::uint32_t lock);
  void link_holder(std::uint32_t claim);
  void link_waiter(std::uint32_t claim, bool first);
  void link_session(std::uint32_t claim, ClaimList& of_session);
  void unlink_session(std::uint32_t claim, ClaimList& of_session);
  void unlink_waiter(std::uint32_t claim);
  void unlink_holder(std::uint32_t claim);

  std::uint32_t locks_max_;
  std::pmr::vector<LockRecord> locks_;
  std::pmr::vector<PooledClaim> claims_;
  std::pmr::vector<Crowd> crowds_;  // as many as pooled claims: each has one at least
  TokenIndex pooled_holders_;
  ClaimLists lists_;
  KeyStore keys_;
  KeyIndex index_;
  std::uint64_t hash_seed_;
  ClaimReserve reserve_;
  std::uint32_t free_lock_ = kNil;
  std::uint32_t free_claim_ = kNil;
  std::uint32_t free_crowd_ = kNil;
  std::uint32_t locks_in_use_ = 0;
  std::uint32_t locks_end_ = 0;
  std::uint32_t claims_in_use_ = 0;  // of the pool
};

}  // namespace driftlock
