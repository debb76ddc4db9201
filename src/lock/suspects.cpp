#include "src/lock/suspects.hpp"

#include <array>

#include "src/lock/audit.hpp"

namespace driftlock {
namespace {

constexpr std::uint32_t kClaimsScanned = 64;  // of one session, for one order
constexpr std::uint32_t kSuccessorsAsked = 4;

// A lower-effort datagram is the first that a full queue drops (RFC 8622).
constexpr std::uint8_t kLowerEffort = 1U << 2;

}  // namespace

OrderOutcome Suspects::obey(const SessionOrder& order, const ClockReading& now) {
  OrderOutcome outcome{order.session_id, order.session, order.kind, OrderResult::kDone, 0};
  const bool known = order.session < ledger_.sessions.capacity() &&
                     ledger_.sessions.at(order.session).id == order.session_id &&
                     ledger_.sessions.at(order.session).state == SessionState::kActive;
  if (!known) {
    outcome.result = OrderResult::kNoSession;
    return outcome;
  }
  outcome.term = authority_.leases.term_kind(order.session);
  switch (order.kind) {
    case OrderKind::kTerms:
      outcome.result = keep_term_ahead(order);
      break;
    case OrderKind::kAskLow:
    case OrderKind::kAskNormal:
      outcome.result = ask_renewal(order);
      break;
    case OrderKind::kFail:
      outcome.result = judge_holder(order);
      if (outcome.result != OrderResult::kDone || ledger_.suspects.contains(order.session)) break;
      ledger_.suspects.add(order.session);
      outcome.revoked = take_all_from(order.session, now);
      break;
    case OrderKind::kStepDown:
      outcome.result = ask_to_step_down(order);
      break;
    case OrderKind::kRecovered:
      ledger_.sessions.origin(ledger_.sessions.at(order.session)).is_failing = false;
      break;
    case OrderKind::kRestore:
      ledger_.suspects.remove(order.session);
      break;
  }
  return outcome;
}

// Whether the session holds a lock in a namespace whose threshold the score exceeds, and whether
// that namespace allows more than a dry run.
OrderResult Suspects::judge_holder(const SessionOrder& order) const {
  const LockTable& locks = ledger_.locks;
  OrderResult result = OrderResult::kNotHolder;
  std::uint32_t budget = kClaimsScanned;
  for (std::uint32_t i = locks.last_of_session(ledger_.sessions.at(order.session).claims);
       i != kNil && budget-- > 0; i = locks.next_of_session(i)) {
    if (!locks.claim(i).holds()) continue;
    const NamespaceOptions& space =
        ledger_.namespaces.options(locks.namespace_of(locks.lock_of(i)));
    const bool passes =
        order.strangeness >= space.suspect_strangeness && space.prediction != PredictionMode::kOff;
    if (passes && space.prediction == PredictionMode::kAct && !order.rehearsal) {
      return OrderResult::kDone;
    }
    if (passes) result = OrderResult::kRehearsed;
    if (result == OrderResult::kNotHolder) result = OrderResult::kBelowThreshold;
  }
  return result;
}

// A waiter counts: it may be granted its lock under the lease that it has now.
OrderResult Suspects::keep_term_ahead(const SessionOrder& order) {
  const LockTable& locks = ledger_.locks;
  OrderResult result = OrderResult::kNotHolder;
  if (authority_.leases.term_kind(order.session) != TermKind::kAsked) return result;
  std::uint32_t budget = kClaimsScanned;
  for (std::uint32_t i = locks.last_of_session(ledger_.sessions.at(order.session).claims);
       i != kNil && budget-- > 0; i = locks.next_of_session(i)) {
    const PredictionMode mode =
        ledger_.namespaces.options(locks.namespace_of(locks.lock_of(i))).prediction;
    if (mode == PredictionMode::kOff) continue;
    result = OrderResult::kRehearsed;
    if (mode != PredictionMode::kAct || order.rehearsal) continue;
    out_.pushes.ask_renewal(order.session, 0);
    return OrderResult::kDone;
  }
  return result;
}

OrderResult Suspects::ask_renewal(const SessionOrder& order) {
  const OrderResult result = judge_holder(order);
  if (result != OrderResult::kDone) return result;
  if (authority_.leases.is_fixed(order.session))
    return OrderResult::kNotHolder;  // the client would not answer
  const bool low = order.kind == OrderKind::kAskLow;
  out_.pushes.ask_renewal(order.session, low ? kLowerEffort : 0);
  if (!low) ask_successors(order.session);
  return result;
}

bool Suspects::has_healthy_waiter(std::uint32_t lock, std::uint32_t holder_session) const {
  const LockTable& locks = ledger_.locks;
  std::uint32_t budget = kClaimsScanned;
  for (std::uint32_t i = locks.first_waiter(ledger_.queue_of(lock)); i != kNil && budget-- > 0;
       i = locks.next_waiter(i)) {
    const std::uint32_t session = locks.claim(i).session;
    if (session != holder_session && !ledger_.is_unhealthy(session)) return true;
  }
  return false;
}

OrderResult Suspects::ask_to_step_down(const SessionOrder& order) {
  const LockTable& locks = ledger_.locks;
  const Session& session = ledger_.sessions.at(order.session);
  ledger_.sessions.origin(session).is_failing = !order.rehearsal;
  OrderResult result = OrderResult::kNotHolder;
  std::uint32_t budget = kClaimsScanned;
  for (std::uint32_t i = locks.last_of_session(session.claims); i != kNil && budget-- > 0;
       i = locks.next_of_session(i)) {
    const std::uint32_t lock = locks.lock_of(i);
    const PredictionMode mode = ledger_.namespaces.options(locks.namespace_of(lock)).prediction;
    if (kind_of(locks.claim(i)) != wire::ClaimantKind::kHolds || mode == PredictionMode::kOff ||
        !has_healthy_waiter(lock, order.session)) {
      continue;
    }
    if (mode == PredictionMode::kAct && !order.rehearsal) {
      out_.pushes.add({.what = PushRef::What::kStepDown,
                       .session = order.session,
                       .token = locks.claim(i).token});
      ledger_.note_step(i, HoldStep::kAskedToStepDown);
      result = OrderResult::kDone;
    } else if (result != OrderResult::kDone) {
      result = OrderResult::kRehearsed;
    }
  }
  return result;
}

// Asks the next waiters of the session's locks to renew, so that a grant finds a fresh lease or a
// client that is known to be silent.
void Suspects::ask_successors(std::uint32_t session) {
  const LockTable& locks = ledger_.locks;
  std::uint32_t budget = kClaimsScanned;
  std::uint32_t asked = 0;
  for (std::uint32_t i = locks.last_of_session(ledger_.sessions.at(session).claims);
       i != kNil && budget-- > 0 && asked < kSuccessorsAsked; i = locks.next_of_session(i)) {
    if (!locks.claim(i).holds()) continue;
    const std::uint32_t head = locks.first_waiter(locks.lock_of(i));
    if (head == kNil || locks.claim(head).session == session) continue;
    out_.pushes.ask_renewal(locks.claim(head).session, kLowerEffort);
    ++asked;
  }
}

std::uint32_t Suspects::take_all_from(std::uint32_t session, const ClockReading& now) {
  // Taking a lock changes the session's list of claims: the locks are noted first.
  const LockTable& locks = ledger_.locks;
  std::array<std::uint32_t, kClaimsScanned> wanted;
  std::uint32_t count = 0;
  std::uint32_t budget = kClaimsScanned;
  for (std::uint32_t i = locks.last_of_session(ledger_.sessions.at(session).claims);
       i != kNil && budget-- > 0; i = locks.next_of_session(i)) {
    const std::uint32_t lock = locks.lock_of(i);
    if (locks.claim(i).holds() && locks.has_waiters(ledger_.queue_of(lock))) wanted[count++] = lock;
  }
  std::uint32_t taken = 0;
  for (std::uint32_t i = 0; i < count; ++i) taken += take_from(wanted[i], now);
  return taken;
}

std::uint32_t Suspects::take_from(std::uint32_t lock, const ClockReading& now) {
  const NamespaceOptions& space = ledger_.namespaces.options(ledger_.locks.namespace_of(lock));
  if (!space.fence || space.prediction != PredictionMode::kAct || space.spares_silent ||
      authority_.ownership.may_grant(now) != wire::Status::kOk) {
    return 0;
  }
  std::uint32_t taken = 0;
  for (std::uint32_t i = ledger_.locks.first_holder(lock); i != kNil;) {
    const Claim& holder = ledger_.locks.claim(i);
    const std::uint32_t next = ledger_.locks.next_holder(i);
    if (holder.depth != 0 && !holder.granted_early() && ledger_.suspects.contains(holder.session) &&
        !ledger_.kept.outlives_session(holder.token)) {
      take(i, AuditEvent::Kind::kRevoked);
      out_.gauges.revocations.add();
      ++taken;
    }
    i = next;
  }
  return taken;
}

void Suspects::take(std::uint32_t claim, AuditEvent::Kind how, std::uint64_t by_client_id) {
  audit(ledger_.options.audit, how, ledger_, claim, by_client_id);
  if (ledger_.locks.claim(claim).granted_early()) claims_.early.forget(claim);
  KeptHold* const hold = ledger_.kept.find(ledger_.locks.claim(claim).token);
  if (hold != nullptr && hold->is_resumable()) return claims_.holds.take_resumable(claim, *hold);
  claims_.holds.take_from(claim);
}

// A take-over spares the session's own holds, kept and resumable ones, holds of incomplete groups,
// and early grants not known to be used. Such a grant may be taken until its end, and its token
// would then be lower than earlier holders'.
bool Suspects::may_take_over(std::uint32_t lock, std::uint32_t by_session,
                             std::uint16_t wanted) const {
  const LockTable& locks = ledger_.locks;
  std::uint32_t left = wanted;
  for (std::uint32_t i = locks.first_holder(lock); i != kNil; i = locks.next_holder(i)) {
    const Claim& holder = locks.claim(i);
    const bool promised =
        holder.depth == 0 || holder.granted_early() || ledger_.kept.outlives_session(holder.token);
    if (holder.session == by_session || promised) left += holder.permits;
  }
  return left <= locks.lock(lock).permits_max;
}

void Suspects::take_over(std::uint32_t lock, std::uint32_t by_session) {
  for (std::uint32_t i = ledger_.locks.first_holder(lock); i != kNil;) {
    const Claim& holder = ledger_.locks.claim(i);
    const std::uint32_t next = ledger_.locks.next_holder(i);
    // Early grants were ruled out.
    if (holder.session != by_session && holder.depth != 0 &&
        !ledger_.kept.outlives_session(holder.token)) {
      take(i, AuditEvent::Kind::kTakenOver, ledger_.sessions.at(by_session).client_id);
    }
    i = next;
  }
}

// A group that is not complete has been told nothing, and waits for the rest of its locks.
std::uint32_t Suspects::force_release(std::uint32_t lock, std::uint64_t token) {
  std::uint32_t released = 0;
  for (std::uint32_t i = ledger_.locks.first_holder(lock); i != kNil;) {
    const Claim& holder = ledger_.locks.claim(i);
    const std::uint32_t next = ledger_.locks.next_holder(i);
    if (holder.depth != 0 && (token == 0 || holder.token == token) &&
        !ledger_.kept.is_forced(holder.token)) {
      ledger_.kept.stop_keeping(holder.token);
      take(i, AuditEvent::Kind::kForced);
      ++released;
    }
    i = next;
  }
  return released;
}

}  // namespace driftlock
