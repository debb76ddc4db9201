#include "src/client/session/locking.hpp"

#include <algorithm>
#include <utility>

#include "src/client/session/request_records.hpp"

namespace driftlock::client {
namespace {

// `record`: a HoldNotice, and the records after it.
std::string cause_in(const std::uint8_t* record, std::size_t records) {
  std::string text;
  for (std::size_t i = 1; i < records; ++i) {
    const auto more = wire::load<wire::More>(record + i * wire::kRecordBytes);
    text.append(more.body.begin(), more.body.end());
  }
  return text.substr(0, wire::load<wire::HoldNotice>(record).cause_length);
}

}  // namespace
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

void Locking::begin_session(bool reclaims, const LocalTime& now) {
  audit_.begin_session();
  early_.begin_session();
  return_lost_adoptions(now);
  if (reclaims) start_reclaims(now);
  if (!reclaims || reclaiming_ == 0) lease_.renew_view();
}

// A lease may end while the session opens. A restarted node cannot tell, and the reclaim would take
// the permits of a semaphore's later holder.
void Locking::return_lost_adoptions(const LocalTime& now) {
  if (moves_.adopting() == 0) return;
  const auto is_lost = [&](const wire::AcquireRequest&, std::uint64_t token) {
    const HeldLock* held = held_.find(token);
    return held != nullptr && held->adopting &&
           held->view->standing(now.local_ns) == Standing::kLost;
  };
  for (MovingLock& lock : take_out(is_lost, now)) moves_.give_back(std::move(lock));
}

void Locking::start_reclaims(const LocalTime& now) {
  reclaiming_ = 0;
  for (auto it = held_.begin(); it != held_.end();) {
    HeldLock& held = it->second;
    // A hold whose release was under way when the node went down is not reclaimed.
    held.depth -= std::min(held.depth, held.releasing);
    held.releasing = 0;
    if (held.early == EarlyUse::kTelling) held.early = EarlyUse::kUntold;
    // Nor is an early grant that has ended.
    if (held.depth == 0 || held.view->state(now.local_ns) == HolderState::kLost) {
      held.view->lose();
      it = held_.erase(it);
      continue;
    }
    outbox_.add_own_last(wire::Op::kReclaim, now).ready =
        reclaim_record(held_.moving(it->first, held));
    ++reclaiming_;
    ++it;
  }
}

void Locking::end_session(const LocalTime& now) {
  lease_.view()->lose();
  moves_.return_adoptions(now);
  held_.lose_all();
  early_.forget_all();
  reclaiming_ = 0;
  lease_.forget_held_back();
  fail_everything(now);
  lease_.renew_view();
}

void Locking::pass_releases_on() {
  const auto pass_on = [this](const LockName& name, std::uint64_t token) {
    wire::AcquireRequest named;
    named.namespace_id = name.namespace_id;
    named.key_length = name.length;
    named.key = name.bytes;
    moves_.abandon_hold(named, token, false);
  };
  flights_.for_each([&](const Flight& flight) {
    if (flight.record.op == wire::Op::kRelease && flight.asker != Asker::kNobody)
      pass_on(name_in(flight.record), wire::token_of(flight.record));
  });
  for (const PendingOperation& each : outbox_.pending()) {
    if (each.operation.op == wire::Op::kRelease) pass_on(each.operation.name, each.operation.token);
  }
}

void Locking::fail_everything(const LocalTime& now) {
  moves_.return_adoptions(now);
  flights_.for_each([&](Flight& flight) { finish(flight, Verdict::kSessionLost, {}, now); });
  session_.renewals.forget_queued();
  for (const PendingOperation& each : outbox_.pending()) {
    if (each.asker != Asker::kProgram) continue;
    outcomes_.add(each.id, each.operation.op, Verdict::kSessionLost,
                  now.local_ns - each.submitted_ns);
  }
  outbox_.clear();
}

std::optional<Completion> Locking::take_early_grant(const Operation& operation,
                                                    const LocalTime& now) {
  const std::optional<EarlyLocks::EarlyLock> early = early_.take(operation, now);
  if (!early || !session_.is_open() || lease_.view()->state(now.local_ns) == HolderState::kLost) {
    return std::nullopt;
  }
  Completion completion;
  completion.id = outbox_.new_id();
  completion.op = wire::Op::kAcquire;
  completion.reply = answer_to(wire::as<wire::Request>(early->record), wire::Status::kOk);
  completion.reply.token = early->grant.token;
  completion.reply.ticket = early->grant.ticket;
  completion.reply.map_version = early->map_version;
  constexpr Nanoseconds kUntoldMaxNs = 50 * kMillisecond;  // a query does not show the hold before
  const bool ends = early->until_ns != kNever;
  completion.reply.lease_end_ns = ends ? early->end_ns : lease_.end_ns();
  completion.reply.term_ns = lease_.term_ns();
  completion.lock =
      held_.grant(early->record, early->grant, lease_.view(), now, early->map_version);
  completion.lock->hold_until(early->until_ns);
  held_.note_early_use(early->grant.token,
                       now.local_ns + (ends ? (early->until_ns - now.local_ns) / 4 : kUntoldMaxNs),
                       now.local_ns - early->arrived_ns);
  ++session_.counters.advances_used;
  return completion;
}

void Locking::begin_release(std::uint64_t token) {
  const HeldLock* held = held_.begin_release(token);
  if (held != nullptr && session_.options.take_advances && held->depth == 1 &&
      held->record.mode == wire::Mode::kExclusive && !early_.is_asked_for(held->record, flights_)) {
    early_.expect_again(held->record, held_.newest(token));
  }
}

void Locking::release_unwanted(const LockName& name, std::uint64_t token, Nanoseconds delay_ns,
                               const LocalTime& now) {
  held_.begin_release(token);
  outbox_.release(name, token, delay_ns, now);
}

void Locking::finish(Flight& flight, Verdict verdict, const wire::Reply& reply,
                     const LocalTime& now) {
  const OperationId id = flights_.end(flight);
  const Flight& done = flight;
  const wire::Op op = done.record.op;
  const bool answered = verdict == Verdict::kAnswered;
  if (op == wire::Op::kRenew && answered)
    session_.renewals.answered(reply.status == wire::Status::kOk, done.first_sent_ns);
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
      ++session_.counters.advances;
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

void Locking::note_grants(const Flight& flight, const wire::Reply& reply, Completion* told,
                          const LocalTime& now) {
  const wire::Request& record = flight.record;
  // If the program was already told that no answer came, the library must release the grant.
  const bool unwanted = flight.asker == Asker::kNobody;
  std::shared_ptr<LockView> lock;
  if (flight.is_for_item()) [[unlikely]] {
    const wire::AcquireRequest item = record_of_item(flight, reply);
    lock = held_.grant(item, {reply.token, reply.ticket}, lease_.view(), now, reply.map_version);
    lock->set_name(name_in(item).text());
    if (unwanted) release_unwanted(name_in(item), reply.token, 0, now);
  } else if (record.op == wire::Op::kAcquire) {
    lock = held_.grant(wire::as<wire::AcquireRequest>(record), {reply.token, reply.ticket},
                       lease_.view(), now, reply.map_version);
    if (unwanted) release_unwanted(name_in(record), reply.token, 0, now);
  } else if (record.op == wire::Op::kConvert) {
    lock = held_.convert(wire::token_of(record), record.mode, {reply.token, reply.ticket});
    early_.confirm(reply.token, now);
    // The hold was lost meanwhile. A resumed session does not know its holds, and releases none.
    if (lock == nullptr && session_.options.reopen)
      outbox_.release(name_in(record), reply.token, 0, now);
  } else if (record.op == wire::Op::kAcquireGroup) {
    for (std::size_t i = 0; i < flight.grants.size(); ++i) {
      const LockName& name = flight.group[i].name;
      wire::AcquireRequest member;
      member.mode = flight.group[i].mode;
      member.namespace_id = name.namespace_id;
      member.key_length = name.length;
      member.key = name.bytes;
      auto view = held_.grant(member, flight.grants[i], lease_.view(), now, reply.map_version);
      if (told != nullptr) told->group.push_back({flight.grants[i].token, std::move(view)});
      if (unwanted) release_unwanted(name, flight.grants[i].token, 0, now);
    }
  }
  if (told != nullptr) told->lock = std::move(lock);
}

void Locking::note_release(const Flight& flight, wire::Status status, const LocalTime& now) {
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
    return release_unwanted(name_in(flight.record), token, kElsewhereNs, now);
  }
  if (status == wire::Status::kOk && --held->depth > 0) return;
  if (flights_.may_take_again(name_in(flight.record))) held_.expect_again(token);
  held_.end(token);
}

void Locking::settle_reclaim(Flight& flight, const wire::Reply& reply, const LocalTime& now) {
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

void Locking::settle_confirmation(Flight& flight, const wire::Reply& reply, const LocalTime& now) {
  const std::uint64_t token = wire::token_of(flight.record);
  HeldLock* held = held_.find(token);
  if (held != nullptr && reply.status == wire::Status::kOk) {
    lease_.learn(reply);
    extend_lease(now);
    early_.confirm(token, now);
  } else if (held != nullptr && is_elsewhere(reply.status)) {
    // The early grant moves like any other lock, or its slot is served here again shortly.
    if (held->early == EarlyUse::kTelling) held->early = EarlyUse::kUntold;
    held->confirm_at_ns = now.local_ns + kElsewhereNs;
  } else if (held != nullptr && held->releasing == 0 && held->early != EarlyUse::kNone) {
    held_.revoke(token);  // otherwise a reclaim has overtaken this request, and decides
  }
  finish(flight, Verdict::kAnswered, reply, now);
}

void Locking::take_renewal(const wire::RenewReply& reply, const LocalTime& now) {
  outbox_.note_evictions(reply.evictions);
  if (!std::exchange(cannot_resume_, reply.cannot_resume != 0) && cannot_resume_)
    outcomes_.tell({.kind = EventKind::kCannotResume});
  const std::uint64_t token = reply.lost_token;
  const bool has_same_map = lease_.knows(reply.map_version) && lease_.is_current(reply.map_version);
  audit_.compare(reply, has_same_map && reclaiming_ == 0 && token == 0, now);
  if (!session_.renewals.hear_loss(token)) return;
  early_.forget(token);
  held_.hear_revoked(held_.newest(token));
}

void Locking::receive_notice(const wire::Reply& reply, const std::uint8_t* record,
                             std::size_t records, const LocalTime& now) {
  if (reply.op == wire::Op::kNone && reply.status == wire::Status::kRevoked) {
    early_.forget(reply.token);
    return held_.hear_revoked(reply.token);
  }
  if (reply.op == wire::Op::kAskRenewal && session_.is_open()) {
    ++session_.counters.renewals_asked;
    return session_.renewals.hurry(session_.options.retry_min_ns, now);
  }
  if (reply.op == wire::Op::kStepDown) {
    const HeldLock* held = held_.find(reply.token);
    if (held == nullptr) return;
    // A holder that has ignored a request to step down must still hear of an operator's order.
    const bool is_new_order =
        wire::as<wire::HoldNotice>(reply).is_taken_back != 0 && !held->view->is_taken_back();
    if (is_new_order) held->view->take_back();
    if (held->view->ask_to_step_down(cause_in(record, records)) || is_new_order)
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
    const bool wanted = session_.options.take_advances && session_.is_open() && reclaiming_ == 0 &&
                        !early_.is_asked_for(named, flights_);
    if (early_.receive(reply, named, wanted, now)) ++session_.counters.advances;
  } else {
    early_.receive_recall(reply, named, now);
  }
  early_.note_token(reply.token);
}

}  // namespace driftlock::client
