// Generated from src/wire/protocol.def by tools/protocol/generate.py. DO NOT EDIT.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace driftlock::wire {

// The beginning of every message between nodes.
struct [[gnu::packed, gnu::may_alias]] PeerHead {
  std::uint8_t op = 0;
  std::array<std::uint8_t, 1> reserved_1{};
  // the sender's node id
  std::uint16_t from = 0;
  // the receiver's node id
  std::uint16_t to = 0;
};
static_assert(sizeof(PeerHead) == 6);

// Operation 1 asks the receiver to promise that it will not take the sender's slots before
// `lease_end_ns`. Operation 2 gives that promise. Operation 3 tells the receiver that clients
// cannot reach it. With operation 8, a joining node asks for the receiver's map version and highest
// epoch. Operation 9 is the answer, and goes to the request's source address. A node also sends
// operation 9 unasked before it skips epochs. Times are TAI.
struct [[gnu::packed, gnu::may_alias]] PeerRecord {
  std::uint8_t op = 0;
  // 1: in operation 1, the receiver is also asked to vouch; in operation 2, the sender vouches
  std::uint8_t vouches = 0;
  std::uint16_t from = 0;
  std::uint16_t to = 0;
  // bit 0: the sender's clock was recently set; bit 1, in operation 2: the promise never expires;
  // bit 2: the sender has kept locks that etcd lacks; bits 3, 4 and 5: the sender's history, its
  // records of runs, and its settings did not change between 3 s and 0.2 s before this message
  std::uint8_t flags = 0;
  std::array<std::uint8_t, 1> reserved_7{};
  // the incarnation of the node that asks
  std::uint32_t incarnation = 0;
  // the highest epoch of any token that the sender knows of; 0: not stated
  std::uint32_t highest_epoch = 0;
  // the number of the request, with the top bit set if the sender will not ask again before this
  // promise runs low; in operation 3, digests of the client's host and incarnation, or 0; in
  // operation 9, etcd's revision of the sender's last confirmed renewal, or 0
  std::uint64_t sequence = 0;
  // the newest map that the sender knows
  std::uint64_t map_version = 0;
  // the end of the promise; -2^63: the sender serves nothing, and only reports its map and epoch
  std::int64_t lease_end_ns = 0;
  // the lease horizon
  std::int64_t horizon_ns = 0;
  // the sender's `earliest`; 0: the sender's release cannot vouch
  std::int64_t stated_at_ns = 0;
  // when the sender last vouched for any node
  std::int64_t vouched_at_ns = 0;
  // the latest lease horizon that the sender has vouched for
  std::int64_t vouched_horizon_ns = 0;
  // in operations 1, 2 and 9: when the sender asked for its last renewal that etcd confirmed; 0:
  // not stated
  std::int64_t renewed_at_ns = 0;
  // the time of sending, in a form that only the sender interprets; 0: not stated
  std::uint64_t mark = 0;
  // a `mark` that the sender had got from the receiver. It limits the age of this message
  std::uint64_t repeated_mark = 0;
};
static_assert(sizeof(PeerRecord) == 96);

// Operation 10 lists the waits at the sender, once a second while there are any. Each further
// record is a WaitRecord.
struct [[gnu::packed, gnu::may_alias]] WaitsHead {
  std::uint8_t op = 0;
  // the number of this datagram in the list
  std::uint8_t part = 0;
  std::uint16_t from = 0;
  std::uint16_t to = 0;
};
static_assert(sizeof(WaitsHead) == 6);

// One wait.
struct [[gnu::packed, gnu::may_alias]] WaitRecord {
  std::array<std::uint8_t, 1> reserved_0{};
  std::uint8_t key_length = 0;
  std::uint16_t namespace_id = 0;
  std::uint32_t waiters = 0;
  std::uint32_t waited_ms = 0;
  // the client that waits
  std::uint64_t waiter = 0;
  // the client that it waits for
  std::uint64_t blocker = 0;
  std::array<std::uint8_t, 64> key{};
};
static_assert(sizeof(WaitRecord) == 92);

// The payload follows: the whole question, or a part of the answer.
struct [[gnu::packed, gnu::may_alias]] InquiryHead {
  std::uint8_t op = 0;
  std::array<std::uint8_t, 1> reserved_1{};
  std::uint16_t from = 0;
  std::uint16_t to = 0;
  // the payload's length, 1,128 at most
  std::uint16_t length = 0;
  // identifies the question. A repeat has the same id, and is not executed again
  std::uint64_t id = 0;
  // question: the first byte wanted of the answer. Answer: the position of this payload
  std::uint32_t offset = 0;
  // the answer's length; 0 while the answer is not ready
  std::uint32_t total = 0;
};
static_assert(sizeof(InquiryHead) == 24);

