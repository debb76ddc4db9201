// Generated from src/wire/protocol.def by tools/protocol/generate.py. DO NOT EDIT.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace driftlock::wire {

// The bytes "DLK1".
inline constexpr std::uint32_t kMagic = 0x314B4C44;
// The version of the protocol.
inline constexpr std::uint8_t kVersion = 1;
// A node's UDP port, unless it is configured otherwise.
inline constexpr std::uint16_t kDefaultPort = 4780;
// The size of every record in a datagram.
inline constexpr std::size_t kRecordBytes = 96;
// The size of the MAC, or of the tag of an encrypted datagram.
inline constexpr std::size_t kMacBytes = 16;
// The most records that a receiver accepts: 1408 bytes fit an Ethernet frame.
inline constexpr std::size_t kOpsMax = 14;
// The most records that a sender sends: 1216 bytes fit an MTU of 1280.
inline constexpr std::size_t kOpsSentMax = 12;
// The longest key of a lock.
inline constexpr std::size_t kKeyBytesMax = 64;
// The most locks in a group.
inline constexpr std::size_t kGroupKeysMax = 16;
// The highest priority of a wait.
inline constexpr std::uint8_t kPriorityMax = 100;
// The most items that one request for an item of a pool lists.
inline constexpr std::size_t kItemsMax = 4096;
// The longest description of a client.
inline constexpr std::size_t kDescriptionBytesMax = 240;
// The longest value of a lock.
inline constexpr std::size_t kValueBytesMax = 1024;
// The longest time for which a lock is kept: 30 days.
inline constexpr std::uint32_t kKeptSMax = 2592000;
// The longest time within which a client may resume a hold.
inline constexpr std::uint32_t kResumeSMax = 3600;
// The unit of the square of `resume_root`.
inline constexpr std::uint32_t kResumeUnitMs = 100;
// The most request slots of a session.
inline constexpr std::size_t kSlotsMax = 255;
// Waits use only the request slots below this number.
inline constexpr std::size_t kWaitSlotsMax = 64;
// The request slot of a record that has none.
inline constexpr std::uint8_t kNoSlot = 0xFF;
// The error of a clock without a hard bound.
inline constexpr std::uint32_t kUnknownError = 0xFFFFFFFF;
// What a step of the node's clock adds to `stamp_source` in its headers.
inline constexpr std::uint8_t kStepUnit = 8;
// The longest lock delay.
inline constexpr std::uint32_t kLockDelayMsMax = 60000;
// An owner without IPv4 is named by this address plus its node id.
inline constexpr std::uint32_t kStandInNetwork = 0xF0000000;
// The clock of a probe report: the reporter's CLOCK_MONOTONIC.
inline constexpr std::uint8_t kReportClockMonotonic = 1;
// The bytes "DLW1".
inline constexpr std::uint32_t kWillMagic = 0x31574C44;
// The most owners that a will names.
inline constexpr std::size_t kWillNodesMax = 1024;
// The bytes "DLR1".
inline constexpr std::uint32_t kReportMagic = 0x31524C44;

// The kind of a datagram. Gossip between nodes uses 4 and 5.
enum class Kind : std::uint8_t {
  // from a client or an agent
  kRequest = 0,
  // the answer to a request
  kReply = 1,
  // from a node, unasked: the late answer to a queued request, or a notice
  kPush = 2,
  // from a node: a header without a MAC, which is only a hint
  kError = 3,
  // between nodes, signed with the cluster's key
  kTransfer = 6,
};

