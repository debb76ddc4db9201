// Protocol v1 on the wire: docs/protocol.md in C++. Fixed layout, little-endian, packed, no
// padding. What is asked for is in requests.hpp, the table of operations in operations.hpp.
//
//   datagram = Header (48) + op_count records (96 each) + MAC (16)
//
// A reply carries as many records as its request, so that it is never longer. Every record is
// answered in its place. All instants are TAI nanoseconds, all durations nanoseconds, unless a name
// says otherwise.
#pragma once

#include <array>
#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <span>
#include <type_traits>

#include "src/wire/operations.hpp"

#include "src/base/time.hpp"

namespace driftlock::wire {

static_assert(std::endian::native == std::endian::little, "the layout is read in place");

inline constexpr std::uint32_t kMagic = 0x314B4C44;  // "DLK1" in the order of the bytes
inline constexpr std::uint8_t kVersion = 1;
inline constexpr std::uint16_t kDefaultPort = 4780;
inline constexpr std::size_t kRecordBytes = 96;
inline constexpr std::size_t kKeyBytesMax = 64;
inline constexpr std::size_t kOpsMax =
    14;  // 48 + 14 * 96 + 16 = 1408 bytes: fits an Ethernet frame
// The limit for senders: 1216 bytes fit an MTU of 1280, over IPv6 too.
inline constexpr std::size_t kOpsSentMax = 12;
inline constexpr std::size_t kSlotsMax = 255;
// Waits use only the first request slots, for which the answer to a renewal has one bit each.
inline constexpr std::size_t kWaitSlotsMax = 64;
inline constexpr std::uint8_t kNoSlot = 0xFF;
inline constexpr std::uint32_t kUnknownError = 0xFFFFFFFF;

using Bytes16 = std::array<std::uint8_t, 16>;

enum class Kind : std::uint8_t {
  kRequest = 0,
  kReply = 1,
  kPush = 2,      // node to client, unasked: the late answer to a queued request, or a notice
  kError = 3,     // node to client, header only, not authenticated: a hint, never a fact
  kTransfer = 6,  // node to node, signed with the cluster's key
};

enum class Mode : std::uint8_t { kExclusive = 0, kShared = 1, kSemaphore = 2 };

enum class Status : std::uint8_t {
  kOk = 0,
  kQueued = 1,      // acquire: waiting; the grant will be pushed
  kBusy = 2,        // acquire (try): held by others
  kTimeout = 3,     // acquire: the wait's deadline passed
  kNotHeld = 4,     // release: this session does not hold the lock
  kStaleToken = 5,  // release: held, under another token
  kNoSession = 6,   // no such session (it ended, or the node restarted)
  kFull = 7,        // a table of the node is full
  kBadRequest = 8,  // a field is out of its range
  kBadVersion = 9,
  kCookie = 10,         // open: repeat with this cookie
  kClockLost = 11,      // the node does not know what time it is: nothing new is granted
  kStaleSequence = 12,  // older than the slot's last request, whose answer is gone
  kMisordered = 13,     // skips ahead of the slot's next sequence number
  kFalseRepeat = 14,    // repeats a sequence number with another request
  kCancelled = 15,      // acquire: cancelled
  kSessionEnded = 16,   // wait: the session ended while the request was queued
  kDenied = 17,         // this client may not do that
  kModeConflict = 18,   // acquire: the lock lives in a mode or size that does not fit the request
  kNotReady = 19,    // after a restart: old leases may still be alive, nothing new is granted yet
  kRevoked = 20,     // notice: the lock was given to another under a higher token
  kDeadlock = 21,    // convert: another holder waits for the same upgrade already
  kQuota = 22,       // the namespace's or the client's share is used up
  kWrongOwner = 23,  // in a cluster: another node serves this lock's slot, or nobody does just now
  kMoving = 24,      // in a cluster: the slot is being handed over; retry at once
  kParked = 25,      // the request has a place, and no request slot; a push says when to ask again
};
inline constexpr std::size_t kStatusCount = 26;

// Header of every datagram, 48 bytes.
struct [[gnu::packed, gnu::may_alias]] Header {
  std::uint32_t magic = kMagic;
  std::uint8_t version = kVersion;
  Kind kind = Kind::kRequest;
  std::uint16_t length = 0;      // of the whole datagram, MAC included, bytes
  std::uint64_t session_id = 0;  // in an open: the client's id, whose key signs it
  std::uint64_t nonce = 0;       // chosen by the client, repeated in the reply
  std::int64_t time_ns = 0;  // request: the client's clock; reply: the node's at receipt (middle)
  std::uint32_t residence_ns = 0;          // reply: from receipt to sending; request: 0
  std::uint32_t error_ns = kUnknownError;  // half width of the hard bound on time_ns
  std::uint8_t clock_state = 0;            // ClockState of the sender
  std::uint8_t stamp_source = 0;           // reply: StampSource of time_ns
  std::uint8_t op_count = 0;               // records that follow
  std::uint8_t status = 0;                 // kError: a Status; else 0
  std::uint32_t epoch = 0;  // reply: the node's epoch; request: the last one the client saw
};
static_assert(sizeof(Header) == 48 && std::is_trivially_copyable_v<Header>);

// Open: the session accepts early grants.
inline constexpr std::uint8_t kTakesAdvances = 1;

// The answer to one operation, 96 bytes.
struct [[gnu::packed, gnu::may_alias]] Reply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // acquire: fencing token; query: of the newest holder; wrong owner: endpoint_word() of the right
  // one, 0 = not known; slot map: bytes in all
  std::uint64_t token = 0;
  std::int64_t lease_end_ns = 0;  // acquire, renew: stop when your `latest` reaches it
  std::int64_t term_ns = 0;   // acquire, renew: the lease's term, counted from sending by a client
                              // whose clock is not synchronized
  std::uint32_t holders = 0;  // query, busy; time: a TimeSource; renew: request slots
  std::uint32_t waiters = 0;  // query: queue's length; queued: those ahead
  std::int64_t earliest_ns = 0;  // time: hard bound at receipt
  std::int64_t latest_ns = 0;
  std::uint64_t sigma_ns = 0;              // time: statistical, one standard deviation
  std::int64_t clock_residual_ns = 0;      // release: client's clock against the node's
  std::int64_t behaviour_residual_ns = 0;  // release: held longer (+) or shorter than predicted
  // Acquire, reclaim: what proves the grant to the node's next incarnation.
  std::uint64_t ticket = 0;
  std::uint32_t wait_forecast_us = 0;  // queued, query: the expected wait; 0 = unknown
  std::uint32_t map_version = 0;       // in a cluster: of the node's map of slots
};
static_assert(sizeof(Reply) == kRecordBytes && std::is_trivially_copyable_v<Reply>);

