// Definitions of FastPath. Include it only where the template is instantiated.
#pragma once

#include <limits>

#include "src/base/prefetch.hpp"
#include "src/datapath/fast_path.hpp"
#include "src/datapath/fast_path_sessionless.hpp"
#include "src/wire/mac_batch.hpp"

namespace driftlock {

template <Port P, Clock C, Observer O>
FastPath<P, C, O>::FastPath(P& port, const C& clock, Engine& engine, O& observer,
                            FastPathCounters& counters)
    : port_(port), clock_(clock), engine_(engine), observer_(observer), counters_(counters) {}

template <Port P, Clock C, Observer O>
std::size_t FastPath<P, C, O>::poll() {
  const std::uint64_t polled_ticks = engine_.judges_by_arrival() ? clock_.ticks() : 0;
  const std::size_t received = port_.receive(burst_);
  for (std::size_t i = 0; i < received; ++i) prefetch(burst_[i].payload, burst_[i].length);
  const std::uint64_t now_ticks = clock_.ticks();
  const auto view = clock_.view();
  const ClockReading now = view.at(now_ticks);
  engine_.advance(now, polled_ticks == 0 ? 0 : unread_ns(received, polled_ticks, now_ticks));

  // Each stage runs over the whole burst, so that one datagram's cache misses hide behind another's
  // work.
  for (std::size_t i = 0; i < received; ++i) parse(i);
  authenticate(received);
  for (std::size_t i = 0; i < received; ++i) prefetch_locks(i);
  for (std::size_t i = 0; i < received; ++i) prefetch_places(i);
  RequestContext context;
  context.now = now;
  context.received = now;
  received_ticks_ = now_ticks;
  polled_latest_ns_ = now.tai.latest;
  for (std::size_t i = 0; i < received; ++i) serve(i, context, view);
  send_outgoing();

  if constexpr (Forecaster<O>) observer_.turn(engine_, now);
  run_orders(now);
  push_waiting(now, now_ticks);
  run_task(now);
  counters_.datagrams_received.add(received);
  counters_.polls.add();
  if (received == 0) counters_.polls_idle.add();
  return received;
}

// A port hands renewals out in the order of their arrival, and none arrived before an empty poll.
template <Port P, Clock C, Observer O>
Nanoseconds FastPath<P, C, O>::unread_ns(std::size_t received, std::uint64_t polled_ticks,
                                         std::uint64_t now_ticks) const {
  const std::uint64_t oldest = received == 0 ? polled_ticks : burst_[0].stamp.ticks;
  return clock_.nanoseconds(now_ticks - std::min(oldest, now_ticks));
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::parse(std::size_t index) {
  const Datagram& datagram = burst_[index];
  Pending& pending = pending_[index];
  pending.session = kNil;
  pending.op_count = 0;
  pending.reject = wire::check_request({datagram.payload, datagram.length});
  if (pending.reject == wire::Reject::kNone) {
    engine_.sessions().prefetch(wire::view<wire::Header>(datagram.payload).session_id);
  }
}

template <Port P, Clock C, Observer O>
[[gnu::flatten]] void FastPath<P, C, O>::authenticate(std::size_t received) {
  MacBatch batch([this](std::size_t index, const Mac& mac) {
    const Datagram& datagram = burst_[index];
    const std::uint8_t* theirs = datagram.payload + datagram.length - wire::kMacBytes;
    if (!equal_mac(mac, wire::load<Mac>(theirs))) {
      pending_[index].reject = wire::Reject::kBadMac;
      pending_[index].op_count = 0;
    }
  });
  for (std::size_t i = 0; i < received; ++i) {
    const SecretKey* key = find_key(i);
    if (key == nullptr) continue;
    const std::uint64_t id = wire::view<wire::Header>(burst_[i].payload).session_id;
    if (SessionTable::is_encrypted(id) && pending_[i].session != kNil) [[unlikely]] {
      decrypt(i, *key);
      continue;
    }
    // Prefetch the locks before authentication, so that they load while the MACs are computed.
    if (pending_[i].session != kNil) hash_keys(i);
    batch.add(i, *key, burst_[i].payload, burst_[i].length);
  }
  batch.flush();
}

template <Port P, Clock C, Observer O>
const SecretKey* FastPath<P, C, O>::find_key(std::size_t index) {
  Pending& pending = pending_[index];
  if (pending.reject != wire::Reject::kNone) return nullptr;
  const std::uint64_t id = wire::view<wire::Header>(burst_[index].payload).session_id;
  const auto op = static_cast<wire::Op>(*wire::record(burst_[index].payload, 0));
  if (op == wire::Op::kWitness) [[unlikely]]
    return nullptr;  // serve_witness() verifies it
  if (op == wire::Op::kOpen) {
    const SecretKey* key =
        engine_.keyring().find_signer(id, {burst_[index].payload, burst_[index].length});
    if (key == nullptr) pending.reject = wire::Reject::kUnknownClient;
    return key;
  }
  pending.session = engine_.sessions().find(id);
  if (pending.session == kNil) {
    pending.reject = wire::Reject::kUnknownSession;
    return nullptr;
  }
  return &engine_.sessions().at(pending.session).key;
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::decrypt(std::size_t index, const SecretKey& key) {
  if (sealer_.unseal(key, {burst_[index].payload, burst_[index].length})) return hash_keys(index);
  pending_[index].reject = wire::Reject::kBadMac;
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::hash_keys(std::size_t index) {
  Pending& pending = pending_[index];
  const std::uint8_t* const payload = burst_[index].payload;
  const std::size_t count = pending.op_count = wire::view<wire::Header>(payload).op_count;
  for (std::size_t op = 0; op < count; ++op) {
    pending.key_hashes[op] =
        engine_.prefetch(pending.session, wire::view<wire::Request>(wire::record(payload, op)));
  }
}

template <Port P, Clock C, Observer O>
[[gnu::always_inline]] inline void FastPath<P, C, O>::prefetch_locks(std::size_t index) {
  Pending& pending = pending_[index];
  const Engine& engine = engine_;
  for (std::size_t op = 0, count = pending.op_count; op < count; ++op)
    pending.likely_locks[op] = engine.prefetch_lock(pending.session, pending.key_hashes[op]);
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::prefetch_places(std::size_t index) {
  const Pending& pending = pending_[index];
  for (const std::uint32_t lock : std::span(pending.likely_locks).first(pending.op_count))
    engine_.prefetch_place(lock);
}

template <Port P, Clock C, Observer O>
template <typename View>
void FastPath<P, C, O>::serve(std::size_t index, RequestContext& context, const View& view) {
  Datagram& datagram = burst_[index];
  Pending& pending = pending_[index];
  counters_.stamps[static_cast<std::size_t>(datagram.stamp.source)].add();
  // An open earlier in this burst may have taken over the record of an ended session.
  if (pending.session != kNil && engine_.sessions().at(pending.session).id !=
                                     wire::view<wire::Header>(datagram.payload).session_id) {
    pending.reject = wire::Reject::kUnknownSession;
  }
  if (pending.reject != wire::Reject::kNone) {
    reject(index);
    return;
  }
  const auto& header = wire::view<wire::Header>(datagram.payload);
  if (datagram.stamp.ticks != received_ticks_) {  // a burst stamped by its poll has one reading
    received_ticks_ = datagram.stamp.ticks;
    context.received = view.at(received_ticks_);
  }
  context.client_time_ns = header.time_ns;
  context.client_error_ns = header.error_ns;
  context.peer = datagram.peer;
  if (pending.session == kNil) {
    if (wire::load<wire::Op>(wire::record(datagram.payload, 0)) != wire::Op::kOpen)
      return serve_witness(index, context);
    context.client_epoch = header.epoch;
    serve_open(datagram, context);
  } else {
    serve_operations(datagram, pending, context);
  }
  counters_.datagrams_answered.add();
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::serve_operations(const Datagram& datagram, const Pending& pending,
                                         const RequestContext& context) {
  const Session& session = engine_.sessions().at(pending.session);
  for (std::size_t op = 0; op < pending.op_count; ++op) {
    std::uint8_t* record = wire::record(datagram.payload, op);
    const auto request = wire::load<wire::Request>(record);
    const std::uint64_t key_hash = pending.key_hashes[op];
    const std::size_t more = wire::more_count(request);
    // Written over its request, which has been copied out.
    wire::Reply& reply = wire::overlay<wire::Reply>(record);
    if (more != 0 && op + more < pending.op_count) {
      serve_group(record, pending.session, request, more, context);
      op += more;
    } else {
      engine_.handle(pending.session, request, key_hash, context, reply);
      if (request.op == wire::Op::kProbeReport) {
        if (const auto report = engine_.take_path_report()) observer_.observe_path(*report);
      }
    }
    if constexpr (Forecaster<O>) {
      const bool may_wait = reply.status == (reply.op == wire::Op::kQuery ? wire::Status::kOk
                                                                          : wire::Status::kQueued);
      if (may_wait && key_hash != 0) [[unlikely]] {
        reply.wait_forecast_us =
            observer_.forecast_us(engine_, pending.session, request, key_hash, reply, context.now);
      }
    }
    const auto kind = static_cast<std::size_t>(reply.op);
    counters_.operations[kind < wire::kOpCount ? kind : 0][static_cast<std::size_t>(reply.status)]
        .add();
    if constexpr (Tracer<O>) observer_.trace(session, request.key_bytes(), reply);
    observe(session, pending.session, key_hash, reply, context);
  }
  wire::overlay<wire::Header>(datagram.payload).kind = wire::Kind::kReply;
  finish(datagram, session.key, SessionTable::is_encrypted(session.id), context.received);
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::serve_group(std::uint8_t* record, std::uint32_t session,
                                    const wire::Request& request, std::size_t more_count,
                                    const RequestContext& context) {
  std::array<wire::More, wire::kOpsMax> more;
  for (std::size_t i = 0; i < more_count; ++i) {
    more[i] = wire::load<wire::More>(record + (i + 1) * wire::kRecordBytes);
  }
  engine_.handle_group(session, request, {more.data(), more_count}, context,
                       wire::overlay<wire::Reply>(record));
  for (std::size_t i = 0; i < more_count; ++i) {
    wire::store(record + (i + 1) * wire::kRecordBytes, more[i]);
  }
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::observe(const Session& session, std::uint32_t session_index,
                                std::uint64_t key_hash, const wire::Reply& reply,
                                const RequestContext& context) {
  if (reply.op == wire::Op::kRelease && reply.status == wire::Status::kOk) {
    const Nanoseconds clock_ns = reply.clock_residual_ns;
    const Nanoseconds behaviour_ns = reply.behaviour_residual_ns;
    if (clock_ns != 0) counters_.clock_residual.record(clock_ns < 0 ? -clock_ns : clock_ns);
    if (behaviour_ns > 0) counters_.held_longer.record(behaviour_ns);
    if (behaviour_ns < 0) counters_.held_shorter.record(-behaviour_ns);
  }
  const Nanoseconds received_ns = context.received.tai.middle();
  observer_.observe({.session_index = session_index,
                     .session_id = session.id,
                     .client_id = session.client_id,
                     .key_hash = key_hash,
                     .op = reply.op,
                     .status = reply.status,
                     .received_tai_ns = received_ns,
                     .waited_ns = context.now.tai.middle() - received_ns,
                     .transit_ns = received_ns - context.client_time_ns,
                     .lease_end_ns = reply.lease_end_ns,
                     .term_ns = reply.term_ns,
                     .clock_residual_ns = reply.clock_residual_ns,
                     .behaviour_residual_ns = reply.behaviour_residual_ns,
                     .held_ns = engine_.last_released_hold_ns(),
                     .sequence = reply.sequence,
                     .slot = reply.slot});
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::finish(const Datagram& datagram, const SecretKey& key, bool encrypted,
                               const ClockReading& received) {
  wire::Header& header = wire::overlay<wire::Header>(datagram.payload);
  header.time_ns = received.tai.middle();
  // A client's lease rests on the bound's end. That end reaches to the poll, because a receive
  // stamp is early if the clock that made it has just been set. No port passes on a stamp that is
  // over a second early, so a longer wait need not make the error unknown.
  const Nanoseconds to_poll_ns = saturating_add(polled_latest_ns_, -header.time_ns);
  header.error_ns = static_cast<std::uint32_t>(
      std::max(std::min<Nanoseconds>(received.tai.half_width(), wire::kUnknownError),
               std::min<Nanoseconds>(to_poll_ns, wire::kUnknownError - 1)));
  header.clock_state = static_cast<std::uint8_t>(received.state);
  const unsigned steps = (header.stamp_source & wire::kStepUnit) * engine_.clock_steps();
  header.stamp_source =
      static_cast<std::uint8_t>(static_cast<unsigned>(datagram.stamp.source) + steps);
  header.status = 0;
  header.epoch = engine_.options().epoch;
  // Copy the key: before signing, the session may end and its record may be reused.
  outgoing_keys_[outgoing_count_] = key;
  protections_[outgoing_count_] = encrypted ? Protection::kEncrypted : Protection::kSigned;
  outgoing_[outgoing_count_++] = datagram;
}

// Rate-limits hints, so that a flood from forged senders cannot crowd answers out of the send
// queue. Real sessions still need hints after a restart.
template <Port P, Clock C, Observer O>
bool FastPath<P, C, O>::may_hint() {
  constexpr double kPerSecond = 1000.0;
  constexpr double kAtOnce = 8192.0;
  if (engine_.expects_reclaims()) return true;
  if (hints_.take(clock_.nanoseconds(clock_.ticks()), kPerSecond, kAtOnce)) return true;
  counters_.errors_withheld.add();
  return false;
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::reject(std::size_t index) {
  Datagram& datagram = burst_[index];
  const Pending& pending = pending_[index];
  counters_.rejected[static_cast<std::size_t>(pending.reject)].add();
  if constexpr (Tracer<O>) observer_.trace_reject(pending.reject, datagram.peer);
  if constexpr (requires { &O::refused_open; }) {
    const bool has_wrong_key =
        pending.reject == wire::Reject::kBadMac && pending.session == kNil &&
        static_cast<wire::Op>(*wire::record(datagram.payload, 0)) == wire::Op::kOpen;
    if (has_wrong_key || pending.reject == wire::Reject::kUnknownClient) {
      observer_.refused_open(wire::view<wire::Header>(datagram.payload).session_id, datagram.peer,
                             has_wrong_key);
    }
  }
  const bool answered = pending.reject == wire::Reject::kBadVersion ||
                        pending.reject == wire::Reject::kUnknownSession;
  // Answer only requests, so that two nodes cannot answer each other forever.
  if (!answered || wire::view<wire::Header>(datagram.payload).kind != wire::Kind::kRequest ||
      !may_hint()) {
    port_.release(datagram);
    return;
  }
  auto header = wire::load<wire::Header>(datagram.payload);
  header.version = wire::kVersion;
  header.kind = wire::Kind::kError;
  header.length = wire::kErrorBytes;
  header.op_count = 0;
  header.status = static_cast<std::uint8_t>(pending.reject == wire::Reject::kBadVersion
                                                ? wire::Status::kBadVersion
                                                : wire::Status::kNoSession);
  header.epoch = engine_.options().epoch;
  if (pending.reject == wire::Reject::kBadVersion)
    header.residence_ns = engine_.options().service_tag;
  wire::store(datagram.payload, header);
  datagram.length = wire::kErrorBytes;
  counters_.errors_sent.add();
  protections_[outgoing_count_] = Protection::kNone;
  outgoing_[outgoing_count_++] = datagram;
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::push_waiting(const ClockReading& now, std::uint64_t now_ticks) {
  if (!engine_.has_push()) return;
  Push push;
  Datagram datagram;
  while (outgoing_count_ < kBurst && engine_.has_push() && port_.allocate(datagram)) {
    if (!engine_.next_push(push)) {
      port_.release(datagram);
      break;
    }
    const Session& session = engine_.sessions().at(push.session);
    if constexpr (Tracer<O>) observer_.trace(session, {}, push.reply);
    wire::Header header;
    header.kind = wire::Kind::kPush;
    header.stamp_source = wire::kStepUnit;
    header.session_id = session.id;
    header.op_count = static_cast<std::uint8_t>(1 + push.more_count);
    header.length = static_cast<std::uint16_t>(wire::datagram_bytes(header.op_count));
    datagram.length = header.length;
    datagram.peer = session.peer;
    datagram.traffic_class = push.traffic_class;
    datagram.stamp = {now_ticks, StampSource::kTsc};
    wire::store(wire::record(datagram.payload, 0), push.reply);
    for (std::size_t i = 0; i < push.more_count; ++i) {
      wire::store(wire::record(datagram.payload, i + 1), push.more[i]);
    }
    wire::store(datagram.payload, header);
    finish(datagram, session.key, SessionTable::is_encrypted(session.id), now);
  }
  counters_.pushes_sent.add(outgoing_count_);
  send_outgoing();
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::send_outgoing() {
  if (outgoing_count_ == 0) return;
  state_residence();
  MacBatch batch([this](std::size_t index, const Mac& mac) {
    const Datagram& datagram = outgoing_[index];
    wire::store(datagram.payload + datagram.length - wire::kMacBytes, mac);
  });
  // Encryption takes one datagram at a time, so the first half of a burst does not wait for the
  // second. Clients then work on their answers while this lcore goes on.
  constexpr std::size_t kSealedPerSend = kBurst / 2;
  std::size_t sent = 0;
  std::size_t sealed = 0;
  for (std::size_t i = 0; i < outgoing_count_; ++i) {
    if (protections_[i] == Protection::kSigned) {
      batch.add(i, outgoing_keys_[i], outgoing_[i].payload, outgoing_[i].length);
    } else if (protections_[i] == Protection::kEncrypted) {
      sealer_.seal(outgoing_keys_[i], ++sealed_, {outgoing_[i].payload, outgoing_[i].length});
      ++sealed;
    }
    if (sealed == kSealedPerSend || i + 1 == outgoing_count_) {
      batch.flush();
      port_.send({&outgoing_[sent], i + 1 - sent});
      sent = i + 1;
      sealed = 0;
    }
  }
  outgoing_count_ = 0;
}

// Reads the counter once for the burst, as late as possible, because the read is expensive. A reply
// may leave later than it states, which only widens a client's bound.
template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::state_residence() {
  const std::uint64_t now_ticks = clock_.ticks();
  for (std::size_t i = 0; i < outgoing_count_; ++i) {
    if (protections_[i] == Protection::kNone) continue;
    wire::Header& header = wire::overlay<wire::Header>(outgoing_[i].payload);
    const Nanoseconds residence_ns = clock_.nanoseconds(now_ticks - outgoing_[i].stamp.ticks);
    header.residence_ns = static_cast<std::uint32_t>(
        std::clamp<Nanoseconds>(residence_ns, 0, std::numeric_limits<std::uint32_t>::max()));
    if (header.kind == wire::Kind::kReply) counters_.residence.record(residence_ns);
  }
}

// The engine checks each order itself: for example, it grants nothing while the clock is LOST.
template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::run_orders(const ClockReading& now) {
  constexpr int kOrdersPerTurn = 64;
  SessionOrder order;
  for (int i = 0; i < kOrdersPerTurn && orders_.pop(order); ++i) {
    // If the ring is full, the predictor misses the outcome but still gets the session's events.
    static_cast<void>(outcomes_.push(engine_.obey(order, now)));
  }
}

template <Port P, Clock C, Observer O>
void FastPath<P, C, O>::run_task(const ClockReading& now) {
  if (current_task_ == nullptr && !tasks_.pop(current_task_)) return;
  EngineTask* task = current_task_;
  current_task_ = nullptr;
  // A task that is done may be destroyed by its owner before run() has returned here.
  if (!task->run(engine_, now)) current_task_ = task;
}

}  // namespace driftlock
