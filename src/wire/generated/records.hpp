// Generated from src/wire/protocol.def by tools/protocol/generate.py. DO NOT EDIT.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

#include "src/wire/generated/numbers.hpp"

namespace driftlock::wire {

// The fields with which every request begins.
struct [[gnu::packed, gnu::may_alias]] RequestHead {
  Op op = Op::kNone;
  // the operation's flags
  std::uint8_t flags = 0;
  // the request slot, 0 to 254; 255 if the operation uses none
  std::uint8_t slot = kNoSlot;
  // acquire, convert and reclaim: the mode wanted
  Mode mode = Mode::kExclusive;
  // the last number in this request slot, plus 1. A repeat keeps its number
  std::uint32_t sequence = 0;
  std::uint16_t namespace_id = 0;
  // 1 to 64 if the request names a lock, else 0
  std::uint8_t key_length = 0;
};
static_assert(sizeof(RequestHead) == 11);

// The beginning of every datagram.
struct [[gnu::packed, gnu::may_alias]] Header {
  // 0x314B4C44, the bytes "DLK1"
  std::uint32_t magic = kMagic;
  // 1
  std::uint8_t version = kVersion;
  Kind kind = Kind::kRequest;
  // bytes of the whole datagram, MAC included
  std::uint16_t length = 0;
  // the session; in an open and its reply, the client's id
  std::uint64_t session_id = 0;
  // chosen by the client, new in every datagram and not to be guessed. A reply repeats it, a push
  // has 0
  std::uint64_t nonce = 0;
  // request: the client's best estimate of TAI, or 0. Reply: the middle of the node's bound when
  // the request arrived. Push: the same when it was sent
  std::int64_t time_ns = 0;
  // reply: from receipt to sending. Request: 0. Error `bad_version`: a tag of the node's cluster,
  // which only its former peers read
  std::uint32_t residence_ns = 0;
  // half width of the hard bound around `time_ns`; 0xFFFFFFFF: unknown, or 4.3 s and more
  std::uint32_t error_ns = kUnknownError;
  // of the sender: 0 LOST, 1 SYNC, 2 HOLDOVER, 3 SUSPECT
  std::uint8_t clock_state = 0;
  // where a node took `time_ns`: 0 nowhere, 1 simulated, 2 counter at the poll, 3 kernel, 4 NIC.
  // That is the remainder by `step_unit`. The quotient counts the steps of the node's clock, in a
  // push and in the reply to a request that has `step_unit` here
  std::uint8_t stamp_source = 0;
  // the number of records that follow
  std::uint8_t op_count = 0;
  // error: the reason, a Status. Otherwise 0
  std::uint8_t status = 0;
  // the node's epoch, which rises at every start. In a request: the last one seen, or 0
  std::uint32_t epoch = 0;
};
static_assert(sizeof(Header) == 48);

// Continues the record before. The bodies of several such records form one text.
struct [[gnu::packed, gnu::may_alias]] More {
  Op op = Op::kMore;
  std::array<std::uint8_t, 95> body{};
};
static_assert(sizeof(More) == 96);

// Begins a session. It is signed with the client's long-term key.
struct [[gnu::packed, gnu::may_alias]] OpenRequest {
  Op op = Op::kOpen;
  // OpenFlags
  std::uint8_t flags = 0;
  // the request slots wanted, 1 to 255
  std::uint8_t slots = 1;
  // the client may resume its holds for the square of this number, times 100 ms, after their lease
  std::uint8_t resume_root = 0;
  // extra time for which the locks stay taken if the lease expires; at most 60000
  std::uint32_t lock_delay_ms = 0;
  // random, and the same in every repeat of one open
  std::array<std::uint8_t, 16> client_nonce{};
  // 0 at first, then the cookie that the node answered
  std::array<std::uint8_t, 16> cookie{};
  // the lease term wanted; 0: the node's default
  std::int64_t term_ns = 0;
  // with `encrypted`: a fresh X25519 key
  std::array<std::uint8_t, 32> public_key{};
  // with `with_pass`: any slot of the owner that is asked
  std::uint16_t pass_slot = 0;
  // the namespace whose `hold_max_ms` is wanted
  std::uint16_t namespace_id = 0;
  // with `with_pass`: the epoch of `pass_slot`
  std::uint32_t pass_epoch = 0;
  // with `with_pass`: the nodes' time
  std::int64_t pass_time_ns = 0;
};
static_assert(sizeof(OpenRequest) == 96);

// The answer to an open. It is signed with the client's long-term key.
struct [[gnu::packed, gnu::may_alias]] OpenReply {
  Op op = Op::kOpen;
  Status status = Status::kOk;
  // the request slots granted
  std::uint8_t slots = 0;
  std::array<std::uint8_t, 1> reserved_3{};
  // the longest hold in the request's namespace, which the client enforces; 0: no limit
  std::uint32_t hold_max_ms = 0;
  std::uint64_t session_id = 0;
  // a part of the session's key
  std::array<std::uint8_t, 16> node_nonce{};
  // with the status `cookie`. With `encrypts`: the first half of the node's public key
  std::array<std::uint8_t, 16> cookie{};
  // the lease term granted
  std::int64_t term_ns = 0;
  std::int64_t lease_end_ns = 0;
  // Features
  std::uint32_t features = 0;
  // with `encrypts`: the second half of the node's public key
  std::array<std::uint8_t, 16> public_key_end{};
  // with `gives_passes` or `maps_at_open`
  std::array<std::uint8_t, 12> pass{};
};
static_assert(sizeof(OpenReply) == 96);

// Further fields of an OpenReply with the status `cookie`, and of a single node's refusals.
struct [[gnu::packed, gnu::may_alias]] CookieReply {
  Op op = Op::kOpen;
  Status status = Status::kOk;
  std::array<std::uint8_t, 1> reserved_2{};
  // 1: the node belongs to no cluster
  std::uint8_t is_single = 0;
  std::array<std::uint8_t, 4> reserved_4{};
  // the same at all nodes of a cluster. A single node draws it at every start. 0: not stated
  std::uint64_t service = 0;
  std::array<std::uint8_t, 80> reserved_16{};
};
static_assert(sizeof(CookieReply) == 96);

// What a probe has seen of one session since its previous report.
struct [[gnu::packed, gnu::may_alias]] ProbeReport {
  Op op = Op::kProbeReport;
  std::array<std::uint8_t, 1> reserved_1{};
  // a request slot of the reporter's own session
  std::uint8_t slot = kNoSlot;
  // the clock of all durations here; 1: the reporter's CLOCK_MONOTONIC
  std::uint8_t clock = 0;
  std::uint32_t sequence = 0;
  // the session that was seen
  std::uint64_t session_id = 0;
  // the time that the report covers, above 0
  std::uint64_t span_ns = 0;
  // datagrams of the kind `request`
  std::uint32_t requests = 0;
  // replies and errors that matched a request
  std::uint32_t replies = 0;
  // requests that were sent again before an answer was seen
  std::uint32_t repeats = 0;
  // answers without a request
  std::uint32_t unmatched = 0;
  // the errors among `replies`
  std::uint32_t errors = 0;
  std::uint32_t pushes = 0;
  // the median time from request to reply; 0 without replies
  std::uint64_t p50_ns = 0;
  // the 99th percentile of that time; at least `p50_ns`
  std::uint64_t p99_ns = 0;
  // the sum of those times
  std::uint64_t sum_ns = 0;
  std::array<std::uint8_t, 24> reserved_72{};
};
static_assert(sizeof(ProbeReport) == 96);

// One lock of a group, or the lock of an early grant. Its key follows.
struct [[gnu::packed, gnu::may_alias]] GroupName {
  std::uint16_t namespace_id = 0;
  // exclusive or shared
  Mode mode = Mode::kExclusive;
  std::uint8_t key_length = 0;
};
static_assert(sizeof(GroupName) == 4);

// Items whose names differ only by the number at their end. The name of the first follows.
struct [[gnu::packed, gnu::may_alias]] ItemRun {
  // 0 ends the list
  std::uint8_t name_length = 0;
  // how many items follow the first, each with the next number
  std::uint16_t followers = 0;
};
static_assert(sizeof(ItemRun) == 3);

// One lock of a granted group. A More record has 5 of them, and the rest of its body is 0.
struct [[gnu::packed, gnu::may_alias]] Grant {
  std::uint64_t token = 0;
  std::uint64_t ticket = 0;
};
static_assert(sizeof(Grant) == 16);

// One hold of a reclaim. Its key follows.
struct [[gnu::packed, gnu::may_alias]] ReclaimEntry {
  std::uint64_t token = 0;
  std::uint64_t ticket = 0;
  std::uint16_t namespace_id = 0;
  std::uint16_t permits = 0;
  std::uint16_t permits_max = 0;
  Mode mode = Mode::kExclusive;
  // 0 ends the list
  std::uint8_t key_length = 0;
};
static_assert(sizeof(ReclaimEntry) == 24);

// One held lock. It fills the body of a More record.
struct [[gnu::packed, gnu::may_alias]] HeldRecord {
  std::uint64_t token = 0;
  // 0: the hold is from another owner or incarnation, and is not reclaimed yet
  std::uint64_t session_id = 0;
  std::int64_t lease_end_ns = 0;
  // a shared hold has 1, and an exclusive one has all
  std::uint16_t permits = 0;
  // 65535 for a reader-writer lock
  std::uint16_t permits_max = 0;
  std::uint16_t namespace_id = 0;
  // 0 ends the list
  std::uint8_t key_length = 0;
  std::array<std::uint8_t, 64> key{};
};
static_assert(sizeof(HeldRecord) == 95);

// One lock that is in use. Its full name follows.
struct [[gnu::packed, gnu::may_alias]] ListedLock {
  // 0 ends the list
  std::uint16_t name_bytes = 0;
  // of the newest holder
  Mode mode = Mode::kExclusive;
  // 1: the newest holder's lock is kept
  std::uint8_t is_kept = 0;
  std::uint32_t holders = 0;
  std::uint32_t waiters = 0;
  // 0: nobody holds the lock
  std::uint64_t newest_token = 0;
};
static_assert(sizeof(ListedLock) == 20);

// One holder or waiter. Its description follows.
struct [[gnu::packed, gnu::may_alias]] ClaimantRecord {
  ClaimantKind kind = ClaimantKind::kNone;
  // the length of the description
  std::uint8_t text_length = 0;
  std::uint16_t permits = 0;
  std::uint64_t client_id = 0;
  // 0: the hold is from another owner, and is not reclaimed yet
  std::uint64_t session_id = 0;
  // 0 for a waiter
  std::uint64_t token = 0;
  // 0 for a waiter
  std::int64_t lease_end_ns = 0;
  // how long the client has held or waited
  std::uint32_t since_ms = 0;
  // the source of the session's last request; 0 for IPv6
  std::uint32_t ipv4 = 0;
  std::uint16_t udp_port = 0;
  // 0 for IPv4
  std::array<std::uint8_t, 16> ipv6{};
};
static_assert(sizeof(ClaimantRecord) == 62);

// The beginning of a will. A WillNode follows for each owner.
struct [[gnu::packed, gnu::may_alias]] WillHead {
  // the bytes "DLW1"
  std::uint32_t magic = kWillMagic;
  std::uint32_t lock_delay_ms = 0;
  std::uint64_t client_id = 0;
  std::uint64_t client_life = 0;
  // the witness key
  std::array<std::uint8_t, 32> key{};
};
static_assert(sizeof(WillHead) == 56);

// One owner in a will.
struct [[gnu::packed, gnu::may_alias]] WillNode {
  // IPv6, or IPv4-mapped
  std::array<std::uint8_t, 16> address{};
  std::uint16_t udp_port = 0;
};
static_assert(sizeof(WillNode) == 18);

// The first record of an agent's report, and of the answer.
struct [[gnu::packed, gnu::may_alias]] WitnessRecord {
  Op op = Op::kWitness;
  Fate fate = Fate::kAlive;
  // 255
  std::uint8_t slot = kNoSlot;
  // 1: the command of `run` or `lead` has ended with an error. `run` sends this itself, once
  std::uint8_t has_failed = 0;
  // the host's time, which wraps. The node ignores older signs
  std::uint32_t time_ms = 0;
  std::uint64_t client_life = 0;
  // answer: the client's newest session at this owner, or 0
  std::uint64_t session_id = 0;
  // HostSigns
  std::array<std::uint8_t, 16> host{};
  // PathSigns
  std::array<std::uint8_t, 12> path{};
  // 1: the client has closed, and reclaims no lock. The client sends this itself
  std::uint8_t has_closed = 0;
  std::array<std::uint8_t, 43> reserved_53{};
};
static_assert(sizeof(WitnessRecord) == 96);

// The second and third record of a report about a living client.
struct [[gnu::packed, gnu::may_alias]] UsageRecord {
  Op op = Op::kWitness;
  std::array<std::uint8_t, 1> reserved_1{};
  // 255
  std::uint8_t slot = kNoSlot;
  std::array<std::uint8_t, 1> reserved_3{};
  // a ProcessUsage in the second record, and an OwnUsage in the third
  std::array<std::uint8_t, 92> bytes{};
};
static_assert(sizeof(UsageRecord) == 96);

}  // namespace driftlock::wire
