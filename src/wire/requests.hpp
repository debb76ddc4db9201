// What a client asks for: for each operation a record of 96 bytes. All begin with the same head and
// end with the name of a lock; between them are the 21 bytes that are the operation's own. The
// offsets are in docs/protocol.md.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <type_traits>

#include "src/wire/wire.hpp"

namespace driftlock::wire {

struct [[gnu::packed, gnu::may_alias]] RequestHead {
  Op op = Op::kNone;
  std::uint8_t flags = 0;        // of the operation: kTakeOver, kUsedInAdvance, kHeldNoMore
  std::uint8_t slot = kNoSlot;   // the session's request slot
  Mode mode = Mode::kExclusive;  // acquire, convert, reclaim
  std::uint32_t sequence = 0;    // the slot's last sequence number + 1; a repeat keeps its own
  std::uint16_t namespace_id = 0;
  std::uint8_t key_length = 0;  // 1 to 64 if the operation names a lock
};
struct [[gnu::packed, gnu::may_alias]] RequestKey {
  std::array<std::uint8_t, kKeyBytesMax> key{};  // bytes past key_length are 0
};
inline constexpr std::size_t kKeyOffset = kRecordBytes - sizeof(RequestKey);
inline constexpr std::size_t kFieldBytes = kKeyOffset - sizeof(RequestHead);

template <Op kOperation, typename Fields>
struct [[gnu::packed, gnu::may_alias]] RequestFor : RequestHead, Fields, RequestKey {
  static constexpr Op kOp = kOperation;
  static_assert(sizeof(Fields) == kFieldBytes && std::is_trivially_copyable_v<Fields>);

  RequestFor() {
    op = kOperation;
  }

