// LockOperations: acquire any free item of a pool. Once Pools has chosen it, this is an acquire.
#include "src/lock/ops/lock_operations.hpp"

namespace driftlock {

using wire::Status;

void LockOperations::acquire_item(std::uint32_t session, const wire::AcquireItemRequest& request,
                                  std::span<const std::uint8_t> body, RequestSlot& slot,
                                  const ClockReading& now) {
  const auto items = claims_.pools.read_list(lock_named_by(request), as_text(body.subspan(1)));
  if (!items || request.mode != wire::Mode::kExclusive ||
      (request.flags & (wire::kTakeOver | wire::kResizes)) != 0) {
    slot.status = Status::kBadRequest;
    return;
  }
  wire::AcquireRequest acquire = wire::as<wire::AcquireRequest>(request);
  acquire.standing = body.front();
  acquire.flags |= wire::kOwnHold;
  const Asked asked{.session = session,
                    .request = acquire,
                    .key_hash = ledger_.locks.hash(lock_named_by(request)),
                    .wanted = kRwPermits,
                    .size = kRwPermits,
                    .granting = authority_.ownership.may_grant(now),
                    .covered = true};
  slot.status = asked.granting == Status::kOk ? may_rank(session, acquire) : asked.granting;
  if (slot.status != Status::kOk) return;
  if ((request.flags & wire::kFromPlace) != 0 && return_to_place(asked, slot, now)) return;
  slot.status = admit(asked, now);
  if (slot.status == Status::kOk) choose_item(asked, *items, slot, now);
}

void LockOperations::choose_item(const Asked& asked, const ItemList& items, RequestSlot& slot,
                                 const ClockReading& now) {
  const LockKey name = lock_named_by(asked.request);
  const std::uint32_t pool = claims_.pools.find_pool(name);
  if (pool != kNil && !ledger_.is_pool(pool)) {
    slot.status = Status::kModeConflict;
    slot.lock_size = ledger_.locks.lock(pool).permits_max;
    return;
  }
  const Pools::ListId list = claims_.pools.list_for(name, items);
  if (list == Pools::kNoList) {
    slot.status = Status::kFull;
    return;
  }
  const bool tries = asked.request.wait_ns == 0;
  if (claims_.pools.has_waiters(list) && !tries)
    return wait_for_item(asked, list, false, slot, now);
  if (pool != kNil) {  // earlier waiters go first
    ledger_.vacancies.add(pool);
    queues_.serve(now);
  }
  const Pools::FreeItem item = claims_.pools.find_free(list, now);
  if (item.status == Status::kOk) return take_item(asked, item, slot, now);
  if (!tries) return wait_for_item(asked, list, item.status != Status::kBusy, slot, now);
  slot.status = item.status;
}

void LockOperations::take_item(const Asked& asked, const Pools::FreeItem& item, RequestSlot& slot,
                               const ClockReading& now) {
  wire::AcquireRequest acquire = asked.request;
  acquire.key_length = static_cast<std::uint8_t>(item.key.bytes().size());
  std::ranges::copy(item.key.bytes(), acquire.key.begin());
  const LockKey name = lock_named_by(acquire);
  const std::uint64_t key_hash = ledger_.locks.hash(name);
  const Pools::Wish wish{.item = item.item};
  claim_lock({asked.session, acquire, key_hash, kRwPermits, kRwPermits, Status::kOk,
              authority_.leases.covers(asked.session, key_hash, name), &wish},
             {kRwPermits, kRwPermits}, slot, now);
  if (slot.status == Status::kOk && slot.state == SlotState::kAnswered) slot.item = item.item;
}

void LockOperations::wait_for_item(Asked asked, Pools::ListId list, bool is_unsettled,
                                   RequestSlot& slot, const ClockReading& now) {
  const std::uint64_t client_id = ledger_.sessions.at(asked.session).client_id;
  if (!claims_.pools.may_wait(list) || !ledger_.clients.may_claim(asked.session, client_id, 1)) {
    slot.status = Status::kQuota;
    return;
  }
  const std::uint32_t pool =
      claims_.pools.has_waiters(list)
          ? claims_.pools.pool_of(list)
          : ledger_.find_or_create(asked.key_hash, lock_named_by(asked.request), kPoolPermits,
                                   slot.status);
  if (pool == kNil) return;
  const Pools::Wish wish{.list = list};
  asked.wish = &wish;
  wait(pool, asked, slot, now);
  if (is_unsettled) claims_.pools.unsettle(pool);
  ledger_.forget_if_idle(pool, asked.key_hash);
}

}  // namespace driftlock
