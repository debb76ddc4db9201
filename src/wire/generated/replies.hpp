// Generated from src/wire/protocol.def by tools/protocol/generate.py. DO NOT EDIT.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "src/wire/generated/numbers.hpp"

namespace driftlock::wire {

// The fields of every reply and notice below. The status decides which record a reply is.
struct [[gnu::packed, gnu::may_alias]] AnyReply {
  // as in the request
  Op op = Op::kNone;
  Status status = Status::kOk;
  // as in the request; 255 in a notice
  std::uint8_t slot = kNoSlot;
  // as in the request. Query: the holders' mode
  Mode mode = Mode::kExclusive;
  // as in the request
  std::uint32_t sequence = 0;
  std::array<std::uint8_t, 84> reserved_8{};
  // the low 32 bits of the version of the node's map; 0: the node serves all slots
  std::uint32_t map_version = 0;
};
static_assert(sizeof(AnyReply) == 96);

// `ok` to an acquire, a conversion, a reclaim or a keep. For a group, More records follow with a
// Grant for each lock.
struct [[gnu::packed, gnu::may_alias]] GrantReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // the fencing token
  std::uint64_t token = 0;
  // the end of the session's lease. In a pushed early grant: the end of that grant
  std::int64_t lease_end_ns = 0;
  // the session's lease term
  std::int64_t term_ns = 0;
  std::array<std::uint8_t, 48> reserved_32{};
  // proves the grant to a later owner or incarnation
  std::uint64_t ticket = 0;
  std::array<std::uint8_t, 4> reserved_88{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(GrantReply) == 96);

// `ok` to an acquire_item. A MovedGrantReply with a token has these two fields too.
struct [[gnu::packed, gnu::may_alias]] ItemReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  std::uint64_t token = 0;
  std::int64_t lease_end_ns = 0;
  std::int64_t term_ns = 0;
  std::array<std::uint8_t, 8> reserved_32{};
  // the item's place in the request's list, from 0
  std::uint16_t item = 0;
  // the end of the item's key
  std::uint16_t suffix = 0;
  std::array<std::uint8_t, 36> reserved_44{};
  std::uint64_t ticket = 0;
  std::array<std::uint8_t, 4> reserved_88{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(ItemReply) == 96);

// `queued` or `not_ready`.
struct [[gnu::packed, gnu::may_alias]] WaitReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  std::array<std::uint8_t, 16> reserved_8{};
  // the session's lease term
  std::int64_t term_ns = 0;
  // 1: the wait was seen in a cycle of clients that wait for each other. It continues
  std::uint32_t is_deadlocked = 0;
  std::uint32_t waiters_ahead = 0;
  std::array<std::uint8_t, 40> reserved_40{};
  // acquire: until when leases from before a restart may keep the lock; or 0
  std::uint64_t blocked_until_ns = 0;
  // a guess at the time that is left to wait; 0: unknown
  std::uint32_t wait_forecast_us = 0;
  std::uint32_t map_version = 0;
};
static_assert(sizeof(WaitReply) == 96);

// `parked`.
struct [[gnu::packed, gnu::may_alias]] ParkedReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // names the wait
  std::uint64_t place = 0;
  std::array<std::uint8_t, 16> reserved_16{};
  // as in a WaitReply
  std::uint32_t is_deadlocked = 0;
  // how often the node has evicted a parked wait of this session
  std::uint32_t evictions = 0;
  std::array<std::uint8_t, 52> reserved_40{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(ParkedReply) == 96);

// `mode_conflict` to an acquire.
struct [[gnu::packed, gnu::may_alias]] ConflictReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  std::array<std::uint8_t, 28> reserved_8{};
  // the size of the semaphore; 65535: a reader-writer lock; 0: not stated
  std::uint32_t lock_size = 0;
  std::array<std::uint8_t, 52> reserved_40{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(ConflictReply) == 96);

// `wrong_owner`. Ask the owner, or try again shortly if it is unknown.
struct [[gnu::packed, gnu::may_alias]] RedirectReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // IPv4 address * 65536 + port; 0: unknown
  std::uint64_t owner = 0;
  std::array<std::uint8_t, 16> reserved_16{};
  // 1: the group was granted, and only some of its locks have moved
  std::uint32_t is_divided = 0;
  std::array<std::uint8_t, 44> reserved_36{};
  // the epoch of the lock's slot
  std::uint64_t epoch = 0;
  std::array<std::uint8_t, 4> reserved_88{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(RedirectReply) == 96);

// `wrong_owner` to an acquire, if `owner` is 0.
struct [[gnu::packed, gnu::may_alias]] MovedGrantReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  std::uint64_t owner = 0;
  std::array<std::uint8_t, 16> reserved_16{};
  std::uint32_t is_divided = 0;
  std::array<std::uint8_t, 44> reserved_36{};
  // if not 0, the lock was granted under this token and has moved. Release it at the new owner
  std::uint64_t moved_token = 0;
  std::array<std::uint8_t, 4> reserved_88{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(MovedGrantReply) == 96);

