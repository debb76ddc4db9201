// Outbox: operations that wait for a request slot, the program's and the library's own, in the
// order in which they are to have one. Owned by one thread.
#pragma once

#include <list>
#include <optional>

#include "src/base/block_cache.hpp"
#include "src/client/flight.hpp"
#include "src/client/local_time.hpp"
#include "src/client/operation.hpp"

namespace driftlock::client {

// Who has asked for an operation, and when.
struct Submission {
  OperationId id = 0;
  Asker asker = Asker::kProgram;
  Nanoseconds submitted_ns = 0;
  OperationId cancels = 0;
  Nanoseconds not_before_ns = kLongAgo;
};

// When the program is told that no answer came.
inline Nanoseconds give_up_at(const Operation& operation, Nanoseconds submitted_ns) {
  return saturating_add(submitted_ns, saturating_add(operation.wait_ns, operation.patience_ns));
}

struct PendingOperation : Submission {
  Operation operation;
  std::optional<wire::Request> ready;  // a record made beforehand

  [[nodiscard]] Nanoseconds give_up_ns() const { return give_up_at(operation, submitted_ns); }
};

using PendingList = CachedList<PendingOperation>;

class Outbox {
 public:
  // Counts on, whatever becomes of the operation.
  [[nodiscard]] OperationId new_id() { return ++last_id_; }

  void add(const Submission& submission, const Operation& operation) {
    pending_.push_back({submission, operation, std::nullopt});
  }
  // The library's own go first: they keep or end what is held.
  PendingOperation& add_own(wire::Op op, const LocalTime& now) {
    return make_own(pending_.emplace_front(), op, now);
  }
  PendingOperation& add_own_last(wire::Op op, const LocalTime& now) {
    return make_own(pending_.emplace_back(), op, now);
  }
  // Gives a lock back that nobody waits to be rid of, until it is; not before `delay_ns` from now.
  void release(const LockName& name, std::uint64_t token, Nanoseconds delay_ns,
               const LocalTime& now) {
    // Before whoever takes the lock again: the node would count that with what it has to be rid of.
    PendingOperation& release = add_own(wire::Op::kRelease, now);
    release.operation.name = name;
    release.operation.token = token;
    if (delay_ns > 0) release.not_before_ns = saturating_add(now.local_ns, delay_ns);
  }
  void cancel(OperationId id, Nanoseconds delay_ns, const LocalTime& now) {
    PendingOperation& cancel = add_own(wire::Op::kCancel, now);
    cancel.cancels = id;
    if (delay_ns > 0) cancel.not_before_ns = saturating_add(now.local_ns, delay_ns);
  }
  // Says something of a hold: that it is kept, or released, or given back unused.
  wire::KeepRequest& say(wire::Op op, const wire::AcquireRequest& named, std::uint64_t token,
                         const LocalTime& now) {
    wire::KeepRequest record;  // the others have the same fields
    record.op = op;
    record.name_lock_of(named);
    record.token = token;
    std::optional<wire::Request>& ready = add_own(op, now).ready;
    ready = wire::as<wire::Request>(record);
    return wire::as<wire::KeepRequest>(*ready);
  }

  [[nodiscard]] PendingList& pending() { return pending_; }
  [[nodiscard]] const PendingList& pending() const { return pending_; }

 private:
  PendingOperation& make_own(PendingOperation& own, wire::Op op, const LocalTime& now) {
    own.id = new_id();
    own.operation.op = op;
    own.asker = Asker::kLibrary;
    own.submitted_ns = now.local_ns;
    return own;
  }

  BlockCache memory_;
  PendingList pending_{memory_};
  OperationId last_id_ = 0;
};

}  // namespace driftlock::client
