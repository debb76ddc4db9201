// Ledger: who holds each lock and who waits for it, and what the quotas of namespaces and clients
// count of that. The other parts of the engine add and remove claims through it alone, so that no
// count is ever off. Owned by one lcore; nothing is allocated after construction.
#pragma once

#include <array>
#include <cstdint>
#include <memory_resource>
#include <vector>

#include "src/lock/engine_options.hpp"
#include "src/lock/kept/kept_table.hpp"
#include "src/lock/kept/resume_table.hpp"
#include "src/lock/namespaces.hpp"
#include "src/lock/tables/change_log.hpp"
#include "src/lock/tables/client_use.hpp"
#include "src/lock/tables/descriptions.hpp"
#include "src/lock/tables/far_tokens.hpp"
#include "src/lock/tables/group_table.hpp"
#include "src/lock/tables/hold_trail.hpp"
#include "src/lock/tables/lock_table.hpp"
#include "src/lock/tables/session_table.hpp"
#include "src/lock/tables/suspect_set.hpp"
#include "src/lock/tables/vacancies.hpp"
#include "src/wire/hold_digest.hpp"
#include "src/wire/keyring.hpp"
#include "src/wire/pools.hpp"
#include "src/wire/slots.hpp"

namespace driftlock {

// A hold that another node or incarnation granted is accepted whatever a quota says.
enum class LockRight : std::uint8_t { kAsked, kPromised };

// The claim's kind on the wire.
[[nodiscard]] inline wire::ClaimantKind kind_of(const Claim& claim) {
  if (!claim.holds()) return wire::ClaimantKind::kWaits;
  if (claim.granted_early()) return wire::ClaimantKind::kGrantedEarly;
  return claim.depth == 0 ? wire::ClaimantKind::kKeptForGroup : wire::ClaimantKind::kHolds;
}

class Ledger {
 public:
  static constexpr std::uint32_t kHoldersCounted = 1024;  // many readers must not slow a query down

  Ledger(const EngineOptions& given, const Keyring& keys, std::pmr::memory_resource* memory)
      : options(given),
        keyring(keys),
        sessions(options.sessions, options.epoch, memory),
        locks(options.locks, options.sessions.sessions_max, memory),
        namespaces(options.namespaces, options.sessions.sessions_max),
        clients(keyring, options.sessions.sessions_max, memory),
        descriptions(std::min(options.described_max, options.sessions.sessions_max),
                     options.locks.locks_max, memory),
        groups(options.groups_max, memory),
        kept(KeptTable::with_reserve(options.kept_max), memory),
        resumes(options.sessions.sessions_max, KeptTable::with_reserve(options.kept_max), memory),
        suspects(options.sessions.sessions_max, memory),
        vacancies(options.locks, memory),
        trail(options.has_trail, memory),
        changes(options.changes_max,
                derive_key(options.node_secret, "driftlock v1 changes").words[0], memory),
        priorities_(locks.claim_index_end(), memory) {}

  EngineOptions options;  // only the keys of tickets change
  const Keyring& keyring;
  SessionTable sessions;
  LockTable locks;
  NamespaceTable namespaces;
  std::uint32_t own_slots = kSlotCount;  // of this lcore
  ClientUse clients;
  Descriptions descriptions;
  GroupTable groups;
  KeptTable kept;
  ResumeTable resumes;
  SuspectSet suspects;
  Vacancies vacancies;
  HoldTrail trail;
  ChangeLog changes;
  FarTokens far_tokens;
  std::uint32_t pool_waiters = 0;      // writer: Pools
  std::uint32_t released_hold_us = 0;  // how long the lock of the last release was held