// kOpen's record. The datagram is signed with the client's long-term key, both ways. The first open
// has a zero cookie and is answered kCookie without any state kept; the second repeats it with the
// cookie.
struct [[gnu::packed]] OpenRequest {
  Op op = Op::kOpen;
  std::uint8_t flags = 0;  // kTakesAdvances, kFixedTerm, kHearsLosses
  std::uint8_t slots = 1;  // wanted, 1 to kSlotsMax
  std::uint8_t reserved0 = 0;
  // Extra time for which the locks stay taken if the lease expires; at most kLockDelayMsMax.
  std::uint32_t lock_delay_ms = 0;
  Bytes16 client_nonce{};  // random; the same in every repeat of this open
  Bytes16 cookie{};
  std::int64_t term_ns = 0;  // lease term wanted; 0 = the node's default
  std::array<std::uint8_t, 32> reserved{};
  // kWithPass: the open is valid only at the owner of this slot and epoch, near this time on its
  // clock.
  std::uint16_t pass_slot = 0;
  std::uint16_t namespace_id = 0;  // with or without a pass: for OpenReply::hold_max_ms
  std::uint32_t pass_epoch = 0;
  std::int64_t pass_time_ns = 0;
};
static_assert(sizeof(OpenRequest) == kRecordBytes);

