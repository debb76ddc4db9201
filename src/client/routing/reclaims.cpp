#include "src/client/routing/reclaims.hpp"

#include <algorithm>
#include <list>
#include <utility>

namespace driftlock::client {
namespace {

constexpr Nanoseconds kCheckSuspendedNs = 50 * kMillisecond;

bool is_among(std::span<const Endpoint> endpoints, const Endpoint& endpoint) {
  return std::ranges::find(endpoints, endpoint) != endpoints.end();
}

}  // namespace

void Reclaims::turn(const LocalTime& now) {
  if (now.local_ns >= homeless_.due_ns()) {
    for (const MovingLock& lock : homeless_.take_all()) rehome(lock, now);
  }
  if (now.local_ns >= check_at_ns_) check_suspended(now);
  if (!undecided_.empty() && locks_moving() == 0) {
    for (const MovingLock& lock : std::exchange(undecided_, {})) abandon_hold(lock, now);
  }
  if (!successors_.empty()) tell_successors(now);
  if (has_restarted_ && are_over()) tell_restarted(now);
  if (moved_ && are_over()) {
    moved_ = false;
    events_.push_back({.kind = EventKind::kReclaimed,
                       .safe_until_ns = router_.primary().lease()->safe_until_ns()});
  }
}

// A lock whose node does not answer waits in a session that is not open. Meanwhile its lease or its
// time to resume may end, and its slot may get another owner.
void Reclaims::check_suspended(const LocalTime& now) {
  check_at_ns_ = locks_moving() == 0 ? kNever : now.local_ns + kCheckSuspendedNs;
  if (check_at_ns_ == kNever) return suspended_.clear();
  if (router_.map().version() != 0) router_.fetch().want_by(now.local_ns);
  for (std::size_t i = 0; i < router_.links().size(); ++i) {
    Link& link = *router_.links()[i];
    if (link.core().adopting() == 0) continue;
    const auto is_lost = [&](const wire::AcquireRequest&, std::uint64_t token) {
      const HeldLock& held = *link.core().held().find(token);
      const Standing standing = held.adopting ? held.view->standing(now.local_ns) : Standing::kHeld;
      if (standing == Standing::kSuspended) tell_suspended(token);
      return standing == Standing::kLost;
    };
    for (const MovingLock& lock : link.touch().take_out(is_lost, now)) rehome(lock, now);
  }
}

void Reclaims::tell_suspended(std::uint64_t token) {
  if (suspended_.insert(token).second)
    events_.push_back({.kind = EventKind::kSuspended, .token = token});
}

void Reclaims::note_resumed(std::uint64_t token) {
  tell_suspended(token);
  suspended_.erase(token);
}

void Reclaims::collect_suspended(const LocalTime& now) {
  for (std::size_t i = 0; i < router_.links().size(); ++i) {
    router_.links()[i]->touch().observe(now);
    collect_locks(*router_.links()[i], now);
  }
}

void Reclaims::close() {
  for (const MovingLock& lock : homeless_.take_all()) lock.view->lose();
  undecided_.clear();
  successors_.clear();
  moved_ = false;
}

bool Reclaims::are_over() const {
  const auto reclaims = [](const auto& link) { return link->core().is_reclaiming(); };
  return locks_moving() == 0 && std::ranges::none_of(router_.links(), reclaims);
}

bool Reclaims::postpones_reclaimed() {
  moved_ = moved_ || locks_moving() != 0;
  return moved_;
}

void Reclaims::tell_lost(std::uint64_t token) {
  has_lost_locks_ = true;
  events_.push_back(
      {.kind = EventKind::kRevoked, .status = wire::Status::kRevoked, .token = token});
}

std::size_t Reclaims::locks_moving() const {
  std::size_t count = homeless_.size();
  for (const auto& link : router_.links()) count += link->core().adopting();
  return count;
}

// Whether the grant is from the map's owner or from a later one, whatever address it came from. A
// token from a lane is below its epoch's range, so then only the version of the map tells. A former
// owner may repeat its grant with the newest version.
bool Reclaims::is_current(const Link& link, std::uint32_t slot, std::uint64_t token,
                          std::uint32_t map_version) const {
  const OwnerMap& map = router_.map();
  if (map.version() == 0 || token >> 40U >= map.epoch(slot)) return true;
  const bool may_own = map.owners()[slot] == link.endpoint ||
                       map_version > std::max(map.version(), map.version_told());
  return may_own && map_version != 0 && !map.may_have_changed_since(slot, map_version);
}

// Moves each hold to the session with its slot's owner. Later operations on the hold follow it.
void Reclaims::move_held(const LocalTime& now) {
  std::list<MovingLock> moving;
  for (const auto& link : router_.links()) {
    const auto has_moved = [&](const wire::AcquireRequest& record, std::uint64_t token) {
      const std::uint32_t slot = slot_of({record.namespace_id, record.key_bytes()});
      const HeldLock* held = link->core().held().find(token);
      if (is_current(*link, slot, token, held == nullptr ? 0 : held->granted_under)) return false;
      // A new epoch ends the hold in this session, even if the slot is back here or its owner
      // has no address. Renewals here must not extend it any more.
      const Endpoint& owner = router_.map().owners()[slot];
      return router_.map().has_changed(slot) || (owner.udp_port != 0 && owner != link->endpoint);
    };
    moving.splice(moving.end(), link->touch().take_out(has_moved, now));
  }
  router_.map().forget_changes();
  // Each entry is freed at once, so that the new session can use its memory.
  for (; !moving.empty(); moving.pop_front()) {
    if (moving.size() > 1) prefetch_node(*std::next(moving.begin())->view);
    rehome(moving.front(), now);
  }
}

// A grant that arrives after its slot has moved, perhaps away and back. What the session was
// promised since is not for this lock: it has the lease end of its own answer until it is
// reclaimed.
void Reclaims::move_late_grant(Link& link, const LockName& name, std::uint64_t token,
                               const wire::Reply& reply, const LocalTime& now) {
  if (router_.map().version() == 0) return;
  const std::uint32_t slot = slot_of({name.namespace_id, {name.bytes.data(), name.length}});
  if (is_current(link, slot, token, reply.map_version)) return;
  const bool elsewhere =
      router_.map().owners()[slot].udp_port != 0 && router_.map().owners()[slot] != link.endpoint;
  const bool reowned =
      router_.map().is_newer_than(reply.map_version) && link.core().holds_once(token);
  if (!elsewhere && !reowned) return;
  const Nanoseconds end_ns = link.core().node_clock().local_when_latest_reaches(reply.lease_end_ns);
  const auto is_it = [token](const wire::AcquireRequest&, std::uint64_t each) {
    return each == token;
  };
  for (const MovingLock& lock : link.touch().take_out(is_it, now)) {
    lock.view->detach(end_ns);
    rehome(lock, now);
  }
}

void Reclaims::collect_locks(Link& link, const LocalTime& now) {
  MovingLock back;
  while (link.drain().next_returned(back)) {
    if (router_.is_closing()) {
      back.view->lose();
      continue;
    }
    homeless_.add(std::move(back), now.local_ns + kMovingNs);
    router_.fetch().want_by(now.local_ns);
  }
  MovingLock released;
  while (link.drain().next_abandoned(released)) abandon_hold(released, now);
}

// Without a map: one node alone, which could not take the lock up yet.
Endpoint Reclaims::owner_of(const MovingLock& lock) {
  return router_.map().version() == 0 ? router_.open_link().endpoint
                                      : router_.map().owner_of(name_in(lock.record));
}

void Reclaims::rehome(const MovingLock& lock, const LocalTime& now) {
  if (router_.is_closing()) return lock.view->lose();
  moved_ = true;
  const Standing standing = lock.view->standing(now.local_ns);
  if (standing == Standing::kLost) {
    if (lock.view->limit().was_seen_passed()) {  // its lease may go on, in the same session
      abandon_hold(lock, now,
                   std::min(options_.lock_delay_ms, wire::kLockDelayMsMax) * kMillisecond);
    } else if (options_.may_resume()) {
      abandon_hold(lock, now);
    }
    return tell_lost(lock.token);
  }
  if (standing == Standing::kSuspended) tell_suspended(lock.token);
  if (options_.may_resume())
    check_at_ns_ = std::min(check_at_ns_, now.local_ns + kCheckSuspendedNs);
  const Endpoint owner = owner_of(lock);
  if (owner.udp_port == 0) {
    homeless_.add(lock, now.local_ns + kMapAgainNs);
    router_.fetch().want_by(now.local_ns + kMapAgainNs);
    return;
  }
  Link& link = router_.reach(owner, now);
  link.was_asked_for_locks = true;
  link.touch().hurry(now);
  MovingLock moved = lock;
  if (router_.map().version() != 0)
    moved.moved_under =
        router_.map().learned_with(slot_of({lock.record.namespace_id, lock.record.key_bytes()}));
  link.touch().adopt(moved, now);
}

// Where no owner is known nobody can be told: its lease's end is then the lock's.
void Reclaims::abandon_hold(const MovingLock& lock, const LocalTime& now, Nanoseconds delay_ns) {
  const Endpoint owner = owner_of(lock);
  if (router_.is_closing() || owner.udp_port == 0) return;
  // Taken once more, unheard, while it was held: the new owner counts it once.
  const bool held =
      homeless_.contains(lock.token) ||
      std::any_of(router_.links().begin(), router_.links().end(),
                  [&lock](const auto& link) { return link->core().holds(lock.token); });
  if (held && locks_moving() != 0) undecided_.push_back(lock);  // it may be lost on its way
  if (held) return;
  Link& link = router_.reach(owner, now);
  link.touch().release_unwanted(name_in(lock.record), lock.token,
                                lock.asked_before ? std::max(kNobodyNs, delay_ns) : delay_ns, now);
}

// Call before the locks move to their owners in the new map.
void Reclaims::find_successors(const LocalTime& now) {
  bool has_failed = false;
  for (const auto& link : router_.links()) {
    const bool owns = is_among(router_.map().owners(), link->endpoint);
    const bool was_owner = std::exchange(link->was_owner, owns) || link->is_mute(now);
    if (!owns && was_owner && std::exchange(link->was_asked_for_locks, false)) has_failed = true;
  }
  for (std::size_t slot = 0; has_failed && slot < kSlotCount; ++slot) {
    const Endpoint& owner = router_.map().owners()[slot];
    if (!router_.map().has_changed(slot) || owner.udp_port == 0) continue;
    if (is_among(successors_, owner)) continue;
    successors_.push_back(owner);
    // If that owner fails too, its successor waits for the clients of both.
    router_.reach(owner, now).was_asked_for_locks = true;
  }
}

// A lost lock must stay taken for its lock delay, which "reclaim complete" would cut short.
bool Reclaims::may_tell() const {
  return options_.lock_delay_ms == 0 || !has_lost_locks_;
}

void Reclaims::tell_restarted(const LocalTime& now) {
  has_restarted_ = false;
  for (const auto& link : router_.links()) {
    Operation word;
    word.op = wire::Op::kReclaimComplete;
    word.serial = link->drain().take_awaited_life();
    if (word.serial != 0 && may_tell()) link->touch().submit(word, now);
  }
}

void Reclaims::tell_successors(const LocalTime& now) {
  if (!are_over()) return;
  // A lock cannot be reclaimed while its slot has no known owner.
  if (std::ranges::find(router_.map().owners(), 0, &Endpoint::udp_port) !=
      router_.map().owners().end())
    return;
  if (!may_tell()) successors_.clear();
  for (const Endpoint& successor : std::exchange(successors_, {})) {
    if (!is_among(router_.map().owners(), successor)) continue;
    Link& link = router_.reach(successor, now);
    Operation word;
    word.op = wire::Op::kReclaimComplete;
    word.map_version = router_.map().version();
    link.touch().submit(word, now);  // repeated until it is answered; nobody waits for that
  }
}

}  // namespace driftlock::client
