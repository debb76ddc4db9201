// The context of a request to the Engine, and the Engine's pushes.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "src/base/time.hpp"
#include "src/lock/tables/lock_table.hpp"
#include "src/lock/tables/session_table.hpp"
#include "src/wire/requests.hpp"

namespace driftlock {

// The context of one request. Instants are TAI.
struct RequestContext {
  ClockReading now;                // when the burst is served
  ClockReading received;           // when the datagram arrived
  Nanoseconds client_time_ns = 0;  // the header's time_ns
  std::uint32_t client_error_ns = wire::kUnknownError;
  Endpoint peer;
  std::uint32_t client_epoch = 0;  // of an open: the last that its client saw at this address
};

// A late answer, a notice that a lock was taken over (kRevoked, with the token that is no longer
// good), a request to renew, an early grant, or its recall.
struct Push {
  std::uint32_t session = kNil;
  std::uint8_t traffic_class = 0;
  wire::Reply reply;
  std::size_t more_count = 0;  // a group's grants
  std::array<wire::More, wire::more_records(wire::kGroupKeysMax)> more;
};

}  // namespace driftlock