  // kNil, with `why_not` set, if the lock is of another size or there is no room.
  [[nodiscard]] std::uint32_t find_or_create(std::uint64_t key_hash, const LockKey& name,
                                             std::uint16_t size, wire::Status& why_not,
                                             LockRight right = LockRight::kAsked) {
    const std::uint32_t found = locks.find(key_hash, name);
    if (found == kNil) return create(key_hash, name, size, why_not, right);
    if (locks.lock(found).permits_max == size || accepts_size(found, size, right)) return found;
    why_not = wire::Status::kModeConflict;
    return kNil;
  }
  // Gives a semaphore another size. Until it is idle, it accepts requests that state any size, and
  // each is granted within both sizes. After a cut it may have more holders than its size.
  void resize(std::uint32_t lock, std::uint16_t size) {
    locks.lock(lock).permits_max = size;
    locks.lock(lock).name.is_resized = true;
  }
  // An item that its pool may need is noted in Vacancies instead. key_hash: 0 if it is not
  // available.
  void forget_if_idle(std::uint32_t lock, std::uint64_t key_hash = 0) {
    if (!locks.idle(lock)) return;
    if (pool_waiters != 0 && is_named_like_item(lock)) [[unlikely]]
      return vacancies.add(lock);
    forget(lock, key_hash);
  }
  void forget(std::uint32_t idle_lock, std::uint64_t key_hash = 0) {
    namespaces.erased(locks.namespace_of(idle_lock), idle_lock);
    locks.erase(idle_lock, key_hash != 0 ? key_hash : locks.hash_of(idle_lock));
  }

  [[nodiscard]] KeyText key_of(std::uint32_t lock) const;
  [[nodiscard]] bool is_pool(std::uint32_t lock) const {
    return locks.lock(lock).permits_max == kPoolPermits;
  }
  // The queue of the item's pool; kNil if the lock is no item, or nobody waits there.
  [[nodiscard]] std::uint32_t pool_of(std::uint32_t lock) const;
  // The lock in whose queue clients wait for this lock: itself, or else its pool.
  [[nodiscard]] std::uint32_t queue_of(std::uint32_t lock) const {
    const std::uint32_t pool = pool_waiters == 0 || locks.has_waiters(lock) ? kNil : pool_of(lock);
    return pool == kNil ? lock : pool;
  }

  // A hold has the priority of its wait.
  [[nodiscard]] std::uint8_t priority_of(std::uint32_t claim) const {
    if (prioritized_ == 0) [[likely]]
      return 0;
    return priorities_[claim];
  }
  [[nodiscard]] bool has_priorities() const { return prioritized_ != 0; }
  void set_priority(std::uint32_t claim, std::uint8_t priority) {
    if (priority == priority_of(claim)) return;
    if (priorities_[claim] == 0) ++prioritized_;
    if (priority == 0) --prioritized_;
    priorities_[claim] = priority;
  }

