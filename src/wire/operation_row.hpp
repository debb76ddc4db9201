// OperationRow: the properties of an operation. The rows are generated from src/wire/protocol.def.
#pragma once

#include <cstdint>

#include "src/wire/generated/numbers.hpp"

namespace driftlock::wire {

// What a client must be allowed in the lock's namespace.
enum class Right : std::uint8_t {
  kNone,  // it concerns only what the client has already
  kWatch,
  kByMember,  // kByMode, for each lock of a group
  kByMode,    // to read for a shared lock, else to write
  kToRaise,   // write access, except for a downgrade, which is never refused
};

struct OperationRow {
  Op op = Op::kNone;
  const char* name = "";    // in metrics and messages
  bool uses_slot = false;   // sent in a request slot, numbered there, and acted on once
  bool names_lock = false;  // by namespace and key; served by the owner of the lock's slot
  bool names_hold = false;  // by its token, as in a HoldRequest
  bool may_wait = false;    // may be answered kQueued, and occupies its request slot until granted
  bool is_upkeep = false;   // keeps or ends what is held: goes before new work on a busy node
  bool takes_more = false;  // kMore records follow; its first own byte has their number
  Right right = Right::kNone;
};

}  // namespace driftlock::wire
