#include "src/lock/holds.hpp"

namespace driftlock {

[[gnu::flatten]] std::uint32_t Holds::give_back(std::uint32_t claim, const ClockReading& now,
                                                std::uint64_t key_hash, bool after_early,
                                                HoldStep how) {
  LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.lock_of(claim);
  const Claim& holder = locks.claim(claim);
  DRIFTLOCK_ASSERT(!holder.granted_early());
  if (key_hash == 0) key_hash = locks.hash_of(lock);
  const std::uint32_t held_us = wrapped_us(now.tai.middle()) - holder.since_us;
  out_.times.of(locks.namespace_of(lock)).held.record(Nanoseconds{held_us} * kMicrosecond);
  const bool has_waiters = locks.has_waiters(lock);
  out_.events.add_released(key_hash, holder, now, after_early, has_waiters);
  ledger_.remove_holder(claim, how);
  if (has_waiters) {
    ledger_.vacancies.add({.lock = lock, .released = true, .after_early = after_early});
    return held_us;
  }
  if (locks.idle(lock)) out_.events.add_freed(lock, now, after_early);
  ledger_.forget_if_idle(lock, key_hash);
  return held_us;
}

void Holds::give_back_unused(std::uint32_t claim, Nanoseconds wanted_since_ns) {
  const std::uint32_t lock = ledger_.locks.lock_of(claim);
  ledger_.remove_holder(claim);
  ledger_.vacancies.add({.lock = lock, .called_back_ns = wanted_since_ns});
}

void Holds::give_back_token(std::uint32_t session, std::uint64_t token, const ClockReading& now) {
  LockTable& locks = ledger_.locks;
  for (std::uint32_t i = locks.last_of_session(ledger_.sessions.at(session).claims); i != kNil;
       i = locks.next_of_session(i)) {
    Claim& holder = locks.claim(i);
    if (holder.token != token) continue;
    if (holder.depth > 1) {
      --holder.depth;
    } else {
      give_back(i, now);
    }
    return;
  }
}

void Holds::revoke(std::uint32_t claim) {
  const Claim& holder = ledger_.locks.claim(claim);
  DRIFTLOCK_ASSERT(!holder.granted_early());
  const std::uint32_t lock = ledger_.locks.lock_of(claim);
  out_.pushes.revoked(holder.session, holder.token);
  out_.losses.add(holder.session, holder.token);
  ledger_.remove_holder(claim, HoldStep::kForced);
  ledger_.vacancies.add(lock);
}

void Holds::take_resumable(std::uint32_t claim, KeptHold& hold) {
  if (claim != hold.claim) {
    const Claim& holder = ledger_.locks.claim(claim);
    out_.pushes.revoked(holder.session, holder.token);
    out_.losses.add(holder.session, holder.token);
    ledger_.remove_holder(claim, HoldStep::kExpired);
  }
  DRIFTLOCK_ASSERT(hold.is_suspended());
  hold.suspension.is_forced = true;
  ledger_.kept.yield(hold);
  ledger_.kept.set_due(hold, kLongAgo);
  out_.gauges.take_overs.add();
}

// Another acquire of the session may have been told the old token, and may be cancelled yet.
std::uint32_t Holds::reissue(std::uint32_t claim, std::uint32_t waited_us) {
  Claim& holder = ledger_.locks.claim(claim);
  const std::uint64_t before = holder.token;
  ledger_.change_token(claim, authority_.ownership.new_token(ledger_.locks.lock_of(claim)),
                       waited_us);
  for (std::uint8_t i = 0; i < ledger_.sessions.at(holder.session).slot_count; ++i) {
    RequestSlot& slot = ledger_.sessions.slot(holder.session, i);
    if (slot.state != SlotState::kAnswered || slot.status != wire::Status::kOk) continue;
    if (slot.op == wire::Op::kAcquire && held_under(slot) == before) {
      slot.reissued_low = static_cast<std::uint32_t>(holder.token);
      ledger_.far_tokens.note(slot.granted.token, holder.token);
    } else if (slot.op == wire::Op::kAcquireGroup && slot.group != kNil) {
      ledger_.groups.note_reissued(slot.group, before, holder.token);
    }
  }
  ledger_.far_tokens.note(holder.token, before);
  return static_cast<std::uint32_t>(before);
}

}  // namespace driftlock
