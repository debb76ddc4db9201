// Cancels: operations that are given up, by the program or because no answer came. A request that
// was sent keeps its request slot until its final answer, because the node may still act on it.
// Owned by one thread.
#pragma once

#include "src/client/session/session_opening.hpp"

namespace driftlock::client {

class Cancels {
 public:
  Cancels(SessionContext& session, Locking& locking, const Sender& sender, const Opening& opening)
      : session_(session), locking_(locking), sender_(sender), opening_(opening) {}

  // See SessionCore::cancel().
  void cancel(OperationId id, const LocalTime& now);
  // Cancels an operation without telling the program.
  void abandon(OperationId id, const LocalTime& now);
  // Gives up the operations whose time is over. The session ends if its close is among them.
  SessionFate time_out(const LocalTime& now) {
    const bool is_calm =
        outbox_.empty() && !has_late_waits_ && !flights_.may_be_overdue(now.local_ns);
    return is_calm ? SessionFate::kGoesOn : time_out_due(now);
  }
  // Takes the answer to a cancel request.
  void settle(Flight& flight, const wire::Reply& reply, const LocalTime& now);
  // Since when the node has been silent with a request unanswered; kNever if it is not.
  [[nodiscard]] Nanoseconds silent_from() const;

 private:
  SessionFate time_out_due(const LocalTime& now);
  [[nodiscard]] bool answer_here(const PendingOperation& pending, const LocalTime& now);
  void give_up(Flight& flight, const LocalTime& now);
  void start_cancel(Flight& flight, const LocalTime& now);

  SessionContext& session_;
  Locking& locking_;
  const Sender& sender_;
  const Opening& opening_;
  Flights& flights_ = session_.flights;
  Outbox& outbox_ = session_.outbox;
  Outcomes& outcomes_ = session_.outcomes;
  bool has_late_waits_ = false;  // waits in the outbox timed out while the node was silent
};

}  // namespace driftlock::client
