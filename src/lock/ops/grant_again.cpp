// Engine: a release is answered with an early grant, if its session is expected to ask next.
#include "src/lock/engine.hpp"

namespace driftlock {

// No early grants under quotas: an unused one must not count, and a used one must.
bool Engine::may_grant_on_release(std::uint32_t session, const LockKey& name,
                                  const ClockReading& now) const {
  const NamespaceOptions& space = ledger_.namespaces.options(name.namespace_id);
  const ClientQuotas& quotas = ledger_.keyring.quotas(ledger_.sessions.at(session).client_id);
  const bool limited = space.locks_max != 0 || space.total_locks_max != 0 ||
                       space.acquires_per_second_max != 0 || quotas.locks_max != 0 ||
                       quotas.acquires_per_second_max != 0 ||
                       ledger_.locks.locks_in_use() >= ledger_.locks.locks_max() / 2;
  // A pool must find its item free.
  return !limited && !ItemKey::parse(as_text(name.key)) &&
         space.prediction == PredictionMode::kAct &&
         rights_.may(session, name.namespace_id, Access::kWrite) &&
         authority_.ownership.may_grant(now, authority_.ownership.duty_of(name)) ==
             wire::Status::kOk;
}

// The request slot does not cache the grant, so a repeat is answered without it. The session's next
// acquire then finds the grant, or it is recalled.
void Engine::grant_again(std::uint32_t session, const wire::Request& request,
                         std::uint64_t key_hash, const ClockReading& now, wire::Reply& reply) {
  const GrantsAgain which = early_on_release_.load(std::memory_order_relaxed);
  if (reply.op != wire::Op::kRelease || reply.status != wire::Status::kOk ||
      which == GrantsAgain::kNone ||
      (which == GrantsAgain::kSticky && !claims_.early.expects_next_acquire(key_hash, session))) {
    return;
  }
  const LockKey name = lock_named_by(request);
  // A client that does not know lanes would reclaim such a grant when it uses it, instead of
  // confirming it.
  const bool misreads = (request.flags & wire::kKnowsLanes) == 0 && ledger_.options.clustered &&
                        authority_.ownership.duty_of(name).first_token != 0;
  if (misreads || !may_grant_on_release(session, name, now)) return;
  wire::Status why_not = wire::Status::kOk;
  const std::uint32_t lock = ledger_.find_or_create(key_hash, name, kRwPermits, why_not);
  if (lock == kNil) return;
  const std::uint32_t claim =
      ledger_.locks.idle(lock) ? claims_.early.make_on_release(lock, session, now) : kNil;
  if (claim == kNil) return ledger_.forget_if_idle(lock, key_hash);
  const auto granted = claims_.holds.answer_for(claim, key_hash);
  auto& released = wire::as<wire::ReleaseReply>(reply);
  released.next_token = granted.token;
  released.next_ticket = granted.ticket;
}

}  // namespace driftlock
