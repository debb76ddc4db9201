// Flights: the operations under way, each in one of the session's request slots, or beside them if
// it needs none. Slot 0 is kept from acquires, which may occupy a slot for as long as they wait, so
// that a renewal or a release never waits behind them. Slots from wait_slots() on take only
// operations that are answered at once. They take no groups either: the node keeps a group's record
// until its slot is used again. Owned by one thread.
#pragma once

#include <algorithm>
#include <bit>
#include <cstdint>
#include <utility>
#include <vector>

#include "src/base/prefetch.hpp"
#include "src/client/session/flight.hpp"
#include "src/client/session/request_slot_set.hpp"

namespace driftlock::client {

// Orders two operations on one lock. A release is answered before the next acquire is sent, which
// would otherwise find its own session's hold. A conversion precedes everything, because it changes
// the hold and perhaps the token.
[[nodiscard]] bool goes_first(wire::Op earlier, wire::Op later);

// The kind of request slot that an operation needs.
enum class Need : std::uint8_t {
  kBeside,
  kAnySlot,       // it is answered at once
  kSlotToTry,     // not slot 0
  kSlotToWait,    // neither slot 0 nor the last free one
  kSlotForGroup,  // below Flights::wait_slots()
  kOwnRule,       // a renewal or a conversion; they are few
};
inline constexpr std::size_t kNeeds = 6;
[[nodiscard]] Need need_of(const Operation& operation);

class Flights {
 public:
  static constexpr std::size_t kNoSlot = wire::kSlotsMax;

  // Starts a new session, or resumes one from its last sequence numbers.
  void begin(std::size_t slots) {
    slots_.clear();
    limit_slots(slots);
    beside_.clear();
    busy_ = unsent_ = releasing_ = converting_ = taking_again_ = {};
    keep_number_ = 1;
  }
  // Shrinks to the number of request slots that the node has granted. The removed ones must be
  // unused.
  void limit_slots(std::size_t slots) {
    slots_.resize(slots);
    wait_slots_ = std::min(slots, wire::kWaitSlotsMax);
  }
  // Grows to `slots`. References to flights become invalid.
  void widen(std::size_t slots) { slots_.resize(std::max(slots, slots_.size())); }
  [[nodiscard]] std::size_t slot_count() const { return slots_.size(); }
  [[nodiscard]] std::size_t wait_slots() const { return wait_slots_; }
  // Whether a wait that is sent now must leave its request slot again. Waits keep half at most.
  [[nodiscard]] bool must_park(const Operation& operation) const {
    return operation.op == wire::Op::kAcquire && operation.wait_ns > 0 && is_crowded();
  }
  // Groups cannot be parked. If one would take the last request slot, it is sent as a try instead.
  [[nodiscard]] bool must_poll(const Operation& operation) const {
    return operation.op == wire::Op::kAcquireGroup && operation.wait_ns > 0 &&
           static_cast<std::size_t>(std::popcount(free_others())) < free_to_wait();
  }
  // Whether a wait for the lock is on its way to the node's queue.
  [[nodiscard]] bool is_queueing(const LockName& name) const;
  [[nodiscard]] bool empty() const {
    return !any([](const Flight&) { return true; });
  }
  void resume(const std::vector<std::uint32_t>& sequences) {
    begin(sequences.size());
    for (std::size_t i = 0; i < slots_.size(); ++i) slots_[i].sequence = sequences[i];
    keep_number_ = 0;
  }
  // The `sequence` of a new keep_for. It stays 0 if the numbers are unknown or used up.
  [[nodiscard]] std::uint32_t next_keep_number() { return keep_number_ == 0 ? 0 : keep_number_++; }
  [[nodiscard]] std::vector<std::uint32_t> sequences() const {
    std::vector<std::uint32_t> last;
    last.reserve(slots_.size());
    for (const Slot& slot : slots_) last.push_back(slot.sequence);
    return last;
  }

  // Calls visit(flight) for each that is under way. It may end any of them.
  template <typename Visit>
  void for_each(Visit&& visit) {
    visit_all(*this, visit);
  }
  template <typename Visit>
  void for_each(Visit&& visit) const {
    visit_all(*this, visit);
  }
  template <typename Match>
  [[nodiscard]] bool any(Match&& match) const {
    bool found = false;
    for_each([&](const Flight& flight) { found = found || match(flight); });
    return found;
  }
  [[nodiscard]] Flight* find(OperationId id);
  // Null if nothing is under way in that slot.
  [[nodiscard]] Flight* in_slot(std::size_t slot) {
    return slot < wire::kSlotsMax && is_busy(slot) ? &slots_[slot].flight : nullptr;
  }

  void prefetch_slot(std::size_t slot) const {
    if (slot < slots_.size()) prefetch(&slots_[slot], sizeof(Slot) - sizeof(Flight::parkable));
  }

  // A free request slot for the operation. A wait may occupy one for long, so one stays free for
  // operations that do not wait, and waits for one lock take half at most. `renewing`: slot 0 is
  // reserved for a renewal.
  [[nodiscard]] std::size_t free_slot(const Operation& operation, bool renewing) const;
  // False if no operation with that need would find a place now.
  [[nodiscard]] bool has_room(Need need, bool renewing) const;
  // An empty flight to be filled in, for a free slot or kNoSlot. It counts once it is placed.
  [[nodiscard]] Flight& draft(std::size_t slot) {
    Flight& flight = slot == kNoSlot ? draft_ : slots_[slot].flight;
    flight.clear();
    prefetch_slot(slot + 1);
    return flight;
  }
  void place(std::size_t slot);
  // Frees the flight's request slot and returns its id. Its other fields are valid until the next
  // draft().
  OperationId end(Flight& flight);
  // Places a flight without a request slot. False if there are too many.
  [[nodiscard]] bool place_beside(const Flight& flight);

