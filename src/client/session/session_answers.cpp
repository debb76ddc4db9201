// SessionCore: what the node says, in answer to something or without being asked.
#include <algorithm>
#include <utility>

#include "src/base/mark.hpp"
#include "src/client/session/request_records.hpp"
#include "src/client/session/session_core.hpp"

namespace driftlock::client {
namespace {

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
  if (reply.status == wire::Status::kQueued) return FlightNews::kQueued;
  if (op == wire::Op::kAcquireGroup && reply.status == wire::Status::kWrongOwner &&
      wire::as<wire::RedirectReply>(reply).is_divided != 0) {
    return FlightNews::kDivided;
  }
  // A conversion that crossed its cancel stands; a grant is given back.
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

void SessionCore::receive(std::span<const std::uint8_t> datagram, const LocalTime& now) {
  observe(now);
  if (datagram.size() < sizeof(wire::Header)) {
    ++counters_.rejected;
    return;
  }
  const auto header = wire::load<wire::Header>(datagram.data());
  if (header.magic == wire::kMagic && header.kind == wire::Kind::kError &&
      datagram.size() == wire::kErrorBytes) {
    return receive_hint(header, now);
  }
  const bool well_formed =
      header.magic == wire::kMagic && header.version == wire::kVersion &&
      (header.kind == wire::Kind::kReply || header.kind == wire::Kind::kPush) &&
      header.op_count >= 1 && header.op_count <= wire::kOpsMax &&
      header.length == datagram.size() && datagram.size() == wire::datagram_bytes(header.op_count);
  if (!well_formed) {
    ++counters_.rejected;
    return;
  }
  if (wire::load<wire::Op>(wire::record(datagram.data(), 0)) == wire::Op::kOpen) {
    receive_open(datagram, header, now);
  } else {
    receive_signed(datagram, header, now);
  }
}

void SessionCore::receive_signed(std::span<const std::uint8_t> datagram, const wire::Header& header,
                                 const LocalTime& now) {
  const bool expected = (phase_ == Phase::kOpen || phase_ == Phase::kClosing) &&
                        header.session_id == channel_.session_id();
  std::array<std::uint8_t, wire::kDatagramBytesMax> plain;
  const bool genuine = channel_.verify(datagram, plain);
  if (!expected || !genuine) {
    ++counters_.rejected;
    return;
  }
  ++counters_.received;
  hints_ = 0;
  if (saturating_add(heard_local_ns_, kSilenceNs) <= now.local_ns) flights_.ask_again(now.local_ns);
  heard_local_ns_ = now.local_ns;
  if (phase_ == Phase::kOpen) opening_.active = false;  // the session lives after all
  last_header_ = header;
  if (!channel_.is_encrypted()) epoch_ = header.epoch;
  last_header_.epoch = epoch_;
  if (header.kind == wire::Kind::kPush && lease_.is_ahead(header, now))
    return flights_.ask_again(now.local_ns);
  std::array<OperationId, wire::kOpsMax> expected_ids{};
  if (header.kind == wire::Kind::kReply) {
    if (SentDatagram* sent = sent_.find(header.nonce); sent != nullptr && !sent->opens) {
      expected_ids = sent->records;
      sent->nonce = 0;
      learn_clock(header, sent->moment, now);
    }
  }
  for (std::size_t i = 0; i < header.op_count; ++i) {
    receive_record(wire::record(datagram.data(), i), header.op_count - i, expected_ids[i], now);
    if (phase_ != Phase::kOpen && phase_ != Phase::kClosing) return;
  }
}

void SessionCore::learn_clock(const wire::Header& header, const Moment& sent,
                              const LocalTime& now) {
  if (header.error_ns == wire::kUnknownError) return;
  const bool agrees = lease_.learn_clock(header, sent, now);
  if (!agrees) {
    ++counters_.clock_steps;
    outcomes_.tell({.kind = EventKind::kClockStepped});
  }
  if (phase_ == Phase::kOpen) unproven_ = false;
  extend_lease(now, !agrees);
}

void SessionCore::receive_record(const std::uint8_t* record, std::size_t records,
                                 OperationId expected, const LocalTime& now) {
  auto reply = wire::load<wire::Reply>(record);
  if (reply.op == wire::Op::kMore) return;  // handled with the previous record
  if (reply.slot == wire::kNoSlot) {
    // The place in the datagram says which question this answers.
    Flight* flight = expected != 0 ? flights_.find(expected) : nullptr;
    if (flight == nullptr || flight->record.slot != wire::kNoSlot ||
        flight->record.op != reply.op) {
      return receive_notice(reply, record, records, now);
    }
    read_page(record, records, *flight);
    return settle(*flight, reply, now);
  }
  flights_.prefetch_slot(reply.slot + 1U);
  if (records > 1) held_.expect_grant(wire::view<wire::Reply>(record + wire::kRecordBytes).token);
  Flight* flight = flights_.in_slot(reply.slot);
  // Ignore a late duplicate of an answer.
  if (flight == nullptr || flight->record.sequence != reply.sequence) return;
  // A request that arrives after its cancel is answered as an acquire, whatever its operation was.
  const bool cancelled = reply.status == wire::Status::kCancelled &&
                         flight->state != FlightState::kAsked &&
                         flight->state != FlightState::kQueued;
  if (flight->record.op != reply.op && !cancelled) return;
  if (reply.status != wire::Status::kParked) early_.note_token(reply.token);
  if (reply.op == wire::Op::kAcquireGroup && reply.status == wire::Status::kOk) {
    if (records < 1 + wire::more_records(flight->group.size())) return;
    read_grants(record, *flight, early_);
  } else if (reply.op == wire::Op::kAcquireGroup &&
             records > wire::more_records(flight->group.size())) {
    abandon_moved_members(record, *flight, moves_);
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
  settle(*flight, unless_moved(*flight, reply, held_), now);
  if (reply.op == wire::Op::kRenew && reply.status == wire::Status::kOk)
    flights_.widen(
        std::min<std::size_t>(wire::as<wire::RenewReply>(reply).slots, renewals_.slots_wanted()));
}

void SessionCore::receive_notice(const wire::Reply& reply, const std::uint8_t* record,
                                 std::size_t records, const LocalTime& now) {
  if (reply.op == wire::Op::kNone && reply.status == wire::Status::kRevoked) {
    early_.forget(reply.token);
    return held_.hear_revoked(reply.token);
  }
  if (reply.op == wire::Op::kAskRenewal && phase_ == Phase::kOpen) {
    ++counters_.renewals_asked;
    return renewals_.hurry(options_.retry_min_ns, now);
  }
  if (reply.op == wire::Op::kStepDown) {
    const HeldLock* held = held_.find(reply.token);
    if (held != nullptr && held->view->ask_to_step_down())
      outcomes_.tell({.kind = EventKind::kStepDown, .token = reply.token});
    return;
  }
  if (reply.op == wire::Op::kPlace) return outbox_.call(wire::as<wire::PlaceNotice>(reply).place);
  const bool granted = reply.op == wire::Op::kAdvance;
  if ((!granted && reply.op != wire::Op::kRecall) || records < 2) return;
  const auto more = wire::load<wire::More>(record + wire::kRecordBytes);
  wire::AcquireRequest named;
  const auto name = wire::load<wire::GroupName>(more.body.data());
  named.namespace_id = name.namespace_id;
  named.key_length = name.key_length;
  if (named.key_length < 1 || named.key_length > wire::kKeyBytesMax) return;
  std::copy_n(more.body.begin() + wire::kGroupKeyHeadBytes, named.key_length, named.key.begin());
  if (granted) {
    // If this session asks for it already, its request will find it at the node.
    const bool wanted = options_.take_advances && phase_ == Phase::kOpen && reclaiming_ == 0 &&
                        !early_.is_asked_for(named, flights_);
    if (early_.receive(reply, named, wanted, now)) ++counters_.advances;
  } else {
    early_.receive_recall(reply, named, now);
  }
  early_.note_token(reply.token);
}

void SessionCore::settle(Flight& flight, const wire::Reply& reply, const LocalTime& now) {
  const wire::Op op = flight.record.op;
  if (op == wire::Op::kCancel) return settle_cancel(flight, reply, now);
  const FlightState before = flight.state;
  const FlightNews news = news_of(flight, reply);
  switch (reply.status) {
    case wire::Status::kQueued:
      flight.state = after(before, news);
      if (wire::as<wire::WaitReply>(reply).is_deadlocked != 0 &&
          !std::exchange(flight.deadlocked, true)) {
        outcomes_.tell({.kind = EventKind::kDeadlock});
      }
      return repeat_while_queued(flight, now);
    case wire::Status::kNoSession:
    case wire::Status::kSessionEnded:
    case wire::Status::kStaleSequence:
    case wire::Status::kMisordered:
    case wire::Status::kFalseRepeat:
      return lose(now);  // the node's record of this session is not ours
    default:
      break;
  }
  lease_.note_map(reply.map_version);
  if (reply.status == wire::Status::kParked) return park(flight, reply, now);
  if (flight.is_poll && phase_ == Phase::kOpen &&
      poll_again(flight, reply.status, outbox_, flights_, now))
    return;
  if (op == wire::Op::kAdvance) return settle_keep(flight, reply, now);
  if (op == wire::Op::kReclaim) return settle_reclaim(flight, reply, now);
  const bool extends = wire::may_wait(op) || op == wire::Op::kRenew;
  if (reply.status == wire::Status::kOk && extends) {
    lease_.learn(reply);
    extend_lease(now);
    if (op == wire::Op::kRenew) take_renewal(wire::as<wire::RenewReply>(reply), now);
  }
  if (op == wire::Op::kClose) return lose(now);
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
    return finish(flight, Verdict::kAnswered, as_cancelled(flight), now);
  }
  if (reply.status == wire::Status::kCancelled && flight.is_divided)
    return finish(flight, Verdict::kAnswered, as_cancelled(flight), now);
  // The lock was granted, and moved to another owner before the grant arrived.
  const auto& moved = wire::as<wire::MovedGrantReply>(reply);
  if (op == wire::Op::kAcquire && reply.status == wire::Status::kWrongOwner && moved.owner == 0 &&
      moved.moved_token != 0) {
    moves_.abandon_hold(wire::as<wire::AcquireRequest>(flight.record), moved.moved_token, false);
  }
  finish(flight, Verdict::kAnswered, reply, now);
}

void SessionCore::park(Flight& flight, const wire::Reply& reply, const LocalTime& now) {
  const bool acquires = flight.record.op == wire::Op::kAcquire;
  const bool may_park = acquires ? (flight.record.flags & wire::kMayPark) != 0
                                 : flight.record.op == wire::Op::kQuery && flight.wait_ns > 0;
  const auto& parked = wire::as<wire::ParkedReply>(reply);
  if (!may_park || parked.place == 0) return;
  if (acquires) flight.place = parked.place;
  if (flight.state != FlightState::kAsked || flight.asker != Asker::kProgram ||
      phase_ != Phase::kOpen) {
    return finish(flight, Verdict::kAnswered, as_cancelled(flight), now);
  }
  DRIFTLOCK_MARK("parked-again", (flight.record.flags & wire::kFromPlace) != 0);
  const bool is_deadlocked = acquires && parked.is_deadlocked != 0;
  if (is_deadlocked && !flight.deadlocked) outcomes_.tell({.kind = EventKind::kDeadlock});
  outbox_.park({.id = flights_.end(flight),
                .submitted_ns = flight.submitted_ns,
                .is_deadlocked = is_deadlocked,
                .place = parked.place},
               flight.parkable, parked.evictions);
}

void SessionCore::take_renewal(const wire::RenewReply& reply, const LocalTime& now) {
  outbox_.note_evictions(reply.evictions);
  const std::uint64_t token = reply.lost_token;
  const bool has_same_map = lease_.knows(reply.map_version) && lease_.is_current(reply.map_version);
  audit_.compare(reply, has_same_map && reclaiming_ == 0 && token == 0, now);
  if (!renewals_.hear_loss(token)) return;
  early_.forget(token);
  held_.hear_revoked(held_.newest(token));
}

void SessionCore::settle_reclaim(Flight& flight, const wire::Reply& reply, const LocalTime& now) {
  if (flight.asker != Asker::kLibrary) {
    if (moves_.settle(flight, reply, lease_.view(), now)) {
      lease_.learn(reply);
      extend_lease(now);
    }
    return finish(flight, Verdict::kAnswered, reply, now);
  }
  const std::uint64_t token = wire::token_of(flight.record);
  HeldLock* held = held_.find(token);
  if (reply.status == wire::Status::kOk && held != nullptr) {
    held->depth_here = held->depth - 1;
    held->ticket = reply.ticket;
    held->reclaimed_under = reply.map_version;
    early_.confirm(token, now);
  } else if (is_elsewhere(reply.status) && held != nullptr) {
    // The node has come back without the lock's slot, and the map here does not say so yet.
    if (auto lock = moves_.take_out(token, *held, now)) moves_.give_back(*std::move(lock));
    held_.erase(token);
  } else {
    held_.revoke(token);
  }
  if (reply.status == wire::Status::kOk) lease_.learn(reply.lease_end_ns, 0);
  finish(flight, Verdict::kAnswered, reply, now);
  DRIFTLOCK_ASSERT(reclaiming_ > 0);
  if (--reclaiming_ > 0) return;
  extend_lease(now);
  outcomes_.tell({.kind = EventKind::kReclaimed, .safe_until_ns = lease_.view()->safe_until_ns()});
}

void SessionCore::settle_keep(Flight& flight, const wire::Reply& reply, const LocalTime& now) {
  const std::uint64_t token = wire::token_of(flight.record);
  HeldLock* held = held_.find(token);
  if (held != nullptr && reply.status == wire::Status::kOk) {
    lease_.learn(reply);
    extend_lease(now);
    early_.confirm(token, now);
  } else if (held != nullptr && is_elsewhere(reply.status)) {
    // The early grant moves like any other lock, or its slot is served here again shortly.
    if (held->early == EarlyUse::kTelling) held->early = EarlyUse::kUntold;
    held->keep_at_ns = now.local_ns + kElsewhereNs;
  } else if (held != nullptr && held->releasing == 0) {
    held_.revoke(token);
  }
  finish(flight, Verdict::kAnswered, reply, now);
}

}  // namespace driftlock::client