// Open: the term is as asked, no shorter and no longer, and nobody will answer kAskRenewal: for a
// lock that outlives its program.
inline constexpr std::uint8_t kFixedTerm = 2;
// Open: each renewal's answer reports the token of a revoked hold until a renewal acknowledges it,
// because the push may have been lost.
inline constexpr std::uint8_t kHearsLosses = 4;
// Open: the session is to be encrypted; the record has a public key (seal.hpp).
inline constexpr std::uint8_t kEncrypted = 8;
// Open: `cookie` may begin with the pass that any node of the cluster gave, and an acquire may
// follow in the same datagram.
inline constexpr std::uint8_t kWithPass = 16;
// Open, with kEncrypted: the client can use AES-128-GCM.
inline constexpr std::uint8_t kOffersAesGcm = 32;
using PassProof = std::array<std::uint8_t, 12>;

struct [[gnu::packed]] OpenReply {
  Op op = Op::kOpen;
  Status status = Status::kOk;
  std::uint8_t slots = 0;  // granted
  std::uint8_t reserved0 = 0;
  std::uint32_t hold_max_ms = 0;  // the longest hold in the request's namespace; 0 = no limit
  std::uint64_t session_id = 0;
  Bytes16 node_nonce{};  // with client_nonce and session_id it yields the session's key
  Bytes16 cookie{};
  std::int64_t term_ns = 0;  // granted
  std::int64_t lease_end_ns = 0;
  std::uint32_t features = 0;  // of the node: kSeparateHolds, kNamesClients, kPacksGroups
  std::array<std::uint8_t, 16> reserved{};
  PassProof pass{};
};
inline constexpr std::uint32_t kSeparateHolds = 1;
// The node stores descriptions and includes them in answers to queries.
inline constexpr std::uint32_t kNamesClients = 2;
inline constexpr std::uint32_t kPacksGroups = 4;   // takes kNamesInKey
inline constexpr std::uint32_t kEncrypts = 8;      // this session; the record has a public key
inline constexpr std::uint32_t kGivesPasses = 16;  // issues and accepts passes; the record has one
inline constexpr std::uint32_t kParksWaits = 32;   // takes kMayPark
inline constexpr std::uint32_t kTellsHolds = 64;   // a renewal's answer has a HoldDigest
inline constexpr std::uint32_t kReclaimsMany = 128;  // a reclaim may list several holds
inline constexpr std::uint32_t kHearsAgents = 256;   // takes Op::kWitness
inline constexpr std::uint32_t kUsesAesGcm = 512;    // this session
inline constexpr std::uint32_t kTakesSegments =
    1024;                                          // the client may use UDP segmentation offload
inline constexpr std::uint32_t kAddsSlots = 2048;  // a renewal may ask for more request slots
static_assert(sizeof(OpenReply) == kRecordBytes);

// Whether an acquire that follows this open is carried out. It would be in clear text.
[[nodiscard]] constexpr bool takes_acquire(const OpenRequest& request, const OpenReply& reply) {
  return (request.flags & (kWithPass | kEncrypted)) == kWithPass &&
         (reply.features & kGivesPasses) != 0;
}

// A group acquire is its record and `more_count` further ones, each beginning with Op::kMore.
// Their bodies, put together, name the keys one after another: namespace (2), mode (1: exclusive or
// shared), key length (1), key. In the reply the bodies hold a Grant per key, kGrantsPerRecord
// each, in the same order: the request must have records enough for them.
struct [[gnu::packed]] More {
  Op op = Op::kMore;
  std::array<std::uint8_t, 95> body{};
};
static_assert(sizeof(More) == kRecordBytes);

