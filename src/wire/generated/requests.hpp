// Generated from src/wire/protocol.def by tools/protocol/generate.py. DO NOT EDIT.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "src/wire/request_frame.hpp"

namespace driftlock::wire {

// The fields of every request below. An operation without a record of its own has only these.
struct [[gnu::packed, gnu::may_alias]] AnyFields {
  std::array<std::uint8_t, 21> reserved_11{};
};
static_assert(sizeof(AnyFields) == 21);
using AnyRequest = RequestFor<Op::kNone, AnyFields>;

// A request that More records may follow.
struct [[gnu::packed, gnu::may_alias]] ContinuedFields {
  // the number of More records
  std::uint8_t more_count = 0;
  std::array<std::uint8_t, 20> reserved_12{};
};
static_assert(sizeof(ContinuedFields) == 21);
using ContinuedRequest = RequestFor<Op::kNone, ContinuedFields>;

// A request that names a hold.
struct [[gnu::packed, gnu::may_alias]] HoldFields {
  std::array<std::uint8_t, 5> reserved_11{};
  // the hold's fencing token
  std::uint64_t token = 0;
  std::array<std::uint8_t, 8> reserved_24{};
};
static_assert(sizeof(HoldFields) == 21);
using HoldRequest = RequestFor<Op::kNone, HoldFields>;

// Takes a lock.
struct [[gnu::packed, gnu::may_alias]] AcquireFields {
  // twice the priority, plus 1 if the client is a candidate in an election, whose long wait is
  // normal
  std::uint8_t standing = 0;
  // semaphore: the permits wanted
  std::uint16_t permits = 0;
  // semaphore: its size, 1 to 65534, the same in every request
  std::uint16_t permits_max = 0;
  // how long to wait; 0: not at all; 2^63 - 1: without a limit
  std::uint64_t wait_ns = 0;
  // when the client expects to release, by its own clock; 0: not stated
  std::int64_t predicted_release_ns = 0;
};
static_assert(sizeof(AcquireFields) == 21);
using AcquireRequest = RequestFor<Op::kAcquire, AcquireFields>;

// An acquire or a group that waited at an earlier incarnation of the node.
struct [[gnu::packed, gnu::may_alias]] RepeatedWaitFields {
  std::uint8_t standing = 0;
  std::uint16_t permits = 0;
  std::uint16_t permits_max = 0;
  std::uint64_t wait_ns = 0;
  // when the wait began, by the node's clock
  std::int64_t waiting_since_ns = 0;
};
static_assert(sizeof(RepeatedWaitFields) == 21);
using RepeatedWaitRequest = RequestFor<Op::kAcquire, RepeatedWaitFields>;

// An acquire that was parked, and is now called.
struct [[gnu::packed, gnu::may_alias]] ParkedAcquireFields {
  std::uint8_t standing = 0;
  std::uint16_t permits = 0;
  std::uint16_t permits_max = 0;
  std::uint64_t wait_ns = 0;
  // the place in the ParkedReply
  std::uint64_t place = 0;
};
static_assert(sizeof(ParkedAcquireFields) == 21);
using ParkedAcquireRequest = RequestFor<Op::kAcquire, ParkedAcquireFields>;

// Takes several locks. The More records have a GroupName for each.
struct [[gnu::packed, gnu::may_alias]] AcquireGroupFields {
  std::uint8_t more_count = 0;
  // 1 to 16
  std::uint16_t lock_count = 0;
  std::array<std::uint8_t, 2> reserved_14{};
  // as in an AcquireRequest
  std::uint64_t wait_ns = 0;
  // as in an AcquireRequest
  std::int64_t predicted_release_ns = 0;
};
static_assert(sizeof(AcquireGroupFields) == 21);
using AcquireGroupRequest = RequestFor<Op::kAcquireGroup, AcquireGroupFields>;

// Takes an item of the pool that `key` names. Its flags and its bytes from 16 on are those of an
// exclusive acquire. The More records have one byte with its `standing`, and then an ItemRun for
// each run of items.
struct [[gnu::packed, gnu::may_alias]] AcquireItemFields {
  std::uint8_t more_count = 0;
  std::array<std::uint8_t, 4> reserved_12{};
  // as in an AcquireRequest
  std::uint64_t wait_ns = 0;
  std::array<std::uint8_t, 8> reserved_24{};
};
static_assert(sizeof(AcquireItemFields) == 21);
using AcquireItemRequest = RequestFor<Op::kAcquireItem, AcquireItemFields>;

// Gives a lock back. Lock, session and token must match.
struct [[gnu::packed, gnu::may_alias]] ReleaseFields {
  std::array<std::uint8_t, 1> reserved_11{};
  // with `used_in_advance`: from the arrival of the early grant to its use
  std::uint32_t used_after_us = 0;
  std::uint64_t token = 0;
  // the client's clock now
  std::int64_t client_time_ns = 0;
};
static_assert(sizeof(ReleaseFields) == 21);
using ReleaseRequest = RequestFor<Op::kRelease, ReleaseFields>;

// Turns an early grant that is in use into an ordinary hold.
struct [[gnu::packed, gnu::may_alias]] KeepFields {
  std::array<std::uint8_t, 1> reserved_11{};
  // as in a ReleaseRequest
  std::uint32_t used_after_us = 0;
  std::uint64_t token = 0;
  std::array<std::uint8_t, 8> reserved_24{};
};
static_assert(sizeof(KeepFields) == 21);
using KeepRequest = RequestFor<Op::kAdvance, KeepFields>;

// Returns an early grant unused.
struct [[gnu::packed, gnu::may_alias]] GiveBackFields {
  std::array<std::uint8_t, 5> reserved_11{};
  std::uint64_t token = 0;
  std::array<std::uint8_t, 8> reserved_24{};
};
static_assert(sizeof(GiveBackFields) == 21);
using GiveBackRequest = RequestFor<Op::kRecall, GiveBackFields>;

// Changes a hold to `mode`.
struct [[gnu::packed, gnu::may_alias]] ConvertFields {
  std::array<std::uint8_t, 5> reserved_11{};
  std::uint64_t token = 0;
  // how long to wait; 0: not at all
  std::int64_t wait_ns = 0;
};
static_assert(sizeof(ConvertFields) == 21);
using ConvertRequest = RequestFor<Op::kConvert, ConvertFields>;

// Proves a hold. With `reclaims_many` it may instead have no key, and More records with a
// ReclaimEntry for each hold.
struct [[gnu::packed, gnu::may_alias]] ReclaimFields {
  // the number of More records
  std::uint8_t more_count = 0;
  // as in the AcquireRequest
  std::uint16_t permits = 0;
  // as in the AcquireRequest
  std::uint16_t permits_max = 0;
  std::uint64_t token = 0;
  // from the grant
  std::uint64_t ticket = 0;
};
static_assert(sizeof(ReclaimFields) == 21);
using ReclaimRequest = RequestFor<Op::kReclaim, ReclaimFields>;

// Lets an owner stop waiting for this client.
struct [[gnu::packed, gnu::may_alias]] ReclaimCompleteFields {
  std::array<std::uint8_t, 5> reserved_11{};
  // the map by which the client has moved its locks
  std::uint32_t map_version = 0;
  std::array<std::uint8_t, 4> reserved_20{};
  // with `awaits_reclaims`: the first 8 bytes of the nonce of the session before the restart
  std::uint64_t former_life = 0;
};
static_assert(sizeof(ReclaimCompleteFields) == 21);
using ReclaimCompleteRequest = RequestFor<Op::kReclaimComplete, ReclaimCompleteFields>;

// Extends the lease.
struct [[gnu::packed, gnu::may_alias]] RenewFields {
  // the holds that the client has repaired since its last renewal
  std::uint8_t repairs = 0;
  // with `adds_slots`: the request slots wanted; 0: no change
  std::uint8_t slots = 0;
  std::array<std::uint8_t, 3> reserved_13{};
  // the term wanted; 0: no change
  std::uint64_t term_ns = 0;
  // acknowledges the `lost_token` of the last RenewReply
  std::uint64_t heard_loss = 0;
};
static_assert(sizeof(RenewFields) == 21);
using RenewRequest = RequestFor<Op::kRenew, RenewFields>;

// Cancels an acquire, group or conversion request, even if that request has not yet reached the
// node.
struct [[gnu::packed, gnu::may_alias]] CancelFields {
  // its request slot
  std::uint8_t other_slot = 0;
  std::array<std::uint8_t, 4> reserved_12{};
  // its sequence number
  std::uint64_t other_sequence = 0;
  std::array<std::uint8_t, 8> reserved_24{};
};
static_assert(sizeof(CancelFields) == 21);
using CancelRequest = RequestFor<Op::kCancel, CancelFields>;

// Gives up a parked wait.
struct [[gnu::packed, gnu::may_alias]] LeaveFields {
  std::array<std::uint8_t, 5> reserved_11{};
  // the place in the ParkedReply
  std::uint64_t place = 0;
  std::array<std::uint8_t, 8> reserved_24{};
};
static_assert(sizeof(LeaveFields) == 21);
using LeaveRequest = RequestFor<Op::kPlace, LeaveFields>;

// Asks for the state of a lock. Empty More records make room for its holders and waiters.
struct [[gnu::packed, gnu::may_alias]] QueryFields {
  std::uint8_t more_count = 0;
  std::array<std::uint8_t, 4> reserved_12{};
  // with `next_change`: the number of the last change that the client has seen; 0 at first
  std::uint64_t after_change = 0;
  std::array<std::uint8_t, 8> reserved_24{};
};
static_assert(sizeof(QueryFields) == 21);
using QueryRequest = RequestFor<Op::kQuery, QueryFields>;

// Asks for a part of the map. Empty More records make room for it.
struct [[gnu::packed, gnu::may_alias]] SlotMapFields {
  std::uint8_t more_count = 0;
  std::array<std::uint8_t, 4> reserved_12{};
  // the first byte wanted
  std::uint64_t offset = 0;
  // an owner that does not answer, as IPv4 address * 65536 + port; or 0
  std::uint64_t unreachable = 0;
};
static_assert(sizeof(SlotMapFields) == 21);
using SlotMapRequest = RequestFor<Op::kSlotMap, SlotMapFields>;

// Asks for a page of held locks. Each empty More record makes room for one.
struct [[gnu::packed, gnu::may_alias]] HeldFields {
  std::uint8_t more_count = 0;
  std::array<std::uint8_t, 4> reserved_12{};
  // 0 at first, then `next_page` of the last HeldReply
  std::uint64_t page = 0;
  std::array<std::uint8_t, 8> reserved_24{};
};
static_assert(sizeof(HeldFields) == 21);
using HeldRequest = RequestFor<Op::kHeld, HeldFields>;

// Sends a text in the More records. With a key it is that lock's full name, and without one the
// client's description.
struct [[gnu::packed, gnu::may_alias]] DescribeFields {
  std::uint8_t more_count = 0;
  std::array<std::uint8_t, 4> reserved_12{};
  // the length of the text
  std::uint64_t text_bytes = 0;
  std::array<std::uint8_t, 8> reserved_24{};
};
static_assert(sizeof(DescribeFields) == 21);
using DescribeRequest = RequestFor<Op::kDescribe, DescribeFields>;

// A request with a text in its More records, or with empty More records that make room for the
// answer. It needs no request slot.
struct [[gnu::packed, gnu::may_alias]] TextFields {
  std::uint8_t more_count = 0;
  // the length of the text
  std::uint16_t text_bytes = 0;
  std::array<std::uint8_t, 2> reserved_14{};
  // the hold's fencing token
  std::uint64_t token = 0;
  // the records below explain it
  std::uint64_t argument = 0;
};
static_assert(sizeof(TextFields) == 21);
using TextRequest = RequestFor<Op::kNone, TextFields>;

// Keeps a hold for at least `for_ns` from now. Its text is the `secret` of a StoreReply, 8 bytes.
// The holder needs none. `sequence` rises with each new `keep_for` of the session, or is 0.
struct [[gnu::packed, gnu::may_alias]] KeepForFields {
  std::uint8_t more_count = 0;
  std::uint16_t text_bytes = 0;
  std::array<std::uint8_t, 2> reserved_14{};
  std::uint64_t token = 0;
  std::int64_t for_ns = 0;
};
static_assert(sizeof(KeepForFields) == 21);
using KeepForRequest = RequestFor<Op::kKeepFor, KeepForFields>;

// Stops keeping a lock. If a session still holds the lock, that hold continues as an ordinary hold.
struct [[gnu::packed, gnu::may_alias]] EndKeptFields {
  std::uint8_t more_count = 0;
  std::uint16_t text_bytes = 0;
  std::array<std::uint8_t, 2> reserved_14{};
  std::uint64_t token = 0;
  // from a StoreReply
  std::uint64_t secret = 0;
};
static_assert(sizeof(EndKeptFields) == 21);
using EndKeptRequest = RequestFor<Op::kEndKept, EndKeptFields>;

// Its text is the hold's new value. Only the holder may set it.
struct [[gnu::packed, gnu::may_alias]] SetValueFields {
  std::uint8_t more_count = 0;
  std::uint16_t text_bytes = 0;
  std::array<std::uint8_t, 2> reserved_14{};
  std::uint64_t token = 0;
  // rises with each value of this hold. The node ignores a lower one
  std::uint64_t serial = 0;
};
static_assert(sizeof(SetValueFields) == 21);
using SetValueRequest = RequestFor<Op::kSetValue, SetValueFields>;

// Asks for a page of the locks whose names begin with `key`, which may be empty.
struct [[gnu::packed, gnu::may_alias]] ListFields {
  std::uint8_t more_count = 0;
  std::uint16_t text_bytes = 0;
  std::array<std::uint8_t, 2> reserved_14{};
  std::uint64_t token = 0;
  // 0 at first, then `next_page` of the last ListReply
  std::uint64_t page = 0;
};
static_assert(sizeof(ListFields) == 21);
using ListRequest = RequestFor<Op::kList, ListFields>;

}  // namespace driftlock::wire
