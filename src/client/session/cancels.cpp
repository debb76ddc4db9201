#include "src/client/session/cancels.hpp"

#include <algorithm>

#include "src/base/mark.hpp"
#include "src/client/session/request_records.hpp"

namespace driftlock::client {

void Cancels::cancel(OperationId id, const LocalTime& now) {
  // A release that the program gave up was answered already, and must still be sent.
  const auto waiting = outbox_.find(id);
  if (waiting != outbox_.pending().end() && waiting->asker == Asker::kProgram) {
    if (waiting->has_place_in_queue())
      return outbox_.end_wait(*waiting, wire::Status::kCancelled, kCancelPatienceNs, now.local_ns);
    const Operation& operation = waiting->operation;
    if (operation.op == wire::Op::kPlace) return;  // it is ending already
    wire::Reply& reply =
        outcomes_.add(id, operation.op, Verdict::kAnswered, now.local_ns - waiting->submitted_ns)
            .reply;
    reply.mode = operation.mode;
    reply.status = wire::Status::kCancelled;
    outbox_.erase(waiting);
    return;
  }
  Flight* flight = id == 0 ? nullptr : flights_.find(id);
  if (flight == nullptr) return;
  if (flight->record.op == wire::Op::kQuery && flight->wait_ns > 0) return give_up(*flight, now);
  start_cancel(*flight, now);
  // If the node converts before it sees the cancel, the conversion holds. So do not time it out.
  if (flight->record.op == wire::Op::kAcquire || flight->record.op == wire::Op::kAcquireGroup)
    flights_.give_up_by(*flight, now.local_ns + kCancelPatienceNs);
}

void Cancels::abandon(OperationId id, const LocalTime& now) {
  if (outbox_.erase(id)) return;
  Flight* flight = flights_.find(id);
  if (flight == nullptr) return;
  if (flight->record.slot == wire::kNoSlot) {
    flights_.end(*flight);
    return;
  }
  flight->asker = Asker::kNobody;
  start_cancel(*flight, now);
}

void Cancels::start_cancel(Flight& flight, const LocalTime& now) {
  if (!wire::may_wait(flight.record.op)) return;
  const bool first = flight.state == FlightState::kAsked || flight.state == FlightState::kQueued;
  flight.state = after(flight.state, FlightNews::kCancel);
  if (first) outbox_.cancel(flight.id, 0, now);
}

void Cancels::settle(Flight& flight, const wire::Reply& reply, const LocalTime& now) {
  Flight* given_up = flights_.find(flight.cancels);
  locking_.finish(flight, Verdict::kAnswered, reply, now);
  if (given_up == nullptr) return;
  if (reply.status == wire::Status::kMoving) return outbox_.cancel(given_up->id, kElsewhereNs, now);
  const bool done = reply.status == wire::Status::kOk;
  const FlightState before = given_up->state;
  given_up->state = after(before, done ? FlightNews::kCancelled : FlightNews::kCancelFailed);
  // The group's final answer names the locks that have moved.
  given_up->is_divided =
      given_up->is_divided || (done && wire::as<wire::CancelReply>(reply).is_divided != 0);
  if (given_up->is_divided && done && before == FlightState::kCrossed)
    given_up->state = FlightState::kCancelled;
  if (given_up->state != FlightState::kOver) {  // ask for its final answer
    flights_.send_at(*given_up, now.local_ns);
    return;
  }
  const bool cancelled = done && before == FlightState::kCrossed;
  const wire::Reply last = cancelled ? answer_to(given_up->record, wire::Status::kCancelled)
                                     : given_up->answer.value_or(reply);
  locking_.finish(*given_up, Verdict::kAnswered, unless_moved(*given_up, last, locking_.held()),
                  now);
}

// Answers an acquire locally if its wait ended without a request slot, while the node is
// responding.
bool Cancels::answer_here(const PendingOperation& pending, const LocalTime& now) {
  const Operation& operation = pending.operation;
  const bool acquires =
      operation.op == wire::Op::kAcquire || operation.op == wire::Op::kAcquireGroup;
  if ((!acquires && pending.place == 0) || pending.asker != Asker::kProgram ||
      !session_.is_open() ||
      now.local_ns < saturating_add(pending.submitted_ns, operation.wait_ns)) {
    return false;
  }
  if (operation.wait_ns == 0) return false;  // it gets a request slot shortly
  // A very short wait ends before its first datagram. It must still get a lock that is free.
  if (pending.place == 0 && sender_.may_assign(pending)) return false;
  if (silent_from() <= now.local_ns) return false;
  wire::Reply& reply =
      outcomes_
          .add(pending.id, operation.op, Verdict::kAnswered, now.local_ns - pending.submitted_ns)
          .reply;
  reply.status = wire::Status::kTimeout;
  return true;
}

SessionFate Cancels::time_out_due(const LocalTime& now) {
  bool close_timed_out = false;  // all request slots have unanswered requests
  outbox_.visit_due(now.local_ns, [&](PendingOperation& pending) {
    const wire::Op op = pending.operation.op;
    if (op == wire::Op::kClose) close_timed_out = true;
    if (pending.asker != Asker::kProgram) return false;
    if (answer_here(pending, now)) return true;
    if (now.local_ns < pending.give_up_ns()) {
      has_late_waits_ = true;
      return false;
    }
    outcomes_.add(pending.id, op, Verdict::kUnreachable, now.local_ns - pending.submitted_ns);
    DRIFTLOCK_MARK("release-given-up-unsent", op == wire::Op::kRelease);
    // Its program has given the lock up: the node must hear of it all the same.
    if (op == wire::Op::kRelease) pending.asker = Asker::kLibrary;
    return op != wire::Op::kRelease;
  });
  DRIFTLOCK_MARK("close-without-a-free-slot", close_timed_out);
  if (close_timed_out) return SessionFate::kEnds;
  if (has_late_waits_ && session_.is_open() && silent_from() > now.local_ns) {
    has_late_waits_ = false;
    outbox_.erase_if([&](const PendingOperation& pending) { return answer_here(pending, now); });
  }
  flights_.for_each_overdue(now.local_ns, [&](Flight& flight) {
    close_timed_out = close_timed_out || flight.record.op == wire::Op::kClose;
    if (!close_timed_out) give_up(flight, now);
  });
  return close_timed_out ? SessionFate::kEnds : SessionFate::kGoesOn;
}

// Reports the timeout to the program.
void Cancels::give_up(Flight& flight, const LocalTime& now) {
  if (flight.record.slot == wire::kNoSlot) {
    return locking_.finish(flight, Verdict::kUnreachable, {}, now);
  }
  outcomes_.add(flight.id, flight.record.op, Verdict::kUnreachable,
                now.local_ns - flight.submitted_ns);
  flight.asker = Asker::kNobody;
  start_cancel(flight, now);
}

Nanoseconds Cancels::silent_from() const {
  Nanoseconds since = opening_.is_active() && session_.is_open() ? session_.heard_local_ns : kNever;
  flights_.for_each([&](const Flight& flight) {
    if (!flight.is_unanswered()) return;
    since = std::min(since, std::max(flight.first_sent_ns, session_.heard_local_ns));
  });
  return since == kNever ? kNever : saturating_add(since, session_.silence_ns());
}

}  // namespace driftlock::client
