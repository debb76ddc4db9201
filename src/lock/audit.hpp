// Writes audit events for holds that end without a release.
#pragma once

#include "src/lock/audit_event.hpp"
#include "src/lock/tables/ledger.hpp"

namespace driftlock {

[[nodiscard]] inline AuditEvent audit_event(AuditEvent::Kind kind, const Ledger& ledger,
                                            std::uint32_t claim) {
  const LockTable& locks = ledger.locks;
  const std::uint32_t lock = locks.lock_of(claim);
  const Session& session = ledger.owner_of(locks.claim(claim));
  AuditEvent event;
  event.kind = kind;
  event.key_length = static_cast<std::uint8_t>(locks.copy_key(lock, event.key));
  event.namespace_id = locks.namespace_of(lock);
  event.client_id = session.client_id;
  event.session_id = session.id;
  event.token = locks.claim(claim).token;
  const std::string_view who = ledger.description_of(locks.claim(claim));
  event.who_length = static_cast<std::uint8_t>(who.size());
  std::copy(who.begin(), who.end(), event.who.begin());
  event.address = session.peer;
  return event;
}

inline void tell(AuditRing& ring, const AuditEvent& event) {
  if (!ring.events.push(event)) ring.lost.add();
}

// Audits the end of a hold. Call it before the claim is removed.
inline void audit(AuditRing* ring, AuditEvent::Kind kind, const Ledger& ledger, std::uint32_t claim,
                  std::uint64_t by_client_id = 0, std::uint32_t count = 1) {
  if (ring == nullptr) return;
  AuditEvent event = audit_event(kind, ledger, claim);
  event.locks = count;
  event.by_client_id = by_client_id;
  tell(*ring, event);
}

// Audits a session that ends while it holds locks: their number, and the newest.
inline void audit_end(AuditRing* ring, AuditEvent::Kind kind, const Ledger& ledger,
                      std::uint32_t session) {
  constexpr std::uint32_t kClaimsCounted = 64;
  const LockTable& locks = ledger.locks;
  std::uint32_t newest = kNil;
  std::uint32_t held = 0;
  std::uint32_t budget = ring == nullptr ? 0 : kClaimsCounted;
  for (std::uint32_t i = locks.last_of_session(ledger.sessions.at(session).claims);
       i != kNil && budget-- > 0; i = locks.next_of_session(i)) {
    if (!locks.claim(i).holds() || locks.claim(i).depth == 0) continue;
    if (newest == kNil) newest = i;
    ++held;
  }
  if (held != 0) audit(ring, kind, ledger, newest, 0, held);
}

}  // namespace driftlock
