#include "src/client/session/early_locks.hpp"

#include <algorithm>

namespace driftlock::client {
namespace {

constexpr Nanoseconds kMarginNs = 5 * kMillisecond;  // beyond the round trips to keep it

}  // namespace

bool EarlyLocks::receive(const wire::Reply& reply, const wire::AcquireRequest& named, bool wanted,
                         const LocalTime& now) {
  was_pushed_ = true;
  const bool fresh = reply.token > newest_token_;
  const Nanoseconds until_ns = lease_.node_clock().local_when_latest_reaches(reply.lease_end_ns);
  if (!fresh || !wanted || until_ns <= now.local_ns || unused_.size() >= kUnusedMax) return false;
  unused_[name_in(named)] = {
      named, {reply.token, reply.ticket}, reply.lease_end_ns, now.local_ns, until_ns};
  return true;
}

void EarlyLocks::expect_again(const wire::AcquireRequest& named, std::uint64_t token) {
  if (unused_.size() >= kUnusedMax) return;
  EarlyLock& expected = unused_[name_in(named)] = {.record = {}, .grant = {}, .after = token};
  expected.record.name_lock_of(named);
}

bool EarlyLocks::expects_early_grant(const wire::Request& release) const {
  if (unused_.empty()) return false;
  const auto found = unused_.find(name_in(release));
  return found != unused_.end() && found->second.after == wire::token_of(release);
}

bool EarlyLocks::receive_on_release(const wire::Request& release, const wire::ReleaseReply& reply,
                                    bool current, const LocalTime& now) {
  const auto found = unused_.find(name_in(release));
  if (found == unused_.end() || found->second.after != wire::token_of(release)) return false;
  if (reply.status != wire::Status::kOk || reply.next_token == 0 || !current) {
    unused_.erase(found);
    return false;
  }
  EarlyLock& early = found->second;
  early.grant = {reply.next_token, reply.next_ticket};
  early.map_version = reply.map_version;
  early.arrived_ns = now.local_ns;
  early.until_ns = kNever;
  return true;
}

void EarlyLocks::receive_recall(const wire::Reply& reply, const wire::AcquireRequest& named,
                                const LocalTime& now) {
  if (HeldLock* held = held_.find(reply.token); held != nullptr) {
    if (held->releasing == 0) held->confirm_at_ns = now.local_ns;  // or its release is on its way
    return;
  }
  const auto unused = unused_.find(name_in(named));
  if (unused != unused_.end()) {
    const EarlyLock& early = unused->second;
    const bool on_its_way = early.grant.token == 0 && early.after < reply.token;
    if (on_its_way || early.grant.token == reply.token) unused_.erase(unused);
  }
  outbox_.say(wire::Op::kRecall, named, reply.token, now);
}

void EarlyLocks::give_back_elsewhere(const wire::Request& recall, wire::Status status,
                                     LockMoves& moves, const LocalTime& now) {
  constexpr Nanoseconds kAgainNs = 20 * kMillisecond;
  wire::AcquireRequest named;
  named.name_lock_of(recall);
  const std::uint64_t token = wire::token_of(recall);
  if (status == wire::Status::kWrongOwner) return moves.abandon_hold(named, token, true);
  outbox_.say(wire::Op::kRecall, named, token, now, kAgainNs);
}

bool EarlyLocks::is_asked_for(const wire::AcquireRequest& named, const Flights& flights) const {
  return flights.ask_for(name_in(named)) || outbox_.asks_for(named);
}

std::optional<EarlyLocks::EarlyLock> EarlyLocks::take(const Operation& operation,
                                                      const LocalTime& now) {
  const auto found = unused_.find(operation.name);
  if (found == unused_.end()) return std::nullopt;
  const EarlyLock early = found->second;
  unused_.erase(found);  // taken now, or the request will find it at the node
  if (operation.stands_by && early.until_ns != kNever)
    return std::nullopt;  // too short for a grace
  const NodeClock& clock = lease_.node_clock();
  const Nanoseconds round_trips_ns = 4 * (clock.round_trip_ns() + 4 * clock.deviation_ns());
  if (early.grant.token == 0 || operation.mode != wire::Mode::kExclusive || operation.take_over ||
      operation.is_ranked() || now.local_ns + round_trips_ns + kMarginNs >= early.until_ns) {
    return std::nullopt;
  }
  return early;
}

void EarlyLocks::make_way_for(const Operation& operation, const LocalTime& now) {
  for (const GroupMember& member : operation.group) {
    const auto found = unused_.find(member.name);
    if (found == unused_.end()) continue;
    const EarlyLock& early = found->second;
    if (early.grant.token != 0)
      outbox_.say(wire::Op::kRecall, early.record, early.grant.token, now);
    unused_.erase(found);
  }
  if (!held_.any_early()) return;
  for (auto& [token, held] : held_) {
    const bool in_use = held.early != EarlyUse::kNone;
    if (in_use && asks_for(operation, held.record)) held.confirm_at_ns = now.local_ns;
  }
}

void EarlyLocks::plan_keeps(const LocalTime& now) {
  if (!held_.any_early()) return;
  for (auto& [token, held] : held_) {
    if (held.early != EarlyUse::kUntold || held.releasing > 0) continue;
    if (now.local_ns < held.confirm_at_ns) continue;
    held.early = EarlyUse::kTelling;
    wire::KeepRequest& record = outbox_.say(wire::Op::kAdvance, held.record, token, now);
    record.flags = wire::kUsedInAdvance;
    record.used_after_us = held.used_after_us;
  }
}

Nanoseconds EarlyLocks::wake_at() const {
  Nanoseconds at = kNever;
  if (!held_.any_early()) return at;
  for (const auto& [token, held] : held_) {
    if (held.early == EarlyUse::kUntold && held.releasing == 0)
      at = std::min(at, held.confirm_at_ns);
  }
  return at;
}

// If the early grant had already ended, its holder was told that the lock is lost and will not
// release it.
void EarlyLocks::confirm(std::uint64_t token, const LocalTime& now) {
  HeldLock* held = held_.find(token);
  if (held == nullptr || held->early == EarlyUse::kNone) return;
  held_.forget_early_use(*held);
  if (held->view->keep() || held->releasing > 0) return;
  outbox_.say(wire::Op::kRelease, held->record, token, now);
  held_.revoke(token);
}

}  // namespace driftlock::client
