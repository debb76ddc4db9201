#include "tools/bench/lock_load.hpp"

#include <algorithm>
#include <cstdio>
#include <cstring>

#include "src/base/assert.hpp"
#include "src/base/time.hpp"
#include "src/lock/tables/session_table.hpp"

namespace driftlock::bench {
namespace {

constexpr std::uint8_t kKeyLength = 16;

void name_key(std::size_t key, wire::Request& request) {
  // "bench/0000001234"; written by hand, since this runs once per request.
  std::memcpy(request.key.data(), "bench/0000000000", kKeyLength);
  for (std::size_t digit = kKeyLength; key != 0; key /= 10) {
    request.key[--digit] = static_cast<std::uint8_t>('0' + key % 10);
  }
  request.key_length = kKeyLength;
}

std::size_t sign(const SecretKey& key, wire::Header header, std::size_t operations,
                 std::uint8_t* payload) {
  header.op_count = static_cast<std::uint8_t>(operations);
  header.length = static_cast<std::uint16_t>(wire::datagram_bytes(operations));
  wire::store(payload, header);
  sign_datagram(key, {payload, header.length});
  return header.length;
}

}  // namespace

LockLoad::LockLoad(const LoadOptions& options)
    : options_(options),
      lanes_per_session_(options.lanes_per_session != 0
                             ? options.lanes_per_session
                             : std::max<std::size_t>(1, kSlotsPerSession / options.batch)),
      random_(options.seed),
      sessions_((options.lanes + lanes_per_session_ - 1) / lanes_per_session_),
      attempts_(options.lanes),
      operations_(options.lanes * options.batch),
      tokens_(options.keys),
      unfilled_(operations_.size()) {
  DRIFTLOCK_ASSERT(options.batch >= 1 && options.batch <= wire::kOpsMax);
  DRIFTLOCK_ASSERT(options.keys >= operations_.size());
  for (SessionState& session : sessions_) {
    for (std::uint8_t& byte : session.nonce) byte = static_cast<std::uint8_t>(random_());
  }
  for (std::size_t i = 0; i < operations_.size(); ++i) operations_[i].key = i;
}

std::size_t LockLoad::write_open(std::size_t index, std::uint8_t* payload) {
  wire::OpenRequest request;
  request.slots = static_cast<std::uint8_t>(lanes_per_session_ * options_.batch);
  request.client_nonce = sessions_[index].nonce;
  request.cookie = sessions_[index].cookie;
  request.term_ns = options_.term_ns;
  if (options_.encrypt) set_public_key(request, share_.public_key());
  if (has_aes_gcm()) request.flags |= wire::kOffersAesGcm;
  wire::store(wire::record(payload, 0), request);
  wire::Header header;
  header.session_id = options_.client_id;
  header.nonce = options_.seed << 32 | index;
  return sign(options_.client_key, header, 1, payload);
}

bool LockLoad::take_open_reply(std::size_t index, const std::uint8_t* payload, std::size_t length) {
  if (length != wire::datagram_bytes(1)) return false;
  const auto reply = wire::load<wire::OpenReply>(wire::record(payload, 0));
  // Left over from a load before, or a second answer about the session before.
  const std::uint64_t nonce = wire::load<wire::Header>(payload).nonce;
  if (reply.op != wire::Op::kOpen || nonce != (options_.seed << 32 | index)) return false;
  SessionState& session = sessions_[index];
  if (reply.status == wire::Status::kCookie) {
    session.cookie = reply.cookie;
    return true;
  }
  DRIFTLOCK_ASSERT(reply.status == wire::Status::kOk &&
                   reply.slots == lanes_per_session_ * options_.batch);
  session.id = reply.session_id;
  session.key =
      derive_session_key(options_.client_key, session.nonce, reply.node_nonce, reply.session_id);
  if (options_.encrypt) session.key = share_.agree(session.key, public_key_of(reply)).value();
  if ((reply.features & wire::kUsesAesGcm) != 0) session.key = for_aes_gcm(session.key);
  return true;
}

std::size_t LockLoad::protect(const SessionState& session, wire::Header header,
                              std::size_t operations, std::uint8_t* payload) const {
  if (!options_.encrypt) return sign(session.key, header, operations, payload);
  header.op_count = static_cast<std::uint8_t>(operations);
  header.length = static_cast<std::uint16_t>(wire::datagram_bytes(operations));
  wire::store(payload, header);
  sealer_.seal(session.key, ++sealed_, {payload, header.length});
  return header.length;
}

std::size_t LockLoad::write_close(std::size_t index, std::uint8_t* payload) const {
  wire::Request request;
  request.op = wire::Op::kClose;
  request.slot = 0;
  // After what is under way there.
  request.sequence = operations_[index * lanes_per_session_ * options_.batch].sequence + 1;
  wire::store(wire::record(payload, 0), request);
  wire::Header header;
  header.session_id = sessions_[index].id;
  return protect(sessions_[index], header, 1, payload);
}

wire::Request LockLoad::request_of(std::size_t lane, std::size_t place) const {
  const Operation& operation = operations_[lane * options_.batch + place];
  wire::Request request;
  request.op = operation.releasing ? wire::Op::kRelease : wire::Op::kAcquire;
  request.slot = static_cast<std::uint8_t>(lane % lanes_per_session_ * options_.batch + place);
  request.sequence = operation.sequence;
  if (operation.releasing) {
    wire::as<wire::ReleaseRequest>(request).token = tokens_[operation.key];
  }
  name_key(operation.key, request);
  return request;
}

std::size_t LockLoad::write_request(std::size_t lane, std::uint8_t* payload) {
  for (std::size_t place = 0; place < options_.batch; ++place) {
    wire::store(wire::record(payload, place), request_of(lane, place));
  }
  const SessionState& session = sessions_[session_of(lane)];
  wire::Header header;
  header.session_id = session.id;
  header.nonce = std::uint64_t{++attempts_[lane].sent} << 32 | lane;
  return protect(session, header, options_.batch, payload);
}

std::size_t LockLoad::take(const std::uint8_t* payload, std::size_t length) {
  if (length != wire::datagram_bytes(options_.batch)) return lanes();
  // A second answer to an open that was asked for again.
  if (static_cast<wire::Op>(*wire::record(payload, 0)) == wire::Op::kOpen) return lanes();
  const auto header = wire::load<wire::Header>(payload);
  const auto lane = static_cast<std::uint32_t>(header.nonce);
  if (SessionTable::is_encrypted(header.session_id) != options_.encrypt) return lanes();
  if (lane >= lanes() || header.nonce >> 32 <= attempts_[lane].settled) return lanes();
  attempts_[lane].settled = attempts_[lane].sent;
  if (header.kind == wire::Kind::kReply) {
    std::array<std::uint8_t, wire::kDatagramBytesMax> plain;
    if (options_.encrypt) {
      std::memcpy(plain.data(), payload, length);
      const bool genuine = sealer_.unseal(sessions_[session_of(lane)].key, {plain.data(), length});
      DRIFTLOCK_ASSERT(genuine);
      payload = plain.data();
    }
    for (std::size_t place = 0; place < options_.batch; ++place) {
      take_reply(lane * options_.batch + place,
                 wire::load<wire::Reply>(wire::record(payload, place)));
    }
  }
  return lane;
}

void LockLoad::take_reply(std::size_t index, const wire::Reply& reply) {
  Operation& operation = operations_[index];
  if (reply.status != wire::Status::kOk || reply.sequence != operation.sequence) {
    std::fprintf(stderr, "operation %zu: %s %u was answered %s %u\n", index,
                 wire::to_string(reply.op), operation.sequence, wire::to_string(reply.status),
                 std::uint32_t{reply.sequence});
    DRIFTLOCK_ASSERT(false && "the node serves the load");
  }
  if (!operation.releasing) tokens_[operation.key] = reply.token;
  ++replies_;
  ++operation.sequence;
  choose_next(index);
}

// An operation's keys are those that leave its number when divided by the count of operations.
void LockLoad::choose_next(std::size_t index) {
  Operation& operation = operations_[index];
  const std::size_t count = operations_.size();
  if (!operation.filled) {
    if (operation.key + count < options_.keys) {
      operation.key += count;
      return;
    }
    operation.filled = true;
    --unfilled_;
  }
  if (operation.releasing) {
    operation.releasing = false;  // takes the same key again
    return;
  }
  operation.releasing = true;
  const std::size_t own = (options_.keys - index + count - 1) / count;
  operation.key = index + count * (random_() % own);
}

}  // namespace driftlock::bench
