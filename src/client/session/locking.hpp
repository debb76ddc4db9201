// Locking: what a node's final answers and notices mean for the holds of one session, and what the
// program is told. Owned by one thread.
//
// Invariant: every token that the node reveals belongs to a hold, or is being released.
#pragma once

#include <list>
#include <optional>
#include <utility>

#include "src/client/session/early_locks.hpp"
#include "src/client/session/held_locks.hpp"
#include "src/client/session/hold_audit.hpp"
#include "src/client/session/lock_moves.hpp"
#include "src/client/session/session_context.hpp"

namespace driftlock::client {

class Locking {
 public:
  explicit Locking(SessionContext& session) : session_(session) {}

  // `reclaims`: the node has restarted, and the holds of the former session are reclaimed.
  void begin_session(bool reclaims, const LocalTime& now);
  // Loses every hold, and fails every operation.
  void end_session(const LocalTime& now);
  // Ends every operation as kSessionLost. The holds stay.
  void fail_everything(const LocalTime& now);
  // Call before either if the node has restarted. It may have handed holds over before, so the
  // unanswered releases go to the locks' owners again.
  void pass_releases_on();

  // Completes an acquire from an early grant, if there is one.
  [[nodiscard]] std::optional<Completion> take_early_grant(const Operation& operation,
                                                           const LocalTime& now);
  void begin_release(std::uint64_t token);
  // The library releases a hold for which no program waits. If the node restarts first, the hold is
  // not reclaimed.
  void release_unwanted(const LockName& name, std::uint64_t token, Nanoseconds delay_ns,
                        const LocalTime& now);
  // Ends a flight, applies its answer to the holds, and tells its asker.
  void finish(Flight& flight, Verdict verdict, const wire::Reply& reply, const LocalTime& now);
  void settle_reclaim(Flight& flight, const wire::Reply& reply, const LocalTime& now);
  void settle_confirmation(Flight& flight, const wire::Reply& reply, const LocalTime& now);
  void take_renewal(const wire::RenewReply& reply, const LocalTime& now);
  // Takes a record that answers no request. `records` counts it and those that follow.
  void receive_notice(const wire::Reply& reply, const std::uint8_t* record, std::size_t records,
                      const LocalTime& now);
  // Publishes the lease's end. Until all holds are reclaimed, they follow the former lease.
  void extend_lease(const LocalTime& now, bool afresh = false) {
    if (session_.is_open() && (reclaiming_ == 0 || afresh)) lease_.extend_view(now, afresh);
  }

  // Removes the locks whose slot has, or meanwhile had, another owner
  // according to elsewhere(record, token). Each keeps its current lease end.
  template <typename Elsewhere>
  [[nodiscard]] std::list<MovingLock> take_out(Elsewhere&& elsewhere, const LocalTime& now) {
    for (const EarlyLocks::EarlyLock& unused : early_.take_out(elsewhere)) {
      moves_.abandon_hold(unused.record, unused.grant.token, false);
    }
    std::list<MovingLock> out;
    for (auto it = held_.begin(); it != held_.end();) {
      if (!elsewhere(it->second.record, it->first)) {
        ++it;
        continue;
      }
      held_.prefetch_after(it);
      if (auto lock = moves_.take_out(it->first, it->second, now)) out.push_back(*std::move(lock));
      it = held_.erase(it);
    }
    return out;
  }

  // Before the session ends: its locks keep their lease, and are reclaimed in another session.
  void return_all(const LocalTime& now) {
    for (MovingLock& lock : take_out([](const auto&, auto) { return true; }, now))
      moves_.give_back(std::move(lock));
  }

  [[nodiscard]] bool is_reclaiming() const { return reclaiming_ > 0; }
  [[nodiscard]] HeldLocks& held() { return held_; }
  [[nodiscard]] const HeldLocks& held() const { return held_; }
  [[nodiscard]] EarlyLocks& early() { return early_; }
  [[nodiscard]] const EarlyLocks& early() const { return early_; }
  [[nodiscard]] LockMoves& moves() { return moves_; }
  [[nodiscard]] const LockMoves& moves() const { return moves_; }
  [[nodiscard]] HoldAudit& audit() { return audit_; }

 private:
  void return_lost_adoptions(const LocalTime& now);
  void start_reclaims(const LocalTime& now);
  void note_grants(const Flight& flight, const wire::Reply& reply, Completion* told,
                   const LocalTime& now);
  void note_release(const Flight& flight, wire::Status status, const LocalTime& now);

  SessionContext& session_;
  Flights& flights_ = session_.flights;
  Outbox& outbox_ = session_.outbox;
  Outcomes& outcomes_ = session_.outcomes;
  SessionLease& lease_ = session_.lease;

  HeldLocks held_{outcomes_};
  EarlyLocks early_{held_, outbox_, lease_};
  LockMoves moves_{held_, flights_, outbox_, outcomes_};
  HoldAudit audit_{held_, flights_, outbox_, moves_};
  std::size_t reclaiming_ = 0;  // the number of unanswered reclaims after the node's restart
  bool cannot_resume_ = false;  // as the last renewal has said
};

}  // namespace driftlock::client