// The operation of a record.
enum class Op : std::uint8_t {
  // in a push with the status `revoked`: a HoldNotice
  kNone = 0,
  // begins a session. OpenRequest, OpenReply
  kOpen = 1,
  // extends the session's lease, and so all its holds. RenewRequest, RenewReply
  kRenew = 2,
  // takes a lock, or waits for it. AcquireRequest, GrantReply
  kAcquire = 3,
  // gives a lock back. ReleaseRequest, ReleaseReply
  kRelease = 4,
  // tells who holds a lock and who waits for it. QueryRequest, QueryReply
  kQuery = 5,
  // reads the node's clock. TimeReply
  kTime = 6,
  // ends the session: every lock is released, and every wait ends
  kClose = 7,
  // gives up a request in another request slot. CancelRequest, CancelReply
  kCancel = 8,
  // changes the mode of a reader-writer lock that is held; the new token replaces the old one.
  // ConvertRequest, GrantReply
  kConvert = 9,
  // takes several locks, all or none. AcquireGroupRequest, GrantReply
  kAcquireGroup = 10,
  // proves a hold to a new owner or a restarted node. ReclaimRequest, GrantReply or
  // ReclaimListReply
  kReclaim = 11,
  // continues the record before. More
  kMore = 12,
  // only pushed: the client is asked to renew now. RenewalNotice
  kAskRenewal = 13,
  // keeps an early grant that is in use. KeepRequest, GrantReply. Pushed: an early grant, in a
  // GrantReply
  kAdvance = 14,
  // gives an unused early grant back. GiveBackRequest. Pushed: a HoldNotice that asks for it
  kRecall = 15,
  // tells what the probe at a client's host has seen of a session. ProbeReport
  kProbeReport = 16,
  // reads a part of the map of slots. SlotMapRequest, SlotMapReply
  kSlotMap = 17,
  // lists the locks that the client's key holds. HeldRequest, HeldReply
  kHeld = 18,
  // tells who the client is, or a lock's full name. DescribeRequest
  kDescribe = 19,
  // the client has reclaimed all that it holds at this owner. ReclaimCompleteRequest
  kReclaimComplete = 20,
  // gives up a parked wait. LeaveRequest. Pushed: a PlaceNotice
  kPlace = 21,
  // an agent's report, outside any session. WitnessRecord
  kWitness = 22,
  // only pushed, once a second: a HoldNotice that asks the holder to release
  kStepDown = 23,
  // keeps a hold for a time, whatever becomes of its session. KeepForRequest, StoreReply
  kKeepFor = 24,
  // ends a kept lock. EndKeptRequest, StoreReply
  kEndKept = 25,
  // sets the value of a hold. SetValueRequest, StoreReply
  kSetValue = 26,
  // reads the value of a hold. TextRequest, ValueReply
  kGetValue = 27,
  // lists the locks of a namespace that are in use. ListRequest, ListReply
  kList = 28,
  // takes any free item of a pool, or waits for one. AcquireItemRequest, ItemReply
  kAcquireItem = 29,
};
inline constexpr std::size_t kOpCount = 30;

// How a lock is held.
enum class Mode : std::uint8_t {
  kExclusive = 0,
  kShared = 1,
  kSemaphore = 2,
};
inline constexpr std::size_t kModeCount = 3;
inline constexpr std::array<const char*, kModeCount> kModeNames{"exclusive", "shared", "semaphore"};

