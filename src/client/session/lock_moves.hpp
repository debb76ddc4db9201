// LockMoves: locks that come from, or go to, the session with another owner of their slot. Owned by
// one thread.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "src/client/session/flights.hpp"
#include "src/client/session/held_locks.hpp"
#include "src/client/session/outbox.hpp"

namespace driftlock::client {

class LockMoves {
 public:
  // An entry of the outbox is large, and a program may hold a million locks. So only this many
  // reclaims are queued or in flight, and the others wait in a compact backlog. The number is
  // enough to fill all request slots, so that no later operation passes the backlog.
  static constexpr std::size_t kQueuedMax = 2 * std::size_t{wire::kSlotsMax};

  LockMoves(HeldLocks& held, Flights& flights, Outbox& outbox, Outcomes& outcomes)
      : held_(held), flights_(flights), outbox_(outbox), outcomes_(outcomes) {}

  // A lock that comes from another owner: it is reclaimed here.
  void adopt(const MovingLock& lock, const LocalTime& now);
  // Reclaims that are not answered. A lock that leaves the backlog counts until its turn.
  [[nodiscard]] std::size_t adopting() const { return adopting_; }
  // Changes with each reclaim that is queued.
  [[nodiscard]] OperationId last_reclaim() const { return last_queued_; }
  // Takes the answer to a reclaim. True if this session holds the lock now, under `lease`.
  bool settle(const Flight& flight, const wire::Reply& reply,
              const std::shared_ptr<LeaseView>& lease, const LocalTime& now);
  // The session has ended: returns the locks that it had not reclaimed yet.
  void return_adoptions(const LocalTime& now);
  // The session closes: no further reclaim is queued.
  void forget_backlog() {
    adopting_ -= backlog_.size();
    backlog_.clear();
  }

  // Detaches a lock from this session. Nothing if pending releases end the hold.
  [[nodiscard]] std::optional<MovingLock> take_out(std::uint64_t token, HeldLock& held,
                                                   const LocalTime& now);
  // Notes an unwanted hold that another owner may keep for this client, so that it is released
  // there.
  void abandon_hold(const wire::AcquireRequest& named, std::uint64_t token, bool asked_before) {
    MovingLock lock;
    lock.record = named;
    lock.token = token;
    lock.asked_before = asked_before;
    abandoned_.push_back(std::move(lock));
  }
  void give_back(MovingLock lock) { returned_.push_back(std::move(lock)); }

  [[nodiscard]] bool has_locks_to_pass_on() const {
    return !returned_.empty() || !abandoned_.empty();
  }
  [[nodiscard]] bool next_returned(MovingLock& lock) { return take(returned_, lock); }
  [[nodiscard]] bool next_abandoned(MovingLock& lock) { return take(abandoned_, lock); }

 private:
  struct Reclaim {
    OperationId id = 0;  // fixes its place in the outbox
    std::uint64_t token = 0;
  };

  [[nodiscard]] static bool take(std::deque<MovingLock>& from, MovingLock& lock);
  void ask(std::uint64_t token, HeldLock& held, const LocalTime& now);
  void queue_backlog(const LocalTime& now);
  void end_reclaim(const LocalTime& now);
  void forget_adoption(std::uint64_t token, OperationId reclaim, const LocalTime& now);
  void return_or_release(std::uint64_t token, HeldLock held, const LocalTime& now);
  [[nodiscard]] bool released_on_its_way(std::uint64_t token, HeldLock& held, const LocalTime& now);
  void release_on_its_way(std::uint64_t token, HeldLock& held, OperationId id, Asker asker,
                          Nanoseconds took_ns);

  HeldLocks& held_;
  Flights& flights_;
  Outbox& outbox_;
  Outcomes& outcomes_;
  std::size_t adopting_ = 0;
  OperationId last_queued_ = 0;
  std::deque<Reclaim> backlog_;  // by id; empty unless kQueuedMax others are under way
  std::deque<MovingLock> returned_;
  std::deque<MovingLock> abandoned_;
};

// The request that reclaims a lock.
[[nodiscard]] wire::Request reclaim_record(const MovingLock& lock);

}  // namespace driftlock::client
