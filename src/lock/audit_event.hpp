// AuditEvent: a lock that its holder did not give back itself, for the node's audit log. The engine
// notes them on its lcore in a ring that a control thread empties; a full ring loses the newest.
#pragma once

#include <array>
#include <cstdint>

#include "src/base/counter.hpp"
#include "src/base/spsc_ring.hpp"
#include "src/base/time.hpp"
#include "src/wire/endpoint.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

struct AuditEvent {
  enum class Kind : std::uint8_t {
    kTakenOver,  // at a client's request, under the policy `fence`
    kRevoked,    // from a suspect holder, under the policy `fence`
    kExpired,    // its holder's lease ran out
    kForced,     // by an operator
    kWithdrawn,  // its holder's key is withdrawn: it has the lock until its lease is over
    kDied,       // its holder's process has ended, as the agent of its host reports
  };
  Kind kind = Kind::kExpired;
  std::uint8_t key_length = 0;
  std::uint16_t namespace_id = 0;
  std::uint32_t locks = 1;  // that the session held, this one included; not counted past 64
  std::uint64_t client_id = 0;
  std::uint64_t session_id = 0;
  std::uint64_t token = 0;
  std::uint64_t by_client_id = 0;  // kTakenOver
  std::array<std::uint8_t, wire::kKeyBytesMax> key{};
  std::uint8_t who_length = 0;
  std::array<char, wire::kDescriptionBytesMax> who{};  // as the holder describes itself
  Endpoint address;                                    // where its last request came from
};

// producer: the lcore; consumer: the audit thread.
struct AuditRing {
  explicit AuditRing(std::size_t capacity) : events(capacity) {}
  SpscRing<AuditEvent> events;
  Counter lost;
};

}  // namespace driftlock
