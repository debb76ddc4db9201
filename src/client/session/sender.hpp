// Sender: what a session sends, and when. An operation waits in the outbox for a request slot, is
// sent, and is repeated with backoff until it is answered. Owned by one thread.
//
// Invariant: a repeat is the same record, byte for byte.
#pragma once

#include <optional>
#include <span>

#include "src/client/session/locking.hpp"

namespace driftlock::client {

class Sender {
 public:
  Sender(SessionContext& session, Locking& locking) : session_(session), locking_(locking) {}

  // Gives the operation a flight. False if it has to wait. `ready`: its record, if one was
  // prepared.
  [[nodiscard]] bool assign(const Submission& asked, const Operation& operation,
                            const std::optional<wire::Request>& ready, const LocalTime& now);
  // Whether the acquire would get a flight with the next datagram.
  [[nodiscard]] bool may_assign(const PendingOperation& acquire) const;
  // Assigns waiting operations, and writes one datagram of due flights. 0 bytes if none is due.
  [[nodiscard]] std::size_t write_due(const LocalTime& now, std::span<std::uint8_t> out);
  // Completes the flight's record, and plans its next repeat.
  void mark_sent(Flight& flight, const LocalTime& now);
  void repeat_while_queued(Flight& flight, const LocalTime& now);

 private:
  [[nodiscard]] bool must_wait(const Submission& asked, const Flight& flight,
                               const Operation& operation) const;

  SessionContext& session_;
  Locking& locking_;
  Flights& flights_ = session_.flights;
  Outbox& outbox_ = session_.outbox;
  const SessionLease& lease_ = session_.lease;
  HeldLocks& held_ = locking_.held();
};

}  // namespace driftlock::client
