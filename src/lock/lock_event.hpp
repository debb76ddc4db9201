// LockEvent: an input of the contention model. The engine notes them on its lcore in a ring, which
// is drained after each turn; a full ring loses the newest.
#pragma once

#include <array>
#include <cstdint>

#include "src/base/time.hpp"
#include "src/wire/wire.hpp"

namespace driftlock {

struct LockEvent {
  enum class Kind : std::uint8_t {
    kAsked,     // a fresh acquire has come
    kGranted,   // `span_ns`: the wait; `recall_ns`: the part spent on a recall
    kUsed,      // an early grant: `span_ns` from its arrival to its use
    kCrossed,   // an early grant met its client's request; `span_ns`: since the lock was free
    kReturned,  // unused; `recall_ns`: since it was recalled, 0: it was not
    kReleased,  // `span_ns`: how long it was held
    kFreed,     // no holder or waiter is left; `name` is set
  };
  Kind kind = Kind::kAsked;
  bool after_used = false;  // released, granted: the previous holder used an early grant
  std::uint32_t session = 0xFFFFFFFF;
  std::uint64_t key_hash = 0;
  Nanoseconds at_ns = 0;  // the node's clock, middle of its interval
  Nanoseconds span_ns = 0;
  Nanoseconds recall_ns = 0;
  std::uint16_t namespace_id = 0;
  std::uint8_t key_length = 0;
  std::array<std::uint8_t, wire::kKeyBytesMax> key{};
};

}  // namespace driftlock
