// KeptLocks: the size records of resized semaphores. A holder reclaims with the size that it has
// stated, so the next owner learns the true size only from the record.
#include <algorithm>

#include "src/lock/kept/kept_locks.hpp"

namespace driftlock {
namespace {

// How often the node checks whether a resized semaphore is still in use. So one that is taken and
// released in a loop causes at most two writes in this time.
constexpr Nanoseconds kUseCheckNs = 200 * kMillisecond;

bool have_one_name(const StoredHold& stored, const LockKey& name) {
  return stored.namespace_id == name.namespace_id && stored.key.view() == as_text(name.key);
}

// The token of the name's record, or else a free one. 0 if other names have all of them.
std::uint64_t size_token_for(const LockKey& name, const Ledger& ledger) {
  std::uint64_t free_token = 0;
  for (std::uint64_t choice = kSizeTokens; choice-- > 0;) {
    const std::uint64_t token = size_token_of(print_of(name), choice);
    const KeptHold* const record = ledger.kept.find(token);
    if (record != nullptr && have_one_name(record->stored, name)) return token;
    if (record == nullptr) free_token = token;
  }
  return free_token;
}

}  // namespace

void KeptLocks::store_size(const LockKey& name, std::uint16_t size, std::uint16_t before,
                           const ClockReading& now) {
  const std::uint64_t token = size_token_for(name, ledger_);
  if (token == 0) return;
  KeptHold* record = ledger_.kept.find(token);
  if (record == nullptr) {
    if (!is_within_quota(name.namespace_id) || !has_room(name.namespace_id)) return;
    StoredHold stored;
    stored.token = token;
    stored.namespace_id = name.namespace_id;
    stored.key.assign(as_text(name.key));
    if (record = add(stored); record == nullptr) return;
  }
  StoredHold& stored = record->stored;
  if (stored.permits == size && !record->is_deleted) return;
  stored.permits = size;
  stored.permits_max = std::max({stored.permits_max, size, before});
  record->is_deleted = false;
  ledger_.kept.note_change(*record);
  ledger_.kept.set_due(*record, saturating_add(now.tai.earliest, kUseCheckNs));
}

void KeptLocks::check_size(KeptHold& record, const ClockReading& now) {
  const LockKey name = record.stored.name();
  record.is_inherited = record.is_inherited && authority_.ownership.may_be_reclaimed(now, name);
  const std::uint32_t lock = find_lock(name);
  const bool is_in_use = lock != kNil && ledger_.locks.lock(lock).name.is_resized &&
                         ledger_.locks.lock(lock).permits_max == record.stored.permits;
  if (is_in_use || record.is_inherited) {
    ledger_.kept.set_due(record, saturating_add(now.tai.earliest, kUseCheckNs));
  } else if (!std::exchange(record.is_deleted, true)) {
    ledger_.kept.note_change(record);
  }
}

// A record that this node has made already is the newer one.
bool KeptLocks::load_size(const StoredHold& stored, const ClockReading& now) {
  KeptHold* record = ledger_.kept.find(stored.token);
  if (record != nullptr) {
    record->stored.permits_max = std::max(record->stored.permits_max, stored.permits_max);
    ledger_.kept.note_change(*record);
  } else if (record = add(stored); record == nullptr) {
    return false;
  }
  record->is_inherited = true;
  record->is_deleted = false;
  ledger_.kept.set_due(*record, kLongAgo);
  const std::uint32_t lock = find_lock(record->stored.name());
  if (lock != kNil && ledger_.locks.lock(lock).permits_max != kRwPermits)
    queues_.resize(lock, record->stored.permits, now);
  return true;
}

}  // namespace driftlock
