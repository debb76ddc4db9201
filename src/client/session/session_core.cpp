#include "src/client/session/session_core.hpp"

#include <algorithm>

#include "src/base/mark.hpp"
#include "src/client/session/request_records.hpp"

namespace driftlock::client {

SessionCore::SessionCore(const SessionOptions& options, const SecretKey& seed, BlockCache* memory)
    : options_(options),
      nonces_(seed),
      outcomes_(memory != nullptr ? *memory : memory_),
      lease_(options.drift_bound),
      held_(outcomes_),
      early_(held_, outbox_, lease_),
      moves_(held_, flights_, outbox_, outcomes_),
      audit_(held_, flights_, outbox_, moves_),
      introductions_(options.description, outbox_) {
  DRIFTLOCK_ASSERT(options.slots != 1);
  DRIFTLOCK_ASSERT(options.drift_bound >= 0.0 && options.drift_bound < 0.5);
}

void SessionCore::open(const LocalTime& now) {
  DRIFTLOCK_ASSERT(phase_ == Phase::kIdle);
  start_opening(now);
}

void SessionCore::resume(const SavedSession& saved, const LocalTime& now) {
  DRIFTLOCK_ASSERT(phase_ == Phase::kIdle && !saved.sequences.empty());
  phase_ = Phase::kOpen;
  unproven_ = true;
  channel_ = {saved.session_id, saved.key, saved.encrypted};
  epoch_ = saved.epoch;
  lease_.begin(saved.lease_end_ns);
  lease_.set_term(saved.term_ns);
  flights_.resume(saved.sequences);
  renewals_.hurry(0, now);
}

SavedSession SessionCore::save() const {
  return {channel_.session_id(), channel_.key(),       epoch_, lease_.term_ns(),
          lease_.end_ns(),       flights_.sequences(), {},     channel_.is_encrypted()};
}

void SessionCore::close(const LocalTime& now) {
  observe(now);
  opening_.active = false;
  if (phase_ != Phase::kOpen) {
    fail_everything(now);
    if (phase_ != Phase::kClosing) {
      phase_ = Phase::kIdle;
      outcomes_.tell({.kind = EventKind::kClosed});
    }
    return;
  }
  phase_ = Phase::kClosing;
  lease_.view()->lose();
  early_.forget_all();
  for (const PendingOperation& pending : outbox_.pending()) {
    if (pending.asker != Asker::kProgram) continue;
    outcomes_.add(pending.id, pending.operation.op, Verdict::kSessionLost, 0);
  }
  outbox_.clear();
  DRIFTLOCK_MARK("close-behind-a-dropped-renewal",
                 renewals_.is_under_way() && flights_.in_slot(0) == nullptr);
  renewals_.forget_queued();
  flights_.for_each([&](Flight& flight) {  // a grant may wait for a cancel that was dropped
    if (flight.answer) finish(flight, Verdict::kSessionLost, {}, now);
  });
  outbox_.close(kClosePatienceNs, now);
}

OperationId SessionCore::submit(const Operation& operation, const LocalTime& now, Sending sending) {
  if (now.local_ns != observed_local_ns_) observe(now);
  if (early_.has_any()) {
    if (std::optional<Completion> taken = take_advance(operation, now)) {
      const OperationId id = taken->id;
      outcomes_.add(*std::move(taken));
      return id;
    }
    early_.make_way_for(operation, now);
  }
  if (operation.op == wire::Op::kRelease) {
    const HeldLock* held = held_.begin_release(operation.token);
    if (held != nullptr && options_.take_advances && held->depth == 1 &&
        held->record.mode == wire::Mode::kExclusive &&
        !early_.is_asked_for(held->record, flights_)) {
      early_.expect_again(held->record, held_.newest(operation.token));
    }
  }
  if (operation.op == wire::Op::kAcquire && !operation.full_name.empty()) {
    introductions_.name_lock(operation, phase_ == Phase::kOpen, now);
  }
  static const std::optional<wire::Request> kNoRecord;
  const Submission submission{.id = outbox_.new_id(), .submitted_ns = now.local_ns};
  const bool is_next = sending == Sending::kAtOnce && phase_ == Phase::kOpen && outbox_.empty();
  if (!is_next || !assign(submission, operation, kNoRecord, now))
    outbox_.add(submission, operation);
  if (phase_ == Phase::kOpen) renewals_.ask_for_slots_if_full(now);
  return submission.id;
}

std::optional<Completion> SessionCore::take_advance(const Operation& operation,
                                                    const LocalTime& now) {
  if (operation.op != wire::Op::kAcquire || early_.empty()) return std::nullopt;
  observe(now);
  const std::optional<EarlyLocks::EarlyLock> early = early_.take(operation, now);
  if (!early || phase_ != Phase::kOpen ||
      lease_.view()->state(now.local_ns) == HolderState::kLost) {
    return std::nullopt;
  }
  Completion completion;
  completion.id = outbox_.new_id();
  completion.op = wire::Op::kAcquire;
  completion.reply = answer_to(wire::as<wire::Request>(early->record), wire::Status::kOk);
  completion.reply.token = early->grant.token;
  completion.reply.ticket = early->grant.ticket;
  constexpr Nanoseconds kUntoldMaxNs = 50 * kMillisecond;  // a query does not show the hold before
  const bool ends = early->until_ns != kNever;
  completion.reply.lease_end_ns = ends ? early->end_ns : lease_.end_ns();
  completion.reply.term_ns = lease_.term_ns();
  completion.lock = held_.grant(early->record, early->grant, lease_.view(), now);
  completion.lock->hold_until(early->until_ns);
  held_.note_early_use(early->grant.token,
                       now.local_ns + (ends ? (early->until_ns - now.local_ns) / 4 : kUntoldMaxNs),
                       now.local_ns - early->arrived_ns);
  ++counters_.advances_used;
  return completion;
}

// Whatever this program was told before a pause may be over: it is looked at before anything else.
void SessionCore::observe(const LocalTime& now) {
  observed_local_ns_ = now.local_ns;
  if (promised_wake_ns_ != kNever && now.local_ns - promised_wake_ns_ > options_.pause_ns) {
    ++counters_.pauses;
    outcomes_.tell({.kind = EventKind::kPaused, .pause_ns = now.local_ns - promised_wake_ns_});
  }
  promised_wake_ns_ = kNever;
  if (phase_ == Phase::kOpen && !unproven_) {
    const HolderState state = lease_.view()->state(now.local_ns);
    if (state == HolderState::kLost) {
      lose(now);
    } else {
      announce(state);
    }
  }
  give_up(now);
  if (phase_ != Phase::kOpen) return;
  renewals_.turn(now);
  early_.plan_keeps(now);
}

void SessionCore::announce(HolderState state) {
  if (state == announced_) return;
  announced_ = state;
  outcomes_.tell({.kind = state == HolderState::kSafe ? EventKind::kSafe : EventKind::kJeopardy,
                  .safe_until_ns = lease_.view()->safe_until_ns()});
}

std::size_t SessionCore::next_datagram(const LocalTime& now, std::span<std::uint8_t> out) {
  DRIFTLOCK_ASSERT(out.size() >= wire::kDatagramBytesMax);
  observe(now);
  std::size_t bytes = 0;
  if (opening_.active && now.local_ns >= opening_.next_send_ns) bytes = write_open(now, out);
  if (bytes == 0 && (phase_ == Phase::kOpen || phase_ == Phase::kClosing)) {
    outbox_.offer_room(
        [this](Need need) { return flights_.has_room(need, renewals_.is_under_way()); },
        [&](const PendingOperation& each) {
          return assign(each, each.operation, each.ready, now);
        });
    bytes = write_due(now, out);
  }
  if (bytes != 0) {
    ++counters_.sent;
  } else {
    promised_wake_ns_ = wake_at();
  }
  return bytes;
}

Nanoseconds SessionCore::wake_at() const {
  Nanoseconds at = opening_.active ? opening_.next_send_ns : kNever;
  at = std::min(at, flights_.wake_at(phase_ != Phase::kOpening));  // else they go with the open
  at = std::min(at, outbox_.due_ns());
  if (phase_ != Phase::kOpen) return at;
  at = std::min(at, early_.wake_at());
  at = std::min(at, renewals_.wake_at());
  if (unproven_) return at;
  at = std::min(at, lease_.view()->safe_until_ns());
  return announced_ == HolderState::kSafe ? std::min(at, lease_.view()->jeopardy_from_ns()) : at;
}

bool SessionCore::idle() const {
  return outbox_.empty() && !flights_.any([](const Flight& flight) {
    return flight.asker == Asker::kProgram || flight.asker == Asker::kNobody;
  });
}

void SessionCore::abandon(OperationId id, const LocalTime& now) {
  if (withdraw(id)) return;
  Flight* flight = flights_.find(id);
  if (flight == nullptr) return;
  if (flight->record.slot == wire::kNoSlot) {
    flights_.end(*flight);
    return;
  }
  flight->asker = Asker::kNobody;
  start_cancel(*flight, now);
}

Nanoseconds SessionCore::silent_since() const {
  Nanoseconds since = opening_.active && phase_ == Phase::kOpen ? heard_local_ns_ : kNever;
  flights_.for_each([&](const Flight& flight) {
    if (!flight.is_unanswered()) return;
    since = std::min(since, std::max(flight.first_sent_ns, heard_local_ns_));
  });
  return since;
}

}  // namespace driftlock::client
