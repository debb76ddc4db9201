// Reclaims: brings the locks whose slots have a new owner to that owner, and suspended locks to a
// new session. After a failure it tells the successors when the last lock has arrived. Owned by the
// ClusterCore.
//
// Invariants:
//  - A lock is held under one lease at a time. If its slot gets another owner, it keeps the lease
//    that it had, without extensions, until the new owner has accepted its ticket.
//  - After "reclaim complete", the program is given no lock that a former owner has granted.
#pragma once

#include <deque>
#include <set>
#include <vector>

#include "src/client/routing/homeless_locks.hpp"
#include "src/client/routing/router.hpp"

namespace driftlock::client {

// The delay before a retry, if a slot has no known owner and if it is being handed over.
inline constexpr Nanoseconds kNobodyNs = 20 * kMillisecond;
inline constexpr Nanoseconds kMovingNs = 5 * kMillisecond;

class Reclaims {
 public:
  Reclaims(const SessionOptions& options, Router& router, std::deque<Event>& events)
      : options_(options), router_(router), events_(events) {}

  void turn(const LocalTime& now);
  [[nodiscard]] Nanoseconds wake_at() const { return std::min(homeless_.due_ns(), check_at_ns_); }
  // Gives up the locks that are on their way to another owner.
  void close();

  void find_successors(const LocalTime& now);
  [[nodiscard]] bool has_successors() const { return !successors_.empty(); }
  void move_held(const LocalTime& now);
  void move_late_grant(Link& link, const LockName& name, std::uint64_t token,
                       const wire::Reply& reply, const LocalTime& now);
  // Takes over the locks that the link's session could not reclaim or release.
  void collect_locks(Link& link, const LocalTime& now);
  // Ends the sessions whose leases have run out, and takes their locks over.
  void collect_suspended(const LocalTime& now);
  // Call before kResumed is told, so that kSuspended comes first.
  void note_resumed(std::uint64_t token);

  [[nodiscard]] std::size_t locks_moving() const;
  [[nodiscard]] HomelessLocks& homeless() { return homeless_; }
  [[nodiscard]] const HomelessLocks& homeless() const { return homeless_; }
  // A session has reclaimed its locks. If this returns true, other reclaims are still under way,
  // and turn() reports kReclaimed once for all of them.
  [[nodiscard]] bool postpones_reclaimed();
  // A link has found its single node restarted; see SessionCore::awaited_life().
  void note_restart() { has_restarted_ = true; }
  void note_loss() { has_lost_locks_ = true; }
  void tell_lost(std::uint64_t token);
  // Whether successors may stop waiting for this client.
  [[nodiscard]] bool may_tell() const;

 private:
  [[nodiscard]] bool are_over() const;
  [[nodiscard]] bool is_current(const Link& link, std::uint32_t slot, std::uint64_t token,
                                std::uint32_t map_version) const;
  void rehome(const MovingLock& lock, const LocalTime& now);
  void abandon_hold(const MovingLock& lock, const LocalTime& now, Nanoseconds delay_ns = 0);
  void check_suspended(const LocalTime& now);
  void tell_suspended(std::uint64_t token);
  [[nodiscard]] Endpoint owner_of(const MovingLock& lock);
  void tell_successors(const LocalTime& now);
  void tell_restarted(const LocalTime& now);

  const SessionOptions& options_;
  Router& router_;
  std::deque<Event>& events_;
  HomelessLocks homeless_;
  std::vector<MovingLock> undecided_;  // to be released unless they reach their owners
  std::vector<Endpoint> successors_;   // of a failed owner: to be told when all is reclaimed
  std::set<std::uint64_t> suspended_;  // the tokens whose kSuspended was told
  Nanoseconds check_at_ns_ = kNever;   // of the locks that wait for a session
  bool moved_ = false;                 // locks are being reclaimed; kReclaimed follows
  bool has_lost_locks_ = false;
  bool has_restarted_ = false;
};

}  // namespace driftlock::client