// `ok` to a release.
struct [[gnu::packed, gnu::may_alias]] ReleaseReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // with `grant_again`: the token of an early grant, or 0
  std::uint64_t next_token = 0;
  std::array<std::uint8_t, 48> reserved_16{};
  // the client's clock minus the node's, network delay included
  std::int64_t clock_residual_ns = 0;
  // how much longer the lock was held than predicted; 0 without a prediction
  std::int64_t behaviour_residual_ns = 0;
  // the ticket of that early grant
  std::uint64_t next_ticket = 0;
  std::array<std::uint8_t, 4> reserved_88{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(ReleaseReply) == 96);

// `ok` to a reclaim that lists its holds.
struct [[gnu::packed, gnu::may_alias]] ReclaimListReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // the number of holds before the first refusal
  std::uint64_t reclaimed = 0;
  std::int64_t lease_end_ns = 0;
  std::int64_t term_ns = 0;
  std::array<std::uint8_t, 48> reserved_32{};
  std::uint64_t ticket = 0;
  std::array<std::uint8_t, 4> reserved_88{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(ReclaimListReply) == 96);

// `ok` to a renewal.
struct [[gnu::packed, gnu::may_alias]] RenewReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // with `hears_losses`: the token of a revoked hold, or 0
  std::uint64_t lost_token = 0;
  std::int64_t lease_end_ns = 0;
  std::int64_t term_ns = 0;
  // the session's request slots; 0: not stated
  std::uint32_t slots = 0;
  // as in a ParkedReply
  std::uint32_t evictions = 0;
  std::array<std::uint8_t, 16> reserved_40{};
  // with `tells_holds`: a bit for each request slot that waits
  std::uint64_t waiting_slots = 0;
  // 1: the node had no room to store a hold of this session, so that hold ends with its lease
  std::uint8_t cannot_resume = 0;
  std::array<std::uint8_t, 15> reserved_65{};
  // with `tells_holds`: the digest of the session's holds
  std::uint64_t hold_digest = 0;
  std::array<std::uint8_t, 4> reserved_88{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(RenewReply) == 96);

// `ok` to a cancel.
struct [[gnu::packed, gnu::may_alias]] CancelReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // the token of a grant that the cancel has released, or 0
  std::uint64_t released_token = 0;
  std::array<std::uint8_t, 16> reserved_16{};
  // as in a RedirectReply
  std::uint32_t is_divided = 0;
  std::array<std::uint8_t, 56> reserved_36{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(CancelReply) == 96);

// `ok` to a query. The More records have a ClaimantRecord for as many holders and waiters as fit.
// For a past change they have only the newest holder.
struct [[gnu::packed, gnu::may_alias]] QueryReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // the token of the newest holder, or 0
  std::uint64_t newest_token = 0;
  // the latest lease end of the holders
  std::int64_t lease_end_ns = 0;
  // 1: the newest holder's lease has run out, and the holder may still resume
  std::uint8_t is_suspended = 0;
  // 1: a client that is not suspect waits for the lock, or for its pool
  std::uint8_t has_healthy_waiter = 0;
  std::array<std::uint8_t, 6> reserved_26{};
  std::uint32_t holders = 0;
  std::uint32_t waiters = 0;
  std::array<std::uint8_t, 16> reserved_40{};
  // with `next_change`: the number of the change before `change`
  std::uint64_t previous_change = 0;
  // of the newest holder's value; 0: it has none
  std::uint64_t value_serial = 0;
  // until when the newest holder's lock is kept; 0: it is not
  std::int64_t kept_until_ns = 0;
  // with `next_change`: the number of this change; 0: the node does not watch this lock
  std::uint64_t change = 0;
  // a guess at the time that an acquire would wait; 0: unknown
  std::uint32_t wait_forecast_us = 0;
  std::uint32_t map_version = 0;
};
static_assert(sizeof(QueryReply) == 96);

// The node's clock when it read the request.
struct [[gnu::packed, gnu::may_alias]] TimeReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  std::array<std::uint8_t, 24> reserved_8{};
  // what the clock follows: 0 not stated, 1 the kernel's clock, 2 the same by chronyd, 3 a PTP
  // hardware clock, 4 a clock kept by ptp4l, 5 a simulation
  std::uint32_t source = 0;
  std::array<std::uint8_t, 4> reserved_36{};
  // the hard bound
  std::int64_t earliest_ns = 0;
  std::int64_t latest_ns = 0;
  // one standard deviation
  std::uint64_t sigma_ns = 0;
  std::array<std::uint8_t, 28> reserved_64{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(TimeReply) == 96);

