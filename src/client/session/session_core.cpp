#include "src/client/session/session_core.hpp"

#include <algorithm>

#include "src/base/mark.hpp"
#include "src/client/session/request_records.hpp"

namespace driftlock::client {
namespace {

using enum SessionFate;

constexpr std::uint32_t kHintsForReopen = 2;

}  // namespace

SessionCore::SessionCore(const SessionOptions& options, const SecretKey& seed, BlockCache* memory)
    : session_(options, seed, memory), introductions_(options.description, session_.outbox) {
  DRIFTLOCK_ASSERT(options.slots != 1);
  DRIFTLOCK_ASSERT(options.drift_bound >= 0.0 && options.drift_bound < 0.5);
}

void SessionCore::open(const LocalTime& now) {
  DRIFTLOCK_ASSERT(session_.phase == Phase::kIdle);
  opening_.start(now);
}

void SessionCore::open(const Pass& pass, const LocalTime& now) {
  if (opening_.is_active()) return;  // a session that was lost opens the next one by itself
  open(now);
  opening_.use_pass(pass);
}

std::optional<Pass> SessionCore::pass(const LocalTime& now) const {
  const bool has_pass = session_.is_open() && session_.offers(wire::kGivesPasses);
  if (!has_pass || !node_clock().measured()) return std::nullopt;
  return Pass{.proof = pass_proof_,
              .time_ns = node_clock().at(now.local_ns).middle(),
              .features = session_.features,
              .until_ns = saturating_add(now.local_ns, session_.lease.term_ns()),
              .service = service_};
}

std::optional<Will> SessionCore::will() const {
  if (session_.features == 0 || session_.options.fixed_term || session_.options.life == 0)
    return std::nullopt;
  return Will{derive_witness_key(session_.options.client_key, session_.options.life),
              session_.options.client_id,
              session_.options.life,
              session_.options.lock_delay_ms,
              {}};
}

void SessionCore::resume(const SavedSession& saved, const LocalTime& now) {
  DRIFTLOCK_ASSERT(session_.phase == Phase::kIdle && !saved.sequences.empty());
  session_.phase = Phase::kOpen;
  unproven_ = true;
  session_.channel = {saved.session_id, saved.key, saved.encrypted};
  session_.epoch = saved.epoch;
  session_.lease.begin(saved.lease_end_ns);
  session_.lease.set_term(saved.term_ns);
  session_.flights.resume(saved.sequences);
  session_.renewals.hurry(0, now);
}

SavedSession SessionCore::save() const {
  return {session_.channel.session_id(),
          session_.channel.key(),
          session_.epoch,
          session_.lease.term_ns(),
          session_.lease.end_ns(),
          session_.flights.sequences(),
          {},
          session_.channel.is_encrypted()};
}

void SessionCore::close(const LocalTime& now) {
  observe(now);
  opening_.stop();
  if (!session_.is_open()) {
    locking_.fail_everything(now);
    if (session_.phase != Phase::kClosing) {
      session_.phase = Phase::kIdle;
      session_.outcomes.tell({.kind = EventKind::kClosed});
    }
    return;
  }
  session_.phase = Phase::kClosing;
  session_.lease.view()->lose();
  locking_.held().lose_views();
  locking_.early().forget_all();
  for (const PendingOperation& pending : session_.outbox.pending()) {
    if (pending.asker != Asker::kProgram) continue;
    session_.outcomes.add(pending.id, pending.operation.op, Verdict::kSessionLost, 0);
  }
  session_.outbox.clear();
  locking_.moves().forget_backlog();
  DRIFTLOCK_MARK("close-behind-a-dropped-renewal",
                 session_.renewals.is_under_way() && session_.flights.in_slot(0) == nullptr);
  session_.renewals.forget_queued();
  session_.flights.for_each([&](Flight& flight) {  // a grant may wait for a cancel that was dropped
    if (flight.answer) locking_.finish(flight, Verdict::kSessionLost, {}, now);
  });
  session_.outbox.close(kClosePatienceNs, now);
}

OperationId SessionCore::submit(const Operation& operation, const LocalTime& now, Sending sending) {
  if (now.local_ns != observed_local_ns_) observe(now);
  if (locking_.early().has_any()) {
    if (std::optional<Completion> taken = take_advance(operation, now)) {
      const OperationId id = taken->id;
      session_.outcomes.add(*std::move(taken));
      return id;
    }
    locking_.early().make_way_for(operation, now);
  }
  if (operation.op == wire::Op::kRelease) locking_.begin_release(operation.token);
  if (operation.op == wire::Op::kAcquire && !operation.full_name.empty()) {
    introductions_.name_lock(operation, session_.is_open(), now);
  }
  static const std::optional<wire::Request> kNoRecord;
  const Submission submission{.id = session_.outbox.new_id(), .submitted_ns = now.local_ns};
  const bool is_next = sending == Sending::kAtOnce && session_.is_open() && session_.outbox.empty();
  if (!is_next || !sender_.assign(submission, operation, kNoRecord, now))
    session_.outbox.add(submission, operation);
  if (session_.is_open()) session_.renewals.ask_for_slots_if_full(now);
  return submission.id;
}

std::optional<Completion> SessionCore::take_advance(const Operation& operation,
                                                    const LocalTime& now) {
  if (operation.op != wire::Op::kAcquire || locking_.early().empty()) return std::nullopt;
  observe(now);
  return locking_.take_early_grant(operation, now);
}

// Whatever this program was told before a pause may be over: it is looked at before anything else.
void SessionCore::observe(const LocalTime& now) {
  observed_local_ns_ = now.local_ns;
  if (promised_wake_ns_ != kNever && now.local_ns - promised_wake_ns_ > session_.options.pause_ns) {
    ++session_.counters.pauses;
    session_.outcomes.tell(
        {.kind = EventKind::kPaused, .pause_ns = now.local_ns - promised_wake_ns_});
  }
  promised_wake_ns_ = kNever;
  if (session_.is_open() && !unproven_) {
    const HolderState state = session_.lease.view()->state(now.local_ns);
    if (state == HolderState::kLost) {
      lose(now);
    } else {
      announce(state);
    }
  }
  if (cancels_.time_out(now) == kEnds) lose(now);
  if (!session_.is_open()) return;
  session_.renewals.turn(now, locks_held() != 0);
  locking_.early().plan_keeps(now);
}

void SessionCore::announce(HolderState state) {
  if (state == announced_) return;
  announced_ = state;
  session_.outcomes.tell(
      {.kind = state == HolderState::kSafe ? EventKind::kSafe : EventKind::kJeopardy,
       .safe_until_ns = session_.lease.view()->safe_until_ns()});
}

std::size_t SessionCore::next_datagram(const LocalTime& now, std::span<std::uint8_t> out) {
  DRIFTLOCK_ASSERT(out.size() >= wire::kDatagramBytesMax);
  observe(now);
  std::size_t bytes = 0;
  if (now.local_ns >= opening_.wake_at()) bytes = opening_.write(now, out);
  if (bytes == 0 && session_.exists()) bytes = sender_.write_due(now, out);
  if (bytes != 0) {
    ++session_.counters.sent;
  } else {
    promised_wake_ns_ = wake_at();
  }
  return bytes;
}

Nanoseconds SessionCore::wake_at() const {
  Nanoseconds at = opening_.wake_at();
  at = std::min(at, session_.flights.wake_at(session_.phase !=
                                             Phase::kOpening));  // else they go with the open
  at = std::min(at, session_.outbox.due_ns());
  if (!session_.is_open()) return at;
  at = std::min(at, locking_.early().wake_at());
  at = std::min(at, session_.renewals.wake_at(locks_held() != 0));
  if (unproven_) return at;
  at = std::min(at, session_.lease.view()->safe_until_ns());
  return announced_ == HolderState::kSafe ? std::min(at, session_.lease.view()->jeopardy_from_ns())
                                          : at;
}

bool SessionCore::idle() const {
  return session_.outbox.empty() && !session_.flights.any([](const Flight& flight) {
    return flight.asker == Asker::kProgram || flight.asker == Asker::kNobody;
  });
}

bool SessionCore::is_unused() const {
  return session_.outbox.empty() && locking_.held().empty() && !locking_.early().has_any() &&
         !has_locks_to_pass_on() && !session_.flights.any([](const Flight& flight) {
           return flight.record.op != wire::Op::kRenew;
         });
}

void SessionCore::receive(std::span<const std::uint8_t> datagram, const LocalTime& now) {
  observe(now);
  if (datagram.size() < sizeof(wire::Header)) {
    ++session_.counters.rejected;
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
    ++session_.counters.rejected;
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
  const bool expected = session_.exists() && header.session_id == session_.channel.session_id();
  std::array<std::uint8_t, wire::kDatagramBytesMax> plain;
  const bool genuine = session_.channel.verify(datagram, plain);
  if (!expected || !genuine) {
    ++session_.counters.rejected;
    return;
  }
  ++session_.counters.received;
  hints_ = 0;
  if (saturating_add(session_.heard_local_ns, session_.silence_ns()) <= now.local_ns)
    session_.flights.ask_again(now.local_ns);
  session_.heard_local_ns = now.local_ns;
  if (session_.is_open()) opening_.stop();  // the session lives after all
  last_header_ = header;
  if (!session_.channel.is_encrypted()) session_.epoch = header.epoch;
  last_header_.epoch = session_.epoch;
  if (header.kind == wire::Kind::kPush && session_.lease.is_ahead(header, now))
    return session_.flights.ask_again(now.local_ns);
  std::array<OperationId, wire::kOpsMax> expected_ids{};
  bool is_outdated = session_.lease.may_predate_step(kLongAgo);
  if (header.kind == wire::Kind::kReply) {
    if (SentDatagram* sent = session_.sent.find(header.nonce); sent != nullptr && !sent->opens) {
      expected_ids = sent->records;
      sent->nonce = 0;
      is_outdated = session_.lease.may_predate_step(sent->moment.local_ns);
      learn_clock(header, sent->moment, now);
    }
  }
  for (std::size_t i = 0; i < header.op_count; ++i) {
    const std::uint8_t* record = wire::record(datagram.data(), i);
    const SessionFate fate =
        receiver_.receive(record, header.op_count - i, expected_ids[i], is_outdated, now);
    if (fate != kGoesOn) return lose(now, fate);
  }
}

void SessionCore::learn_clock(const wire::Header& header, const Moment& sent,
                              const LocalTime& now) {
  if (header.error_ns == wire::kUnknownError) return;
  const bool agrees = session_.lease.learn_clock(header, sent, now);
  if (!agrees) {
    ++session_.counters.clock_steps;
    session_.outcomes.tell({.kind = EventKind::kClockStepped});
  }
  if (session_.is_open()) unproven_ = false;
  locking_.extend_lease(now, !agrees);
}

void SessionCore::receive_open(std::span<const std::uint8_t> datagram, const wire::Header& header,
                               const LocalTime& now) {
  SentDatagram* sent = session_.sent.find(header.nonce);
  const bool expected =
      opening_.is_active() && sent != nullptr && sent->opens && header.kind == wire::Kind::kReply;
  if (!expected || !verify_datagram(session_.options.client_key, datagram)) {
    ++session_.counters.rejected;
    return;
  }
  ++session_.counters.received;
  last_header_ = header;
  sent->nonce = 0;
  const Moment moment = sent->moment;
  const auto reply = wire::load<wire::OpenReply>(wire::record(datagram.data(), 0));
  const std::optional<Channel> channel = opening_.receive(reply, header, moment.local_ns, now);
  if (!channel) {
    if (auto map = read_first_map(datagram, now.local_ns)) first_map_ = std::move(map);
    return;
  }
  // A node that has lost its state may have the same epoch again.
  const bool is_same_node =
      header.epoch == session_.epoch && (service_ == 0 || service_ == opening_.service());
  // The node has not restarted, so only unsigned errors say that the old session is over.
  if (holds_by_lease() && is_same_node) return opening_.postpone(now);
  // The node answers, and not to the old session. If it has restarted, tickets prove what it does
  // not remember.
  // Only a later incarnation of the node takes tickets, and only while the lease of before has not
  // passed.
  const bool reclaims = session_.is_open() && header.epoch > session_.epoch &&
                        !locking_.held().empty() && session_.options.reopen &&
                        !session_.options.may_resume() &&
                        session_.lease.view()->state(now.local_ns) != HolderState::kLost;
  if (session_.is_open() && header.epoch > session_.epoch) locking_.pass_releases_on();
  if (reclaims) {
    locking_.fail_everything(now);
  } else if (session_.is_open()) {
    lose(now);
  }
  session_.phase = Phase::kOpening;
  session_.sent.forget_all();  // late errors about the old session say nothing of the new one
  if (!is_same_node) session_.lease.forget_clock();
  service_ = opening_.service();
  const std::uint64_t former_life = std::exchange(opened_life_, session_.options.life);
  if (header.epoch > session_.epoch && (reply.features & wire::kAwaitsReclaims) != 0)
    awaited_life_ = former_life;
  session_.epoch = header.epoch;
  learn_clock(header, moment, now);
  session_.channel = *channel;
  const bool has_acquire = opening_.complete(reply, now) && header.op_count > 1;
  begin_session(reply, reclaims, now);
  if (!has_acquire) return;
  constexpr OperationId kOfThisOpen = ~OperationId{0};
  if (receiver_.receive(wire::record(datagram.data(), 1), 1, kOfThisOpen, false, now) != kGoesOn)
    lose(now);
}

void SessionCore::begin_session(const wire::OpenReply& reply, bool reclaims, const LocalTime& now) {
  pass_proof_ = reply.pass;
  hints_ = 0;
  unproven_ = false;
  hold_max_ns_ = reply.hold_max_ms * kMillisecond;
  session_.features = reply.features;
  session_.phase = Phase::kOpen;
  session_.lease.begin();
  locking_.begin_session(reclaims, now);
  session_.lease.learn(reply.lease_end_ns, reply.term_ns);
  if (reclaims) session_.lease.limit_for_reclaims(now);
  locking_.extend_lease(now);
  session_.renewals.begin_session(
      session_.offers(wire::kAddsSlots) ? session_.options.slots_max() : 0, now);
  introductions_.begin_session(now);
  if (locking_.is_reclaiming()) {
    announced_ = HolderState::kJeopardy;
    return;
  }
  announced_ = session_.lease.view()->state(now.local_ns);
  session_.outcomes.tell(
      {.kind = EventKind::kOpened, .safe_until_ns = session_.lease.view()->safe_until_ns()});
}

// Not authentic, so it proves nothing; but only someone who saw the request knows its nonce. When
// the session is said to be unknown, an open, which is authenticated both ways, is the check.
void SessionCore::receive_hint(const wire::Header& header, const LocalTime& now) {
  SentDatagram* sent = session_.sent.find(header.nonce);
  if (sent == nullptr) {
    ++session_.counters.rejected;
    return;
  }
  sent->nonce = 0;
  const auto status = static_cast<wire::Status>(header.status);
  session_.outcomes.tell({.kind = EventKind::kNodeHint, .status = status});
  if (status != wire::Status::kNoSession || sent->opens) return;
  if (session_.phase == Phase::kClosing) return lose(now);
  if (!session_.is_open() || ++hints_ < kHintsForReopen) return;
  if (!session_.options.reopen && !holds_by_lease()) return lose(now);
  session_.lease.doubt();
  if (!unproven_) announce(HolderState::kJeopardy);
  if (session_.options.reopen) opening_.start(now);
}

void SessionCore::lose(const LocalTime& now, SessionFate fate) {
  const bool closing = session_.phase == Phase::kClosing;
  // The locks of a shared session stay with the other copy.
  if (fate == kIsShared) opened_life_ = 0;
  if (session_.options.may_resume() && !closing && fate != kIsShared) locking_.return_all(now);
  const std::size_t locks = locking_.held().size();
  session_.phase = Phase::kIdle;
  unproven_ = false;
  announced_ = HolderState::kLost;
  locking_.end_session(now);
  if (closing) {
    session_.outcomes.tell({.kind = EventKind::kClosed});
    return;
  }
  ++session_.counters.sessions_lost;
  opening_.note_lost_session(now);
  session_.outcomes.tell(
      {.kind = EventKind::kLost, .status = wire::Status::kNoSession, .locks = locks});
  if (session_.options.reopen) opening_.start(now);
}

}  // namespace driftlock::client
