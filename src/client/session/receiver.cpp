#include "src/client/session/receiver.hpp"

#include <algorithm>
#include <utility>

#include "src/base/mark.hpp"
#include "src/client/session/request_records.hpp"

namespace driftlock::client {
namespace {

using enum SessionFate;

wire::Grant grant_in(const std::uint8_t* record, std::size_t member) {
  const auto more =
      wire::load<wire::More>(record + (1 + member / wire::kGrantsPerRecord) * wire::kRecordBytes);
  return wire::load<wire::Grant>(more.body.data() +
                                 (member % wire::kGrantsPerRecord) * sizeof(wire::Grant));
}

void read_grants(const std::uint8_t* record, Flight& flight, EarlyLocks& early) {
  flight.grants.clear();
  for (std::size_t i = 0; i < flight.group.size(); ++i) {
    flight.grants.push_back(grant_in(record, i));
    early.note_token(flight.grants.back().token);
  }
}

// The group was granted, but the program will not get it. Locks that have moved since are released
// at their new owners.
void abandon_moved_members(const std::uint8_t* record, Flight& flight, LockMoves& moves) {
  if (wire::load<wire::Op>(record + wire::kRecordBytes) != wire::Op::kMore) return;  // a push
  for (std::size_t i = 0; i < flight.group.size(); ++i) {
    const std::uint64_t token = grant_in(record, i).token;
    if (token == 0) continue;
    const LockName& name = flight.group[i].name;
    wire::AcquireRequest named;
    named.namespace_id = name.namespace_id;
    named.key_length = name.length;
    std::copy_n(name.bytes.begin(), name.length, named.key.begin());
    moves.abandon_hold(named, token, false);
    flight.is_divided = true;
  }
}

void read_page(const std::uint8_t* record, std::size_t records, Flight& flight) {
  for (std::size_t i = 0; i < flight.more.size() && i + 1 < records; ++i) {
    const auto more = wire::load<wire::More>(record + (i + 1) * wire::kRecordBytes);
    flight.page.insert(flight.page.end(), more.body.begin(), more.body.end());
  }
}

wire::Reply as_cancelled(const Flight& flight) {
  wire::Reply reply = answer_to(flight.record, wire::Status::kCancelled);
  wire::as<wire::RedirectReply>(reply).is_divided = flight.is_divided ? 1 : 0;
  return reply;
}

FlightNews news_of(const Flight& flight, const wire::Reply& reply) {
  const wire::Op op = flight.record.op;
  if (op == wire::Op::kAcquireGroup && reply.status == wire::Status::kWrongOwner &&
      wire::as<wire::RedirectReply>(reply).is_divided != 0) {
    return FlightNews::kDivided;
  }
  // A grant that crossed its cancel is given back. A conversion cannot be undone.
  const bool granted = reply.status == wire::Status::kOk && wire::may_wait(op);
  return granted && op != wire::Op::kConvert ? FlightNews::kGranted : FlightNews::kAnswered;
}

// Returns a poll to the outbox if its wait goes on.
bool poll_again(Flight& flight, wire::Status status, Outbox& outbox, Flights& flights,
                const LocalTime& now) {
  constexpr Nanoseconds kPollNs = 100 * kMillisecond;
  using enum wire::Status;
  const bool is_wanted =
      flight.state == FlightState::kAsked || flight.state == FlightState::kQueued;
  const bool is_taken = status == kBusy || status == kNotReady || status == kTimeout;
  if (!is_wanted || !is_taken || flight.asker != Asker::kProgram) return false;
  outbox.add({.id = flights.end(flight),
              .submitted_ns = flight.submitted_ns,
              .not_before_ns = now.local_ns + kPollNs},
             flight.parkable);
  return true;
}

}  // namespace

SessionFate Receiver::receive(const std::uint8_t* record, std::size_t records, OperationId expected,
                              bool is_outdated, const LocalTime& now) {
  auto reply = wire::load<wire::Reply>(record);
  if (reply.op == wire::Op::kMore) return kGoesOn;  // handled with the previous record
  if (reply.op == wire::Op::kAcquireItem) reply.op = wire::Op::kAcquire;
  if (is_outdated && reply.op != wire::Op::kQuery) {
    const bool is_early_grant = reply.op == wire::Op::kAdvance && reply.slot == wire::kNoSlot;
    reply.lease_end_ns = is_early_grant ? 0 : std::min(reply.lease_end_ns, lease_.end_ns());
  }
  if (reply.slot == wire::kNoSlot) {
    // The place in the datagram says which question this answers.
    Flight* flight = expected != 0 ? flights_.find(expected) : nullptr;
    if (flight == nullptr || flight->record.slot != wire::kNoSlot ||
        flight->record.op != reply.op) {
      locking_.receive_notice(reply, record, records, now);
      return kGoesOn;
    }
    read_page(record, records, *flight);
    return settle(*flight, reply, now);
  }
  flights_.prefetch_slot(reply.slot + 1U);
  if (records > 1) held_.expect_grant(wire::view<wire::Reply>(record + wire::kRecordBytes).token);
  Flight* flight = flight_of(reply);
  if (flight == nullptr) return kGoesOn;
  // Until the node has answered one of this process's datagrams, the request that it knows under
  // this number may be that of a copy.
  if (expected == 0 && flight->state == FlightState::kAsked && is_salted(flight->record.op)) {
    flights_.send_at(*flight, now.local_ns);
    return kGoesOn;
  }
  if (expected == 0 && reply.status == wire::Status::kFalseRepeat) return kGoesOn;
  if (reply.status != wire::Status::kParked) locking_.early().note_token(reply.token);
  if (reply.op == wire::Op::kAcquireGroup && reply.status == wire::Status::kOk) {
    if (records < 1 + wire::more_records(flight->group.size())) return kGoesOn;
    read_grants(record, *flight, locking_.early());
  } else if (reply.op == wire::Op::kAcquireGroup &&
             records > wire::more_records(flight->group.size())) {
    abandon_moved_members(record, *flight, locking_.moves());
  }
  // Under an unknown map, the slot may have moved away and back. The node then has the hold, but
  // outside this session until it is reclaimed.
  const bool changes_hold = reply.op == wire::Op::kRelease || reply.op == wire::Op::kConvert;
  if (changes_hold && reply.status == wire::Status::kNotHeld && !lease_.knows(reply.map_version) &&
      held_.contains(wire::token_of(flight->record))) {
    DRIFTLOCK_MARK("released-where-the-slot-came-back", reply.op == wire::Op::kRelease);
    reply.status = wire::Status::kMoving;
  }
  DRIFTLOCK_MARK("answered-in-an-added-slot", reply.slot >= flights_.wait_slots());
  const SessionFate fate = settle(*flight, unless_moved(*flight, reply, held_), now);
  if (reply.op == wire::Op::kRenew && reply.status == wire::Status::kOk)
    flights_.widen(std::min<std::size_t>(wire::as<wire::RenewReply>(reply).slots,
                                         session_.renewals.slots_wanted()));
  return fate;
}

Flight* Receiver::flight_of(const wire::Reply& reply) {
  Flight* flight = flights_.in_slot(reply.slot);
  if (flight == nullptr || flight->record.sequence != reply.sequence) return nullptr;
  // A request that arrives after its cancel is answered as an acquire, whatever its operation was.
  const bool cancelled = reply.status == wire::Status::kCancelled &&
                         flight->state != FlightState::kAsked &&
                         flight->state != FlightState::kQueued;
  return flight->record.op == reply.op || cancelled ? flight : nullptr;
}

SessionFate Receiver::settle(Flight& flight, const wire::Reply& reply, const LocalTime& now) {
  if (flight.record.op == wire::Op::kCancel) {
    cancels_.settle(flight, reply, now);
    return kGoesOn;
  }
  switch (reply.status) {
    case wire::Status::kQueued:
      lease_.note_map(reply.map_version);  // a waiter needs the map too, in case this node fails
      flight.state = after(flight.state, FlightNews::kQueued);
      if (wire::as<wire::WaitReply>(reply).is_deadlocked != 0 &&
          !std::exchange(flight.deadlocked, true)) {
        session_.outcomes.tell({.kind = EventKind::kDeadlock});
      }
      sender_.repeat_while_queued(flight, now);
      return kGoesOn;
    case wire::Status::kNoSession:
    case wire::Status::kSessionEnded:
      return kEnds;
    case wire::Status::kStaleSequence:
    case wire::Status::kMisordered:
    case wire::Status::kFalseRepeat:
      return kIsShared;  // the node's record of this session differs from the client's
    default:
      lease_.note_map(reply.map_version);
      if (flight.record.op == wire::Op::kClose) return kEnds;
      apply(flight, reply, now);
      return kGoesOn;
  }
}

// Takes any answer but "queued" and those that end the session.
void Receiver::apply(Flight& flight, const wire::Reply& reply, const LocalTime& now) {
  const wire::Op op = flight.record.op;
  const FlightState before = flight.state;
  const FlightNews news = news_of(flight, reply);
  if (reply.status == wire::Status::kParked) return park(flight, reply, now);
  if (flight.is_poll && session_.is_open() &&
      poll_again(flight, reply.status, outbox_, flights_, now))
    return;
  if (op == wire::Op::kAdvance) return locking_.settle_confirmation(flight, reply, now);
  if (op == wire::Op::kReclaim) return locking_.settle_reclaim(flight, reply, now);
  const bool extends = wire::may_wait(op) || op == wire::Op::kRenew;
  if (reply.status == wire::Status::kOk && extends) {
    lease_.learn(reply);
    locking_.extend_lease(now);
    if (op == wire::Op::kRenew) locking_.take_renewal(wire::as<wire::RenewReply>(reply), now);
  }
  flight.state = after(before, news);
  if (flight.state == FlightState::kDivided && before != flight.state)
    outbox_.cancel(flight.id, 0, now);
  if (flight.state != FlightState::kOver) {
    // The cancel's answer decides whether the grant stands. A late grant must not replace the
    // answer that the group was divided.
    if (!flight.answer || news != FlightNews::kGranted) flight.answer = reply;
    flights_.send_at(flight, kNever);
    return;
  }
  if (before == FlightState::kCancelled && news != FlightNews::kAnswered) {
    return locking_.finish(flight, Verdict::kAnswered, as_cancelled(flight), now);
  }
  if (reply.status == wire::Status::kCancelled && flight.is_divided)
    return locking_.finish(flight, Verdict::kAnswered, as_cancelled(flight), now);
  // The lock was granted, and moved to another owner before the grant arrived.
  const auto& moved = wire::as<wire::MovedGrantReply>(reply);
  if (op == wire::Op::kAcquire && reply.status == wire::Status::kWrongOwner && moved.owner == 0 &&
      moved.moved_token != 0) {
    locking_.moves().abandon_hold(flight.is_for_item()
                                      ? record_of_item(flight, reply)
                                      : wire::as<wire::AcquireRequest>(flight.record),
                                  moved.moved_token, false);
  }
  locking_.finish(flight, Verdict::kAnswered, reply, now);
}

void Receiver::park(Flight& flight, const wire::Reply& reply, const LocalTime& now) {
  const bool acquires = flight.record.op == wire::Op::kAcquire;
  const bool may_park = acquires ? (flight.record.flags & wire::kMayPark) != 0
                                 : flight.record.op == wire::Op::kQuery && flight.wait_ns > 0;
  const auto& parked = wire::as<wire::ParkedReply>(reply);
  if (!may_park || parked.place == 0) return;
  if (acquires) flight.place = parked.place;
  if (flight.state != FlightState::kAsked || flight.asker != Asker::kProgram ||
      !session_.is_open()) {
    return locking_.finish(flight, Verdict::kAnswered, as_cancelled(flight), now);
  }
  DRIFTLOCK_MARK("parked-again", (flight.record.flags & wire::kFromPlace) != 0);
  const bool is_deadlocked = acquires && parked.is_deadlocked != 0;
  if (is_deadlocked && !flight.deadlocked) session_.outcomes.tell({.kind = EventKind::kDeadlock});
  outbox_.park({.id = flights_.end(flight),
                .submitted_ns = flight.submitted_ns,
                .is_deadlocked = is_deadlocked,
                .place = parked.place},
               flight.parkable, parked.evictions);
}

}  // namespace driftlock::client
