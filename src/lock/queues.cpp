#include "src/lock/queues.hpp"

#include <algorithm>

namespace driftlock {
namespace {

using wire::Status;

constexpr std::uint32_t kSweepPerTurn = 1024;          // lock records, after grants were postponed
constexpr Nanoseconds kResumeNs = 500 * kMicrosecond;  // between two checks of what was postponed
constexpr std::uint32_t kBehindMax = 8;                // waiters that may go before a suspect one

}  // namespace

void Queues::settle(const Vacancy& vacancy, const ClockReading& now) {
  const LockTable& locks = ledger_.locks;
  const std::uint32_t lock = vacancy.lock;
  if (!locks.in_use(lock)) return;  // a duplicate entry; the lock is gone
  if (ledger_.is_pool(lock)) [[unlikely]] {
    claims_.pools.serve(lock, now);
    if (locks.idle(lock)) ledger_.forget(lock);
    return;
  }
  while (locks.has_waiters(lock)) {
    const std::uint32_t head = locks.first_waiter(lock);
    if (end_hopeless(head) || lets_others_go_first(head)) continue;
    if (!fits(lock, head)) return;
    if (authority_.ownership.may_grant(now, lock) != Status::kOk ||
        !authority_.leases.covers_waiter(locks.claim(head).session)) {
      claims_.waits.limit_try(head, now);
      return ledger_.vacancies.put_off(lock);
    }
    if (locks.claim(head).wait_kind == WaitKind::kParked) return claims_.waits.call(head, now);
    grant(vacancy, head, now);
  }
  if (!locks.idle(lock) || (ledger_.pool_waiters != 0 && claims_.pools.offer(lock, now))) return;
  if (vacancy.released) out_.events.add_freed(lock, now, vacancy.after_early);
  ledger_.forget(lock);
}

// Ends the wait of a session that is over, ahead of its cleanup, and an upgrade of a hold that was
// released or taken over.
bool Queues::end_hopeless(std::uint32_t head) {
  const Claim& waiter = ledger_.locks.claim(head);
  if (ledger_.sessions.at(waiter.session).state != SessionState::kActive) {
    if (waiter.wait_kind == WaitKind::kGroup) {
      end(head, Status::kSessionEnded, true);
    } else {
      claims_.waits.end(head, Status::kSessionEnded, true);
    }
    return true;
  }
  if (waiter.wait_kind != WaitKind::kUpgrade || upgraded(head) != kNil) return false;
  claims_.waits.end(head, Status::kNotHeld, true);
  return true;
}

// Moves a suspect session's plain waiter to the end of the queue. False if no better waiter is near
// the front.
bool Queues::lets_others_go_first(std::uint32_t head) {
  if (!ledger_.is_unhealthy(ledger_.locks.claim(head).session)) return false;
  const LockTable& locks = ledger_.locks;
  const Claim& first = locks.claim(head);
  const bool is_plain = first.wait_kind == WaitKind::kPlain || first.wait_kind == WaitKind::kParked;
  if (!is_plain) return false;
  std::uint32_t budget = kBehindMax;
  for (std::uint32_t i = locks.next_waiter(head); i != kNil && budget-- > 0;
       i = locks.next_waiter(i)) {
    if (ledger_.is_unhealthy(locks.claim(i).session)) continue;
    claims_.ranks.move_to_end(head);
    out_.gauges.passed_over.add();
    return true;
  }
  return false;
}

std::uint32_t Queues::upgraded(std::uint32_t head) const {
  const Claim& waiter = ledger_.locks.claim(head);
  const RequestSlot& asked = ledger_.sessions.slot(waiter.session, waiter.request_slot);
  return ledger_.holder_of(ledger_.locks.lock_of(head), waiter.session, asked.granted.token);
}

void Queues::end_upgrade(std::uint32_t holder) {
  const std::uint32_t head = ledger_.locks.first_waiter(ledger_.locks.lock_of(holder));
  if (head == kNil || ledger_.locks.claim(head).wait_kind != WaitKind::kUpgrade) return;
  if (upgraded(head) == holder) end(head, Status::kBusy, true);
}

bool Queues::has_turn(std::uint32_t waiter) const {
  const std::uint32_t lock = ledger_.locks.lock_of(waiter);
  return ledger_.locks.first_waiter(lock) == waiter && fits(lock, waiter);
}

bool Queues::fits(std::uint32_t lock, std::uint32_t head) const {
  const Claim& waiter = ledger_.locks.claim(head);
  const LockRecord& state = ledger_.locks.lock(lock);
  std::uint32_t used = state.permits_used;
  if (waiter.wait_kind == WaitKind::kUpgrade) {
    const std::uint32_t own = upgraded(head);
    if (own != kNil) used -= ledger_.locks.claim(own).permits;
  }
  std::uint16_t size = state.permits_max;
  if (state.name.is_resized && waiter.wait_kind == WaitKind::kPlain)
    size = std::min(size, ledger_.sessions.slot(waiter.session, waiter.request_slot).size_stated());
  return used + waiter.permits <= size;
}

void Queues::grant(const Vacancy& vacancy, std::uint32_t head, const ClockReading& now) {
  LockTable& locks = ledger_.locks;
  const std::uint32_t lock = vacancy.lock;
  const Claim waiter = locks.claim(head);
  const std::uint32_t waited_us = wrapped_us(now.tai.middle()) - waiter.since_us;
  RequestSlot& slot = ledger_.sessions.slot(waiter.session, waiter.request_slot);
  const std::uint32_t own = waiter.wait_kind == WaitKind::kUpgrade ? upgraded(head) : kNil;
  const std::uint8_t priority = ledger_.priority_of(head);
  claims_.ranks.note_turn(head);
  claims_.waits.remove(head);
  std::uint32_t claim = own;
  std::uint32_t former = kNil;
  if (own != kNil) {
    locks.change_permits(own, waiter.permits);
    former = claims_.holds.reissue(own, waited_us);
  } else {
    claim = claims_.holds.grant(lock, waiter.session, waiter.permits, waiter.predicted_release_us,
                                now, waited_us);
    DRIFTLOCK_ASSERT(claim != kNil);  // the waiter's own claim was freed just now
    ledger_.set_priority(claim, priority);
    if (waiter.wait_kind != WaitKind::kGroup)
      ledger_.begin_use(claim, HoldStep::kGranted, waited_us);
  }
  out_.gauges.grants_pushed.add();
  out_.times.of(locks.namespace_of(lock)).waited.record(Nanoseconds{waited_us} * kMicrosecond);
  // A long waiter must renew to show that it is alive. A recent one is alive and gets a full term,
  // as does a session that never renews.
  if (waited_us < kSecond / kMicrosecond || authority_.leases.is_fixed(waiter.session)) {
    Session& session = ledger_.sessions.at(waiter.session);
    authority_.leases.extend(session, now, session.term_us);
  }
  const std::uint64_t key_hash = locks.hash_of(lock);
  out_.events.add_granted(key_hash, waiter, now, vacancy.called_back_ns, vacancy.after_early);
  if (waiter.wait_kind == WaitKind::kGroup)
    return claims_.groups.member_granted(slot.group, head, claim, waited_us);
  slot.state = SlotState::kAnswered;
  slot.status = Status::kOk;
  slot.former_low = former;
  if (slot.op == wire::Op::kAcquireItem) slot.item = claims_.pools.wish_of(head).item;
  slot.granted = claims_.holds.answer_for(claim, key_hash);
  out_.pushes.answer(waiter.session, waiter.request_slot, slot.sequence);
}

void Queues::end(std::uint32_t claim, Status status, bool push) {
  const Claim& waiter = ledger_.locks.claim(claim);
  if (waiter.wait_kind == WaitKind::kGroup) {
    return claims_.groups.end(ledger_.sessions.slot(waiter.session, waiter.request_slot).group,
                              status, push);
  }
  ledger_.vacancies.add(ledger_.locks.lock_of(claim));  // those behind may fit now
  claims_.waits.end(claim, status, push);
}

void Queues::end_all(std::uint32_t lock, Status status) {
  const LockTable& locks = ledger_.locks;
  while (locks.has_waiters(lock)) end(locks.first_waiter(lock), status, true);
  for (std::uint32_t i = locks.first_holder(lock); i != kNil;) {
    if (locks.claim(i).depth != 0) {
      i = locks.next_holder(i);
    } else {
      claims_.groups.end(claims_.groups.group_of(i), status, true);
      i = locks.first_holder(lock);
    }
  }
}

// A group is one wait: it must be over before its members' claims are given back one by one.
void Queues::end_all_of(std::uint32_t session, Status status) {
  for (std::uint8_t i = 0; i < ledger_.sessions.at(session).slot_count; ++i) {
    const RequestSlot& slot = ledger_.sessions.slot(session, i);
    if (slot.state != SlotState::kWaiting) continue;
    if (slot.op == wire::Op::kAcquireGroup) {
      claims_.groups.end(slot.group, status, true);
    } else {
      end(slot.waiter, status, true);
    }
  }
}

void Queues::resize(std::uint32_t lock, std::uint16_t size, const ClockReading& now) {
  const LockTable& locks = ledger_.locks;
  ledger_.resize(lock, size);
  for (std::uint32_t i = locks.first_waiter(lock); i != kNil;) {
    const std::uint32_t next = locks.next_waiter(i);
    if (locks.claim(i).permits > size) end(i, Status::kModeConflict, true);
    i = next;
  }
  ledger_.vacancies.add(lock);
  serve(now);
}

void Queues::end_try(std::uint32_t lock) {
  const std::uint32_t head = ledger_.locks.first_waiter(lock);
  if (head == kNil || ledger_.locks.claim(head).wait_kind != WaitKind::kTry) return;
  end(head, Status::kBusy, true);
}

void Queues::resume(const ClockReading& now) {
  if (ledger_.vacancies.any_put_off() && authority_.ownership.may_grant(now) == Status::kOk &&
      is_due(resumed_ns_, kResumeNs, now)) {
    resumed_ns_ = now.tai.latest;
    ledger_.vacancies.take_put_off(kSweepPerTurn, [&](std::uint32_t lock) {
      settle({.lock = lock}, now);
      serve(now);
    });
    if (ledger_.vacancies.is_put_off() && sweep_cursor_ >= ledger_.locks.locks_max()) {
      ledger_.vacancies.resume();
      sweep_cursor_ = 0;
    }
  }
  if (sweep_cursor_ >= ledger_.locks.locks_max()) return;
  sweep_cursor_ = ledger_.visit_locks(sweep_cursor_, kSweepPerTurn, [&](std::uint32_t lock) {
    settle({.lock = lock}, now);
    serve(now);
  });
}

}  // namespace driftlock
