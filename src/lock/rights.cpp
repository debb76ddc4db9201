#include "src/lock/rights.hpp"

#include <algorithm>

#include "src/lock/audit.hpp"

namespace driftlock {

bool Rights::allows(std::uint32_t session, const wire::Request& request) const {
  const bool shared = request.mode == wire::Mode::kShared;
  switch (wire::right_of(request.op)) {
    case wire::Right::kByMember:  // this record does not name them
      return false;
    case wire::Right::kNone:
      return true;
    case wire::Right::kWatch:
      return may(session, request.namespace_id, Access::kWatch);
    case wire::Right::kByMode:
      return may(session, request.namespace_id, shared ? Access::kRead : Access::kWrite);
    case wire::Right::kToRaise:
      return shared || may(session, request.namespace_id, Access::kWrite);
  }
  return false;
}

std::uint32_t Rights::follow_keyring(std::uint32_t cursor, std::uint32_t records,
                                     const ClockReading& now) {
  const std::uint32_t end = cursor + std::min(records, ledger_.sessions.capacity() - cursor);
  if (cursor == 0) {
    out_.gauges.sessions_of_former_keys.set(0);
    out_.gauges.sessions_in_clear.set(0);
  }
  for (; cursor < end; ++cursor) {
    const Session& session = ledger_.sessions.at(cursor);
    if (session.state != SessionState::kActive || !session.has_client()) continue;
    const KeyAge age = sessions_.key_age(session);
    if (age == KeyAge::kFormer) out_.gauges.sessions_of_former_keys.add();
    if (age != KeyAge::kWithdrawn) {
      if (!SessionTable::is_encrypted(session.id)) out_.gauges.sessions_in_clear.add();
      end_denied_waits(cursor);
    } else {
      audit_end(ledger_.options.audit, AuditEvent::Kind::kWithdrawn, ledger_, cursor);
      out_.gauges.sessions_withdrawn.add();
      ledger_.sessions.origin(session).is_withdrawn = true;
      sessions_.leave_to_lease(cursor);
      if (session.claims.empty()) sessions_.end(cursor);
    }
    queues_.serve(now);
  }
  return cursor;
}

// The cursor runs over the indices of sessions and of locks at once.
std::optional<std::uint32_t> Rights::follow_rules(NamespaceTable& other, std::uint32_t cursor,
                                                  std::uint32_t records) {
  NamespaceTable& rules = ledger_.namespaces;
  if (cursor == 0) std::swap(rules, other);
  const std::uint32_t last = std::max(ledger_.sessions.capacity(), ledger_.locks.locks_end());
  const std::uint32_t end = std::min(cursor + records, std::max(cursor, last));
  rules.count_locks_below(end < last ? end : UINT32_MAX);
  for (; cursor < end; ++cursor) {
    if (cursor < ledger_.locks.locks_end() && ledger_.locks.in_use(cursor))
      rules.created(ledger_.locks.namespace_of(cursor), cursor);
    if (cursor < ledger_.sessions.capacity() &&
        ledger_.sessions.at(cursor).state == SessionState::kActive)
      rules.inherit_session(other, cursor);
  }
  return end < last ? std::optional(end) : std::nullopt;
}

bool Rights::may_go_on_waiting(std::uint32_t claim) const {
  const LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.lock_of(claim);
  const Claim& waiter = locks.claim(claim);
  const bool shared = locks.lock(lock).permits_max == kRwPermits && waiter.permits != kRwPermits;
  return may(waiter.session, locks.namespace_of(lock), shared ? Access::kRead : Access::kWrite);
}

// The client of an ended wait asks again, and is then denied.
bool Rights::end_denied_parked(std::uint32_t& cursor, const ClockReading& now) {
  constexpr std::uint32_t kClaimsPerTurn = 512;
  if (!ledger_.keyring.restricts() || ledger_.waiters() == 0) return true;
  const LockTable& locks = ledger_.locks;
  const std::uint32_t end = std::min(cursor + kClaimsPerTurn, locks.claims_max());
  for (; cursor < end; ++cursor) {
    const std::uint32_t index = locks.locks_max() + cursor;
    const Claim& claim = locks.claim(index);
    if (claim.session == kNil || claim.holds() || claim.wait_kind != WaitKind::kParked) continue;
    if (may_go_on_waiting(index)) continue;
    queues_.end(index, wire::Status::kDenied, true);
    queues_.serve(now);
  }
  return cursor == locks.claims_max();
}

void Rights::end_denied_waits(std::uint32_t session) {
  if (!ledger_.keyring.restricts()) return;
  for (std::uint8_t i = 0; i < ledger_.sessions.at(session).slot_count; ++i) {
    const RequestSlot& slot = ledger_.sessions.slot(session, i);
    if (slot.state != SlotState::kWaiting) continue;
    if (slot.op != wire::Op::kAcquireGroup) {
      if (!may_go_on_waiting(slot.waiter)) queues_.end(slot.waiter, wire::Status::kDenied, true);
      continue;
    }
    const auto members = ledger_.groups.at(slot.group).members();
    const bool allowed = std::all_of(members.begin(), members.end(), [this](std::uint32_t claim) {
      return may_go_on_waiting(claim);
    });
    if (!allowed) claims_.groups.end(slot.group, wire::Status::kDenied, true);
  }
}

}  // namespace driftlock
