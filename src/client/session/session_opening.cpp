// An open is sent twice: without a cookie, which costs the node nothing, then with the one it
// answered.
#include "src/client/session/session_opening.hpp"

#include <utility>

#include "src/client/session/request_records.hpp"

namespace driftlock::client {
namespace {

constexpr std::size_t kFirstSlot = 1;  // every session has it

// An acquire that has waited before must state since when by the node's clock, which the session
// does not know yet. An open is readable, so it carries no name that the other session encrypted.
bool may_go_with_open(const Operation& operation, const Pass& pass, const SessionOptions& options) {
  const bool is_secret = options.encrypt || (pass.features & wire::kEncrypts) != 0;
  return operation.op == wire::Op::kAcquire && operation.waited_ns == 0 && !operation.is_ranked() &&
         !is_secret && options.reopen && pass.is_from_session;
}

}  // namespace

void Opening::start(const LocalTime& now) {
  if (is_active_) return;
  pass_.reset();
  tries_ = refusals_ = 0;
  opens_since_cookie_ = 0;
  is_active_ = true;
  begin_attempt(now);
  next_send_ns_ = now.local_ns + session_.jittered(session_.hurried(pace_.before_opening()));
  if (session_.phase == Phase::kIdle) session_.phase = Phase::kOpening;
}

void Opening::begin_attempt(const LocalTime& now) {
  drop_pass(now);
  session_.draw_salt(now);
  handshake_ = Handshake(options_, session_.nonces);
  session_.sent.forget_opens();
  opens_for_cookie_ = 0;
  has_asked_for_map_ = false;
}

std::size_t Opening::write(const LocalTime& now, std::span<std::uint8_t> out) {
  const std::pair before(options_.client_key, options_.encrypt);
  if (options_.refresh_key) options_.refresh_key(options_);
  const bool is_stale = pass_ && now.local_ns >= pass_->until_ns;
  if (is_stale || before != std::pair(options_.client_key, options_.encrypt)) begin_attempt(now);
  const std::uint64_t nonce = session_.nonces.next();
  wire::OpenRequest request = handshake_.request(options_);
  const std::size_t records = pass_ ? show_pass(request, out, now) : add_map_request(request, out);
  const std::size_t bytes = wire::datagram_bytes(records);
  write_header(out, options_.client_id, nonce, records, session_.epoch, now);
  wire::store(wire::record(out.data(), 0), request);
  sign_datagram(options_.client_key, out.first(bytes));
  session_.sent.add(nonce, now).opens = true;
  if (tries_ > 0) ++session_.counters.repeated;
  if (opens_since_cookie_++ == 0) first_sent_ns_ = now.local_ns;
  next_send_ns_ = now.local_ns + session_.retry_ns(tries_++);
  return bytes;
}

std::optional<Channel> Opening::receive(const wire::OpenReply& reply, const wire::Header& header,
                                        Nanoseconds sent_ns, const LocalTime& now) {
  if (pass_) session_.heard_local_ns = now.local_ns;
  if (reply.status == wire::Status::kCookie) {
    handshake_.take_cookie(reply.cookie);
    service_ = wire::as<wire::CookieReply>(reply).service;
    opens_for_cookie_ = sent_ns == first_sent_ns_ ? 1 : opens_since_cookie_;
    opens_since_cookie_ = 0;
    wants_map_ = false;
    next_send_ns_ = now.local_ns;
  } else if (reply.status == wire::Status::kDenied && !options_.encrypt) {  // the node requires it
    options_.encrypt = true;
    next_send_ns_ = now.local_ns;
    begin_attempt(now);
  } else if (reply.status != wire::Status::kOk) {
    refuse(reply.status, now);
  } else if (header.error_ns == wire::kUnknownError) {
    // Without a bound on the node's clock no lease of its can be kept.
    refuse(wire::Status::kClockLost, now);
  } else if (reply.slots < 2 || reply.slots > wire::kSlotsMax || reply.term_ns <= 0) {
    refuse(wire::Status::kBadRequest, now);
  } else {
    if ((reply.features & wire::kRequiredFeatures) == wire::kRequiredFeatures) {
      if (auto channel = handshake_.finish(options_.client_key, reply)) return channel;
    }
    refuse(wire::Status::kBadVersion, now);
  }
  return std::nullopt;
}

void Opening::refuse(wire::Status status, const LocalTime& now) {
  if (refusal_ != status) {
    session_.outcomes.tell({.kind = EventKind::kOpenRefused, .status = status});
  }
  refusal_ = status;
  // A later answer may be another: a client can be given its key, a table can empty.
  begin_attempt(now);
  Nanoseconds pause = OpeningPace::after_refusal(status, refusals_++);
  if (status == wire::Status::kNotReady) pause = session_.hurried(pause);
  next_send_ns_ = now.local_ns + session_.jittered(pause);
}

bool Opening::complete(const wire::OpenReply& reply, const LocalTime& now) {
  if ((reply.features & wire::kGivesPasses) == 0) drop_pass(now);
  is_active_ = false;
  pace_.opened(now.local_ns);
  refusal_.reset();
  handshake_ = {};
  const bool had_pass = std::exchange(pass_, std::nullopt).has_value();
  const std::size_t slots = std::min(reply.slots, options_.slots_at_open());
  if (had_pass && !flights_.empty()) {
    flights_.limit_slots(slots);
  } else {
    flights_.begin(slots);
  }
  return had_pass;
}

// A repeat is short, in case the path drops long datagrams. With the flag for a pass, a node that
// sends no map ignores the further records.
std::size_t Opening::add_map_request(wire::OpenRequest& request, std::span<std::uint8_t> out) {
  if (!wants_map_ || std::exchange(has_asked_for_map_, true)) return 1;
  constexpr std::size_t kFirstMore = 2;
  request.flags |= wire::kWithPass;
  wire::SlotMapRequest map;
  map.flags = wire::kWithIpv6 | wire::kInRuns;
  map.more_count = wire::kOpsSentMax - kFirstMore;
  wire::store(wire::record(out.data(), 1), map);
  for (std::size_t i = kFirstMore; i < wire::kOpsSentMax; ++i)
    wire::store(wire::record(out.data(), i), wire::More{});
  return wire::kOpsSentMax;
}

std::size_t Opening::show_pass(wire::OpenRequest& request, std::span<std::uint8_t> out,
                               const LocalTime& now) {
  const Pass& pass = *pass_;
  request.flags |= wire::kWithPass;
  if (request.cookie == wire::Bytes16{}) wire::store(request.cookie.data(), pass.proof);
  request.pass_slot = pass.slot;
  request.pass_epoch = pass.epoch;
  request.pass_time_ns = pass.time_ns;
  const Outbox::List& pending = session_.outbox.pending();
  if (flights_.empty() && !pending.empty() &&
      may_go_with_open(pending.front().operation, pass, options_)) {
    session_.features = pass.features;
    flights_.begin(options_.slots_at_open());
    const PendingOperation& first = pending.front();
    if (sender_.assign(first, first.operation, first.ready, now))
      session_.outbox.erase(pending.begin());
  }
  Flight* acquire = flights_.in_slot(kFirstSlot);
  if (acquire == nullptr) return 1;
  DRIFTLOCK_ASSERT_IN_TESTS(!flights_.any([&](const Flight& each) { return &each != acquire; }));
  sender_.mark_sent(*acquire, now);
  store_salted(wire::record(out.data(), 1), *acquire);
  return 2;
}

void Opening::drop_pass(const LocalTime& now) {
  if (!std::exchange(pass_, std::nullopt)) return;
  flights_.for_each(
      [&](Flight& flight) { locking_.finish(flight, Verdict::kSessionLost, {}, now); });
}

}  // namespace driftlock::client
