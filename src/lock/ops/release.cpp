// LockOperations: a lock is given back, kept, or asked about.
#include <algorithm>

#include "src/lock/ops/claimants.hpp"
#include "src/lock/ops/lock_operations.hpp"

namespace driftlock {

using wire::Status;

namespace {

HoldStep end_of_release(std::uint8_t flags) {
  using namespace wire;
  if ((flags & (kOverlong | kGivenUp | kCheckFailed | kFailed)) == 0) [[likely]]
    return HoldStep::kReleased;
  if ((flags & kOverlong) != 0) return HoldStep::kOverlong;
  if ((flags & kGivenUp) != 0) return HoldStep::kGivenUp;
  return (flags & kCheckFailed) != 0 ? HoldStep::kCheckFailed : HoldStep::kFailed;
}

}  // namespace

// The session's hold of the lock that a request names, under the token that it names.
std::uint32_t LockOperations::hold_named(std::uint32_t session, const wire::Request& request,
                                         std::uint64_t key_hash) const {
  if (key_hash == 0) return kNil;
  const std::uint32_t lock = ledger_.locks.find(key_hash, lock_named_by(request));
  return lock == kNil ? kNil : ledger_.holder_of(lock, session, wire::token_of(request));
}

// The client's hold that no session of the client has: it was handed over, or is suspended. The
// client will not resume it.
[[gnu::noinline]] std::uint32_t LockOperations::find_left_behind(std::uint32_t lock,
                                                                 std::uint64_t token,
                                                                 std::uint64_t client_id) {
  KeptHold* const hold = ledger_.kept.find(token);
  if (hold != nullptr && hold->is_resumable() && hold->stored.client_id == client_id &&
      ledger_.locks.hash(hold->stored.name()) == ledger_.locks.hash_of(lock)) {
    ledger_.kept.stop_resuming(*hold);
    if (hold->claim != kNil && !hold->is_kept()) return hold->claim;
  }
  return transfers_.find(lock, token, client_id);
}

[[gnu::flatten]] void LockOperations::release(std::uint32_t session_index,
                                              const wire::ReleaseRequest& request,
                                              std::uint64_t key_hash, RequestSlot& slot,
                                              const ClockReading& now) {
  if (key_hash == 0) {
    slot.status = Status::kBadRequest;
    return;
  }
  const Session& session = ledger_.sessions.at(session_index);
  const std::uint32_t lock = ledger_.locks.find(key_hash, lock_named_by(request));
  std::uint32_t claim = lock == kNil ? kNil : ledger_.holder_of(lock, session_index, request.token);
  if (claim == kNil && lock != kNil && (request.flags & wire::kHeldNoMore) != 0) {
    claim = find_left_behind(lock, request.token, session.client_id);
  }
  if (claim == kNil || ledger_.locks.claim(claim).depth == 0) {
    const bool under_another_token =
        claim == kNil && lock != kNil && ledger_.holder_of(lock, session_index) != kNil;
    slot.status = under_another_token ? Status::kStaleToken : Status::kNotHeld;
    return;
  }
  HoldStep how = end_of_release(request.flags);
  if (take_backs_.any() && take_backs_.has(request.token)) [[unlikely]] {
    if (take_backs_.is_revoked(request.token)) {
      slot.status = Status::kNotHeld;
      return;
    }
    how = HoldStep::kTakenBack;
  }
  const bool was_early = ledger_.locks.claim(claim).granted_early();
  if (was_early) {
    const bool stated = (request.flags & wire::kUsedInAdvance) != 0;
    claims_.early.use(claim, stated ? Nanoseconds{request.used_after_us} * kMicrosecond : 0, now);
  }
  Claim& holder = ledger_.locks.claim(claim);
  slot.released = {0, 0};
  const Nanoseconds offset_ns = session.clock_floor.offset_ns();
  if (offset_ns != kNever) slot.released.clock_residual_ns = -offset_ns;
  if (holder.predicted_release_us != 0 && request.client_time_ns != 0) {
    const auto late_us =
        static_cast<std::int32_t>(wrapped_us(request.client_time_ns) - holder.predicted_release_us);
    slot.released.behaviour_residual_ns = Nanoseconds{late_us} * kMicrosecond;
  }
  if (holder.depth > 1) {
    --holder.depth;
    ledger_.released_hold_us = wrapped_us(now.tai.middle()) - holder.since_us;
  } else {
    ledger_.released_hold_us = claims_.holds.give_back(claim, now, key_hash, was_early, how);
  }
}

void LockOperations::keep(std::uint32_t session, const wire::KeepRequest& request,
                          std::uint64_t key_hash, RequestSlot& slot, const ClockReading& now) {
  const std::uint32_t claim = hold_named(session, wire::as<wire::Request>(request), key_hash);
  if (claim == kNil || ledger_.locks.claim(claim).depth == 0) {
    slot.status = key_hash == 0 ? Status::kBadRequest : Status::kNotHeld;
    return;
  }
  if (ledger_.locks.claim(claim).granted_early()) {
    claims_.early.use(claim, Nanoseconds{request.used_after_us} * kMicrosecond, now);
    queues_.end_try(ledger_.locks.lock_of(claim));
  }
  slot.granted = claims_.holds.answer_for(claim, key_hash);
  if (now.state != ClockState::kLost) extend_lease(session, now);
}

void LockOperations::give_back_unused(std::uint32_t session, const wire::GiveBackRequest& request,
                                      std::uint64_t key_hash, RequestSlot& slot,
                                      const ClockReading& now) {
  const std::uint32_t claim = hold_named(session, wire::as<wire::Request>(request), key_hash);
  if (claim == kNil || !ledger_.locks.claim(claim).granted_early()) {
    slot.status = key_hash == 0 ? Status::kBadRequest : Status::kNotHeld;
    return;
  }
  claims_.early.give_back(claim, now);
}

void LockOperations::query(const wire::Request& request, std::uint64_t key_hash,
                           wire::QueryReply& reply) const {
  if (key_hash == 0) {
    reply.status = Status::kBadRequest;
    return;
  }
  const LockTable& locks = ledger_.locks;
  const std::uint32_t lock = locks.find(key_hash, lock_named_by(request));
  if (lock == kNil) return;  // free: no holders, no waiters
  for (std::uint32_t i = locks.first_holder(lock);
       i != kNil && reply.holders < Ledger::kHoldersCounted; i = locks.next_holder(i)) {
    const Claim& holder = locks.claim(i);
    if (holder.granted_early()) continue;  // not known to be in use
    ++reply.holders;
    // Fields of packed records are copied: no reference may be bound to them.
    reply.lease_end_ns =
        std::max(std::int64_t{reply.lease_end_ns}, ledger_.owner_of(holder).lease_end_ns);
    reply.newest_token = std::max(std::uint64_t{reply.newest_token}, std::uint64_t{holder.token});
    reply.mode = ledger_.mode_of(i);
  }
  reply.waiters = locks.waiters(lock);
  reply.has_healthy_waiter = suspects_.has_healthy_waiter(lock, kNil) ? 1 : 0;
  tell_stored(ledger_.kept, reply);
}

}  // namespace driftlock
