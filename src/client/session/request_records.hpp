// The records by which a client asks for its operations.
#pragma once

#include <cstdint>
#include <span>

#include "src/client/local_time.hpp"
#include "src/client/session/flights.hpp"
#include "src/client/session/held_locks.hpp"
#include "src/client/session/outbox.hpp"

namespace driftlock::client {

// False if there is nothing to send, because the operation to cancel has ended.
[[nodiscard]] bool fill_record(const Operation& operation, OperationId cancels,
                               const HeldLocks& held, Flights& flights, wire::Request& record);
// Puts the names of a group's locks into the records that follow its request; false if there are
// none, or too many.
[[nodiscard]] bool fill_group(const std::vector<GroupMember>& group, Flight& flight);

// Puts a text into the records that follow the request.
void fill_text(const std::string& text, Flight& flight);

// Makes an acquire one for an item of the pool that it names.
void fill_items(const std::string& items, Flight& flight);
// The acquire of the item that such a flight was granted.
[[nodiscard]] wire::AcquireRequest record_of_item(const Flight& flight, const wire::Reply& reply);

// For the operations on kept locks, values and lists.
void fill_text_request(const Operation& operation, Flight& flight);
inline bool is_text_request(wire::Op op) {
  return op >= wire::Op::kKeepFor && op <= wire::Op::kList;
}

// Builds locally the reply that a node would send.
[[nodiscard]] wire::Reply answer_to(const wire::Request& record, wire::Status status);

// signer: whose key signs the datagram, a session's id or the client's.
void write_header(std::span<std::uint8_t> out, std::uint64_t signer, std::uint64_t nonce,
                  std::size_t op_count, std::uint32_t epoch, const LocalTime& now);

// `reply`, or what the node would answer by now if the hold that it concerns has moved.
[[nodiscard]] wire::Reply unless_moved(const Flight& flight, const wire::Reply& reply,
                                       const HeldLocks& held);

inline bool is_elsewhere(wire::Status status) {
  return status == wire::Status::kWrongOwner || status == wire::Status::kMoving;
}
[[nodiscard]] constexpr bool is_salted(wire::Op op) {
  return wire::may_wait(op) || op == wire::Op::kRenew;
}
// Writes the flight's record with its salt, so that the same request of a copy of this process does
// not pass as a repeat. docs/protocol.md, "Copies of a client".
void store_salted(std::uint8_t* out, const Flight& flight);

}  // namespace driftlock::client
