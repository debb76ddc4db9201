// The engine's answers to the orders of operators and of the predictor.
#include "src/lock/engine.hpp"

namespace driftlock {

OrderOutcome Engine::obey(const SessionOrder& order, const ClockReading& now) {
  const OrderOutcome outcome = suspects_.obey(order, now);
  queues_.serve(now);
  return outcome;
}

std::uint32_t Engine::force_release(const LockKey& name, std::uint64_t token,
                                    const ClockReading& now) {
  const std::uint32_t lock = ledger_.locks.find(ledger_.locks.hash(name), name);
  if (lock == kNil || authority_.ownership.duty_of(name).state != DutyState::kServed) return 0;
  const std::uint32_t released = suspects_.force_release(lock, token);
  queues_.serve(now);
  return released;
}

bool Engine::take_back(const LockKey& name, std::uint64_t token, Duration grace,
                       const ClockReading& now) {
  const std::uint32_t lock = ledger_.locks.find(ledger_.locks.hash(name), name);
  const bool is_served = authority_.ownership.duty_of(name).state == DutyState::kServed;
  if (lock == kNil || !is_served || now.state == ClockState::kLost) return false;
  // The lease of a suspended holder is over, so its work has stopped.
  const KeptHold* const hold = ledger_.kept.find(token);
  if (hold != nullptr && hold->is_suspended() && !hold->is_kept())
    return force_release(name, token, now) != 0;
  if (!take_backs_.begin(lock, token, grace, ClockNow(now))) return false;
  queues_.end_upgrade(ledger_.holder_under(lock, token));
  queues_.serve(now);
  return true;
}

bool Engine::awaits_forced_end(const LockKey& name) {
  const std::uint32_t lock = ledger_.locks.find(ledger_.locks.hash(name), name);
  bool awaits = false;
  if (lock != kNil)
    ledger_.visit_suspended(
        lock, [&](const KeptHold& hold) { awaits = awaits || hold.suspension.is_forced; });
  return awaits;
}

bool Engine::grant_in_advance(std::uint64_t key_hash, const LockKey& name, std::uint32_t session,
                              Nanoseconds term_ns, const ClockReading& now) {
  // In a cluster a lock may get another owner, who would not know of it.
  if (ledger_.options.clustered || !claims_.early.takes(session) || claims_.early.full() ||
      ItemKey::parse(as_text(name.key)) ||
      !rights_.may(session, name.namespace_id, Access::kWrite) ||
      ledger_.sessions.at(session).state != SessionState::kActive ||
      authority_.ownership.may_grant(now, name) != wire::Status::kOk) {
    return false;
  }
  wire::Status why_not = wire::Status::kOk;
  const std::uint32_t lock = ledger_.find_or_create(key_hash, name, kRwPermits, why_not);
  if (lock == kNil) return false;
  const bool made = ledger_.locks.idle(lock) && claims_.early.make(lock, session, term_ns, now);
  if (!made) ledger_.forget_if_idle(lock);
  return made;
}

}  // namespace driftlock