// The More records have the map's bytes from `offset` on.
struct [[gnu::packed, gnu::may_alias]] SlotMapReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // the length of the whole map
  std::uint64_t map_bytes = 0;
  std::array<std::uint8_t, 16> reserved_16{};
  // 1: there is no map, because this node serves all slots
  std::uint32_t is_alone = 0;
  std::array<std::uint8_t, 44> reserved_36{};
  // the answering owner as the map names it, or 0
  std::uint64_t own_address = 0;
  std::array<std::uint8_t, 4> reserved_88{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(SlotMapReply) == 96);

// The More records have a HeldRecord each.
struct [[gnu::packed, gnu::may_alias]] HeldReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // 0 after the last page
  std::uint64_t next_page = 0;
  std::array<std::uint8_t, 16> reserved_16{};
  // the number of locks on this page
  std::uint32_t count = 0;
  std::array<std::uint8_t, 56> reserved_36{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(HeldReply) == 96);

// `ok`, `not_stored` or `too_long`, to a request that changes what is stored of a hold.
struct [[gnu::packed, gnu::may_alias]] StoreReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // with the token and the lock's name, it lets any client of the namespace extend or end the kept
  // lock. With `not_stored` it only ends a keeping that no `ok` has confirmed
  std::uint64_t secret = 0;
  std::array<std::uint8_t, 16> reserved_16{};
  // with `not_stored`
  Obstacle obstacle = Obstacle::kNone;
  std::array<std::uint8_t, 7> reserved_33{};
  // with `too_long`: the limit
  std::int64_t longest_ns = 0;
  // the end that is stored; 0: none
  std::int64_t kept_until_ns = 0;
  std::array<std::uint8_t, 36> reserved_56{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(StoreReply) == 96);

// The More records have the value.
struct [[gnu::packed, gnu::may_alias]] ValueReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  std::array<std::uint8_t, 24> reserved_8{};
  // its length; 0: the hold has no value, or has ended
  std::uint32_t text_bytes = 0;
  std::array<std::uint8_t, 56> reserved_36{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(ValueReply) == 96);

// The More records have a ListedLock for each lock.
struct [[gnu::packed, gnu::may_alias]] ListReply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  // 0 after the last page
  std::uint64_t next_page = 0;
  std::array<std::uint8_t, 40> reserved_16{};
  // a bit for each lock of this page, from the lowest: its newest holder is suspended
  std::uint64_t suspended = 0;
  std::array<std::uint8_t, 28> reserved_64{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(ListReply) == 96);

// A push about one hold: it was revoked or recalled, or its holder should step down.
struct [[gnu::packed, gnu::may_alias]] HoldNotice {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  std::uint64_t token = 0;
  std::array<std::uint8_t, 16> reserved_16{};
  // 1: an operator asks for the step-down, and the node revokes the hold unless it is released
  std::uint8_t is_taken_back = 0;
  // of a step-down: the More records that follow have this many bytes of UTF-8, which tell people
  // why
  std::uint8_t cause_length = 0;
  std::array<std::uint8_t, 58> reserved_34{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(HoldNotice) == 96);

// A push that tells a parked request to ask again.
struct [[gnu::packed, gnu::may_alias]] PlaceNotice {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  std::uint64_t place = 0;
  std::array<std::uint8_t, 76> reserved_16{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(PlaceNotice) == 96);

// A push that asks for a renewal.
struct [[gnu::packed, gnu::may_alias]] RenewalNotice {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  std::array<std::uint8_t, 8> reserved_8{};
  std::int64_t lease_end_ns = 0;
  std::int64_t term_ns = 0;
  std::array<std::uint8_t, 60> reserved_32{};
  std::uint32_t map_version = 0;
};
static_assert(sizeof(RenewalNotice) == 96);

// Any reply, with the field names of version 0.1.0. Programs and the test vectors use these names.
// Where it is a grant, they are those of a GrantReply.
struct [[gnu::packed, gnu::may_alias]] Reply {
  Op op = Op::kNone;
  Status status = Status::kOk;
  std::uint8_t slot = kNoSlot;
  Mode mode = Mode::kExclusive;
  std::uint32_t sequence = 0;
  std::uint64_t token = 0;
  std::int64_t lease_end_ns = 0;
  std::int64_t term_ns = 0;
  std::uint32_t holders = 0;
  std::uint32_t waiters = 0;
  std::int64_t earliest_ns = 0;
  std::int64_t latest_ns = 0;
  std::uint64_t sigma_ns = 0;
  std::int64_t clock_residual_ns = 0;
  std::int64_t behaviour_residual_ns = 0;
  std::uint64_t ticket = 0;
  std::uint32_t wait_forecast_us = 0;
  std::uint32_t map_version = 0;
};
static_assert(sizeof(Reply) == 96);

}  // namespace driftlock::wire
