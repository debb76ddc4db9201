#include "src/cluster/hand_over.hpp"

#include <algorithm>
#include <utility>

namespace driftlock::cluster {
namespace {

constexpr std::uint64_t kWindow = 32;  // datagrams on their way
constexpr Nanoseconds kAgainNs = 4 * kMillisecond;
// For the swap of the map, which an election at the coordinator may hold up.
constexpr Nanoseconds kSwapNs = 3 * kSecond;
// Longer than the other needs to see a map and finish with another node; the slots stand still for
// as long.
constexpr Nanoseconds kPatienceNs = 150 * kMillisecond;
// While it is only asked whether it is ready, nothing stands still: it may have to finish with
// every lcore of the others first.
constexpr Nanoseconds kAskingNs = 600 * kMillisecond;
// A slow coordinator adds its round trips: to one swap, which may be refused, and to the swaps of
// other givers that go first.
constexpr Nanoseconds kRoundTripsPerSwap = 3;
constexpr Nanoseconds kRoundTripsAsking = 4 * kRoundTripsPerSwap;

TableMessage answer_to(const TableMessage& head, const Member& member) {
  TableMessage message;
  message.op = TableOp::kTaken;
  message.from = head.to;
  message.to = head.from;
  message.incarnation = head.incarnation;
  message.hand_over = head.hand_over;
  message.map_version = member.map().version;
  return message;
}

}  // namespace

void HolderSender::begin(const MoveOrder& order, const Member& member, const ClockReading& now) {
  head_ = TableMessage{};
  head_.from = member.self().id;
  head_.to = order.to.node;
  head_.to_shard = order.to.shard;
  head_.incarnation = member.self().incarnation;
  head_.hand_over = order.id;
  head_.map_version = member.map().version;
  for (const std::uint16_t slot : order.slots) head_.slots.set(slot);
  phase_ = Phase::kAsking;
  refused_ = false;
  confirmed_ = sent_ = seen_version_ = 0;
  again_ns_ = now.tai.middle();
  progress_ns_ = again_ns_ + kRoundTripsAsking * member.requests().round_trip();
}

bool HolderSender::is_late(const ClockReading& now) const {
  const Nanoseconds patience_ns = phase_ == Phase::kAsking ? kAskingNs : kPatienceNs;
  return refused_ || now.tai.middle() - progress_ns_ >= patience_ns;
}

bool HolderSender::is_settling(const Member& member, const ClockReading& now) const {
  return phase_ == Phase::kSettling && seen_version_ < member.map().version && !is_late(now);
}

std::optional<std::uint64_t> HolderSender::take_ready(const ClockReading& now) {
  if (phase_ != Phase::kAsking || (confirmed_ == 0 && !is_late(now))) return std::nullopt;
  phase_ = Phase::kCollecting;
  return head_.hand_over;
}

void HolderSender::give(std::vector<HandedClaim> holders, const ClockReading& now,
                        std::uint64_t of_one_session) {
  pace_.begin({head_.slots.count(), holders.size(), of_one_session}, {now.tai.middle()});
  holders_ = std::move(holders);
  // One after the first in any case: it says that this is all.
  head_.datagrams = 1 + std::max<std::size_t>(
                            1, (holders_.size() + kHoldersPerDatagram - 1) / kHoldersPerDatagram);
  refused_ = refused_ || confirmed_ == 0;  // it never answered
  phase_ = Phase::kSending;
  progress_ns_ = again_ns_ = now.tai.middle();
}

bool HolderSender::next(TableMessage& message, const ClockReading& now) {
  if (phase_ == Phase::kIdle || phase_ == Phase::kCollecting || refused_) return false;
  if (phase_ == Phase::kSettling && is_late(now) && !pace_.waits({now.tai.middle()}))
    phase_ = Phase::kIdle;
  if (now.tai.middle() >= again_ns_) {
    sent_ = phase_ == Phase::kSettling ? confirmed_ - 1 : confirmed_;  // any one is answered
    again_ns_ = now.tai.middle() + kAgainNs;
  }
  const std::uint64_t end =
      phase_ == Phase::kAsking ? 1 : std::min(confirmed_ + kWindow, head_.datagrams);
  if (sent_ >= end) return false;
  message = head_;
  message.sequence = sent_++;
  if (message.sequence == 0) return true;
  message.op = TableOp::kHolders;
  const std::size_t first = (message.sequence - 1) * kHoldersPerDatagram;
  const std::size_t last = std::min(first + kHoldersPerDatagram, holders_.size());
  message.holders.assign(holders_.begin() + static_cast<std::ptrdiff_t>(first),
                         holders_.begin() + static_cast<std::ptrdiff_t>(last));
  return true;
}

void HolderSender::received(const TableMessage& message, const ClockReading& now) {
  const bool ours = phase_ != Phase::kIdle && !is_from_giver(message.op) &&
                    message.from == head_.to && message.hand_over == head_.hand_over &&
                    message.incarnation == head_.incarnation;
  if (!ours) return;
  refused_ = refused_ || message.op == TableOp::kRefused;
  if (phase_ >= Phase::kSending) pace_.hear(message.reclaims, {now.tai.middle()});
  seen_version_ = std::max(seen_version_, message.map_version);
  // A receiver that has taken nothing is busy with another giver, and worth waiting for.
  if (phase_ == Phase::kAsking) progress_ns_ = std::max(progress_ns_, now.tai.middle());
  if (message.op != TableOp::kTaken || message.sequence <= confirmed_) return;
  confirmed_ = std::min(message.sequence, std::max<std::uint64_t>(head_.datagrams, 1));
  sent_ = std::max(sent_, confirmed_);
  progress_ns_ = now.tai.middle();
  again_ns_ = progress_ns_ + kAgainNs;
}

std::optional<std::pair<std::uint64_t, HandOver>> HolderSender::take_end(const ClockReading& now) {
  if (phase_ != Phase::kSending) return std::nullopt;
  const bool whole = !refused_ && confirmed_ == head_.datagrams;
  if (!whole && !is_late(now)) return std::nullopt;
  phase_ = whole ? Phase::kSettling : Phase::kIdle;
  if (!whole) holders_.clear();
  return std::pair(head_.hand_over, whole ? HandOver::kWithLocks : HandOver::kByReclaim);
}

// One at a time: the holders of a hand-over whose map is still on its way must not be forgotten.
// That swap takes as long as the giver's way to the coordinator, which this node does not know.
bool HolderReceiver::is_busy_for(const TableMessage& message, const Member& member,
                                 const ClockReading& now) const {
  if (!known_ || message.from == head_.from || !is_under_way(member)) return false;
  const Nanoseconds patience_ns = kPatienceNs + kRoundTripsPerSwap * member.requests().round_trip();
  const Nanoseconds silence_ns = std::abs(now.tai.middle() - heard_ns_);
  return silence_ns < patience_ns || (told_ && silence_ns < kSwapNs);
}

std::optional<TableMessage> HolderReceiver::put_off(const TableMessage& message,
                                                    const Member& member,
                                                    const ClockReading& now) const {
  if (message.op != TableOp::kBegin || !is_busy_for(message, member, now)) return std::nullopt;
  return answer_to(message, member);
}

// Its slots are still those of who gives them.
bool HolderReceiver::is_under_way(const Member& member) const {
  for (std::size_t slot = 0; slot < kSlotCount; ++slot) {
    if (head_.slots[slot] && member.map().slots[slot].owner.node == head_.from) return true;
  }
  return false;
}

void HolderReceiver::look(const Member& member, const ClockReading& now) {
  const bool late = now.tai.middle() - heard_ns_ >= kSwapNs;
  if (!holds_ || answer_due_ || (member.map().version == looked_version_ && !late)) return;
  looked_version_ = member.map().version;
  if (is_under_way(member) && !late) return;
  refused_ = refused_ || late;
  told_ = told_ && !late;
  forget_ = true;  // what is served by now is no longer among it
}

void HolderReceiver::received(const TableMessage& message, const Member& member,
                              const ClockReading& now) {
  if (!is_from_giver(message.op)) return;
  if (!is_current(message)) {
    if (message.op != TableOp::kBegin) return;
    // A newer map may tell of the hand-over before.
    if (message.map_version > member.map().version || is_busy_for(message, member, now)) return;
    // One that comes late, or again, must not take the place of the one under way.
    const std::tuple order(message.map_version, message.incarnation, message.hand_over);
    const auto [last, is_first] = last_begun_.try_emplace(message.from, order);
    if (!is_first && order <= last->second) return;
    last->second = order;
    head_ = message;
    known_ = true;
    refused_ = told_ = false;
    wanted_ = 0;
    take_.clear();
    lacking_.reset();
    forget_ = holds_;
  }
  heard_ns_ = now.tai.middle();
  answer_due_ = true;
  if (refused_ || message.sequence != wanted_) return;
  ++wanted_;
  head_.datagrams = message.datagrams;  // known once the slots stand still
  take_.insert(take_.end(), message.holders.begin(), message.holders.end());
}

std::optional<TableMessage> HolderReceiver::answer(const SlotSet& lacking, Member& member) {
  holds_ = (holds_ && !forget_) || !take_.empty();
  lacking_ |= lacking;
  const bool whole = !refused_ && wanted_ == head_.datagrams;
  if (!told_) member.view().know_holders(whole ? head_.slots & ~lacking_ : SlotSet{});
  told_ = whole;
  take_.clear();
  forget_ = false;
  if (!std::exchange(answer_due_, false)) return std::nullopt;
  TableMessage message = answer_to(head_, member);
  if (refused_) message.op = TableOp::kRefused;
  message.sequence = wanted_;
  return message;
}

}  // namespace driftlock::cluster
