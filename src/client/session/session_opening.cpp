// SessionCore: beginning and end of a session. An open is sent twice: without a cookie, which costs
// the node nothing, then with the one it answered.
#include <algorithm>

#include "src/client/session/request_records.hpp"
#include "src/client/session/session_core.hpp"

namespace driftlock::client {
namespace {

constexpr std::uint32_t kHintsForReopen = 2;

}  // namespace

void SessionCore::start_opening(const LocalTime& now) {
  if (opening_.active) return;
  opening_ = {};
  opening_.active = true;
  begin_attempt(now);
  opening_.next_send_ns = now.local_ns + nonces_.jittered(pace_.before_opening(), kSpread);
  if (phase_ == Phase::kIdle) phase_ = Phase::kOpening;
}

void SessionCore::begin_attempt(const LocalTime& now) {
  drop_pass(now);
  opening_.handshake = Handshake(options_, nonces_);
  sent_.forget_opens();
}

std::size_t SessionCore::write_open(const LocalTime& now, std::span<std::uint8_t> out) {
  const std::pair before(options_.client_key, options_.encrypt);
  if (options_.refresh_key) options_.refresh_key(options_);
  const bool is_stale = opening_.pass && now.local_ns >= opening_.pass->until_ns;
  if (is_stale || before != std::pair(options_.client_key, options_.encrypt)) begin_attempt(now);
  const std::uint64_t nonce = nonces_.next();
  wire::OpenRequest request = opening_.handshake.request(options_);
  const std::size_t records = opening_.pass ? show_pass(request, out, now) : 1;
  const std::size_t bytes = wire::datagram_bytes(records);
  write_header(out, options_.client_id, nonce, records, epoch_, now);
  wire::store(wire::record(out.data(), 0), request);
  sign_datagram(options_.client_key, out.first(bytes));
  sent_.add(nonce, now).opens = true;
  if (opening_.tries > 0) ++counters_.repeated;
  opening_.next_send_ns = now.local_ns + retry_ns(opening_.tries++);
  return bytes;
}

void SessionCore::receive_open(std::span<const std::uint8_t> datagram, const wire::Header& header,
                               const LocalTime& now) {
  SentDatagram* sent = sent_.find(header.nonce);
  const bool expected =
      opening_.active && sent != nullptr && sent->opens && header.kind == wire::Kind::kReply;
  if (!expected || !verify_datagram(options_.client_key, datagram)) {
    ++counters_.rejected;
    return;
  }
  ++counters_.received;
  last_header_ = header;
  if (opening_.pass) heard_local_ns_ = now.local_ns;
  sent->nonce = 0;
  const Moment moment = sent->moment;
  const auto reply = wire::load<wire::OpenReply>(wire::record(datagram.data(), 0));
  if (reply.status == wire::Status::kCookie) {
    opening_.handshake.take_cookie(reply.cookie);
    opening_.next_send_ns = now.local_ns;
    return;
  }
  if (reply.status == wire::Status::kDenied && !options_.encrypt) {  // the node requires it
    options_.encrypt = true;
    opening_.next_send_ns = now.local_ns;
    return begin_attempt(now);
  }
  if (reply.status != wire::Status::kOk) return refuse_open(reply.status, now);
  // Without a bound on the node's clock no lease of its can be kept.
  if (header.error_ns == wire::kUnknownError) return refuse_open(wire::Status::kClockLost, now);
  if (reply.slots < 2 || reply.slots > wire::kSlotsMax || reply.term_ns <= 0) {
    return refuse_open(wire::Status::kBadRequest, now);
  }
  const std::optional<Channel> channel = opening_.handshake.finish(options_.client_key, reply);
  if (!channel) return refuse_open(wire::Status::kBadVersion, now);
  // The node answers, and not to the old session. If it has restarted, tickets prove what it does
  // not remember.
  // Only a later incarnation of the node takes tickets, and only while the lease of before has not
  // passed.
  const bool reclaims = phase_ == Phase::kOpen && header.epoch > epoch_ && !held_.empty() &&
                        options_.reopen && lease_.view()->state(now.local_ns) != HolderState::kLost;
  if (reclaims) {
    fail_everything(now);
  } else if (phase_ == Phase::kOpen) {
    lose(now);
  }
  phase_ = Phase::kOpening;
  epoch_ = header.epoch;
  learn_clock(header, moment, now);
  channel_ = *channel;
  if ((reply.features & wire::kGivesPasses) == 0) drop_pass(now);
  const bool has_acquire = opening_.pass && header.op_count > 1;
  begin_session(reply, reclaims, now);
  if (has_acquire) receive_record(wire::record(datagram.data(), 1), 1, 0, now);
}

void SessionCore::refuse_open(wire::Status status, const LocalTime& now) {
  if (open_refusal_ != status) {
    outcomes_.tell({.kind = EventKind::kOpenRefused, .status = status});
  }
  open_refusal_ = status;
  // A later answer may be another: a client can be given its key, a table can empty.
  begin_attempt(now);
  const Nanoseconds pause = OpeningPace::after_refusal(status, opening_.refusals++);
  opening_.next_send_ns = now.local_ns + nonces_.jittered(pause, kSpread);
}

void SessionCore::begin_session(const wire::OpenReply& reply, bool reclaims, const LocalTime& now) {
  opening_.active = false;
  pace_.opened(now.local_ns);
  open_refusal_.reset();
  opening_.handshake = {};
  if (std::exchange(opening_.pass, std::nullopt) && !flights_.empty()) {
    flights_.limit_slots(std::min(reply.slots, options_.slots_at_open()));
  } else {
    flights_.begin(std::min(reply.slots, options_.slots_at_open()));
  }
  pass_proof_ = reply.pass;
  hints_ = 0;
  unproven_ = false;
  features_ = reply.features;
  hold_max_ns_ = reply.hold_max_ms * kMillisecond;
  flights_.set_parking((features_ & wire::kParksWaits) != 0);
  audit_.begin_session((features_ & wire::kTellsHolds) != 0);
  lease_.begin();
  early_.begin_session();
  phase_ = Phase::kOpen;
  if (reclaims) {
    start_reclaims(now);
  } else {
    lease_.renew_view();
  }
  lease_.learn(reply.lease_end_ns, reply.term_ns);
  extend_lease(now);
  renewals_.begin_session((features_ & wire::kAddsSlots) != 0 ? options_.slots_max() : 0, now);
  introductions_.begin_session(now);
  if (reclaiming_ > 0) return;
  announced_ = lease_.view()->state(now.local_ns);
  outcomes_.tell({.kind = EventKind::kOpened, .safe_until_ns = lease_.view()->safe_until_ns()});
}

std::optional<Will> SessionCore::will() const {
  if ((features_ & wire::kHearsAgents) == 0 || options_.fixed_term || options_.life == 0)
    return std::nullopt;
  return Will{derive_witness_key(options_.client_key, options_.life),
              options_.client_id,
              options_.life,
              options_.lock_delay_ms,
              {}};
}

void SessionCore::start_reclaims(const LocalTime& now) {
  announced_ = HolderState::kJeopardy;
  reclaiming_ = 0;
  for (auto it = held_.begin(); it != held_.end();) {
    HeldLock& held = it->second;
    // What was to be released when the node went down is not taken up again.
    held.depth -= std::min(held.depth, held.releasing);
    held.releasing = 0;
    if (held.early == EarlyUse::kTelling) held.early = EarlyUse::kUntold;
    // Nor is what was granted early, and is over.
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
  if (reclaiming_ == 0) lease_.renew_view();
}

// Not authentic, so it proves nothing; but only someone who saw the request knows its nonce. When
// the session is said to be unknown, an open, which is authenticated both ways, is the check.
void SessionCore::receive_hint(const wire::Header& header, const LocalTime& now) {
  SentDatagram* sent = sent_.find(header.nonce);
  if (sent == nullptr) {
    ++counters_.rejected;
    return;
  }
  sent->nonce = 0;
  const auto status = static_cast<wire::Status>(header.status);
  outcomes_.tell({.kind = EventKind::kNodeHint, .status = status});
  if (status != wire::Status::kNoSession || sent->opens) return;
  if (phase_ == Phase::kClosing) return lose(now);
  if (phase_ != Phase::kOpen || ++hints_ < kHintsForReopen) return;
  if (!options_.reopen) return lose(now);
  lease_.doubt();
  if (!unproven_) announce(HolderState::kJeopardy);
  start_opening(now);
}

void SessionCore::lose(const LocalTime& now) {
  const bool closing = phase_ == Phase::kClosing;
  const std::size_t locks = held_.size();
  end_session(now);
  if (closing) {
    outcomes_.tell({.kind = EventKind::kClosed});
    return;
  }
  ++counters_.sessions_lost;
  pace_.lost(now.local_ns);
  outcomes_.tell({.kind = EventKind::kLost, .status = wire::Status::kNoSession, .locks = locks});
  if (options_.reopen) start_opening(now);
}

void SessionCore::end_session(const LocalTime& now) {
  lease_.view()->lose();
  phase_ = Phase::kIdle;
  unproven_ = false;
  announced_ = HolderState::kLost;
  moves_.return_adoptions(now);
  held_.lose_all();
  early_.forget_all();
  reclaiming_ = 0;
  lease_.forget_held_back();
  fail_everything(now);
  lease_.renew_view();
}

void SessionCore::fail_everything(const LocalTime& now) {
  moves_.return_adoptions(now);
  flights_.for_each([&](Flight& flight) { finish(flight, Verdict::kSessionLost, {}, now); });
  renewals_.forget_queued();
  for (const PendingOperation& each : outbox_.pending()) {
    if (each.asker != Asker::kProgram) continue;
    outcomes_.add(each.id, each.operation.op, Verdict::kSessionLost,
                  now.local_ns - each.submitted_ns);
  }
  outbox_.clear();
}

}  // namespace driftlock::client
