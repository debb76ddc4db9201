// ClusterCore: after an owner fails, its successors wait for every client on its roster. This code
// sends them "reclaim complete" as soon as all locks are reclaimed.
//
// Invariant: after that message the program is given no lock that a former owner has granted.
#include <algorithm>

#include "src/client/routing/cluster_core.hpp"

namespace driftlock::client {
namespace {

bool is_among(std::span<const Endpoint> endpoints, const Endpoint& endpoint) {
  return std::ranges::find(endpoints, endpoint) != endpoints.end();
}

}  // namespace

void ClusterCore::apply_map(const LocalTime& now) {
  find_successors(now);
  move_held(now);
  leave_former_owners(now);
  keep_a_spare(now);
  for (const auto& link : links_) link->touch().know_map(map_.version(), now);
}

// Call before the locks move to their owners in the new map.
void ClusterCore::find_successors(const LocalTime& now) {
  bool has_failed = false;
  for (const auto& link : links_) {
    const bool owns = is_among(map_.owners(), link->endpoint);
    const bool was_owner = std::exchange(link->was_owner, owns) || link->is_mute(now);
    if (!owns && was_owner && std::exchange(link->was_asked_for_locks, false)) has_failed = true;
  }
  for (std::size_t slot = 0; has_failed && slot < kSlotCount; ++slot) {
    const Endpoint& owner = map_.owners()[slot];
    if (!map_.has_changed(slot) || owner.udp_port == 0) continue;
    if (is_among(successors_, owner)) continue;
    successors_.push_back(owner);
    reach(owner, now);
  }
}

// Sends pending acquires to their new owner if the former owner is silent, or if its grants must no
// longer be believed.
void ClusterCore::leave_former_owners(const LocalTime& now) {
  for (Routed& routed : routed_) {
    Link* link = routed.link;
    if (link == nullptr || (successors_.empty() && !link->is_mute(now))) continue;
    const Operation& operation = routed.operation();
    const auto has_left = [&](const LockName& name) { return owner_of(name) != link->endpoint; };
    const bool names_one = operation.op == wire::Op::kAcquire || operation.op == wire::Op::kQuery;
    const bool is_misplaced = (names_one && has_left(operation.name)) ||
                              (operation.op == wire::Op::kAcquireGroup &&
                               std::ranges::any_of(operation.group, has_left, &GroupMember::name));
    if (!is_misplaced) continue;
    link->touch().abandon(routed.there, now);
    ++routed.asked_anew;  // the old one may have granted it
    link->ours.erase(routed.there);
    routed.link = nullptr;
    routed_.retry_at(routed, now.local_ns);
  }
}

void ClusterCore::tell_successors(const LocalTime& now) {
  const auto reclaims = [](const auto& link) { return link->core().is_reclaiming(); };
  if (locks_moving() != 0 || std::ranges::any_of(links_, reclaims)) return;
  // A lock cannot be reclaimed while its slot has no known owner.
  if (std::ranges::find(map_.owners(), 0, &Endpoint::udp_port) != map_.owners().end()) return;
  // A lost lock must stay taken for its lock delay, which "reclaim complete" would cut short.
  if (options_.lock_delay_ms != 0 && has_lost_locks_) successors_.clear();
  for (const Endpoint& successor : std::exchange(successors_, {})) {
    if (!is_among(map_.owners(), successor)) continue;
    Link& link = reach(successor, now);
    Operation word;
    word.op = wire::Op::kReclaimComplete;
    word.map_version = map_.version();
    link.touch().submit(word, now);  // repeated until it is answered; nobody waits for that
  }
}

}  // namespace driftlock::client
