// A node's refusal in words, for people.
#pragma once

#include <string>

#include "src/base/result.hpp"
#include "src/base/time_text.hpp"
#include "src/wire/lock_key.hpp"
#include "src/wire/wire.hpp"

namespace driftlock::client {

// `size`: of the lock as others use it; 0 if the node has not said it.
inline std::string explain_mode_conflict(std::uint32_t size) {
  if (size == 0) return "the lock is in use in another mode or size";
  if (size == kRwPermits) return "others use this name as a lock, not as a semaphore";
  return "others use this name as a semaphore of size " + std::to_string(size);
}

inline std::string explain_obstacle(wire::Obstacle obstacle) {
  switch (obstacle) {
    case wire::Obstacle::kDisk:
      return "the node cannot write to its state directory";
    case wire::Obstacle::kEtcd:
      return "the node cannot write to etcd";
    default:
      return "the node has not stored it in time";
  }
}

inline ErrorCode code_of(const wire::Reply& refusal) {
  return refusal.status == wire::Status::kDenied ? ErrorCode::kDenied : ErrorCode::kRefused;
}

inline std::string explain_refusal(const wire::Reply& reply) {
  using enum wire::Status;
  switch (reply.status) {
    case kBusy:
      return "it is held";
    case kTimeout:
      return wire::as<wire::WaitReply>(reply).is_deadlocked == 0
                 ? "it was not free in time"
                 : "the wait was part of a deadlock";
    case kModeConflict:
      return explain_mode_conflict(wire::as<wire::ConflictReply>(reply).lock_size);
    case kFull:
      return "a table of the node is full";
    case kClockLost:
      return "the node has lost its clock and grants nothing; `driftlock clock` on the node's "
             "machine says why";
    case kDenied:
      return "this key has no such right in this namespace; an operator sees its rights with "
             "`driftlock key list`";
    case kNotReady:
      return "leases from before a restart or failover may still run";
    case kDeadlock:
      return "another holder waits for the same upgrade";
    case kQuota:
      return "the quota of this client or namespace is used up";
    case kWrongOwner:
      return "no single node is known to serve it";
    case kMoving:
      return "a holder may not have returned yet after a restart or failover, or a lock is moving "
             "to another node";
    case kBadVersion:
      return "this call needs a newer node";
    case kNotStored:
      return explain_obstacle(wire::as<wire::StoreReply>(reply).obstacle);
    case kTooLong:
      return "a lock of this namespace can be kept for " +
             format_duration(wire::as<wire::StoreReply>(reply).longest_ns) + " at most";
    default:
      return wire::to_string(reply.status);
  }
}

}  // namespace driftlock::client
