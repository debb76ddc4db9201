#include "src/client/session/sender.hpp"

#include <algorithm>

#include "src/base/mark.hpp"
#include "src/client/session/request_records.hpp"

namespace driftlock::client {
namespace {

// After a reclaim the node keeps the lock for one term, even if its answer is lost. The former
// lease may be longer, because of that node's term or clock error, so it is capped.
void prepare_reclaim(const HeldLock* moving, const SessionContext& session, wire::Request& record,
                     const LocalTime& now) {
  if (moving == nullptr || !moving->adopting) return;
  if (moving->view->may_resume() && moving->view->standing(now.local_ns) != Standing::kHeld)
    record.flags |= wire::kResumes;
  const Nanoseconds until_ns = session.lease.one_term_after(now);
  if (moving->view->safe_until_ns() > until_ns) moving->view->detach(until_ns);
}

Nanoseconds wait_left(const Flight& flight, const LocalTime& now) {
  return std::max<Nanoseconds>(flight.wait_ns - (now.local_ns - flight.submitted_ns), 1);
}

// The time in the outbox counts as waited.
void shorten_wait(Flight& acquire, const LocalTime& now) {
  if (acquire.wait_ns == 0 || acquire.wait_ns == kNever) return;
  acquire.wait_ns = wait_left(acquire, now);
  wire::as<wire::AcquireRequest>(acquire.record).wait_ns =
      static_cast<std::uint64_t>(acquire.wait_ns);
}

void allow_parking(const Submission& asked, const Operation& operation, Flight& flight) {
  flight.parkable = operation;
  flight.record.flags |= wire::kMayPark;
  if (asked.place == 0) return;
  flight.place = asked.place;
  flight.record.flags |= wire::kFromPlace;
  wire::as<wire::ParkedAcquireRequest>(flight.record).place = asked.place;
}

void set_group_wait(const Operation& operation, bool is_poll, Flight& flight,
                    const LocalTime& now) {
  if (is_poll) flight.parkable = operation;
  flight.is_poll = is_poll;
  flight.wait_ns = is_poll ? 0 : wait_left(flight, now);
  wire::as<wire::AcquireGroupRequest>(flight.record).wait_ns =
      static_cast<std::uint64_t>(flight.wait_ns);
}

// Completes an operation that needs no request slot. False if there is no room.
bool place_beside(const Operation& operation, Flight& flight, Flights& flights) {
  if (operation.op == wire::Op::kDescribe) {
    fill_text(operation.text, flight);
  } else if (is_text_request(operation.op)) {
    fill_text_request(operation, flight);
  }
  if (operation.wait_ns > 0) flight.parkable = operation;
  flight.more.resize(wire::more_count(flight.record));
  return flights.place_beside(flight);
}

}  // namespace

// Whether the operation must wait although a request slot is free.
bool Sender::must_wait(const Submission& asked, const Flight& flight,
                       const Operation& operation) const {
  const wire::Op op = operation.op;
  if (op == wire::Op::kRenew) return false;
  // Reclaims go before all other requests.
  if (op != wire::Op::kReclaim && locking_.is_reclaiming()) return true;
  if (op == wire::Op::kReclaim) {
    const LockName name = name_in(flight.record);
    DRIFTLOCK_MARK("acquire-crosses-reclaim", flights_.may_take_again(name));
    DRIFTLOCK_MARK("release-crosses-reclaim", flights_.may_change(name));
    if (flights_.may_take_again(name) || flights_.may_change(name)) return true;
  }
  // Parked waits for one lock go one at a time, so that a lost datagram cannot change their order.
  if (asked.place == 0 && flights_.must_park(operation) && flights_.is_queueing(operation.name))
    return true;
  if (!outbox_.empty() && outbox_.has_earlier_change(asked, operation)) return true;
  if (locking_.moves().adopting() > 0) {
    const bool names_hold = op == wire::Op::kRelease || op == wire::Op::kConvert;
    const HeldLock* named = names_hold ? held_.find(held_.newest(operation.token)) : nullptr;
    if (held_.takes_up_first(operation) || (named != nullptr && named->adopting)) return true;
  }
  // A map that is not here yet may cause another reclaim at this node. That one would name the
  // token that the conversion has replaced, and the lock would be lost.
  if (op == wire::Op::kConvert) {
    const HeldLock* named = held_.find(held_.newest(operation.token));
    if (named != nullptr && !lease_.knows(std::max(named->granted_under, named->reclaimed_under)))
      return true;
  }
  const bool passes = operation.own_hold && operation.passes_release;
  return (held_.any_early() && held_.confirms_first(operation)) ||
         flights_.must_end_before(operation, passes);
}

bool Sender::may_assign(const PendingOperation& acquire) const {
  return flights_.free_slot(acquire.operation, session_.renewals.is_under_way()) !=
             Flights::kNoSlot &&
         !must_wait(acquire, Flight{}, acquire.operation);
}

bool Sender::assign(const Submission& asked, const Operation& operation,
                    const std::optional<wire::Request>& ready, const LocalTime& now) {
  if (now.local_ns < asked.not_before_ns) return false;
  const bool plain = operation.op == wire::Op::kAcquire || operation.op == wire::Op::kRelease;
  const std::size_t slot = flights_.free_slot(operation, session_.renewals.is_under_way());
  if (plain && slot == Flights::kNoSlot) return false;
  Flight& flight = flights_.draft(slot);
  flight.id = asked.id;
  flight.asker = asked.asker;
  flight.cancels = asked.cancels;
  flight.deadlocked = asked.is_deadlocked;
  flight.ends_as = asked.ends_as;
  flight.submitted_ns = asked.submitted_ns;
  flight.next_send_ns = now.local_ns;
  flight.wait_ns = operation.wait_ns;
  flight.hold_ns = operation.hold_ns;
  flight.waited_ns = operation.waited_ns;
  if (operation.op == wire::Op::kClose) {
    flight.give_up_ns = saturating_add(asked.submitted_ns, kClosePatienceNs);
  } else if (asked.asker == Asker::kProgram) {
    flight.give_up_ns = give_up_at(operation, asked.submitted_ns);
  }
  if (ready) {
    flight.record = *ready;
  } else if (!fill_record(operation, asked.cancels, held_, flights_, flight.record)) {
    return true;
  }
  const auto answer_here = [&](wire::Status status) {
    locking_.finish(flight, Verdict::kAnswered, answer_to(flight.record, status), now);
    return true;
  };
  if (operation.op == wire::Op::kAcquireGroup && !fill_group(operation.group, flight))
    return answer_here(wire::Status::kBadRequest);
  if (operation.op == wire::Op::kAcquire && operation.is_ranked()) [[unlikely]] {
    if (!session_.offers(wire::kRanksWaits)) return answer_here(wire::Status::kBadVersion);
    if (operation.is_for_item()) fill_items(operation.text, flight);
  }
  if (operation.op == wire::Op::kRelease && held_.release_here(operation))
    return answer_here(wire::Status::kOk);
  if (!wire::uses_slot(operation.op)) return place_beside(operation, flight, flights_);
  if (operation.own_hold) flight.record.flags |= wire::kOwnHold;
  if (slot == Flights::kNoSlot || must_wait(asked, flight, operation)) return false;
  if (asked.asker == Asker::kMove) {
    prepare_reclaim(held_.find(wire::token_of(flight.record)), session_, flight.record, now);
  }
  flight.passed_release = operation.passes_release && flights_.must_end_before(operation);
  if (operation.op == wire::Op::kAcquire) shorten_wait(flight, now);
  if (asked.place != 0 || flights_.must_park(operation)) allow_parking(asked, operation, flight);
  if (operation.op == wire::Op::kAcquireGroup && operation.wait_ns > 0)
    set_group_wait(operation, flights_.must_poll(operation), flight, now);
  flights_.place(slot);
  return true;
}

// Fields that depend on the time are set at the first sending only: a repeat is the same record.
void Sender::mark_sent(Flight& flight, const LocalTime& now) {
  if (flight.times_sent > 0) {
    ++session_.counters.repeated;
  } else {
    flight.first_sent_ns = now.local_ns;
    if (is_salted(flight.record.op)) flight.salt = session_.draw_salt(now);
    const bool acquires =
        flight.record.op == wire::Op::kAcquire || flight.record.op == wire::Op::kAcquireGroup;
    if (acquires && flight.place == 0) {
      const Nanoseconds hold =
          flight.hold_ns > 0 ? flight.hold_ns : held_.predicted_hold(flight.record);
      // A group acquire has this field at the same offset.
      auto& acquire = wire::as<wire::AcquireRequest>(flight.record);
      if (hold > 0) acquire.predicted_release_ns = now.tai_ns + hold;
      if (flight.waited_ns > 0) {
        acquire.flags |= wire::kWaitedBefore;
        wire::as<wire::RepeatedWaitRequest>(acquire).waiting_since_ns =
            lease_.node_clock().date_of(flight.submitted_ns - flight.waited_ns);
      }
    } else if (flight.record.op == wire::Op::kRenew) {
      auto& renewal = wire::as<wire::RenewRequest>(flight.record);
      renewal.heard_loss = session_.renewals.heard_loss();
      if (session_.has_changed_term)
        renewal.term_ns = static_cast<std::uint64_t>(session_.options.term_ns);
      renewal.slots = session_.renewals.slots_wanted();
      renewal.repairs = locking_.audit().take_repairs();
    } else if (flight.record.op == wire::Op::kKeepFor) {
      flight.record.sequence = flights_.next_keep_number();
    } else if (flight.record.op == wire::Op::kConvert) {
      held_.note_lowered(flight.record, true);
    } else if (flight.record.op == wire::Op::kRelease) {
      wire::as<wire::ReleaseRequest>(flight.record).client_time_ns = now.tai_ns;
      if (locking_.early().expects_early_grant(flight.record))
        flight.record.flags |= wire::kGrantAgain | wire::kKnowsLanes;
      held_.note_release_sent(flight.record, now);
    }
  }
  flight.last_sent_ns = now.local_ns;
  if (flight.state == FlightState::kQueued || flight.state == FlightState::kCancelling) {
    repeat_while_queued(flight, now);
  } else {
    flights_.send_at(flight, now.local_ns + session_.retry_ns(flight.tries));
  }
  ++flight.times_sent;
  ++flight.tries;
}

// The grant will be pushed. Asked again now and then, in case the push was lost, and at the
// deadline.
void Sender::repeat_while_queued(Flight& flight, const LocalTime& now) {
  const Nanoseconds deadline =
      saturating_add(flight.first_sent_ns, saturating_add(flight.wait_ns, session_.retry_ns(0)));
  const Nanoseconds again = now.local_ns + session_.jittered(session_.options.queued_repeat_ns);
  flights_.send_at(flight, now.local_ns < deadline ? std::min(again, deadline) : again);
}

std::size_t Sender::write_due(const LocalTime& now, std::span<std::uint8_t> out) {
  outbox_.offer_room(
      [this](Need need) { return flights_.has_room(need, session_.renewals.is_under_way()); },
      [&](const PendingOperation& each) { return assign(each, each.operation, each.ready, now); });
  std::array<OperationId, wire::kOpsMax> ids{};
  std::size_t count = 0;
  bool has_upkeep = false;
  flights_.send_due(now.local_ns, [&](Flight& flight) {
    if (count > 0 && count + 1 + flight.more.size() > wire::kOpsSentMax) return false;
    mark_sent(flight, now);
    const std::size_t at = count++;
    ids[at] = flight.id;
    store_salted(wire::record(out.data(), at), flight);
    for (const wire::More& more : flight.more) {
      wire::store(wire::record(out.data(), count++), more);
    }
    // An overloaded node ranks an encrypted datagram by its first operation.
    if (!has_upkeep && wire::is_upkeep(flight.record.op)) {
      has_upkeep = true;
      std::rotate(ids.begin(), ids.begin() + at, ids.begin() + count);
      std::rotate(wire::record(out.data(), 0), wire::record(out.data(), at),
                  wire::record(out.data(), count));
    }
    return true;
  });
  if (count == 0) return 0;
  const std::size_t bytes = wire::datagram_bytes(count);
  const std::uint64_t nonce = session_.nonces.next();
  write_header(out, session_.channel.session_id(), nonce, count, session_.epoch, now);
  session_.channel.protect(out.first(bytes), session_.nonces);
  session_.sent.make_room_for(2 * flights_.slot_count());  // a datagram and a repeat for each
  session_.sent.add(nonce, now).records = ids;
  return bytes;
}

}  // namespace driftlock::client