// The outcome of an operation.
enum class Status : std::uint8_t {
  // done
  kOk = 0,
  // the request waits, and its final answer will be pushed. WaitReply
  kQueued = 1,
  // others hold the lock. Try later, or wait
  kBusy = 2,
  // the wait's deadline has passed
  kTimeout = 3,
  // the session does not hold this lock
  kNotHeld = 4,
  // the session holds this lock under another token
  kStaleToken = 5,
  // the session has ended, or the node has restarted. Open a new session
  kNoSession = 6,
  // a table of the node is full. Try later
  kFull = 7,
  // a field is out of its range, or the node does not know the operation
  kBadRequest = 8,
  // the node speaks another version of the protocol
  kBadVersion = 9,
  // repeat the open at once, with this cookie
  kCookie = 10,
  // the node does not know the time, and grants and extends nothing. Try later
  kClockLost = 11,
  // the request is older than the last one in its request slot
  kStaleSequence = 12,
  // the request skips a sequence number
  kMisordered = 13,
  // the request repeats a sequence number with another record
  kFalseRepeat = 14,
  // the request was given up
  kCancelled = 15,
  // the session ended while the request was queued
  kSessionEnded = 16,
  // the client may not lock in this namespace or mode, or the ticket is not valid
  kDenied = 17,
  // the lock is in use in another mode or size. ConflictReply
  kModeConflict = 18,
  // leases from before a restart or failover may still run. Try later, or reclaim. WaitReply. To an
  // open: the node can promise no lease now; try again after about 25 ms
  kNotReady = 19,
  // in a notice: the lock was given to another client under a higher token. Stop using it
  kRevoked = 20,
  // another holder waits for the same upgrade. Release the lock
  kDeadlock = 21,
  // the namespace or the client has used up its share. Try later
  kQuota = 22,
  // this node does not serve the lock's slot. RedirectReply or MovedGrantReply
  kWrongOwner = 23,
  // the lock's slot, or the grant that a cancel names, is being handed over. To a try: others wait
  // for a lock without a known holder. Try again after some ms, by the current map
  kMoving = 24,
  // the request waits without a request slot. ParkedReply
  kParked = 25,
  // the change is made, but is not on the disk or in etcd yet. Ask again until it is. StoreReply
  kNotStored = 26,
  // a lock cannot be kept for so long. StoreReply
  kTooLong = 27,
};
inline constexpr std::size_t kStatusCount = 28;
inline constexpr std::array<const char*, kStatusCount> kStatusNames{
    "ok",          "queued",        "busy",           "timeout",       "not_held",
    "stale_token", "no_session",    "full",           "bad_request",   "bad_version",
    "cookie",      "clock_lost",    "stale_sequence", "misordered",    "false_repeat",
    "cancelled",   "session_ended", "denied",         "mode_conflict", "not_ready",
    "revoked",     "deadlock",      "quota",          "wrong_owner",   "moving",
    "parked",      "not_stored",    "too_long"};

// The flags of an open.
// the session accepts early grants that are pushed
inline constexpr std::uint8_t kTakesAdvances = 1U << 0;
// the term must be as asked, because no program will renew the lease
inline constexpr std::uint8_t kFixedTerm = 1U << 1;
// the answer to a renewal reports a revoked hold until the client acknowledges it
inline constexpr std::uint8_t kHearsLosses = 1U << 2;
// the session is to be encrypted
inline constexpr std::uint8_t kEncrypted = 1U << 3;
// `cookie` may begin with a pass, and an acquire may follow in the same datagram
inline constexpr std::uint8_t kWithPass = 1U << 4;
// with `encrypted`: the client can use AES-128-GCM
inline constexpr std::uint8_t kOffersAesGcm = 1U << 5;

// What a node offers to a session. Every node offers 0 to 2, 5 to 8, 12 and 13, and a client may
// refuse a node that does not.
// the node accepts the flag `own_hold`
inline constexpr std::uint32_t kSeparateHolds = 1U << 0;
// the node stores descriptions, and lists holders and waiters in the answer to a query
inline constexpr std::uint32_t kNamesClients = 1U << 1;
// the node accepts the flag `names_in_key`
inline constexpr std::uint32_t kPacksGroups = 1U << 2;
// this session is encrypted
inline constexpr std::uint32_t kEncrypts = 1U << 3;
// the node issues and accepts passes
inline constexpr std::uint32_t kGivesPasses = 1U << 4;
// the node accepts the flag `may_park`
inline constexpr std::uint32_t kParksWaits = 1U << 5;
// the answer to a renewal has `hold_digest` and `waiting_slots`
inline constexpr std::uint32_t kTellsHolds = 1U << 6;
// a reclaim may list several holds
inline constexpr std::uint32_t kReclaimsMany = 1U << 7;
// the node accepts the operation `witness`
inline constexpr std::uint32_t kHearsAgents = 1U << 8;
// this session uses AES-128-GCM
inline constexpr std::uint32_t kUsesAesGcm = 1U << 9;
// the client may use UDP segmentation offload
inline constexpr std::uint32_t kTakesSegments = 1U << 10;
// a renewal may ask for more request slots
inline constexpr std::uint32_t kAddsSlots = 1U << 11;
// the node accepts the operations from `keep_for` to `list`, and the flag `resizes`
inline constexpr std::uint32_t kKeepsLocks = 1U << 12;
// the node accepts `resume_root`, and the flag `resumes`
inline constexpr std::uint32_t kResumesHolds = 1U << 13;
// a single node has restarted, and accepts `former_life` in a reclaim_complete
inline constexpr std::uint32_t kAwaitsReclaims = 1U << 14;
// with the status `cookie`: the answer has a pass, and may have the slot map
inline constexpr std::uint32_t kMapsAtOpen = 1U << 15;
// the node accepts priorities, the flag `asks_yield`, and the operation `acquire_item`
inline constexpr std::uint32_t kRanksWaits = 1U << 16;

