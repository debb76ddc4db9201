// Outbox: the queue of operations, the program's and the library's, that wait for a request slot.
// It can be very long, for example one reclaim per held lock. So it is also indexed by Need, by
// lock and by deadline, and blocked operations are not visited. Operations that a node has parked
// are here too, outside the queue until it calls them. Owned by one thread.
#pragma once

#include <algorithm>
#include <array>
#include <limits>
#include <optional>
#include <string_view>
#include <tuple>
#include <utility>

#include "src/base/block_cache.hpp"
#include "src/base/id_index.hpp"
#include "src/client/local_time.hpp"
#include "src/client/operation.hpp"
#include "src/client/session/flight.hpp"
#include "src/client/session/flights.hpp"

namespace driftlock::client {

// Who has asked for an operation, and when.
struct Submission {
  OperationId id = 0;
  Asker asker = Asker::kProgram;
  Nanoseconds submitted_ns = 0;
  OperationId cancels = 0;
  Nanoseconds not_before_ns = kLongAgo;
  bool is_urgent = false;  // queued at the front
  bool is_deadlocked = false;
  wire::Status ends_as = wire::Status::kOk;  // see Outbox::end_wait()
  std::uint64_t place = 0;                   // where the node has parked it; 0 = nowhere

  // The sort key within the outbox.
  [[nodiscard]] std::int64_t rank() const {
    return (is_urgent ? -1 : 1) * static_cast<std::int64_t>(id);
  }
};

// When the program is told that no answer came.
inline Nanoseconds give_up_at(const Operation& operation, Nanoseconds submitted_ns) {
  return saturating_add(submitted_ns, saturating_add(operation.wait_ns, operation.patience_ns));
}

struct PendingOperation : Submission {
  PendingOperation(const Submission& submission, const Operation& asked)
      : Submission(submission), operation(asked) {}
  [[nodiscard]] Nanoseconds give_up_ns() const { return give_up_at(operation, submitted_ns); }
  [[nodiscard]] bool has_place_in_queue() const {
    return place != 0 && operation.op == wire::Op::kAcquire;
  }

  Operation operation;
  std::optional<wire::Request> ready;  // a record made beforehand
  Nanoseconds due_ns = kNever;         // see Outbox::due_ns()
  std::uint32_t evictions = 0;         // parked: the node's count at that time
};

class Outbox {
 public:
  using List = CachedList<PendingOperation>;

  // Ids are never reused.
  [[nodiscard]] OperationId new_id() { return ++last_id_; }

  PendingOperation& add(const Submission& submission, const Operation& operation);
  // Queues an operation of the library, due after `delay_ns`. These go first, because they keep or
  // end holds.
  PendingOperation& add_own(wire::Op op, const LocalTime& now, Nanoseconds delay_ns = 0);
  PendingOperation& add_own_last(wire::Op op, const LocalTime& now);
  // Releases in the background, and repeats that until it is answered.
  void release(const LockName& name, std::uint64_t token, Nanoseconds delay_ns,
               const LocalTime& now);
  void cancel(OperationId id, Nanoseconds delay_ns, const LocalTime& now) {
    add_own(wire::Op::kCancel, now, delay_ns).cancels = id;
  }
  // Queues a request to keep a hold, release it, or return it unused.
  wire::KeepRequest& say(wire::Op op, const wire::AcquireRequest& named, std::uint64_t token,
                         const LocalTime& now, Nanoseconds delay_ns = 0);
  void close(Nanoseconds patience_ns, const LocalTime& now);

  void park(const Submission& submission, const Operation& operation, std::uint32_t evictions);
  [[nodiscard]] bool has_parked() const { return !by_place_.empty(); }
  // Queues the operation that is parked at `place`, if there is one.
  void call(std::uint64_t place);
  // Queues the waits that were parked under another count: the node may have ended them.
  void note_evictions(std::uint32_t evictions);
  void leave(std::uint64_t place);
  // Replaces a parked wait by the request that gives its place up. The program gets `status` with
  // that answer, so that none of its later calls finds the wait still in the queue.
  void end_wait(Submission wait, wire::Status status, Nanoseconds patience_ns, Nanoseconds now_ns);