  [[nodiscard]] std::span<const std::uint8_t> key_bytes() const {
    return {key.data(), key_length <= kKeyBytesMax ? key_length : kKeyBytesMax};
  }
  template <typename Other>
  void name_lock_of(const Other& other) {
    namespace_id = other.namespace_id;
    key_length = other.key_length;
    key = other.key;
  }
};

struct [[gnu::packed, gnu::may_alias]] AnyFields {
  std::array<std::uint8_t, kFieldBytes> bytes{};
};
struct [[gnu::packed, gnu::may_alias]] AcquireFields {
  std::uint8_t stands_by = 0;     // 1: a candidate in an election, whose long wait is no finding
  std::uint16_t permits = 0;      // semaphore: how many are wanted
  std::uint16_t permits_max = 0;  // semaphore: its size N
  std::uint64_t wait_ns = 0;      // 0 = try
  // The expected release time by the client's clock; 0 = not stated. With kWaitedBefore: when the
  // wait began. With kFromPlace: the place.
  std::int64_t predicted_release_ns = 0;
};
struct [[gnu::packed, gnu::may_alias]] AcquireGroupFields {
  std::uint8_t more_count = 0;   // records that follow
  std::uint16_t lock_count = 0;  // 1 to kGroupKeysMax
  std::uint16_t reserved = 0;
  std::uint64_t wait_ns = 0;
  std::int64_t predicted_release_ns = 0;
};
struct [[gnu::packed, gnu::may_alias]] HoldFields {
  std::uint8_t reserved = 0;
  std::uint32_t used_after_us =
      0;  // kUsedInAdvance: from the arrival of the early grant to its use
  std::uint64_t token = 0;
  std::int64_t client_time_ns = 0;  // release: the client's clock now
};
struct [[gnu::packed, gnu::may_alias]] ConvertFields {
  std::array<std::uint8_t, 5> reserved{};
  std::uint64_t token = 0;
  std::int64_t wait_ns = 0;  // 0 = try
};
struct [[gnu::packed, gnu::may_alias]] ReclaimFields {
  std::uint8_t more_count = 0;
  std::uint16_t permits = 0;
  std::uint16_t permits_max = 0;
  std::uint64_t token = 0;
  std::uint64_t ticket = 0;
};
struct [[gnu::packed, gnu::may_alias]] RenewFields {
  std::uint8_t repairs = 0;  // holds that the client has repaired since its last renewal
  std::uint8_t slots = 0;    // request slots wanted; see kAddsSlots
  std::array<std::uint8_t, 3> reserved{};
  std::uint64_t term_ns = 0;     // wanted; 0 = as it was
  std::uint64_t heard_loss = 0;  // the token that the last renewal answered; see kHearsLosses
};
struct [[gnu::packed, gnu::may_alias]] CancelFields {
  std::uint8_t other_slot = 0;  // request slot of the operation to cancel
  std::uint32_t reserved = 0;
  std::uint64_t other_sequence = 0;
  std::uint64_t reserved_end = 0;
};
struct [[gnu::packed, gnu::may_alias]] PageFields {
  std::uint8_t more_count = 0;  // records that follow, to be filled
  std::uint32_t reserved = 0;
  std::uint64_t from = 0;         // where the page begins; 0 = the first. Describe: bytes of text
  std::uint64_t unreachable = 0;  // slot map: an owner that does not answer (endpoint_word()), or 0
};
struct [[gnu::packed, gnu::may_alias]] ReclaimCompleteFields {
  std::array<std::uint8_t, 5> reserved{};
  std::uint32_t map_version = 0;  // by which the client has moved its locks
  std::array<std::uint8_t, 12> reserved_end{};
};

using Request = RequestFor<Op::kNone, AnyFields>;  // any of them
using AcquireRequest = RequestFor<Op::kAcquire, AcquireFields>;
using AcquireGroupRequest = RequestFor<Op::kAcquireGroup, AcquireGroupFields>;
using ReleaseRequest = RequestFor<Op::kRelease, HoldFields>;
using ConvertRequest = RequestFor<Op::kConvert, ConvertFields>;
using ReclaimRequest = RequestFor<Op::kReclaim, ReclaimFields>;
using ReclaimCompleteRequest = RequestFor<Op::kReclaimComplete, ReclaimCompleteFields>;
using RenewRequest = RequestFor<Op::kRenew, RenewFields>;
using CancelRequest = RequestFor<Op::kCancel, CancelFields>;
using KeepRequest = RequestFor<Op::kAdvance, HoldFields>;
using GiveBackRequest = RequestFor<Op::kRecall, HoldFields>;
using LeaveRequest = RequestFor<Op::kPlace, HoldFields>;  // `token` is the place
using PageRequest = RequestFor<Op::kNone, PageFields>;    // slot map, held, query, describe
static_assert(sizeof(Request) == kRecordBytes && std::is_trivially_copyable_v<Request>);
static_assert(sizeof(AcquireRequest) == kRecordBytes && alignof(AcquireRequest) == 1);

// Reinterprets a record as that of another operation.
template <typename To, typename From>
[[nodiscard]] To& as(From& record) {
  static_assert(sizeof(To) == kRecordBytes && sizeof(From) == kRecordBytes);
  return *reinterpret_cast<To*>(&record);  // these types may alias
}
template <typename To, typename From>
[[nodiscard]] const To& as(const From& record) {
  static_assert(sizeof(To) == kRecordBytes && sizeof(From) == kRecordBytes);
  return *reinterpret_cast<const To*>(&record);
}

// The token by which a request names a hold; 0 if it names none.
inline std::uint64_t token_of(const Request& request) {
  return names_hold(request.op) ? std::uint64_t{as<ReleaseRequest>(request).token} : 0;
}
// The number of records that follow a request.
inline std::size_t more_count(const Request& request) {
  return takes_more(request.op) ? as<PageRequest>(request).more_count : 0;
}

// A lock that is held, in the body of a kMore record of the answer to kHeld.
struct [[gnu::packed, gnu::may_alias]] HeldRecord {
  std::uint64_t token = 0;
  std::uint64_t session_id = 0;
  std::int64_t lease_end_ns = 0;
  std::uint16_t permits = 0;      // out of permits_max; a shared hold takes one
  std::uint16_t permits_max = 0;  // 65535 for a reader-writer lock
  std::uint16_t namespace_id = 0;
  std::uint8_t key_length = 0;  // 0: the list ends here
  std::array<std::uint8_t, kKeyBytesMax> key{};
};
static_assert(sizeof(HeldRecord) == sizeof(More::body));

// One hold in the records that follow a reclaim; its key follows.
struct [[gnu::packed]] ReclaimEntry {
  std::uint64_t token = 0;
  std::uint64_t ticket = 0;
  std::uint16_t namespace_id = 0;
  std::uint16_t permits = 0;
  std::uint16_t permits_max = 0;
  Mode mode = Mode::kExclusive;
  std::uint8_t key_length = 0;  // 0: the list ends here
};

// Takes the next hold from the bodies of these records. False at their end.
inline bool next_reclaim(std::span<const std::uint8_t>& bodies, ReclaimRequest& reclaim) {
  if (bodies.size() < sizeof(ReclaimEntry)) return false;
  const auto entry = load<ReclaimEntry>(bodies.data());
  bodies = bodies.subspan(sizeof(entry));
  if (entry.key_length == 0 || entry.key_length > std::min(kKeyBytesMax, bodies.size()))
    return false;
  reclaim = {};
  reclaim.token = entry.token;
  reclaim.ticket = entry.ticket;
  reclaim.namespace_id = entry.namespace_id;
  reclaim.permits = entry.permits;
  reclaim.permits_max = entry.permits_max;
  reclaim.mode = entry.mode;
  reclaim.key_length = entry.key_length;
  std::copy_n(bodies.begin(), entry.key_length, reclaim.key.begin());
  bodies = bodies.subspan(entry.key_length);
  return true;
}

// Who has a claim on a lock, in the answer to a query with room for it; its description follows.
enum class ClaimantKind : std::uint8_t {
  kNone = 0,  // there are no more
  kHolds = 1,
  kWaits = 2,
  kKeptForGroup = 3,  // it waits for the other locks of a group, and nobody else gets this one
  kGrantedEarly = 4,  // an early grant that is not known to be used
};
struct [[gnu::packed]] ClaimantRecord {
  ClaimantKind kind = ClaimantKind::kNone;
  std::uint8_t text_length = 0;  // bytes of description that follow
  std::uint16_t permits = 0;
  std::uint64_t client_id = 0;
  std::uint64_t session_id = 0;
  std::uint64_t token = 0;        // holders only
  std::int64_t lease_end_ns = 0;  // holders only
  std::uint32_t since_ms = 0;     // how long it has held or waited
  std::uint32_t ipv4 = 0;         // where its session's last request came from
  std::uint16_t udp_port = 0;
  Bytes16 ipv6{};  // if `ipv4` is 0
};
static_assert(sizeof(ClaimantRecord) == 62 && std::is_trivially_copyable_v<ClaimantRecord>);
inline constexpr std::size_t kDescriptionBytesMax = 240;

// Acquire: take the lock from its holders at once, under a higher token. Only in a namespace whose
// policy is `fence`, where whatever the lock guards checks tokens.
inline constexpr std::uint8_t kTakeOver = 1;
// Release and keep: the lock was granted early and taken without asking; `used_after_us` is stated.
inline constexpr std::uint8_t kUsedInAdvance = 2;
// Release: the client holds nothing of the lock, however often it had taken it. Only this flag ends
// a hold that was handed over and not reclaimed.
inline constexpr std::uint8_t kHeldNoMore = 4;
// Acquire and group: a separate hold, which excludes the session's other holds as it excludes other
// clients. The node must offer kSeparateHolds.
inline constexpr std::uint8_t kOwnHold = 8;
// Acquire and group: the wait began at the node's previous incarnation, at `predicted_release_ns`
// by the node's clock. It is queued ahead of later arrivals.
inline constexpr std::uint8_t kWaitedBefore = 16;
// Group: the first 64 bytes of its names are in this record's key, so that the largest group fits
// kOpsSentMax records. The node must offer kPacksGroups.
inline constexpr std::uint8_t kNamesInKey = 32;
// Release: the client takes an early grant of this lock, in the answer's token and ticket.
inline constexpr std::uint8_t kGrantAgain = 64;
// Acquire: if it has to wait, it is answered kParked. The node must offer kParksWaits.
inline constexpr std::uint8_t kMayPark = 128;
// Acquire, with kMayPark: it was parked before, at the place in `predicted_release_ns`.
inline constexpr std::uint8_t kFromPlace = 2;
// Query: the state after the change that follows number `from`; kParked if there is none yet.
inline constexpr std::uint8_t kNextChange = 1;
// Held: only the holds of this session, in slots that are not moving.
inline constexpr std::uint8_t kOfThisSession = 1;
// Slot map: with the IPv6 addresses of the owners at its end.
inline constexpr std::uint8_t kWithIpv6 = 1;

// kProbeReport's record: what was seen of one session, at the reporter's interface, since the
// report before. Answered kDenied unless that session is the reporter's own client's or its host's.
struct [[gnu::packed, gnu::may_alias]] ProbeReport {
  Op op = Op::kProbeReport;
  std::uint8_t flags = 0;
  std::uint8_t slot = kNoSlot;
  std::uint8_t clock = 0;  // of all its durations: kReportClockMonotonic
  std::uint32_t sequence = 0;
  std::uint64_t session_id = 0;  // the session seen
  std::uint64_t span_ns = 0;     // time that the report covers
  std::uint32_t requests = 0;    // datagrams that left, repeats by the network not counted
  std::uint32_t replies = 0;     // of these and earlier ones, answered in the span
  std::uint32_t repeats = 0;     // sent again before an answer was seen
  std::uint32_t unmatched = 0;   // answers to nothing that was seen
  std::uint32_t errors = 0;      // of the replies, those of kind error
  std::uint32_t pushes = 0;
  std::uint64_t p50_ns = 0;  // request to reply; 0 without replies
  std::uint64_t p99_ns = 0;
  std::uint64_t sum_ns = 0;  // of all replies
  std::array<std::uint8_t, 24> reserved{};
};
static_assert(sizeof(ProbeReport) == kRecordBytes && std::is_trivially_copyable_v<ProbeReport>);
inline constexpr std::uint8_t kReportClockMonotonic = 1;  // the reporter's CLOCK_MONOTONIC

}  // namespace driftlock::wire