// The flags of an acquire. In a request for a group of locks, only `own_hold`, `waited_before` and
// `names_in_key` apply.
// take the lock from its holders at once. The namespace's policy must be `fence`
inline constexpr std::uint8_t kTakeOver = 1U << 0;
// with `may_park`: the record is a ParkedAcquireRequest
inline constexpr std::uint8_t kFromPlace = 1U << 1;
// if the semaphore is in use with another size, it gets the size of this request
inline constexpr std::uint8_t kResizes = 1U << 2;
// a separate hold, which excludes the session's other holds as it excludes other clients
inline constexpr std::uint8_t kOwnHold = 1U << 3;
// the record is a RepeatedWaitRequest
inline constexpr std::uint8_t kWaitedBefore = 1U << 4;
// the first 64 bytes of a group's names are in `key`
inline constexpr std::uint8_t kNamesInKey = 1U << 5;
// while the acquire waits, holders of a lower priority are asked to step down
inline constexpr std::uint8_t kAsksYield = 1U << 6;
// if the acquire has to wait, it is answered `parked`
inline constexpr std::uint8_t kMayPark = 1U << 7;

// The flags of a release. In a KeepRequest, only `used_in_advance` applies.
// the longest hold is over. Only the history uses this
inline constexpr std::uint8_t kOverlong = 1U << 0;
// the hold is an early grant that was taken without asking
inline constexpr std::uint8_t kUsedInAdvance = 1U << 1;
// the client holds nothing of the lock any more. Only this flag ends a hold that was handed over
// and not reclaimed
inline constexpr std::uint8_t kHeldNoMore = 1U << 2;
// the work under the lock was killed, or has ended with an error. Only the history uses this
inline constexpr std::uint8_t kFailed = 1U << 3;
// the work was stopped because the lease was about to end. Only the history uses this
inline constexpr std::uint8_t kGivenUp = 1U << 4;
// with `grant_again`: the client does not take an early grant from a lane for one of a former owner
inline constexpr std::uint8_t kKnowsLanes = 1U << 5;
// the client accepts an early grant of this lock in the answer
inline constexpr std::uint8_t kGrantAgain = 1U << 6;
// a leader steps down because its check has failed. Only the history uses this
inline constexpr std::uint8_t kCheckFailed = 1U << 7;

// The flags of a reclaim.
// the hold's lease has run out, so its ticket alone does not prove it
inline constexpr std::uint8_t kResumes = 1U << 0;

// The flags of a query.
// ask for the state after the change that follows `after_change`
inline constexpr std::uint8_t kNextChange = 1U << 0;

// The flags of a request for the slot map.
// append the owners' IPv6 addresses
inline constexpr std::uint8_t kWithIpv6 = 1U << 0;
// the answer may be in runs
inline constexpr std::uint8_t kInRuns = 1U << 1;

// The flags of a request for held locks.
// list only this session's holds, in slots that are not moving
inline constexpr std::uint8_t kOfThisSession = 1U << 0;

// Why a node cannot store a change. The number 3 is reserved.
enum class Obstacle : std::uint8_t {
  kNone = 0,
  // its state directory cannot be written
  kDisk = 1,
  // etcd does not answer, or refuses
  kEtcd = 2,
};

// What claim a client has on a lock.
enum class ClaimantKind : std::uint8_t {
  // ends the list
  kNone = 0,
  kHolds = 1,
  kWaits = 2,
  // the lock is kept for a group that waits for other locks
  kKeptForGroup = 3,
  // an early grant that is not known to be used
  kGrantedEarly = 4,
};

// What has become of a client.
enum class Fate : std::uint8_t {
  kAlive = 0,
  // its waits end, and its locks stay taken
  kDied = 1,
  // it has died, and its lock delay is over: its locks are free
  kGone = 2,
};

}  // namespace driftlock::wire