struct [[gnu::packed]] Grant {
  std::uint64_t token = 0;
  std::uint64_t ticket = 0;
};

// An owner's address and UDP port in one number.
inline constexpr std::uint64_t endpoint_word(std::uint32_t ipv4, std::uint16_t udp_port) {
  return (std::uint64_t{ipv4} << 16) | udp_port;
}

// In that number an owner without IPv4 has 240.0.0.0 plus its node id, which no network routes.
inline constexpr std::uint32_t kStandInNetwork = 0xF0000000;
inline constexpr bool is_stand_in(std::uint64_t word) {
  return word >> 32 == kStandInNetwork >> 16;
}

inline constexpr std::uint32_t kLockDelayMsMax = 60'000;
inline constexpr std::size_t kGroupKeysMax = 16;
inline constexpr std::size_t kGroupKeyHeadBytes = 4;
inline constexpr std::size_t kGrantsPerRecord = sizeof(More::body) / sizeof(Grant);
inline constexpr std::size_t more_records(std::size_t keys) {
  return (keys + kGrantsPerRecord - 1) / kGrantsPerRecord;
}

inline constexpr std::size_t kMacBytes = 16;
inline constexpr std::size_t kErrorBytes = sizeof(Header);
inline constexpr std::size_t datagram_bytes(std::size_t op_count) {
  return sizeof(Header) + op_count * kRecordBytes + kMacBytes;
}
inline constexpr std::size_t kDatagramBytesMin = datagram_bytes(1);
inline constexpr std::size_t kDatagramBytesMax = datagram_bytes(kOpsMax);

// Packets are not aligned: every record is copied in and out.
template <typename T>
[[nodiscard]] T load(const std::uint8_t* from) {
  static_assert(std::is_trivially_copyable_v<T>);
  T value;
  std::memcpy(&value, from, sizeof(T));
  return value;
}
template <typename T>
void store(std::uint8_t* to, const T& value) {
  static_assert(std::is_trivially_copyable_v<T>);
  std::memcpy(to, &value, sizeof(T));
}
// A header or record to write in place, field by field. Copying in a temporary would stall store
// forwarding. (These types may alias.)
template <typename T>
[[nodiscard]] T& overlay(std::uint8_t* bytes) {
  static_assert(std::is_same_v<T, Header> || std::is_same_v<T, Reply>);
  return *reinterpret_cast<T*>(bytes);
}
// A header or record to read in place, if only a few fields are needed.
template <typename T>
[[nodiscard]] const T& view(const std::uint8_t* bytes) {
  static_assert(alignof(T) == 1 && std::is_trivially_copyable_v<T>);
  return *reinterpret_cast<const T*>(bytes);
}
inline std::uint8_t* record(std::uint8_t* datagram, std::size_t index) {
  return datagram + sizeof(Header) + index * kRecordBytes;
}
inline const std::uint8_t* record(const std::uint8_t* datagram, std::size_t index) {
  return datagram + sizeof(Header) + index * kRecordBytes;
}

// Why a datagram was not served, for the counters.
enum class Reject : std::uint8_t {
  kNone = 0,
  kTruncated,  // shorter than its header says, or than the shortest datagram
  kOversized,  // longer than its header says, or than the longest datagram
  kBadMagic,
  kBadVersion,  // answered with kError
  kBadKind,
  kBadCount,        // op_count does not fit the length
  kUnknownClient,   // open by a client without a key
  kUnknownSession,  // answered with kError
  kBadMac,
};
inline constexpr std::size_t kRejectCount = 10;

const char* to_string(Op op);
const char* to_string(Status status);
const char* to_string(Mode mode);
const char* to_string(Reject reject);

// Checks everything about a request that needs no key: sizes, magic, version, kind, count.
[[nodiscard]] Reject check_request(std::span<const std::uint8_t> datagram);

}  // namespace driftlock::wire