  // The only way in which the next_send_ns of a placed flight changes.
  void send_at(Flight& flight, Nanoseconds local_ns) {
    flight.next_send_ns = local_ns;
    due_ns_ = std::min(due_ns_, local_ns);
  }
  // Calls send(flight) for each that is due, until it returns false because the datagram is full.
  // If it returns true, it has called send_at().
  template <typename Send>
  void send_due(Nanoseconds local_ns, Send&& send) {
    if (local_ns >= due_ns_) find_due(local_ns);
    bool is_full = unsent_.any([&](std::size_t slot) {
      Flight& flight = slots_[slot].flight;
      if (flight.next_send_ns <= local_ns && !send(flight)) return true;
      due_ns_ = std::min(due_ns_, flight.next_send_ns);
      unsent_.erase(slot);
      return false;
    });
    for (Flight& flight : beside_) {
      if (flight.id == 0) continue;
      is_full = is_full || (flight.next_send_ns <= local_ns && !send(flight));
      due_ns_ = std::min(due_ns_, flight.next_send_ns);
    }
  }
  // No flight is overdue earlier or, if `may_send`, due earlier.
  [[nodiscard]] Nanoseconds wake_at(bool may_send) const;

  void give_up_by(Flight& flight, Nanoseconds local_ns) {
    flight.give_up_ns = std::min(flight.give_up_ns, local_ns);
    give_up_ns_ = std::min(give_up_ns_, local_ns);
  }
  // Calls visit(flight) for each whose asker has waited long enough.
  template <typename Visit>
  void for_each_overdue(Nanoseconds local_ns, Visit&& visit) {
    if (!may_be_overdue(local_ns)) return;
    give_up_ns_ = kNever;
    for_each([&](Flight& flight) {
      if (flight.asker == Asker::kNobody) return;
      give_up_ns_ = std::min(give_up_ns_, flight.give_up_ns);
      if (local_ns >= flight.give_up_ns) visit(flight);
    });
  }
  [[nodiscard]] bool may_be_overdue(Nanoseconds local_ns) const { return local_ns >= give_up_ns_; }

  // Resets the backoff when the node answers after a silence. Otherwise the lease could end before
  // the next repeat.
  void ask_again(Nanoseconds local_ns);

  // Whether a flight must end before `operation` is sent; see goes_first().
  [[nodiscard]] bool must_end_before(const Operation& operation, bool passes_release = false) const;
  [[nodiscard]] bool ask_for(const LockName& name) const;
  // Whether a flight may still raise the hold's depth at the node. A reclaim resets the depth, so
  // the order of the two must be known.
  [[nodiscard]] bool may_take_again(const LockName& name) const;
  // The locks for which may_take_again() is true.
  [[nodiscard]] std::vector<LockName> locks_taken_again() const;
  // Whether a flight may still lower the hold's depth or change its mode.
  [[nodiscard]] bool may_change(const LockName& name) const;

 private:
  struct Slot {
    std::uint32_t sequence = 0;  // last used
    Flight flight;
  };
  static constexpr std::size_t kBesideMax = 16;

  [[nodiscard]] bool is_busy(std::size_t slot) const { return busy_.contains(slot); }
  // A free slot from wait_slots() on, or kNoSlot.
  [[nodiscard]] std::size_t free_brief_slot() const {
    const std::size_t slot = busy_.first_gap_from(wait_slots_);
    return slot < slots_.size() ? slot : kNoSlot;
  }
  void find_due(Nanoseconds local_ns);
  // The mask of free request slots that waits can use.
  [[nodiscard]] std::uint64_t free_others() const {
    static_assert(wire::kWaitSlotsMax == RequestSlotSet::kWordBits);
    return ~busy_.first_word() & (~std::uint64_t{0} >> (wire::kWaitSlotsMax - wait_slots())) &
           ~std::uint64_t{1};
  }
  [[nodiscard]] bool is_crowded() const {
    return static_cast<std::size_t>(std::popcount(free_others())) <
           std::max<std::size_t>(wait_slots() / 2, 2);
  }
  // The number of request slots that must be free before a wait gets one.
  [[nodiscard]] std::size_t free_to_wait() const {
    return std::min<std::size_t>(2, wait_slots_ - 1);
  }

  template <typename Self, typename Visit>
  static void visit_all(Self& self, Visit& visit) {
    self.busy_.any([&](std::size_t slot) {
      visit(self.slots_[slot].flight);
      return false;
    });
    for (auto& flight : self.beside_) {
      if (flight.id != 0) visit(flight);
    }
  }

  template <typename Match>
  [[nodiscard]] bool any_in(const RequestSlotSet& slots, Match&& match) const {
    return !slots.empty() &&
           slots.any([&](std::size_t slot) { return match(slots_[slot].flight); });
  }

  std::vector<Slot> slots_;
  std::size_t wait_slots_ = 0;
  RequestSlotSet busy_;  // the next sets are subsets
  RequestSlotSet unsent_;
  RequestSlotSet releasing_;
  RequestSlotSet converting_;
  RequestSlotSet taking_again_;      // acquires that re-enter an existing hold
  Nanoseconds give_up_ns_ = kNever;  // no flight is overdue earlier
  Nanoseconds due_ns_ = kNever;      // no flight is due earlier, except those in unsent_
  std::uint32_t keep_number_ = 1;
  std::vector<Flight> beside_;
  Flight draft_;  // for a flight without a request slot
};

}  // namespace driftlock::client
