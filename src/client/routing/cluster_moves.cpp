// ClusterCore: locks whose slots have another owner: they are taken up there, or released there.
// And the session that goes on in another process.
#include <algorithm>

#include "src/client/routing/cluster_core.hpp"

namespace driftlock::client {

std::size_t ClusterCore::locks_held() const {
  std::size_t count = homeless_.size();
  for (const auto& link : links_) count += link->core().locks_held();
  return count;
}

std::size_t ClusterCore::locks_moving() const {
  std::size_t count = homeless_.size();
  for (const auto& link : links_) count += link->core().adopting();
  return count;
}

void ClusterCore::resume(const SavedSession& saved, const LocalTime& now) {
  const Endpoint& owner = saved.owner.udp_port != 0 ? saved.owner : servers_.front();
  link_to(owner, now).touch().resume(saved, now);
  servers_tried_ = servers_.size();
}

SavedSession ClusterCore::save() const {
  const auto holds = std::find_if(links_.begin(), links_.end(),
                                  [](const auto& link) { return link->core().locks_held() != 0; });
  if (holds == links_.end()) return primary().save();
  SavedSession saved = (*holds)->core().save();
  saved.owner = (*holds)->endpoint;
  return saved;
}

void ClusterCore::renew_now(const LocalTime& now) {
  for (const auto& link : links_) {
    if (link->core().locks_held() != 0) link->touch().renew_now(now);
  }
}

// What is held goes where its owner is known to be: whatever names it next goes there, too.
void ClusterCore::move_held(const LocalTime& now) {
  std::vector<std::vector<MovingLock>> moving;  // by link
  moving.reserve(links_.size());
  for (const auto& link : links_) {
    moving.push_back(link->touch().take_out(
        [&](const wire::AcquireRequest& record, std::uint64_t token) {
          const std::uint32_t slot = slot_of({record.namespace_id, record.key_bytes()});
          // A grant of the map's owner or of a later one stays, whatever address it came from.
          if (map_.version() == 0 || token >> 40U >= map_.epoch(slot)) return false;
          // A new epoch ends the hold in this session, even if the slot is back here or its owner
          // has no address. Renewals here must not extend it any more.
          const Endpoint& owner = map_.owners()[slot];
          return map_.has_changed(slot) || (owner.udp_port != 0 && owner != link->endpoint);
        },
        now));
  }
  map_.forget_changes();
  for (const std::vector<MovingLock>& of_link : moving) {
    for (const MovingLock& lock : of_link) rehome(lock, now);
  }
}

// A grant that arrives after its slot has moved, perhaps away and back. What the session was
// promised since is not for this lock: it has the lease end of its own answer until it is
// reclaimed.
void ClusterCore::move_late_grant(Link& link, const LockName& name, std::uint64_t token,
                                  const wire::Reply& reply, const LocalTime& now) {
  if (map_.version() == 0) return;
  const std::uint32_t slot = slot_of({name.namespace_id, {name.bytes.data(), name.length}});
  if (token >> 40U >= map_.epoch(slot)) return;  // granted by the map's owner, or a later one
  const bool elsewhere = map_.owners()[slot].udp_port != 0 && map_.owners()[slot] != link.endpoint;
  const bool reowned = map_.is_newer_than(reply.map_version) && link.core().holds_once(token);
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

void ClusterCore::rehome(const MovingLock& lock, const LocalTime& now) {
  if (closing_) return lock.view->lose();
  moved_ = true;
  if (lock.view->state(now.local_ns) == HolderState::kLost) {
    has_lost_locks_ = true;
    events_.push_back({EventKind::kRevoked, wire::Status::kRevoked, 0, 0, lock.token, 0});
    return;
  }
  // Without a map: one node alone, which could not take it up yet.
  const Endpoint owner =
      map_.version() == 0 ? open_link().endpoint : owner_of(name_in(lock.record));
  if (owner.udp_port == 0) {
    homeless_.add(lock, now.local_ns + kMapAgainNs);
    fetch_.want_by(now.local_ns + kMapAgainNs);
    return;
  }
  Link& link = reach(owner, now);
  link.was_asked_for_locks = true;
  link.touch().hurry(now);
  link.touch().adopt(lock, now);
}

// Where no owner is known nobody can be told: its lease's end is then the lock's.
void ClusterCore::forsake(const MovingLock& lock, const LocalTime& now) {
  const Endpoint owner = owner_of(name_in(lock.record));
  if (closing_ || owner.udp_port == 0) return;
  // Taken once more, unheard, while it was held: the new owner counts it once.
  const bool held = homeless_.contains(lock.token) ||
                    std::any_of(links_.begin(), links_.end(), [&lock](const auto& link) {
                      return link->core().holds(lock.token);
                    });
  if (held && locks_moving() != 0) undecided_.push_back(lock);  // it may be lost on its way
  if (held) return;
  Link& link = reach(owner, now);
  link.touch().release_unwanted(name_in(lock.record), lock.token, lock.asked_before ? kNobodyNs : 0,
                                now);
}

// What is on its way to an owner that is not known yet is not taken up there; the last release goes
// on to that owner all the same, since the one before may have named its holder. True where it is
// done.
bool ClusterCore::release_homeless(Route routed) {
  if (homeless_.empty() || !homeless_.contains(routed->operation().token)) return false;
  if (homeless_.release(routed->operation().token)) {
    ++routed->tries;
    return false;
  }
  Completion completion;
  completion.op = completion.reply.op = routed->operation().op;
  completion.unheard = true;
  finish(routed, std::move(completion));
  return true;
}

}  // namespace driftlock::client
