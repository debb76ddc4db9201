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
  // a node's id
  std::uint16_t from = 0;
  std::uint16_t to = 0;
};
static_assert(sizeof(PeerHead) == 6);

// Operations: 1 promise not to take over from me before lease_end_ns; 2 promised; 3 clients report
// you unreachable; 8 before I join: what do you know? 9 what I know: the answer to 8, sent to its
// source, or unasked before epochs are skipped. Times are TAI.
struct [[gnu::packed, gnu::may_alias]] PeerRecord {
  std::uint8_t op = 0;
  // in op 1: 1 = vouch for me, too; in op 2: 1 = vouched
  std::uint8_t vouches = 0;
  std::uint16_t from = 0;
  std::uint16_t to = 0;
  // bit 0: the sender's clock was recently set; bit 1, in op 2: the promise holds for good; bit 2:
  // the sender has kept locks that etcd lacks
  std::uint8_t flags = 0;
  std::array<std::uint8_t, 1> reserved_7{};
  // of the requester
  std::uint32_t incarnation = 0;
  // under which the sender knows tokens; 0: it tells none
  std::uint32_t highest_epoch = 0;
  // of the question; in op 3, a digest of the reporting client's address, or 0
  std::uint64_t sequence = 0;
  // the newest that the sender knows
  std::uint64_t map_version = 0;
  // a node that serves nothing asks with -2^63, only to report its map version and epoch
  std::int64_t lease_end_ns = 0;
  // the lease horizon
  std::int64_t horizon_ns = 0;
  // the sender's `earliest`; 0: its release does not vouch
  std::int64_t stated_at_ns = 0;
  // when the sender last vouched for any node
  std::int64_t vouched_at_ns = 0;
  // the latest lease horizon that it has vouched for
  std::int64_t vouched_horizon_ns = 0;
  // in op 1 and 2: when the sender asked for its last renewal that etcd confirmed; 0: its release
  // does not say
  std::int64_t renewed_at_ns = 0;
  // only the sender can read it; 0: its release has none
  std::uint64_t mark = 0;
  // a mark of the receiver's that had arrived before this message was made
  std::uint64_t repeated_mark = 0;
};
static_assert(sizeof(PeerRecord) == 96);

// Operation 10 lists waits, once a second while there are any. Each further record is a WaitRecord.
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
  // who waits
  std::uint64_t waiter = 0;
  // for whom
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
  // of the payload, 1,128 at most
  std::uint16_t length = 0;
  // the same in repeats, which are not worked on again
  std::uint64_t id = 0;
  // in the answer: of this payload, or of what the asker wants next
  std::uint32_t offset = 0;
  // the answer's length; 0 while it is being made
  std::uint32_t total = 0;
};
static_assert(sizeof(InquiryHead) == 24);

// Operation 11.
struct [[gnu::packed, gnu::may_alias]] RosterHead {
  std::uint8_t op = 0;
  std::array<std::uint8_t, 1> reserved_1{};
  std::uint16_t from = 0;
  std::uint16_t to = 0;
  // of the entries that follow
  std::uint16_t count = 0;
  // the update has the changes after this version
  std::uint64_t after = 0;
  // and through this one
  std::uint64_t through = 0;
  // changes count once all through this version have come
  std::uint64_t newest = 0;
  // the copy is whole while the sender's record in etcd has no later lease end
  std::int64_t record_end_ns = 0;
  // the roster says nothing of a slot under a higher epoch
  std::uint32_t highest_epoch = 0;
  // a bit for each slot in which the roster lists every lease
  std::array<std::uint8_t, 128> slots{};
};
static_assert(sizeof(RosterHead) == 172);

// One session. For each lock follow the low 32 bits of the hash that gives its slot.
struct [[gnu::packed, gnu::may_alias]] RosterEntryHead {
  // of the session
  std::uint64_t place = 0;
  std::uint64_t client_id = 0;
  // the first 8 bytes of its nonce
  std::uint64_t client_life = 0;
  // until when its locks are taken
  std::int64_t until_ns = 0;
  // its longest term plus lock delay; 0: it is not renewed
  std::int64_t term_ns = 0;
  // their number; 65535: it may hold any
  std::uint16_t locks = 0;
};
static_assert(sizeof(RosterEntryHead) == 42);

// Operation 12.
struct [[gnu::packed, gnu::may_alias]] RosterAnswer {
  std::uint8_t op = 0;
  std::array<std::uint8_t, 1> reserved_1{};
  std::uint16_t from = 0;
  std::uint16_t to = 0;
  std::array<std::uint8_t, 2> reserved_6{};
  // all changes up to this version have come
  std::uint64_t received = 0;
  // the version of the copy
  std::uint64_t kept = 0;
  // as last told
  std::int64_t record_end_ns = 0;
};
static_assert(sizeof(RosterAnswer) == 32);

// Operations: 4 begin; 5 holders; 6 taken: `sequence` is the next one wanted; 7 refused: no room
// for all. Begin has two more records: a bit for each slot, slot 0 the lowest of the first byte.
// Holders has up to 13 of HandedHolder.
struct [[gnu::packed, gnu::may_alias]] HandOverHead {
  std::uint8_t op = 0;
  std::array<std::uint8_t, 1> reserved_1{};
  std::uint16_t from = 0;
  std::uint16_t to = 0;
  // which of the other's lcores, modulo their number
  std::uint16_t to_shard = 0;
  // of the giver; repeated in answers
  std::uint32_t incarnation = 0;
  std::array<std::uint8_t, 4> reserved_12{};
  // of the datagram in this hand-over; begin is 0
  std::uint64_t sequence = 0;
  // that the sender knows
  std::uint64_t map_version = 0;
  // its number, rising in that incarnation
  std::uint64_t hand_over = 0;
  // in op 5: how many there are, begin included
  std::uint64_t datagrams = 0;
  // in op 5: the TAI second at which each holder's lease is over, 32 bits each; 0 = not told
  std::array<std::uint8_t, 48> ends_s{};
};
static_assert(sizeof(HandOverHead) == 96);

// One holder.
struct [[gnu::packed, gnu::may_alias]] HandedHolder {
  std::array<std::uint8_t, 1> reserved_0{};
  std::uint8_t key_length = 0;
  std::uint16_t namespace_id = 0;
  // that it has
  std::uint16_t permits = 0;
  std::uint16_t permits_max = 0;
  std::uint64_t client_id = 0;
  std::uint64_t token = 0;
  std::array<std::uint8_t, 64> key{};
  // the token before a conversion whose answer may have been lost; else 0
  std::uint64_t former_token = 0;
};
static_assert(sizeof(HandedHolder) == 96);

}  // namespace driftlock::wire
