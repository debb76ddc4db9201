#include "src/lock/kept/kept_locks.hpp"

#include <algorithm>

#include "src/base/mark.hpp"
#include "src/lock/lease_clock.hpp"
#include "src/lock/tables/wrapped_time.hpp"

namespace driftlock {
namespace {

// How often the node checks whether the holder of a value can still reclaim its lock.
constexpr Nanoseconds kReclaimCheckNs = 200 * kMillisecond;

}  // namespace

// One node may inherit the slots of all others, and must have room for their records.
std::uint32_t KeptLocks::share_of_table() const {
  const std::uint64_t own = ledger_.options.has_peers ? ledger_.own_slots : kSlotCount;
  return static_cast<std::uint32_t>((ledger_.options.kept_max * own + kSlotCount - 1) / kSlotCount);
}

// Beyond the share, a namespace may have as many records as the reserve has left. So none can take
// more than half of what the others have left over. Slots are not equally full, so a move can leave
// one namespace with more than the share. That excess does not use up the reserve.
bool KeptLocks::has_room(std::uint16_t namespace_id) const {
  const KeptTable& kept = ledger_.kept;
  const std::uint32_t share = share_of_table();
  if (kept.count() < share) return true;
  const std::uint32_t excess = std::max(kept.count_in_largest(), share) - share;
  return kept.count() - excess + kept.count_in(namespace_id) < KeptTable::with_reserve(share);
}

bool KeptLocks::is_within_quota(std::uint16_t namespace_id) const {
  return is_below_share(ledger_.kept.count_in(namespace_id),
                        ledger_.namespaces.options(namespace_id).total_kept_max, ledger_.own_slots);
}

KeptHold* KeptLocks::add(const StoredHold& stored) {
  KeptTable& kept = ledger_.kept;
  if (kept.keeper() == kNil) kept.set_keeper(sessions_.open_keeper());
  KeptHold* const hold = kept.keeper() == kNil ? nullptr : kept.add(stored);
  if (hold == nullptr) return nullptr;
  hold->keep_until(0);
  hold->stored.resume_ns = 0;
  hold->owner.id = ledger_.sessions.at(kept.keeper()).id;
  hold->owner.client_id = stored.client_id;
  hold->account = ledger_.clients.account_of(stored.client_id);
  hold->epoch = authority_.ownership.duty_of(stored.name()).epoch;
  out_.gauges.kept.set(kept.count());
  return hold;
}

KeptHold* KeptLocks::add(std::uint32_t claim) {
  const LockTable& locks = ledger_.locks;
  const Claim& holder = locks.claim(claim);
  const std::uint32_t lock = locks.lock_of(claim);
  if (!has_room(locks.namespace_of(lock))) return nullptr;
  std::array<std::uint8_t, wire::kKeyBytesMax> bytes;
  const std::string_view key = as_text({bytes.data(), locks.copy_key(lock, bytes)});
  StoredHold stored;
  stored.token = holder.token;
  stored.client_id = ledger_.owner_of(holder).client_id;
  stored.permits = holder.permits;
  stored.permits_max = std::max(locks.lock(lock).permits_max, locks.lock(lock).permits_used);
  stored.namespace_id = locks.namespace_of(lock);
  stored.key.assign(key);
  stored.description.assign(ledger_.description_of(holder));
  if (const std::string_view name = ledger_.descriptions.name_of(key); name != key)
    stored.full_name.assign(name);
  KeptHold* const hold = add(stored);
  if (hold == nullptr) return nullptr;
  hold->owner.peer = ledger_.owner_of(holder).peer;
  hold->is_new = true;
  return hold;
}

void KeptLocks::end(KeptHold& hold, HoldStep how, const ClockReading& now) {
  ledger_.kept.stop_keeping(hold);
  if (hold.claim != kNil && !hold.is_resumable()) {
    const std::uint32_t lock = ledger_.locks.lock_of(hold.claim);
    ledger_.remove_holder(hold.claim, how);
    ledger_.vacancies.add(lock);
    queues_.serve(now);
  }
  check(hold, now);
}

// A record lasts while it is kept or may be resumed, or has a value and may have a holder.
void KeptLocks::check(KeptHold& hold, const ClockReading& now) {
  if (hold.stored.is_size()) return check_size(hold, now);
  const Nanoseconds now_ns = now.tai.earliest;
  if (hold.is_kept()) {
    if (hold.stored.until_ns < now_ns) return end(hold, HoldStep::kExpired, now);
    return ledger_.kept.set_due(hold, hold.stored.until_ns);
  }
  if (hold.is_resumable()) return;
  if (!hold.stored.value.empty()) {
    const std::uint32_t lock = find_lock(hold.stored.name());
    if (lock != kNil && ledger_.holder_under(lock, hold.stored.token) != kNil) return;
    if (authority_.ownership.may_be_reclaimed(now, hold.stored.name()))
      return ledger_.kept.set_due(hold, saturating_add(now_ns, kReclaimCheckNs));
  }
  if (!std::exchange(hold.is_deleted, true)) ledger_.kept.note_change(hold);
}

// In a cluster a step back is not stored: the other clocks may not have made it, and a later owner
// would end the lock early. A single node's store follows all steps by itself.
void KeptLocks::clock_was_set(Nanoseconds by_ns, const ClockReading& now) {
  const bool has_peers = ledger_.options.has_peers;
  ledger_.kept.visit([&](KeptHold& hold) {
    ledger_.kept.set_due(hold, kLongAgo);
    if (by_ns < 0) hold.stored_until_ns = 0;  // the stored length may not reach that end any more
    if (!hold.is_kept() || (has_peers && !shifts_kept_in_cluster(by_ns))) return;
    DRIFTLOCK_MARK("kept-over-a-clock-step", true);
    hold.keep_until(std::max<Nanoseconds>(1, after_setting(hold.stored.until_ns, by_ns)), now);
    if (has_peers && by_ns > 0) ledger_.kept.note_change(hold);
  });
}

// A restore of the store can bring back the record of a hold that has yielded.
bool KeptLocks::is_proof(const StoredHold& stored) const {
  return stored.resume_ns != 0 &&
         authority_.ownership.duty_of(stored.name()).epoch < stored.highest_epoch + kEpochGapMin;
}

// Epochs also rise in other slots. That must not look like a gap to the next owner.
void KeptLocks::refresh_proof(KeptHold& hold) {
  if (hold.is_resumable() && highest_epoch_ > hold.stored.highest_epoch + kEpochGapMin / 4)
    ledger_.kept.note_change(hold);
}

void KeptLocks::follow_duties() {
  highest_epoch_ =
      std::ranges::max(authority_.ownership.duties()->slots, {}, &SlotDuty::epoch).epoch;
  ledger_.kept.visit([&](KeptHold& hold) {
    const SlotDuty& duty = authority_.ownership.duty_of(hold.stored.name());
    if (duty.state != DutyState::kForeign && duty.epoch == hold.epoch) return refresh_proof(hold);
    if (hold.claim != kNil) {
      const std::uint32_t lock = ledger_.locks.lock_of(hold.claim);
      hold.keep_until(0);  // here only: the store keeps it
      hold.stored.resume_ns = 0;
      ledger_.remove_holder(hold.claim, HoldStep::kMoved);
      ledger_.forget_if_idle(lock);
    }
    ledger_.kept.erase(hold);
  });
  out_.gauges.kept.set(ledger_.kept.count());
}

// A holder with a higher token that excludes the kept lock shows that it has ended: false. One with
// a lower token has reclaimed a hold that it had lost, and is revoked.
bool KeptLocks::make_way(const StoredHold& stored, const ClockReading& now) {
  const LockTable& locks = ledger_.locks;
  const std::uint32_t lock = find_lock(stored.name());
  if (lock == kNil) return true;
  const bool is_semaphore = stored.permits_max != kRwPermits;
  const bool is_same_kind = is_semaphore == (locks.lock(lock).permits_max != kRwPermits);
  const auto is_in_the_way = [&](const Claim& holder) {
    const bool is_exclusive = holder.permits == kRwPermits || stored.permits == kRwPermits;
    return holder.token != stored.token && (!is_same_kind || is_exclusive);
  };
  for (std::uint32_t i = locks.first_holder(lock); i != kNil; i = locks.next_holder(i)) {
    if (is_in_the_way(locks.claim(i)) && locks.claim(i).token > stored.token) return false;
  }
  for (std::uint32_t i = locks.first_holder(lock); i != kNil;) {
    const std::uint32_t next = locks.next_holder(i);
    if (is_in_the_way(locks.claim(i))) {
      if (locks.claim(i).granted_early()) claims_.early.forget(i);
      ledger_.kept.stop_keeping(locks.claim(i).token);
      claims_.holds.revoke(i);
    }
    i = next;
  }
  if (is_same_kind) return true;
  queues_.end_all(lock, wire::Status::kModeConflict);
  queues_.serve(now);
  if (locks.in_use(lock)) ledger_.forget_if_idle(lock);
  return true;
}

// Gives the kept lock a holder with its permits. False if a table is full.
bool KeptLocks::occupy(KeptHold& hold, const ClockReading& now) {
  const StoredHold& stored = hold.stored;
  wire::Status why_not = wire::Status::kOk;
  const std::uint32_t lock =
      ledger_.find_or_create(ledger_.locks.hash(stored.name()), stored.name(), stored.permits_max,
                             why_not, LockRight::kPromised);
  if (lock == kNil) return false;
  if (const std::uint32_t holder = ledger_.holder_under(lock, stored.token); holder != kNil) {
    if (ledger_.locks.claim(holder).granted_early()) claims_.early.use(holder, 0, now);
    if (ledger_.locks.claim(holder).permits < stored.permits)
      ledger_.locks.change_permits(holder, stored.permits);
    return true;
  }
  const LockRecord& state = ledger_.locks.lock(lock);
  const int used = state.permits_used + stored.permits;
  if (used > kRwPermits) return false;
  if (used > state.permits_max) ledger_.resize(lock, state.permits_max);
  if (!ledger_.add_keeper(lock, hold)) {
    ledger_.forget_if_idle(lock);
    return false;
  }
  ledger_.locks.claim(hold.claim).since_us = wrapped_us(now.tai.middle());
  ledger_.begin_use(hold.claim, HoldStep::kResumed);
  return true;
}

bool KeptLocks::load(const StoredHold& stored, const ClockReading& now, bool is_corrected) {
  DRIFTLOCK_ASSERT(now.state != ClockState::kLost);
  if (stored.is_size()) return load_size(stored, now);
  KeptHold* hold = ledger_.kept.find(stored.token);
  const bool is_resumable = hold == nullptr && is_proof(stored);
  if (hold != nullptr) {
    // The store was restored, or an earlier load was interrupted.
    if (hold->stored.key.view() != stored.key.view()) return true;
    ledger_.kept.note_change(*hold);
  } else if (hold = add(stored); hold == nullptr) {
    return false;
  }
  ledger_.descriptions.name(stored.name(), stored.full_name.view(), ledger_.locks);
  ledger_.kept.set_due(*hold, kLongAgo);
  // The clock may have been set back since, by any amount.
  const Nanoseconds until_ns =
      std::min(stored.until_ns, saturating_add(now.tai.latest, stored.length_ns));
  const bool is_kept = until_ns > hold->stored.until_ns && until_ns >= now.tai.earliest;
  if (!is_kept && !is_resumable) return true;
  if (!hold->outlives_session()) {
    if (!make_way(stored, now)) return true;
    if (!occupy(*hold, now)) {
      ledger_.kept.erase(*hold);
      queues_.serve(now);
      return false;
    }
  }
  if (is_resumable) {
    ledger_.resumes.begin_use();
    hold->stored.resume_ns = stored.resume_ns;
    hold->suspension.return_by_ns =
        authority_.leases.steady(now.tai.middle()) + ledger_.options.return_ns;
    refresh_proof(*hold);
  }
  if (is_kept) {
    DRIFTLOCK_MARK("kept-lock-loaded", true);
    hold->keep_until(until_ns);
    hold->stored_until_ns = until_ns;
    hold->stored.length_ns = stored.length_ns;
    if (is_corrected) ledger_.kept.note_change(*hold);
    hold->stored.secret = stored.secret;
    hold->is_confirmed = true;
  }
  hold->is_deleted = false;
  queues_.serve(now);
  return true;
}

bool KeptLocks::take_change(KeptChange& change, const ClockReading& now) {
  KeptHold* const hold = ledger_.kept.take_changed();
  if (hold == nullptr) return false;
  hold->stored.highest_epoch = highest_epoch_;
  change.hold = hold->stored;
  if (now.state != ClockState::kLost) {
    change.hold.length_ns = std::clamp<Nanoseconds>(
        saturating_add(change.hold.until_ns, -now.tai.earliest), 0, change.hold.length_ns);
  }
  if (hold->is_ending) change.hold.until_ns = 0;
  const bool is_empty = change.hold.until_ns == 0 && change.hold.resume_ns == 0 &&
                        change.hold.value.empty() && !change.hold.is_size();
  change.is_deleted = hold->is_deleted || is_empty || hold->suspension.yield_version != 0;
  change.is_first = std::exchange(hold->is_new, false);
  change.is_last = hold->is_deleted;
  change.epoch = hold->epoch;
  change.jumped_ns = authority_.leases.jumped();
  change.version = hold->version;
  if (hold->is_deleted) ledger_.kept.erase(*hold);
  out_.gauges.kept.set(ledger_.kept.count());
  return true;
}

bool KeptLocks::store_works(const ClockReading& now) const {
  return obstacle() == wire::Obstacle::kNone || !is_due(last_receipt_ns_, kSecond, now);
}

void KeptLocks::take_receipt(const KeptReceipt& receipt, const ClockReading& now) {
  last_receipt_ns_ = now.tai.latest;
  KeptHold* const hold = ledger_.kept.find(receipt.token);
  if (hold == nullptr || receipt.version <= hold->stored_version) return;
  hold->stored_version = receipt.version;
  hold->stored_until_ns = std::min(receipt.until_ns, hold->stored.until_ns);
  if (hold->is_ending && receipt.version == hold->version) end(*hold, HoldStep::kReleased, now);
}

void KeptLocks::store_all() {
  ledger_.kept.visit([this](KeptHold& hold) { ledger_.kept.note_change(hold); });
}

}  // namespace driftlock
