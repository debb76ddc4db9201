// The engine's calls that concern a place in a queue.
#include "src/lock/engine.hpp"

namespace driftlock {

using wire::Op;
using wire::Reply;
using wire::Request;

void Engine::acquire_item(std::uint32_t session, const Request& request,
                          std::span<const std::uint8_t> body, RequestSlot& slot,
                          const ClockReading& now) {
  if (!names_lock(request) || (request.flags & wire::kNamesInKey) != 0) {
    slot.status = wire::Status::kBadRequest;
  } else if (!rights_.may(session, request)) {
    slot.status = wire::Status::kDenied;
  } else if (authority_.ownership.serves(lock_named_by(request), now, slot)) {
    locking_.acquire_item(session, wire::as<wire::AcquireItemRequest>(request), body, slot, now);
    queues_.serve(now);
  }
}

std::optional<QueuePlace> Engine::queue_place(std::uint32_t session, const Request& request,
                                              std::uint64_t key_hash, const Reply& reply,
                                              const ClockReading& now) const {
  const LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.find(key_hash, lock_named_by(request));
  if (lock == kNil || locks.first_holder(lock) == kNil) return std::nullopt;
  const auto behind = [&](std::uint32_t waiters, std::uint16_t permits) {
    return place_behind(locks, lock, waiters, permits, now.tai.middle());
  };
  const LockRecord& state = locks.lock(lock);
  if (request.op != Op::kQuery) {
    const std::uint32_t claim = ledger_.sessions.slot(session, request.slot).waiter;
    const bool is_plain = request.op == Op::kAcquire && claim != kNil;
    return behind(wire::as<wire::WaitReply>(reply).waiters_ahead,
                  is_plain ? locks.claim(claim).permits : usual_permits(state));
  }
  std::uint32_t waiter = locks.first_waiter(lock);
  if (waiter == kNil && state.permits_used + usual_permits(state) <= state.permits_max)
    return std::nullopt;
  for (std::uint32_t ahead = 0; waiter != kNil && ahead < Ledger::kHoldersCounted; ++ahead) {
    if (locks.claim(waiter).session == session) return behind(ahead, locks.claim(waiter).permits);
    waiter = locks.next_waiter(waiter);
  }
  return behind(wire::as<wire::QueryReply>(reply).waiters, usual_permits(state));
}

std::uint32_t Engine::wait_of(const LockKey& name, std::uint32_t session) const {
  const LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.find(locks.hash(name), name);
  if (lock == kNil || session == kNil || ledger_.is_pool(lock)) return kNil;
  for (std::uint32_t i = locks.first_waiter(lock); i != kNil; i = locks.next_waiter(i)) {
    const Claim& waiter = locks.claim(i);
    const bool is_plain =
        waiter.wait_kind == WaitKind::kPlain || waiter.wait_kind == WaitKind::kParked;
    if (waiter.session == session && is_plain) return i;
  }
  return kNil;
}

Engine::Candidacy Engine::choose_next(const LockKey& name, std::uint64_t session_id,
                                      Nanoseconds& lease_end_ns, const ClockReading& now) {
  const std::uint32_t session = ledger_.sessions.find(session_id);
  const std::uint32_t waiter = wait_of(name, session);
  if (waiter == kNil || ledger_.sessions.at(session).state != SessionState::kActive)
    return Candidacy::kNotWaiting;
  if (ledger_.is_unhealthy(session)) return Candidacy::kSuspect;
  if (ledger_.sessions.at(session).lease_end_ns <= lease_end_ns) {
    lease_end_ns = ledger_.sessions.at(session).lease_end_ns;
    out_.pushes.ask_renewal(session, 0);
    return Candidacy::kSilent;
  }
  claims_.ranks.choose(waiter);
  queues_.serve(now);
  return Candidacy::kChosen;
}

}  // namespace driftlock