  // New claims; kNil if the pool of claims is used up.
  [[nodiscard]] std::uint32_t add_holder(std::uint32_t lock, std::uint32_t session,
                                         std::uint16_t permits, std::uint64_t token) {
    const std::uint32_t claim =
        locks.add_holder(lock, session, sessions.at(session).claims, permits, token);
    if (claim == kNil) return kNil;
    ++holders_;
    clients.claimed(session);
    return claim;
  }
  [[nodiscard]] std::uint32_t add_waiter(std::uint32_t lock, std::uint32_t session,
                                         std::uint16_t permits, WaitKind kind) {
    const std::uint32_t claim =
        locks.add_waiter(lock, session, sessions.at(session).claims, permits, kind);
    if (claim == kNil) return kNil;
    ++waiters_;
    clients.claimed(session);
    return claim;
  }
  // A hold that was granted earlier, and is handed over or reclaimed. If the hold is kept, it takes
  // the keeper's place. `size`: as its grant stated it. kNil, with `why_not` set, if it does not
  // fit.
  [[nodiscard]] std::uint32_t add_earlier_holder(std::uint32_t lock, std::uint32_t session,
                                                 std::uint16_t permits, std::uint16_t size,
                                                 std::uint64_t token, wire::Status& why_not);
  // The keeper takes the kept lock, which has no holder. False if the pool of claims is used up.
  [[nodiscard]] bool add_keeper(std::uint32_t lock, KeptHold& hold);
  // Call once when a holder's claim comes into use; see Claim::is_in_use().
  void begin_use(std::uint32_t claim, HoldStep how = HoldStep::kGranted,
                 std::uint32_t waited_us = 0) {
    note_step(claim, how, waited_us);
    const Claim& holder = locks.claim(claim);
    if (resumes.may_resume(holder.session)) [[unlikely]] {
      if (sessions.at(holder.session).holds == 0) resumes.note_no_holds(holder.session);
      resumes.add_unrecorded({holder.token, locks.lock_of(claim), holder.session});
    }
    sessions.at(holder.session).holds += digest_of_hold(holder.token);
    if (changes.any()) log_change(locks.lock_of(claim), true);
  }
  void change_token(std::uint32_t claim, std::uint64_t token, std::uint32_t waited_us) {
    DRIFTLOCK_ASSERT_IN_TESTS(token > locks.claim(claim).token);
    note_step(claim, HoldStep::kUpgraded);
    if (KeptHold* const hold = kept.find(locks.claim(claim).token)) kept.set_due(*hold, kLongAgo);
    sessions.at(locks.claim(claim).session).holds -= digest_of_hold(locks.claim(claim).token);
    locks.change_token(claim, token);
    begin_use(claim, HoldStep::kReissued, waited_us);
  }
  void note_step(std::uint32_t claim, HoldStep step, std::uint32_t waited_us = 0) {
    trail.note(step, locks, claim, owner_of(locks.claim(claim)), waited_us, priority_of(claim));
  }
  // A hold that is kept, or may be resumed, passes to the keeper. The lock stays in the table even
  // if it becomes idle; see forget_if_idle().
  void remove_holder(std::uint32_t claim, HoldStep how = HoldStep::kReleased) {
    if (kept.any() && passes_to_keeper(claim, how)) [[unlikely]]
      return;
    Claim& holder = locks.claim(claim);
    DRIFTLOCK_ASSERT(holder.holds());
    --holders_;
    if (holder.is_in_use()) {
      note_step(claim, how);
      holder.depth = 0;
      sessions.at(holder.session).holds -= digest_of_hold(holder.token);
      if (changes.any()) log_change(locks.lock_of(claim), false);
    }
    remove(claim);
  }
  void remove_waiter(std::uint32_t claim) {
    DRIFTLOCK_ASSERT(!locks.claim(claim).holds());
    --waiters_;
    remove(claim);
  }

  // The session's hold of the lock, or kNil. With a token, only the hold that has it.
  [[nodiscard]] std::uint32_t holder_of(std::uint32_t lock, std::uint32_t session) const {
    return locks.holder_of(lock, session, sessions.at(session).claims);
  }
  [[nodiscard]] std::uint32_t holder_of(std::uint32_t lock, std::uint32_t session,
                                        std::uint64_t token) const {
    const std::uint32_t holder = locks.holder_with(lock, token);
    return holder != kNil && locks.claim(holder).session == session ? holder : kNil;
  }

  // The hold with this token in any session but the keeper's, or kNil.
  [[nodiscard]] std::uint32_t holder_under(std::uint32_t lock, std::uint64_t token) const;
  [[nodiscard]] bool is_keepers(const Claim& claim) const { return claim.session == kept.keeper(); }
  // Calls visit(KeptHold&) for the suspended holds among the lock's first holders.
  template <typename Visit>
  void visit_suspended(std::uint32_t lock, const Visit& visit) {
    std::uint32_t claim = resumes.is_in_use() ? locks.first_holder(lock) : kNil;
    for (std::uint32_t left = kHoldersCounted / 16; claim != kNil && left > 0; --left) {
      const Claim& holder = locks.claim(claim);
      KeptHold* const hold = is_keepers(holder) ? kept.find(holder.token) : nullptr;
      if (hold != nullptr && hold->is_resumable()) visit(*hold);
      claim = locks.next_holder(claim);
    }
  }
  // True if a try for `permits` fails only because of suspended holds. Those are then to yield.
  bool want_suspended(std::uint32_t lock, std::uint16_t permits);
  // Whose claim it is, for answers and records: the keeper acts for a client.
  [[nodiscard]] const Session& owner_of(const Claim& claim) const {
    return is_keepers(claim) ? kept.owner_of(claim.token) : sessions.at(claim.session);
  }

