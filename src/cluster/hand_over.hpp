// HandOver of a node's holders to the next owner of their slots, so that nobody has to wait for
// earlier leases to end. Pure state machines, driven by the cluster thread, or by the simulator.
//
// HolderSender asks first whether the other node is ready. Then the giving node's lcore stops
// serving the slots (DutyState::kMoving) and names every holder in them; they are sent a window at
// a time, again from the first that is missing. HolderReceiver has them taken into the engine,
// where nobody can use them yet, and says so. Only then the map is swapped, with
// SlotEntry::handed_over.
//
// Invariant: a slot counts as handed over only if its new owner's current incarnation has taken in
// all its holders (StoreView::know_holders). Otherwise they are reclaimed by ticket, and nothing
// fresh is granted in that slot before their leases are over.
#pragma once

#include <map>
#include <optional>
#include <tuple>
#include <vector>

#include "src/cluster/member/member.hpp"
#include "src/cluster/move_pace.hpp"
#include "src/cluster/records/table_message.hpp"

namespace driftlock::cluster {

class HolderSender {
 public:
  explicit HolderSender(Duration term = Duration(5 * kSecond)) : pace_(term) {}

  void begin(const MoveOrder& order, const Member& member, const ClockReading& now);
  // True until the last receiver serves its slots. Another hand-over would leave too many slots
  // unserved.
  [[nodiscard]] bool is_settling(const Member& member, const ClockReading& now) const;
  // Returns, once, the number of a hand-over whose slots must freeze now: the receiver is ready or
  // silent.
  [[nodiscard]] std::optional<std::uint64_t> take_ready(const ClockReading& now);
  // `of_one_session`: the most holds that any session has among them.
  void give(std::vector<HandedClaim> holders, const ClockReading& now,
            std::uint64_t of_one_session = 0);
  [[nodiscard]] const MovePace& pace() const { return pace_; }
  [[nodiscard]] bool next(TableMessage& message, const ClockReading& now);
  void received(const TableMessage& message, const ClockReading& now);
  // Returns the outcome, once; kByReclaim if the receiver did not take everything in time.
  [[nodiscard]] std::optional<std::pair<std::uint64_t, HandOver>> take_end(const ClockReading& now);
  [[nodiscard]] Nanoseconds wake_at() const {
    return phase_ == Phase::kIdle || phase_ == Phase::kCollecting ? kNever : again_ns_;
  }

 private:
  TableMessage head_;
  std::vector<HandedClaim> holders_;
  enum class Phase : std::uint8_t { kIdle, kAsking, kCollecting, kSending, kSettling };
  [[nodiscard]] bool is_late(const ClockReading& now) const;

  MovePace pace_;
  Phase phase_ = Phase::kIdle;
  bool refused_ = false;
  std::uint64_t confirmed_ = 0;  // the number of acknowledged datagrams
  std::uint64_t sent_ = 0;
  std::uint64_t seen_version_ = 0;  // the map version that the receiver has seen
  Nanoseconds progress_ns_ = 0;     // TAI
  Nanoseconds again_ns_ = kNever;
};

class HolderReceiver {
 public:
  // Takes a message from any node. Before answer(), the engine must do the steps below in order.
  void received(const TableMessage& message, const Member& member, const ClockReading& now);
  // The answer to a giver that must wait for another's hand-over; nothing for any other message.
  [[nodiscard]] std::optional<TableMessage> put_off(const TableMessage& message,
                                                    const Member& member,
                                                    const ClockReading& now) const;
  // Call every turn. Drops the holders imported by a failed hand-over.
  void look(const Member& member, const ClockReading& now);
  [[nodiscard]] bool has_work() const { return forget_ || !take_.empty() || answer_due_; }
  // Whether the engine must drop imported holders whose slots it does not serve yet.
  [[nodiscard]] bool must_forget() const { return forget_; }
  [[nodiscard]] const std::vector<HandedClaim>& to_take() const { return take_; }
  [[nodiscard]] std::uint16_t to_shard() const { return head_.to_shard; }  // the receiving lcore
  // `lacking`: the slots in which a holder of to_take() did not fit the engine. Notifies the member
  // when the transfer is complete. Returns nothing if no answer is due.
  [[nodiscard]] std::optional<TableMessage> answer(const SlotSet& lacking, Member& member);

 private:
  [[nodiscard]] bool is_under_way(const Member& member) const;
  [[nodiscard]] bool is_busy_for(const TableMessage& message, const Member& member,
                                 const ClockReading& now) const;
  [[nodiscard]] bool is_current(const TableMessage& message) const {
    return known_ && message.from == head_.from && message.incarnation == head_.incarnation &&
           message.hand_over == head_.hand_over;
  }

  // Per sender: the map version, incarnation and number of its last hand-over.
  std::map<NodeId, std::tuple<std::uint64_t, std::uint32_t, std::uint64_t>> last_begun_;
  bool known_ = false;
  TableMessage head_;
  std::uint64_t wanted_ = 0;  // the next datagram
  bool refused_ = false;
  bool answer_due_ = false;
  bool forget_ = false;
  bool holds_ = false;  // something was imported
  bool told_ = false;   // the member knows that everything is here
  std::vector<HandedClaim> take_;
  SlotSet lacking_;
  Nanoseconds heard_ns_ = 0;          // TAI
  std::uint64_t looked_version_ = 0;  // the map version at the last check
};

}  // namespace driftlock::cluster