  [[nodiscard]] const List& pending() const { return pending_; }
  [[nodiscard]] bool empty() const { return pending_.empty(); }
  // end() if not found.
  [[nodiscard]] List::const_iterator find(OperationId id) const {
    const List::iterator* found = by_id_.find(id);
    return found == nullptr ? pending_.end() : List::const_iterator(*found);
  }
  // Returns the iterator after the erased operation. A parked wait leaves its place.
  List::const_iterator erase(List::const_iterator pending);
  template <typename Leaves>
  void erase_if(Leaves&& leaves) {
    for (auto it = pending_.cbegin(); it != pending_.end();) {
      it = leaves(*it) ? erase(it) : std::next(it);
    }
  }
  // Erases the releases and conversions of one lock for which `leaves` is true.
  template <typename Leaves>
  void erase_changes_if(const LockName& name, Leaves&& leaves) {
    const Group changes = group_of(name, Kind::kChange);
    for (auto it = first_of(changes); it != groups_.end() && it->first.first == changes;) {
      if (const List::iterator pending = (it++)->second; leaves(*pending)) erase(pending);
    }
  }
  // False if it is not here.
  bool erase(OperationId id);
  void clear();

  // Calls offer(pending) in order for each operation whose Need passes has_room(). Removes it if
  // offer() returns true.
  template <typename HasRoom, typename Offer>
  void offer_room(HasRoom&& has_room, Offer&& offer) {
    for (Rank after = std::numeric_limits<Rank>::min(); !empty();) {
      const Line::value_type* next = nullptr;
      for (std::size_t need = 0; need < kNeeds; ++need) {
        const Line& line = lines_[need];
        if (line.empty() || !has_room(static_cast<Need>(need))) continue;
        const auto first = line.upper_bound(after);
        if (first != line.end() && (next == nullptr || first->first < next->first)) next = &*first;
      }
      if (next == nullptr) return;
      after = next->first;
      if (const List::iterator pending = next->second; offer(*pending)) remove(pending);
    }
  }
  // Whether a release or conversion of the lock must leave first: see goes_first().
  [[nodiscard]] bool has_earlier_change(const Submission& asked, const Operation& operation) const;
  [[nodiscard]] bool asks_for(const wire::AcquireRequest& named) const;

  // The next time at which a delay, a wait or a timeout ends.
  [[nodiscard]] Nanoseconds due_ns() const {
    return by_due_.empty() ? kNever : by_due_.begin()->first.first;
  }
  // Calls is_over(pending), which may change the asker, for each due operation. Removes it on true.
  template <typename IsOver>
  void visit_due(Nanoseconds local_ns, IsOver&& is_over) {
    while (!by_due_.empty() && due_ns() <= local_ns) {
      const List::iterator pending = by_due_.begin()->second;
      if (pending->has_place_in_queue()) {
        end_wait(*pending, wire::Status::kTimeout, pending->operation.patience_ns, local_ns);
      } else if (is_over(*pending)) {
        erase(pending);
      } else {
        by_due_.erase(by_due_.begin());
        plan(pending, local_ns);
      }
    }
  }

 private:
  using Rank = std::int64_t;
  using Line = CachedOrderedMap<Rank, List::iterator>;
  // Operations of one kind with one lock. Waits of one kind cannot pass each other.
  enum class Kind : std::uint8_t { kChange, kWait, kWaitForOwnHold };
  using Group = std::tuple<std::string_view, std::uint16_t, Kind>;
  using Groups = CachedOrderedMap<std::pair<Group, Rank>, List::iterator>;

  [[nodiscard]] static Group group_of(const LockName& name, Kind kind) {
    return {name.text(), name.namespace_id, kind};
  }
  [[nodiscard]] static std::optional<Group> group_of(const Operation& operation);
  [[nodiscard]] Groups::const_iterator first_of(const Group& group) const {
    return groups_.lower_bound(std::pair(group, std::numeric_limits<Rank>::min()));
  }
  [[nodiscard]] Line& line_of(const Operation& operation) {
    return lines_[static_cast<std::size_t>(need_of(operation))];
  }
  [[nodiscard]] Submission own_submission(const LocalTime& now, bool is_urgent,
                                          Nanoseconds delay_ns = 0);
  List::const_iterator remove(List::const_iterator pending);
  void plan(List::iterator pending, Nanoseconds after_ns);

  BlockCache memory_;
  List pending_{memory_};
  // One queue per Need. Only the first of a group of waits is queued here.
  std::array<Line, kNeeds> lines_{Line(memory_), Line(memory_), Line(memory_),
                                  Line(memory_), Line(memory_), Line(memory_)};
  Groups groups_{memory_};
  CachedOrderedMap<std::pair<Nanoseconds, Rank>, List::iterator> by_due_{memory_};
  IdIndex<List::iterator> by_id_;
  IdIndex<List::iterator> by_place_;
  OperationId last_id_ = 0;
};

}  // namespace driftlock::client