  [[nodiscard]] LockPrint print_of_lock(std::uint32_t lock) const {
    std::array<std::uint8_t, wire::kKeyBytesMax> key;
    const std::size_t length = locks.copy_key(lock, key);
    return print_of({locks.namespace_of(lock), {key.data(), length}});
  }
  [[nodiscard]] std::uint16_t slot_of_lock(std::uint32_t lock) const {
    return slot_of(print_of_lock(lock));
  }

  // Whether the session is silent or about to fail, so that healthy waiters go first.
  [[nodiscard]] bool is_unhealthy(std::uint32_t session) const {
    return suspects.contains(session) || sessions.origin(sessions.at(session)).is_failing;
  }
  [[nodiscard]] wire::Mode mode_of(std::uint32_t holder) const;
  [[nodiscard]] wire::ClaimantRecord claimant(const Claim& claim) const;  // without since_ms
  [[nodiscard]] std::string_view description_of(const Claim& claim) const {
    if (is_keepers(claim)) return kept.find(claim.token)->stored.description.view();
    return descriptions.of_session(claim.session, sessions.at(claim.session).id);
  }
  // Fills in an empty `state`, apart from its numbers.
  void read_holders(std::uint32_t lock, HolderChange& state) const;

  // Tells the watchers of the lock. Call it only if changes.any().
  void log_change(std::uint32_t lock, bool begins);

  // Whether no lock has given out more permits than it has, and all counts add up. It is slow.
  [[nodiscard]] bool is_consistent() const;
  [[nodiscard]] std::uint32_t holders() const { return holders_; }
  [[nodiscard]] std::uint32_t waiters() const { return waiters_; }

  // Calls visit(lock) for locks in use from `cursor` on, checks `records` records at most,
  // returns the next cursor, or locks.locks_max() when through.
  template <typename Visit>
  std::uint32_t visit_locks(std::uint32_t cursor, std::uint32_t records, Visit&& visit) const {
    const std::uint32_t end = cursor + std::min(records, locks.locks_max() - cursor);
    for (; cursor < end; ++cursor) {
      if (locks.in_use(cursor)) visit(cursor);
    }
    return cursor < locks.locks_end() ? cursor : locks.locks_max();
  }

 private:
  [[nodiscard]] std::uint32_t create(std::uint64_t key_hash, const LockKey& name,
                                     std::uint16_t size, wire::Status& why_not, LockRight right) {
    if (right == LockRight::kAsked && !namespaces.may_create(name.namespace_id, own_slots)) {
      why_not = wire::Status::kQuota;
      return kNil;
    }
    const std::uint32_t created = locks.create(key_hash, name, size);
    if (created == kNil) {
      why_not = wire::Status::kFull;
      return kNil;
    }
    namespaces.created(name.namespace_id, created);
    if (size != kRwPermits) [[unlikely]]
      restore_size(created);
    return created;
  }
  void remove(std::uint32_t claim) {
    const std::uint32_t session = locks.claim(claim).session;
    if (has_priorities()) [[unlikely]]
      set_priority(claim, 0);
    locks.remove_claim(claim, sessions.at(session).claims);
    clients.unclaimed(session);
  }
  [[nodiscard]] bool is_named_like_item(std::uint32_t lock) const;
  // Null if the lock has none.
  [[nodiscard]] const KeptHold* size_record_of(std::uint32_t lock) const;
  void restore_size(std::uint32_t lock);
  [[nodiscard]] bool accepts_size(std::uint32_t lock, std::uint16_t size, LockRight right);
  [[nodiscard]] bool passes_to_keeper(std::uint32_t claim, HoldStep how);

  std::uint32_t holders_ = 0;
  std::uint32_t waiters_ = 0;
  std::pmr::vector<std::uint8_t> priorities_;  // by claim
  std::uint32_t prioritized_ = 0;              // claims with a priority above 0
};

}  // namespace driftlock
