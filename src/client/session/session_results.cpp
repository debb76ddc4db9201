// SessionCore: what a final answer means for the holds, and what the program is told.
#include "src/client/session/request_records.hpp"
#include "src/client/session/session_core.hpp"

namespace driftlock::client {
namespace {

void complete(Completion& completion, const Flight& done, const wire::Reply& reply,
              const HeldLocks& held) {
  const wire::Op op = done.record.op;
  completion.reply = reply;
  if (wire::may_wait(op)) completion.reply.token = held.newest(reply.token);
  if (op == wire::Op::kPlace) {
    completion.reply.op = completion.op;
    completion.reply.status = done.ends_as;
  }
  if (done.deadlocked && completion.reply.status == wire::Status::kTimeout)
    wire::as<wire::WaitReply>(completion.reply).is_deadlocked = 1;
  if (!done.page.empty()) completion.page = done.page;
  completion.passed_release = done.passed_release;
  completion.repeated = done.times_sent > 1;
  completion.unheard = op == wire::Op::kRelease && done.times_sent == 0;
}

}  // namespace

void SessionCore::finish(Flight& flight, Verdict verdict, const wire::Reply& reply,
                         const LocalTime& now) {
  const OperationId id = flights_.end(flight);
  const Flight& done = flight;
  const wire::Op op = done.record.op;
  const bool answered = verdict == Verdict::kAnswered;
  if (op == wire::Op::kRenew && answered)
    renewals_.answered(reply.status == wire::Status::kOk, done.first_sent_ns);
  if (answered && done.place != 0 && reply.status != wire::Status::kOk) {
    if (reply.status == wire::Status::kCancelled && done.asker == Asker::kProgram) {
      return outbox_.end_wait({.id = id, .submitted_ns = done.submitted_ns, .place = done.place},
                              reply.status, kCancelPatienceNs, now.local_ns);
    }
    outbox_.leave(done.place);
  }
  if (answered && op == wire::Op::kHeld && done.asker == Asker::kLibrary)
    audit_.take_page(wire::as<wire::HeldReply>(reply), done.page, now);
  Completion* const told = done.asker == Asker::kProgram
                               ? &outcomes_.add(id, op, verdict, now.local_ns - done.submitted_ns)
                               : nullptr;
  if (answered && op == wire::Op::kRelease) {
    if (!early_.empty() &&
        early_.receive_on_release(done.record, wire::as<wire::ReleaseReply>(reply),
                                  lease_.is_current(reply.map_version), now)) {
      ++counters_.advances;
    }
    note_release(done, reply.status, now);
  } else if (answered && op == wire::Op::kRecall && is_elsewhere(reply.status)) {
    early_.give_back_elsewhere(done.record, reply.status, moves_, now);
  } else if (answered && reply.status == wire::Status::kOk) {
    note_grants(done, reply, told, now);
  } else if (answered && op == wire::Op::kConvert) {
    if (reply.status == wire::Status::kNotHeld) held_.revoke(wire::token_of(done.record));
    // After a redirect, the downgrade may still have been granted with its answer lost.
    if (!is_elsewhere(reply.status)) held_.note_lowered(done.record, false);
  }
  if (op != wire::Op::kRelease) held_.revoke_heard_before();
  if (told != nullptr) complete(*told, done, reply, held_);
}

void SessionCore::note_grants(const Flight& flight, const wire::Reply& reply, Completion* told,
                              const LocalTime& now) {
  const wire::Request& record = flight.record;
  // If the program was already told that no answer came, the library must release the grant.
  const bool unwanted = flight.asker == Asker::kNobody;
  const auto give_back = [&](const LockName& name, std::uint64_t token) {
    held_.begin_release(token);  // so that it is not reclaimed if the node restarts first
    outbox_.release(name, token, 0, now);
  };
  std::shared_ptr<LockView> lock;
  if (record.op == wire::Op::kAcquire) {
    lock = held_.grant(wire::as<wire::AcquireRequest>(record), {reply.token, reply.ticket},
                       lease_.view(), now);
    if (unwanted) give_back(name_in(record), reply.token);
  } else if (record.op == wire::Op::kConvert) {
    lock = held_.convert(wire::token_of(record), record.mode, {reply.token, reply.ticket});
    early_.confirm(reply.token, now);
    // The hold was lost meanwhile. A resumed session does not know its holds, and releases none.
    if (lock == nullptr && options_.reopen) outbox_.release(name_in(record), reply.token, 0, now);
  } else if (record.op == wire::Op::kAcquireGroup) {
    for (std::size_t i = 0; i < flight.grants.size(); ++i) {
      const LockName& name = flight.group[i].name;
      wire::AcquireRequest member;
      member.mode = flight.group[i].mode;
      member.namespace_id = name.namespace_id;
      member.key_length = name.length;
      member.key = name.bytes;
      auto view = held_.grant(member, flight.grants[i], lease_.view(), now);
      if (told != nullptr) told->group.push_back({flight.grants[i].token, std::move(view)});
      if (unwanted) give_back(name, flight.grants[i].token);
    }
  }
  if (told != nullptr) told->lock = std::move(lock);
}

void SessionCore::note_release(const Flight& flight, wire::Status status, const LocalTime& now) {
  if (flight.is_counted) return;
  const std::uint64_t token = wire::token_of(flight.record);
  HeldLock* held = held_.find(token);
  if (held == nullptr) {
    if (flight.asker != Asker::kLibrary || !is_elsewhere(status)) return;
    wire::AcquireRequest named;
    named.name_lock_of(flight.record);
    return moves_.abandon_hold(named, token, true);
  }
  if (held->releasing > 0) --held->releasing;
  if (is_elsewhere(status)) {
    // The client holds the lock until some owner confirms the release. A program's release is sent
    // again by ClusterCore.
    if (flight.asker == Asker::kProgram) return;
    ++held->releasing;
    return outbox_.release(name_in(flight.record), token, kElsewhereNs, now);
  }
  if (status == wire::Status::kOk && --held->depth > 0) return;
  if (flights_.may_take_again(name_in(flight.record))) held_.expect_again(token);
  held_.end(token);
}

}  // namespace driftlock::client
