// Receiver: matches each record from the node with its flight, and moves the flight to its next
// state. Final answers go on to Locking. Owned by one thread.
#pragma once

#include "src/client/session/cancels.hpp"

namespace driftlock::client {

class Receiver {
 public:
  Receiver(SessionContext& session, Locking& locking, Sender& sender, Cancels& cancels)
      : session_(session), locking_(locking), sender_(sender), cancels_(cancels) {}

  // Takes one authentic record. `records` counts it and those that follow in its datagram.
  // `expected` is the operation that had the same position in the request's datagram, or 0.
  // `is_outdated`: its times may be by the node's clock before a step, so they extend nothing.
  SessionFate receive(const std::uint8_t* record, std::size_t records, OperationId expected,
                      bool is_outdated, const LocalTime& now);

 private:
  // The flight in a request slot that `reply` answers; null for a late duplicate.
  [[nodiscard]] Flight* flight_of(const wire::Reply& reply);
  SessionFate settle(Flight& flight, const wire::Reply& reply, const LocalTime& now);
  void apply(Flight& flight, const wire::Reply& reply, const LocalTime& now);
  void park(Flight& flight, const wire::Reply& reply, const LocalTime& now);

  SessionContext& session_;
  Locking& locking_;
  Sender& sender_;
  Cancels& cancels_;
  Flights& flights_ = session_.flights;
  Outbox& outbox_ = session_.outbox;
  SessionLease& lease_ = session_.lease;
  HeldLocks& held_ = locking_.held();
};

}  // namespace driftlock::client
