#include "src/client/session/lock_moves.hpp"

#include <algorithm>
#include <utility>
#include "src/base/mark.hpp"

namespace driftlock::client {

wire::Request reclaim_record(const MovingLock& lock) {
  wire::ReclaimRequest record;
  record.name_lock_of(lock.record);
  record.mode = lock.record.mode;
  if (record.mode == wire::Mode::kSemaphore) {
    record.permits = lock.record.permits;
    record.permits_max = lock.record.permits_max;
  }
  record.token = lock.token;
  record.ticket = lock.ticket;
  return wire::as<wire::Request>(record);
}

void LockMoves::adopt(const MovingLock& lock, const LocalTime& now) {
  if (held_.contains(lock.token)) {  // no node issues a token twice, so its holder is unknown
    lock.view->lose();
    outcomes_.tell_revoked(lock.token);
    return;
  }
  HeldLock& held = held_.add(lock);
  held.moved_under = lock.moved_under;
  ask(lock.token, held, now);
}

void LockMoves::ask(std::uint64_t token, HeldLock& held, const LocalTime& now) {
  if (adopting_ == 0) held_.forget_adoptions();
  held_.begin_adoption(held);
  held.adopted_by = outbox_.new_id();
  backlog_.push_back({.id = held.adopted_by, .token = token});
  ++adopting_;
  queue_backlog(now);
}

void LockMoves::queue_backlog(const LocalTime& now) {
  for (; !backlog_.empty() && adopting_ - backlog_.size() < kQueuedMax; backlog_.pop_front()) {
    const auto [id, token] = backlog_.front();
    const HeldLock* held = held_.find_in_order(token);
    // The lock may have been revoked, or may have moved on.
    if (held == nullptr || held->adopted_by != id) {
      --adopting_;
      continue;
    }
    Operation reclaim;
    reclaim.op = wire::Op::kReclaim;
    outbox_.add({.id = id, .asker = Asker::kMove, .submitted_ns = now.local_ns}, reclaim).ready =
        reclaim_record(held_.moving(token, *held));
    last_queued_ = id;
  }
}

void LockMoves::end_reclaim(const LocalTime& now) {
  DRIFTLOCK_ASSERT_IN_TESTS(adopting_ > backlog_.size());
  --adopting_;
  queue_backlog(now);
}

bool LockMoves::settle(const Flight& flight, const wire::Reply& reply,
                       const std::shared_ptr<LeaseView>& lease, const LocalTime& now) {
  const std::uint64_t token = wire::token_of(flight.record);
  const bool taken_up = reply.status == wire::Status::kOk;
  if (flight.asker == Asker::kNobody) {
    // The reclaim succeeded here after the lock was sent to another owner. The program may still
    // hold it, and its slot may be back here, so release it only when no session has it.
    wire::AcquireRequest named;
    named.name_lock_of(flight.record);
    DRIFTLOCK_MARK("abandoned-reclaim-succeeds", taken_up);
    if (taken_up) abandon_hold(named, token, false);
    return false;
  }
  end_reclaim(now);
  HeldLock* held = held_.find(token);
  const Standing standing =
      held != nullptr && held->adopting ? held->view->standing(now.local_ns) : Standing::kLost;
  const bool wanted = standing != Standing::kLost;
  // The node has gone by the ticket alone, which proves nothing after the lease.
  if (taken_up && standing == Standing::kSuspended && (flight.record.flags & wire::kResumes) == 0) {
    DRIFTLOCK_MARK("suspended-during-a-reclaim", true);
    ask(token, *held, now);
    return false;
  }
  // The owner has not seen the slot's new epoch yet, and will drop the hold when it does.
  if (taken_up && wanted && reply.map_version != 0 && reply.map_version < held->moved_under) {
    HeldLock moving = *held;
    held_.erase(token);
    return_or_release(token, std::move(moving), now);
    return false;
  }
  // The reclaim confirms an early grant too, which would otherwise lapse here and stay at the node.
  if (taken_up && wanted && held->view->keep()) {
    held->adopting = false;
    held->depth_here = held->depth - 1;
    held->ticket = reply.ticket;
    held->reclaimed_under = reply.map_version;
    held->view->attach(lease);
    if (standing == Standing::kSuspended)
      outcomes_.tell({.kind = EventKind::kResumed, .token = token});
    return true;
  }
  const bool again =
      reply.status == wire::Status::kWrongOwner || reply.status == wire::Status::kMoving ||
      reply.status == wire::Status::kClockLost || reply.status == wire::Status::kFull;
  if (taken_up) {
    // The holder has released or lost the lock meanwhile, so the library must release it.
    held_.revoke(token);
    outbox_.release(name_in(flight.record), token, 0, now);
  } else if (again && wanted) {
    HeldLock moving = *held;
    held_.erase(token);
    return_or_release(token, std::move(moving), now);
  } else {
    // An earlier reclaim may have succeeded too late.
    if (held != nullptr && held->view->may_resume()) abandon_hold(held->record, token, false);
    held_.revoke(token);
  }
  return false;
}

void LockMoves::return_or_release(std::uint64_t token, HeldLock held, const LocalTime& now) {
  if (!released_on_its_way(token, held, now)) returned_.push_back(held_.moving(token, held));
}

void LockMoves::return_adoptions(const LocalTime& now) {
  for (auto it = held_.begin(); it != held_.end();) {
    if (!it->second.adopting) {
      ++it;
      continue;
    }
    const std::uint64_t token = it->first;
    HeldLock held = it->second;
    it = held_.erase(it);
    return_or_release(token, std::move(held), now);
  }
  adopting_ = 0;
  backlog_.clear();
}

// The lock moves in its current mode; the result of a conversion in flight is discarded.
std::optional<MovingLock> LockMoves::take_out(std::uint64_t token, HeldLock& held,
                                              const LocalTime& now) {
  if (held.adopting) forget_adoption(token, held.adopted_by, now);
  const LockName name = name_in(held.record);
  flights_.for_each([&](Flight& flight) {
    const bool converts =
        flight.record.op == wire::Op::kConvert && wire::token_of(flight.record) == token;
    if (converts || flight.asks_for(name)) flight.moved_tokens.push_back(token);
    if (wire::token_of(flight.record) != token) return;
    const Nanoseconds took_ns = now.local_ns - flight.submitted_ns;
    if (converts && flight.asker != Asker::kNobody) {
      outcomes_.add(flight.id, wire::Op::kConvert, Verdict::kSessionLost, took_ns);
      flight.asker = Asker::kNobody;
    } else if (flight.record.op == wire::Op::kRelease && !flight.is_counted && held.depth > 0) {
      // A release counts even if its program has stopped waiting for the answer.
      release_on_its_way(token, held, flight.id, flight.asker, took_ns);
      flight.asker = Asker::kNobody;
      flight.is_counted = true;
    }
  });
  if (released_on_its_way(token, held, now)) return std::nullopt;
  held.releasing = 0;
  // Later renewals of this session do not extend the lock.
  held.view->detach();
  return held_.moving(token, held);
}

// The lock's slot has moved again, so this node's answer to the reclaim is ignored.
void LockMoves::forget_adoption(std::uint64_t token, OperationId reclaim, const LocalTime& now) {
  if (reclaim > last_queued_) return;  // queue_backlog() will skip it
  end_reclaim(now);
  outbox_.erase(reclaim);
  flights_.for_each([&](Flight& flight) {
    if (flight.record.op == wire::Op::kReclaim && wire::token_of(flight.record) == token) {
      flight.asker = Asker::kNobody;
    }
  });
}

// Settles the queued releases and conversions of a lock that moves. False if it is still held.
bool LockMoves::released_on_its_way(std::uint64_t token, HeldLock& held, const LocalTime& now) {
  outbox_.erase_changes_if(name_in(held.record), [&](const PendingOperation& change) {
    if (held.depth == 0 || held_.newest(change.operation.token) != token) return false;
    const wire::Op op = change.operation.op;
    const Nanoseconds took_ns = now.local_ns - change.submitted_ns;
    if (op == wire::Op::kConvert) {  // retried at the lock's new owner
      outcomes_.add(change.id, op, Verdict::kAnswered, took_ns).reply.status =
          wire::Status::kMoving;
    } else {
      if (held.releasing > 0) --held.releasing;
      release_on_its_way(token, held, change.id, change.asker, took_ns);
    }
    return true;
  });
  if (held.depth == 0) held.view->lose();
  return held.depth == 0;
}

// A release whose lock moved first. The last release is sent again to the new owner, because the
// hold may have been handed over to it.
void LockMoves::release_on_its_way(std::uint64_t token, HeldLock& held, OperationId id, Asker asker,
                                   Nanoseconds took_ns) {
  const bool last = --held.depth == 0;
  if (asker != Asker::kProgram) {
    if (last) abandoned_.push_back(held_.moving(token, held));
    return;
  }
  Completion& completion = outcomes_.add(id, wire::Op::kRelease, Verdict::kAnswered, took_ns);
  if (last) {
    completion.reply.status = wire::Status::kMoving;
  } else {
    completion.unheard = true;
  }
}

bool LockMoves::take(std::deque<MovingLock>& from, MovingLock& lock) {
  if (from.empty()) return false;
  lock = std::move(from.front());
  from.pop_front();
  return true;
}

}  // namespace driftlock::client