// Operation 11 updates a standby's copy of the roster.
struct [[gnu::packed, gnu::may_alias]] RosterHead {
  std::uint8_t op = 0;
  std::array<std::uint8_t, 1> reserved_1{};
  std::uint16_t from = 0;
  std::uint16_t to = 0;
  // the number of entries that follow. After them, each entry that may hold any lock has a count
  // and that many namespaces, all u16; none means all. Two u64 come last, each 0 if not stated: the
  // newest map version under which the sender has changed the roster, and the version from which
  // the sender has waited for this standby to acknowledge each change
  std::uint16_t count = 0;
  // the update has the changes after this version
  std::uint64_t after = 0;
  // the last version that the update includes
  std::uint64_t through = 0;
  // the roster's current version. The standby applies the changes once it has all up to this
  // version
  std::uint64_t newest = 0;
  // the copy is complete as long as the sender's record in etcd has no later lease end
  std::int64_t record_end_ns = 0;
  // the roster does not apply to a slot with a higher epoch
  std::uint32_t highest_epoch = 0;
  // a bit for each slot in which the roster lists every lease
  std::array<std::uint8_t, 128> slots{};
};
static_assert(sizeof(RosterHead) == 172);

// One session. The entry continues with 32 bits for each lock: the low half of the hash that
// determines the lock's slot.
struct [[gnu::packed, gnu::may_alias]] RosterEntryHead {
  // the session's lcore in the high half, and its index in the low half
  std::uint64_t place = 0;
  std::uint64_t client_id = 0;
  // the first 8 bytes of the client's nonce. All bits are set if the session keeps holds from a
  // hand-over
  std::uint64_t client_life = 0;
  // until when the session's locks are taken
  std::int64_t until_ns = 0;
  // the session's longest term plus lock delay; 0: the session is not renewed
  std::int64_t term_ns = 0;
  // the number of locks; 65535: the session may hold any lock in its namespaces
  std::uint16_t locks = 0;
};
static_assert(sizeof(RosterEntryHead) == 42);

// Operation 12 acknowledges an update of the roster.
struct [[gnu::packed, gnu::may_alias]] RosterAnswer {
  std::uint8_t op = 0;
  std::array<std::uint8_t, 1> reserved_1{};
  std::uint16_t from = 0;
  std::uint16_t to = 0;
  std::array<std::uint8_t, 2> reserved_6{};
  // the standby has received all changes up to this version
  std::uint64_t received = 0;
  // the version of the standby's copy
  std::uint64_t kept = 0;
  // repeats the field of the last update
  std::int64_t record_end_ns = 0;
};
static_assert(sizeof(RosterAnswer) == 32);

// Operation 4 begins a hand-over, and is followed by two records with a bit for each slot. Slot 0
// is the lowest bit of the first byte. Operation 5 is followed by up to 13 HandedHolder records.
// Operation 6 is an acknowledgement, whose `sequence` names the next datagram wanted. Operation 7
// refuses the hand-over, and the holders then reclaim their locks.
struct [[gnu::packed, gnu::may_alias]] HandOverHead {
  std::uint8_t op = 0;
  std::array<std::uint8_t, 1> reserved_1{};
  std::uint16_t from = 0;
  std::uint16_t to = 0;
  // the lcore that gets the slots, modulo that node's number of lcores
  std::uint16_t to_shard = 0;
  // the incarnation of the giving node, also in answers
  std::uint32_t incarnation = 0;
  std::array<std::uint8_t, 4> reserved_12{};
  // the number of the datagram in this hand-over; operation 4 has 0
  std::uint64_t sequence = 0;
  // the newest map that the sender knows
  std::uint64_t map_version = 0;
  // the number of the hand-over, which rises within an incarnation
  std::uint64_t hand_over = 0;
  // in operation 5: the number of datagrams, including that of operation 4. In operation 6: the
  // receiver's count of all its reclaims, by which the giver paces its hand-overs
  std::uint64_t datagrams = 0;
  // in operation 5: the TAI second at which each holder's lease is over, 32 bits each; 0: not
  // stated
  std::array<std::uint8_t, 48> ends_s{};
};
static_assert(sizeof(HandOverHead) == 96);

// One holder.
struct [[gnu::packed, gnu::may_alias]] HandedHolder {
  std::array<std::uint8_t, 1> reserved_0{};
  std::uint8_t key_length = 0;
  std::uint16_t namespace_id = 0;
  // the holder's permits
  std::uint16_t permits = 0;
  std::uint16_t permits_max = 0;
  std::uint64_t client_id = 0;
  std::uint64_t token = 0;
  std::array<std::uint8_t, 64> key{};
  // the token before a conversion whose answer may have been lost; equal to `token` for an early
  // grant; else 0
  std::uint64_t former_token = 0;
};
static_assert(sizeof(HandedHolder) == 96);

}  // namespace driftlock::wire
