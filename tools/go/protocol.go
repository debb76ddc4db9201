// Code generated from src/wire/protocol.def by tools/protocol/generate.py. DO NOT EDIT.

package driftlock

import "math"

const (
	magic                = 0x314B4C44
	version              = 1
	defaultPort          = 4780
	recordBytes          = 96
	macBytes             = 16
	opsMax               = 14
	opsSentMax           = 12
	keyBytesMax          = 64
	groupKeysMax         = 16
	priorityMax          = 100
	itemsMax             = 4096
	descriptionBytesMax  = 240
	valueBytesMax        = 1024
	keptSMax             = 2592000
	resumeSMax           = 3600
	resumeUnitMs         = 100
	slotsMax             = 255
	waitSlotsMax         = 64
	noSlot               = 0xFF
	unknownError         = 0xFFFFFFFF
	stepUnit             = 8
	lockDelayMsMax       = 60000
	standInNetwork       = 0xF0000000
	reportClockMonotonic = 1
	willMagic            = 0x31574C44
	willNodesMax         = 1024
	reportMagic          = 0x31524C44
)

// The kind of a datagram. Gossip between nodes uses 4 and 5.
const (
	kindRequest  = 0
	kindReply    = 1
	kindPush     = 2
	kindError    = 3
	kindTransfer = 6
)

// The operation of a record.
const (
	opNone            = 0
	opOpen            = 1
	opRenew           = 2
	opAcquire         = 3
	opRelease         = 4
	opQuery           = 5
	opTime            = 6
	opClose           = 7
	opCancel          = 8
	opConvert         = 9
	opAcquireGroup    = 10
	opReclaim         = 11
	opMore            = 12
	opAskRenewal      = 13
	opAdvance         = 14
	opRecall          = 15
	opProbeReport     = 16
	opSlotMap         = 17
	opHeld            = 18
	opDescribe        = 19
	opReclaimComplete = 20
	opPlace           = 21
	opWitness         = 22
	opStepDown        = 23
	opKeepFor         = 24
	opEndKept         = 25
	opSetValue        = 26
	opGetValue        = 27
	opList            = 28
	opAcquireItem     = 29
)

// How a lock is held.
const (
	modeExclusive = 0
	modeShared    = 1
	modeSemaphore = 2
)

// The outcome of an operation.
const (
	statusOK            Status = 0
	statusQueued        Status = 1
	statusBusy          Status = 2
	statusTimeout       Status = 3
	statusNotHeld       Status = 4
	statusStaleToken    Status = 5
	statusNoSession     Status = 6
	statusFull          Status = 7
	statusBadRequest    Status = 8
	statusBadVersion    Status = 9
	statusCookie        Status = 10
	statusClockLost     Status = 11
	statusStaleSequence Status = 12
	statusMisordered    Status = 13
	statusFalseRepeat   Status = 14
	statusCancelled     Status = 15
	statusSessionEnded  Status = 16
	statusDenied        Status = 17
	statusModeConflict  Status = 18
	statusNotReady      Status = 19
	statusRevoked       Status = 20
	statusDeadlock      Status = 21
	statusQuota         Status = 22
	statusWrongOwner    Status = 23
	statusMoving        Status = 24
	statusParked        Status = 25
	statusNotStored     Status = 26
	statusTooLong       Status = 27
)

// The flags of an open.
const (
	flagTakesAdvances = 1 << 0
	flagFixedTerm     = 1 << 1
	flagHearsLosses   = 1 << 2
	flagEncrypted     = 1 << 3
	flagWithPass      = 1 << 4
	flagOffersAESGCM  = 1 << 5
)

// What a node offers to a session. Every node offers 0 to 2, 5 to 8, 12 and 13, and a client may refuse a node that
// does not.
const (
	featureSeparateHolds  = 1 << 0
	featureNamesClients   = 1 << 1
	featurePacksGroups    = 1 << 2
	featureEncrypts       = 1 << 3
	featureGivesPasses    = 1 << 4
	featureParksWaits     = 1 << 5
	featureTellsHolds     = 1 << 6
	featureReclaimsMany   = 1 << 7
	featureHearsAgents    = 1 << 8
	featureUsesAESGCM     = 1 << 9
	featureTakesSegments  = 1 << 10
	featureAddsSlots      = 1 << 11
	featureKeepsLocks     = 1 << 12
	featureResumesHolds   = 1 << 13
	featureAwaitsReclaims = 1 << 14
	featureMapsAtOpen     = 1 << 15
	featureRanksWaits     = 1 << 16
)

// The flags of an acquire. In a request for a group of locks, only `own_hold`, `waited_before` and `names_in_key`
// apply.
const (
	flagTakeOver     = 1 << 0
	flagFromPlace    = 1 << 1
	flagResizes      = 1 << 2
	flagOwnHold      = 1 << 3
	flagWaitedBefore = 1 << 4
	flagNamesInKey   = 1 << 5
	flagAsksYield    = 1 << 6
	flagMayPark      = 1 << 7
)

// The flags of a release. In a KeepRequest, only `used_in_advance` applies.
const (
	flagOverlong      = 1 << 0
	flagUsedInAdvance = 1 << 1
	flagHeldNoMore    = 1 << 2
	flagFailed        = 1 << 3
	flagGivenUp       = 1 << 4
	flagKnowsLanes    = 1 << 5
	flagGrantAgain    = 1 << 6
	flagCheckFailed   = 1 << 7
)

// The flags of a reclaim.
const (
	flagResumes = 1 << 0
)

// The flags of a query.
const (
	flagNextChange = 1 << 0
)

// The flags of a request for the slot map.
const (
	flagWithIPv6 = 1 << 0
	flagInRuns   = 1 << 1
)

// The flags of a request for held locks.
const (
	flagOfThisSession = 1 << 0
)

// Why a node cannot store a change. The number 3 is reserved.
const (
	obstacleNone = 0
	obstacleDisk = 1
	obstacleEtcd = 2
)

// What claim a client has on a lock.
const (
	claimantKindNone         = 0
	claimantKindHolds        = 1
	claimantKindWaits        = 2
	claimantKindKeptForGroup = 3
	claimantKindGrantedEarly = 4
)

// What has become of a client.
const (
	fateAlive = 0
	fateDied  = 1
	fateGone  = 2
)

const headerBytes = 48

// header: The beginning of every datagram.
type header struct {
	magic       uint32
	version     uint8
	kind        uint8
	length      uint16
	sessionID   uint64
	nonce       uint64
	timeNs      int64
	residenceNs uint32
	errorNs     uint32
	clockState  uint8
	stampSource uint8
	opCount     uint8
	status      uint8
	epoch       uint32
}

func (r header) put(out []byte) {
	le.PutUint32(out[0:], r.magic)
	out[4] = r.version
	out[5] = r.kind
	le.PutUint16(out[6:], r.length)
	le.PutUint64(out[8:], r.sessionID)
	le.PutUint64(out[16:], r.nonce)
	le.PutUint64(out[24:], uint64(r.timeNs))
	le.PutUint32(out[32:], r.residenceNs)
	le.PutUint32(out[36:], r.errorNs)
	out[40] = r.clockState
	out[41] = r.stampSource
	out[42] = r.opCount
	out[43] = r.status
	le.PutUint32(out[44:], r.epoch)
}

func decodeHeader(in []byte) (r header) {
	r.magic = le.Uint32(in[0:])
	r.version = in[4]
	r.kind = in[5]
	r.length = le.Uint16(in[6:])
	r.sessionID = le.Uint64(in[8:])
	r.nonce = le.Uint64(in[16:])
	r.timeNs = int64(le.Uint64(in[24:]))
	r.residenceNs = le.Uint32(in[32:])
	r.errorNs = le.Uint32(in[36:])
	r.clockState = in[40]
	r.stampSource = in[41]
	r.opCount = in[42]
	r.status = in[43]
	r.epoch = le.Uint32(in[44:])
	return r
}

const moreBytes = 96

// more: Continues the record before. The bodies of several such records form one text.
type more struct {
	op   uint8
	body [95]byte
}

func (r more) put(out []byte) {
	out[0] = r.op
	copy(out[1:], r.body[:])
}

func decodeMore(in []byte) (r more) {
	r.op = in[0]
	copy(r.body[:], in[1:])
	return r
}

const openRequestBytes = 96

// openRequest: Begins a session. It is signed with the client's long-term key.
type openRequest struct {
	op          uint8
	flags       uint8
	slots       uint8
	resumeRoot  uint8
	lockDelayMs uint32
	clientNonce [16]byte
	cookie      [16]byte
	termNs      int64
	publicKey   [32]byte
	passSlot    uint16
	namespaceID uint16
	passEpoch   uint32
	passTimeNs  int64
}

func (r openRequest) put(out []byte) {
	out[0] = r.op
	out[1] = r.flags
	out[2] = r.slots
	out[3] = r.resumeRoot
	le.PutUint32(out[4:], r.lockDelayMs)
	copy(out[8:], r.clientNonce[:])
	copy(out[24:], r.cookie[:])
	le.PutUint64(out[40:], uint64(r.termNs))
	copy(out[48:], r.publicKey[:])
	le.PutUint16(out[80:], r.passSlot)
	le.PutUint16(out[82:], r.namespaceID)
	le.PutUint32(out[84:], r.passEpoch)
	le.PutUint64(out[88:], uint64(r.passTimeNs))
}

func decodeOpenRequest(in []byte) (r openRequest) {
	r.op = in[0]
	r.flags = in[1]
	r.slots = in[2]
	r.resumeRoot = in[3]
	r.lockDelayMs = le.Uint32(in[4:])
	copy(r.clientNonce[:], in[8:])
	copy(r.cookie[:], in[24:])
	r.termNs = int64(le.Uint64(in[40:]))
	copy(r.publicKey[:], in[48:])
	r.passSlot = le.Uint16(in[80:])
	r.namespaceID = le.Uint16(in[82:])
	r.passEpoch = le.Uint32(in[84:])
	r.passTimeNs = int64(le.Uint64(in[88:]))
	return r
}

const openReplyBytes = 96

// openReply: The answer to an open. It is signed with the client's long-term key.
type openReply struct {
	op           uint8
	status       Status
	slots        uint8
	holdMaxMs    uint32
	sessionID    uint64
	nodeNonce    [16]byte
	cookie       [16]byte
	termNs       int64
	leaseEndNs   int64
	features     uint32
	publicKeyEnd [16]byte
	pass         [12]byte
}

func (r openReply) put(out []byte) {
	out[0] = r.op
	out[1] = uint8(r.status)
	out[2] = r.slots
	le.PutUint32(out[4:], r.holdMaxMs)
	le.PutUint64(out[8:], r.sessionID)
	copy(out[16:], r.nodeNonce[:])
	copy(out[32:], r.cookie[:])
	le.PutUint64(out[48:], uint64(r.termNs))
	le.PutUint64(out[56:], uint64(r.leaseEndNs))
	le.PutUint32(out[64:], r.features)
	copy(out[68:], r.publicKeyEnd[:])
	copy(out[84:], r.pass[:])
}

func decodeOpenReply(in []byte) (r openReply) {
	r.op = in[0]
	r.status = Status(in[1])
	r.slots = in[2]
	r.holdMaxMs = le.Uint32(in[4:])
	r.sessionID = le.Uint64(in[8:])
	copy(r.nodeNonce[:], in[16:])
	copy(r.cookie[:], in[32:])
	r.termNs = int64(le.Uint64(in[48:]))
	r.leaseEndNs = int64(le.Uint64(in[56:]))
	r.features = le.Uint32(in[64:])
	copy(r.publicKeyEnd[:], in[68:])
	copy(r.pass[:], in[84:])
	return r
}

const cookieReplyBytes = 96

// cookieReply: Further fields of an OpenReply with the status `cookie`, and of a single node's refusals.
type cookieReply struct {
	op       uint8
	status   Status
	isSingle uint8
	service  uint64
}

func (r cookieReply) put(out []byte) {
	out[0] = r.op
	out[1] = uint8(r.status)
	out[3] = r.isSingle
	le.PutUint64(out[8:], r.service)
}

func decodeCookieReply(in []byte) (r cookieReply) {
	r.op = in[0]
	r.status = Status(in[1])
	r.isSingle = in[3]
	r.service = le.Uint64(in[8:])
	return r
}

const anyRequestBytes = 96

// anyRequest: The fields of every request below. An operation without a record of its own has only these.
type anyRequest struct {
	op          uint8
	flags       uint8
	slot        uint8
	mode        uint8
	sequence    uint32
	namespaceID uint16
	keyLength   uint8
	key         [64]byte
}

func (r anyRequest) put(out []byte) {
	out[0] = r.op
	out[1] = r.flags
	out[2] = r.slot
	out[3] = r.mode
	le.PutUint32(out[4:], r.sequence)
	le.PutUint16(out[8:], r.namespaceID)
	out[10] = r.keyLength
	copy(out[32:], r.key[:])
}

func decodeAnyRequest(in []byte) (r anyRequest) {
	r.op = in[0]
	r.flags = in[1]
	r.slot = in[2]
	r.mode = in[3]
	r.sequence = le.Uint32(in[4:])
	r.namespaceID = le.Uint16(in[8:])
	r.keyLength = in[10]
	copy(r.key[:], in[32:])
	return r
}

// continuedRequest: A request that More records may follow.
type continuedRequest struct {
	moreCount uint8
}

func (r continuedRequest) put(out []byte) {
	out[11] = r.moreCount
}

func decodeContinuedRequest(in []byte) (r continuedRequest) {
	r.moreCount = in[11]
	return r
}

// holdRequest: A request that names a hold.
type holdRequest struct {
	token uint64
}

func (r holdRequest) put(out []byte) {
	le.PutUint64(out[16:], r.token)
}

func decodeHoldRequest(in []byte) (r holdRequest) {
	r.token = le.Uint64(in[16:])
	return r
}

// acquireRequest: Takes a lock.
type acquireRequest struct {
	standing           uint8
	permits            uint16
	permitsMax         uint16
	waitNs             uint64
	predictedReleaseNs int64
}

func (r acquireRequest) put(out []byte) {
	out[11] = r.standing
	le.PutUint16(out[12:], r.permits)
	le.PutUint16(out[14:], r.permitsMax)
	le.PutUint64(out[16:], r.waitNs)
	le.PutUint64(out[24:], uint64(r.predictedReleaseNs))
}

func decodeAcquireRequest(in []byte) (r acquireRequest) {
	r.standing = in[11]
	r.permits = le.Uint16(in[12:])
	r.permitsMax = le.Uint16(in[14:])
	r.waitNs = le.Uint64(in[16:])
	r.predictedReleaseNs = int64(le.Uint64(in[24:]))
	return r
}

// repeatedWaitRequest: An acquire or a group that waited at an earlier incarnation of the node.
type repeatedWaitRequest struct {
	waitingSinceNs int64
}

func (r repeatedWaitRequest) put(out []byte) {
	le.PutUint64(out[24:], uint64(r.waitingSinceNs))
}

func decodeRepeatedWaitRequest(in []byte) (r repeatedWaitRequest) {
	r.waitingSinceNs = int64(le.Uint64(in[24:]))
	return r
}

// parkedAcquireRequest: An acquire that was parked, and is now called.
type parkedAcquireRequest struct {
	place uint64
}

func (r parkedAcquireRequest) put(out []byte) {
	le.PutUint64(out[24:], r.place)
}

func decodeParkedAcquireRequest(in []byte) (r parkedAcquireRequest) {
	r.place = le.Uint64(in[24:])
	return r
}

// acquireGroupRequest: Takes several locks. The More records have a GroupName for each.
type acquireGroupRequest struct {
	lockCount          uint16
	waitNs             uint64
	predictedReleaseNs int64
}

func (r acquireGroupRequest) put(out []byte) {
	le.PutUint16(out[12:], r.lockCount)
	le.PutUint64(out[16:], r.waitNs)
	le.PutUint64(out[24:], uint64(r.predictedReleaseNs))
}

func decodeAcquireGroupRequest(in []byte) (r acquireGroupRequest) {
	r.lockCount = le.Uint16(in[12:])
	r.waitNs = le.Uint64(in[16:])
	r.predictedReleaseNs = int64(le.Uint64(in[24:]))
	return r
}

// acquireItemRequest: Takes an item of the pool that `key` names. Its flags and its bytes from 16 on are those of an
// exclusive acquire. The More records have one byte with its `standing`, and then an ItemRun for each run of items.
type acquireItemRequest struct {
	waitNs uint64
}

func (r acquireItemRequest) put(out []byte) {
	le.PutUint64(out[16:], r.waitNs)
}

func decodeAcquireItemRequest(in []byte) (r acquireItemRequest) {
	r.waitNs = le.Uint64(in[16:])
	return r
}

// releaseRequest: Gives a lock back. Lock, session and token must match.
type releaseRequest struct {
	usedAfterUs  uint32
	clientTimeNs int64
}

func (r releaseRequest) put(out []byte) {
	le.PutUint32(out[12:], r.usedAfterUs)
	le.PutUint64(out[24:], uint64(r.clientTimeNs))
}

func decodeReleaseRequest(in []byte) (r releaseRequest) {
	r.usedAfterUs = le.Uint32(in[12:])
	r.clientTimeNs = int64(le.Uint64(in[24:]))
	return r
}

// keepRequest: Turns an early grant that is in use into an ordinary hold.
type keepRequest struct {
	usedAfterUs uint32
}

func (r keepRequest) put(out []byte) {
	le.PutUint32(out[12:], r.usedAfterUs)
}

func decodeKeepRequest(in []byte) (r keepRequest) {
	r.usedAfterUs = le.Uint32(in[12:])
	return r
}

// convertRequest: Changes a hold to `mode`.
type convertRequest struct {
	waitNs int64
}

func (r convertRequest) put(out []byte) {
	le.PutUint64(out[24:], uint64(r.waitNs))
}

func decodeConvertRequest(in []byte) (r convertRequest) {
	r.waitNs = int64(le.Uint64(in[24:]))
	return r
}

// reclaimRequest: Proves a hold. With `reclaims_many` it may instead have no key, and More records with a ReclaimEntry
// for each hold.
type reclaimRequest struct {
	moreCount  uint8
	permits    uint16
	permitsMax uint16
	ticket     uint64
}

func (r reclaimRequest) put(out []byte) {
	out[11] = r.moreCount
	le.PutUint16(out[12:], r.permits)
	le.PutUint16(out[14:], r.permitsMax)
	le.PutUint64(out[24:], r.ticket)
}

func decodeReclaimRequest(in []byte) (r reclaimRequest) {
	r.moreCount = in[11]
	r.permits = le.Uint16(in[12:])
	r.permitsMax = le.Uint16(in[14:])
	r.ticket = le.Uint64(in[24:])
	return r
}

// reclaimCompleteRequest: Lets an owner stop waiting for this client.
type reclaimCompleteRequest struct {
	mapVersion uint32
	formerLife uint64
}

func (r reclaimCompleteRequest) put(out []byte) {
	le.PutUint32(out[16:], r.mapVersion)
	le.PutUint64(out[24:], r.formerLife)
}

func decodeReclaimCompleteRequest(in []byte) (r reclaimCompleteRequest) {
	r.mapVersion = le.Uint32(in[16:])
	r.formerLife = le.Uint64(in[24:])
	return r
}

// renewRequest: Extends the lease.
type renewRequest struct {
	repairs   uint8
	slots     uint8
	termNs    uint64
	heardLoss uint64
}

func (r renewRequest) put(out []byte) {
	out[11] = r.repairs
	out[12] = r.slots
	le.PutUint64(out[16:], r.termNs)
	le.PutUint64(out[24:], r.heardLoss)
}

func decodeRenewRequest(in []byte) (r renewRequest) {
	r.repairs = in[11]
	r.slots = in[12]
	r.termNs = le.Uint64(in[16:])
	r.heardLoss = le.Uint64(in[24:])
	return r
}

// cancelRequest: Cancels an acquire, group or conversion request, even if that request has not yet reached the node.
type cancelRequest struct {
	otherSlot     uint8
	otherSequence uint64
}

func (r cancelRequest) put(out []byte) {
	out[11] = r.otherSlot
	le.PutUint64(out[16:], r.otherSequence)
}

func decodeCancelRequest(in []byte) (r cancelRequest) {
	r.otherSlot = in[11]
	r.otherSequence = le.Uint64(in[16:])
	return r
}

// leaveRequest: Gives up a parked wait.
type leaveRequest struct {
	place uint64
}

func (r leaveRequest) put(out []byte) {
	le.PutUint64(out[16:], r.place)
}

func decodeLeaveRequest(in []byte) (r leaveRequest) {
	r.place = le.Uint64(in[16:])
	return r
}

// queryRequest: Asks for the state of a lock. Empty More records make room for its holders and waiters.
type queryRequest struct {
	afterChange uint64
}

func (r queryRequest) put(out []byte) {
	le.PutUint64(out[16:], r.afterChange)
}

func decodeQueryRequest(in []byte) (r queryRequest) {
	r.afterChange = le.Uint64(in[16:])
	return r
}

// slotMapRequest: Asks for a part of the map. Empty More records make room for it.
type slotMapRequest struct {
	offset      uint64
	unreachable uint64
}

func (r slotMapRequest) put(out []byte) {
	le.PutUint64(out[16:], r.offset)
	le.PutUint64(out[24:], r.unreachable)
}

func decodeSlotMapRequest(in []byte) (r slotMapRequest) {
	r.offset = le.Uint64(in[16:])
	r.unreachable = le.Uint64(in[24:])
	return r
}

// heldRequest: Asks for a page of held locks. Each empty More record makes room for one.
type heldRequest struct {
	page uint64
}

func (r heldRequest) put(out []byte) {
	le.PutUint64(out[16:], r.page)
}

func decodeHeldRequest(in []byte) (r heldRequest) {
	r.page = le.Uint64(in[16:])
	return r
}

// describeRequest: Sends a text in the More records. With a key it is that lock's full name, and without one the
// client's description.
type describeRequest struct {
	textBytes uint64
}

func (r describeRequest) put(out []byte) {
	le.PutUint64(out[16:], r.textBytes)
}

func decodeDescribeRequest(in []byte) (r describeRequest) {
	r.textBytes = le.Uint64(in[16:])
	return r
}

// textRequest: A request with a text in its More records, or with empty More records that make room for the answer. It
// needs no request slot.
type textRequest struct {
	textBytes uint16
	token     uint64
	argument  uint64
}

func (r textRequest) put(out []byte) {
	le.PutUint16(out[12:], r.textBytes)
	le.PutUint64(out[16:], r.token)
	le.PutUint64(out[24:], r.argument)
}

func decodeTextRequest(in []byte) (r textRequest) {
	r.textBytes = le.Uint16(in[12:])
	r.token = le.Uint64(in[16:])
	r.argument = le.Uint64(in[24:])
	return r
}

// keepForRequest: Keeps a hold for at least `for_ns` from now. Its text is the `secret` of a StoreReply, 8 bytes. The
// holder needs none. `sequence` rises with each new `keep_for` of the session, or is 0.
type keepForRequest struct {
	forNs int64
}

func (r keepForRequest) put(out []byte) {
	le.PutUint64(out[24:], uint64(r.forNs))
}

func decodeKeepForRequest(in []byte) (r keepForRequest) {
	r.forNs = int64(le.Uint64(in[24:]))
	return r
}

// endKeptRequest: Stops keeping a lock. If a session still holds the lock, that hold continues as an ordinary hold.
type endKeptRequest struct {
	secret uint64
}

func (r endKeptRequest) put(out []byte) {
	le.PutUint64(out[24:], r.secret)
}

func decodeEndKeptRequest(in []byte) (r endKeptRequest) {
	r.secret = le.Uint64(in[24:])
	return r
}

// setValueRequest: Its text is the hold's new value. Only the holder may set it.
type setValueRequest struct {
	serial uint64
}

func (r setValueRequest) put(out []byte) {
	le.PutUint64(out[24:], r.serial)
}

func decodeSetValueRequest(in []byte) (r setValueRequest) {
	r.serial = le.Uint64(in[24:])
	return r
}

// listRequest: Asks for a page of the locks whose names begin with `key`, which may be empty.
type listRequest struct {
	page uint64
}

func (r listRequest) put(out []byte) {
	le.PutUint64(out[24:], r.page)
}

func decodeListRequest(in []byte) (r listRequest) {
	r.page = le.Uint64(in[24:])
	return r
}

const anyReplyBytes = 96

// anyReply: The fields of every reply and notice below. The status decides which record a reply is.
type anyReply struct {
	op         uint8
	status     Status
	slot       uint8
	mode       uint8
	sequence   uint32
	mapVersion uint32
}

func (r anyReply) put(out []byte) {
	out[0] = r.op
	out[1] = uint8(r.status)
	out[2] = r.slot
	out[3] = r.mode
	le.PutUint32(out[4:], r.sequence)
	le.PutUint32(out[92:], r.mapVersion)
}

func decodeAnyReply(in []byte) (r anyReply) {
	r.op = in[0]
	r.status = Status(in[1])
	r.slot = in[2]
	r.mode = in[3]
	r.sequence = le.Uint32(in[4:])
	r.mapVersion = le.Uint32(in[92:])
	return r
}

// grantReply: `ok` to an acquire, a conversion, a reclaim or a keep. For a group, More records follow with a Grant for
// each lock.
type grantReply struct {
	token      uint64
	leaseEndNs int64
	termNs     int64
	ticket     uint64
}

func (r grantReply) put(out []byte) {
	le.PutUint64(out[8:], r.token)
	le.PutUint64(out[16:], uint64(r.leaseEndNs))
	le.PutUint64(out[24:], uint64(r.termNs))
	le.PutUint64(out[80:], r.ticket)
}

func decodeGrantReply(in []byte) (r grantReply) {
	r.token = le.Uint64(in[8:])
	r.leaseEndNs = int64(le.Uint64(in[16:]))
	r.termNs = int64(le.Uint64(in[24:]))
	r.ticket = le.Uint64(in[80:])
	return r
}

// itemReply: `ok` to an acquire_item. A MovedGrantReply with a token has these two fields too.
type itemReply struct {
	item   uint16
	suffix uint16
}

func (r itemReply) put(out []byte) {
	le.PutUint16(out[40:], r.item)
	le.PutUint16(out[42:], r.suffix)
}

func decodeItemReply(in []byte) (r itemReply) {
	r.item = le.Uint16(in[40:])
	r.suffix = le.Uint16(in[42:])
	return r
}

// waitReply: `queued` or `not_ready`.
type waitReply struct {
	termNs         int64
	isDeadlocked   uint32
	waitersAhead   uint32
	blockedUntilNs uint64
	waitForecastUs uint32
}

func (r waitReply) put(out []byte) {
	le.PutUint64(out[24:], uint64(r.termNs))
	le.PutUint32(out[32:], r.isDeadlocked)
	le.PutUint32(out[36:], r.waitersAhead)
	le.PutUint64(out[80:], r.blockedUntilNs)
	le.PutUint32(out[88:], r.waitForecastUs)
}

func decodeWaitReply(in []byte) (r waitReply) {
	r.termNs = int64(le.Uint64(in[24:]))
	r.isDeadlocked = le.Uint32(in[32:])
	r.waitersAhead = le.Uint32(in[36:])
	r.blockedUntilNs = le.Uint64(in[80:])
	r.waitForecastUs = le.Uint32(in[88:])
	return r
}

// parkedReply: `parked`.
type parkedReply struct {
	place        uint64
	isDeadlocked uint32
	evictions    uint32
}

func (r parkedReply) put(out []byte) {
	le.PutUint64(out[8:], r.place)
	le.PutUint32(out[32:], r.isDeadlocked)
	le.PutUint32(out[36:], r.evictions)
}

func decodeParkedReply(in []byte) (r parkedReply) {
	r.place = le.Uint64(in[8:])
	r.isDeadlocked = le.Uint32(in[32:])
	r.evictions = le.Uint32(in[36:])
	return r
}

// conflictReply: `mode_conflict` to an acquire.
type conflictReply struct {
	lockSize uint32
}

func (r conflictReply) put(out []byte) {
	le.PutUint32(out[36:], r.lockSize)
}

func decodeConflictReply(in []byte) (r conflictReply) {
	r.lockSize = le.Uint32(in[36:])
	return r
}

// redirectReply: `wrong_owner`. Ask the owner, or try again shortly if it is unknown.
type redirectReply struct {
	owner     uint64
	isDivided uint32
	epoch     uint64
}

func (r redirectReply) put(out []byte) {
	le.PutUint64(out[8:], r.owner)
	le.PutUint32(out[32:], r.isDivided)
	le.PutUint64(out[80:], r.epoch)
}

func decodeRedirectReply(in []byte) (r redirectReply) {
	r.owner = le.Uint64(in[8:])
	r.isDivided = le.Uint32(in[32:])
	r.epoch = le.Uint64(in[80:])
	return r
}

// movedGrantReply: `wrong_owner` to an acquire, if `owner` is 0.
type movedGrantReply struct {
	movedToken uint64
}

func (r movedGrantReply) put(out []byte) {
	le.PutUint64(out[80:], r.movedToken)
}

func decodeMovedGrantReply(in []byte) (r movedGrantReply) {
	r.movedToken = le.Uint64(in[80:])
	return r
}

// releaseReply: `ok` to a release.
type releaseReply struct {
	nextToken           uint64
	clockResidualNs     int64
	behaviourResidualNs int64
	nextTicket          uint64
}

func (r releaseReply) put(out []byte) {
	le.PutUint64(out[8:], r.nextToken)
	le.PutUint64(out[64:], uint64(r.clockResidualNs))
	le.PutUint64(out[72:], uint64(r.behaviourResidualNs))
	le.PutUint64(out[80:], r.nextTicket)
}

func decodeReleaseReply(in []byte) (r releaseReply) {
	r.nextToken = le.Uint64(in[8:])
	r.clockResidualNs = int64(le.Uint64(in[64:]))
	r.behaviourResidualNs = int64(le.Uint64(in[72:]))
	r.nextTicket = le.Uint64(in[80:])
	return r
}

// reclaimListReply: `ok` to a reclaim that lists its holds.
type reclaimListReply struct {
	reclaimed uint64
}

func (r reclaimListReply) put(out []byte) {
	le.PutUint64(out[8:], r.reclaimed)
}

func decodeReclaimListReply(in []byte) (r reclaimListReply) {
	r.reclaimed = le.Uint64(in[8:])
	return r
}

// renewReply: `ok` to a renewal.
type renewReply struct {
	lostToken    uint64
	leaseEndNs   int64
	termNs       int64
	slots        uint32
	evictions    uint32
	waitingSlots uint64
	cannotResume uint8
	holdDigest   uint64
}

func (r renewReply) put(out []byte) {
	le.PutUint64(out[8:], r.lostToken)
	le.PutUint64(out[16:], uint64(r.leaseEndNs))
	le.PutUint64(out[24:], uint64(r.termNs))
	le.PutUint32(out[32:], r.slots)
	le.PutUint32(out[36:], r.evictions)
	le.PutUint64(out[56:], r.waitingSlots)
	out[64] = r.cannotResume
	le.PutUint64(out[80:], r.holdDigest)
}

func decodeRenewReply(in []byte) (r renewReply) {
	r.lostToken = le.Uint64(in[8:])
	r.leaseEndNs = int64(le.Uint64(in[16:]))
	r.termNs = int64(le.Uint64(in[24:]))
	r.slots = le.Uint32(in[32:])
	r.evictions = le.Uint32(in[36:])
	r.waitingSlots = le.Uint64(in[56:])
	r.cannotResume = in[64]
	r.holdDigest = le.Uint64(in[80:])
	return r
}

// cancelReply: `ok` to a cancel.
type cancelReply struct {
	releasedToken uint64
	isDivided     uint32
}

func (r cancelReply) put(out []byte) {
	le.PutUint64(out[8:], r.releasedToken)
	le.PutUint32(out[32:], r.isDivided)
}

func decodeCancelReply(in []byte) (r cancelReply) {
	r.releasedToken = le.Uint64(in[8:])
	r.isDivided = le.Uint32(in[32:])
	return r
}

// queryReply: `ok` to a query. The More records have a ClaimantRecord for as many holders and waiters as fit. For a
// past change they have only the newest holder.
type queryReply struct {
	newestToken      uint64
	leaseEndNs       int64
	isSuspended      uint8
	hasHealthyWaiter uint8
	holders          uint32
	waiters          uint32
	previousChange   uint64
	valueSerial      uint64
	keptUntilNs      int64
	change           uint64
	waitForecastUs   uint32
}

func (r queryReply) put(out []byte) {
	le.PutUint64(out[8:], r.newestToken)
	le.PutUint64(out[16:], uint64(r.leaseEndNs))
	out[24] = r.isSuspended
	out[25] = r.hasHealthyWaiter
	le.PutUint32(out[32:], r.holders)
	le.PutUint32(out[36:], r.waiters)
	le.PutUint64(out[56:], r.previousChange)
	le.PutUint64(out[64:], r.valueSerial)
	le.PutUint64(out[72:], uint64(r.keptUntilNs))
	le.PutUint64(out[80:], r.change)
	le.PutUint32(out[88:], r.waitForecastUs)
}

func decodeQueryReply(in []byte) (r queryReply) {
	r.newestToken = le.Uint64(in[8:])
	r.leaseEndNs = int64(le.Uint64(in[16:]))
	r.isSuspended = in[24]
	r.hasHealthyWaiter = in[25]
	r.holders = le.Uint32(in[32:])
	r.waiters = le.Uint32(in[36:])
	r.previousChange = le.Uint64(in[56:])
	r.valueSerial = le.Uint64(in[64:])
	r.keptUntilNs = int64(le.Uint64(in[72:]))
	r.change = le.Uint64(in[80:])
	r.waitForecastUs = le.Uint32(in[88:])
	return r
}

// timeReply: The node's clock when it read the request.
type timeReply struct {
	source     uint32
	earliestNs int64
	latestNs   int64
	sigmaNs    uint64
}

func (r timeReply) put(out []byte) {
	le.PutUint32(out[32:], r.source)
	le.PutUint64(out[40:], uint64(r.earliestNs))
	le.PutUint64(out[48:], uint64(r.latestNs))
	le.PutUint64(out[56:], r.sigmaNs)
}

func decodeTimeReply(in []byte) (r timeReply) {
	r.source = le.Uint32(in[32:])
	r.earliestNs = int64(le.Uint64(in[40:]))
	r.latestNs = int64(le.Uint64(in[48:]))
	r.sigmaNs = le.Uint64(in[56:])
	return r
}

// slotMapReply: The More records have the map's bytes from `offset` on.
type slotMapReply struct {
	mapBytes   uint64
	isAlone    uint32
	ownAddress uint64
}

func (r slotMapReply) put(out []byte) {
	le.PutUint64(out[8:], r.mapBytes)
	le.PutUint32(out[32:], r.isAlone)
	le.PutUint64(out[80:], r.ownAddress)
}

func decodeSlotMapReply(in []byte) (r slotMapReply) {
	r.mapBytes = le.Uint64(in[8:])
	r.isAlone = le.Uint32(in[32:])
	r.ownAddress = le.Uint64(in[80:])
	return r
}

// heldReply: The More records have a HeldRecord each.
type heldReply struct {
	nextPage uint64
	count    uint32
}

func (r heldReply) put(out []byte) {
	le.PutUint64(out[8:], r.nextPage)
	le.PutUint32(out[32:], r.count)
}

func decodeHeldReply(in []byte) (r heldReply) {
	r.nextPage = le.Uint64(in[8:])
	r.count = le.Uint32(in[32:])
	return r
}

// storeReply: `ok`, `not_stored` or `too_long`, to a request that changes what is stored of a hold.
type storeReply struct {
	secret      uint64
	obstacle    uint8
	longestNs   int64
	keptUntilNs int64
}

func (r storeReply) put(out []byte) {
	le.PutUint64(out[8:], r.secret)
	out[32] = r.obstacle
	le.PutUint64(out[40:], uint64(r.longestNs))
	le.PutUint64(out[48:], uint64(r.keptUntilNs))
}

func decodeStoreReply(in []byte) (r storeReply) {
	r.secret = le.Uint64(in[8:])
	r.obstacle = in[32]
	r.longestNs = int64(le.Uint64(in[40:]))
	r.keptUntilNs = int64(le.Uint64(in[48:]))
	return r
}

// valueReply: The More records have the value.
type valueReply struct {
	textBytes uint32
}

func (r valueReply) put(out []byte) {
	le.PutUint32(out[32:], r.textBytes)
}

func decodeValueReply(in []byte) (r valueReply) {
	r.textBytes = le.Uint32(in[32:])
	return r
}

// listReply: The More records have a ListedLock for each lock.
type listReply struct {
	nextPage  uint64
	suspended uint64
}

func (r listReply) put(out []byte) {
	le.PutUint64(out[8:], r.nextPage)
	le.PutUint64(out[56:], r.suspended)
}

func decodeListReply(in []byte) (r listReply) {
	r.nextPage = le.Uint64(in[8:])
	r.suspended = le.Uint64(in[56:])
	return r
}

// holdNotice: A push about one hold: it was revoked or recalled, or its holder should step down.
type holdNotice struct {
	token       uint64
	isTakenBack uint8
	causeLength uint8
}

func (r holdNotice) put(out []byte) {
	le.PutUint64(out[8:], r.token)
	out[32] = r.isTakenBack
	out[33] = r.causeLength
}

func decodeHoldNotice(in []byte) (r holdNotice) {
	r.token = le.Uint64(in[8:])
	r.isTakenBack = in[32]
	r.causeLength = in[33]
	return r
}

// placeNotice: A push that tells a parked request to ask again.
type placeNotice struct {
	place uint64
}

func (r placeNotice) put(out []byte) {
	le.PutUint64(out[8:], r.place)
}

func decodePlaceNotice(in []byte) (r placeNotice) {
	r.place = le.Uint64(in[8:])
	return r
}

// renewalNotice: A push that asks for a renewal.
type renewalNotice struct {
	leaseEndNs int64
	termNs     int64
}

func (r renewalNotice) put(out []byte) {
	le.PutUint64(out[16:], uint64(r.leaseEndNs))
	le.PutUint64(out[24:], uint64(r.termNs))
}

func decodeRenewalNotice(in []byte) (r renewalNotice) {
	r.leaseEndNs = int64(le.Uint64(in[16:]))
	r.termNs = int64(le.Uint64(in[24:]))
	return r
}

const groupNameBytes = 4

// groupName: One lock of a group, or the lock of an early grant. Its key follows.
type groupName struct {
	namespaceID uint16
	mode        uint8
	keyLength   uint8
}

func (r groupName) put(out []byte) {
	le.PutUint16(out[0:], r.namespaceID)
	out[2] = r.mode
	out[3] = r.keyLength
}

func decodeGroupName(in []byte) (r groupName) {
	r.namespaceID = le.Uint16(in[0:])
	r.mode = in[2]
	r.keyLength = in[3]
	return r
}

const itemRunBytes = 3

// itemRun: Items whose names differ only by the number at their end. The name of the first follows.
type itemRun struct {
	nameLength uint8
	followers  uint16
}

func (r itemRun) put(out []byte) {
	out[0] = r.nameLength
	le.PutUint16(out[1:], r.followers)
}

func decodeItemRun(in []byte) (r itemRun) {
	r.nameLength = in[0]
	r.followers = le.Uint16(in[1:])
	return r
}

const grantBytes = 16

// grant: One lock of a granted group. A More record has 5 of them, and the rest of its body is 0.
type grant struct {
	token  uint64
	ticket uint64
}

func (r grant) put(out []byte) {
	le.PutUint64(out[0:], r.token)
	le.PutUint64(out[8:], r.ticket)
}

func decodeGrant(in []byte) (r grant) {
	r.token = le.Uint64(in[0:])
	r.ticket = le.Uint64(in[8:])
	return r
}

const reclaimEntryBytes = 24

// reclaimEntry: One hold of a reclaim. Its key follows.
type reclaimEntry struct {
	token       uint64
	ticket      uint64
	namespaceID uint16
	permits     uint16
	permitsMax  uint16
	mode        uint8
	keyLength   uint8
}

func (r reclaimEntry) put(out []byte) {
	le.PutUint64(out[0:], r.token)
	le.PutUint64(out[8:], r.ticket)
	le.PutUint16(out[16:], r.namespaceID)
	le.PutUint16(out[18:], r.permits)
	le.PutUint16(out[20:], r.permitsMax)
	out[22] = r.mode
	out[23] = r.keyLength
}

func decodeReclaimEntry(in []byte) (r reclaimEntry) {
	r.token = le.Uint64(in[0:])
	r.ticket = le.Uint64(in[8:])
	r.namespaceID = le.Uint16(in[16:])
	r.permits = le.Uint16(in[18:])
	r.permitsMax = le.Uint16(in[20:])
	r.mode = in[22]
	r.keyLength = in[23]
	return r
}

const heldRecordBytes = 95

// heldRecord: One held lock. It fills the body of a More record.
type heldRecord struct {
	token       uint64
	sessionID   uint64
	leaseEndNs  int64
	permits     uint16
	permitsMax  uint16
	namespaceID uint16
	keyLength   uint8
	key         [64]byte
}

func (r heldRecord) put(out []byte) {
	le.PutUint64(out[0:], r.token)
	le.PutUint64(out[8:], r.sessionID)
	le.PutUint64(out[16:], uint64(r.leaseEndNs))
	le.PutUint16(out[24:], r.permits)
	le.PutUint16(out[26:], r.permitsMax)
	le.PutUint16(out[28:], r.namespaceID)
	out[30] = r.keyLength
	copy(out[31:], r.key[:])
}

func decodeHeldRecord(in []byte) (r heldRecord) {
	r.token = le.Uint64(in[0:])
	r.sessionID = le.Uint64(in[8:])
	r.leaseEndNs = int64(le.Uint64(in[16:]))
	r.permits = le.Uint16(in[24:])
	r.permitsMax = le.Uint16(in[26:])
	r.namespaceID = le.Uint16(in[28:])
	r.keyLength = in[30]
	copy(r.key[:], in[31:])
	return r
}

const listedLockBytes = 20

// listedLock: One lock that is in use. Its full name follows.
type listedLock struct {
	nameBytes   uint16
	mode        uint8
	isKept      uint8
	holders     uint32
	waiters     uint32
	newestToken uint64
}

func (r listedLock) put(out []byte) {
	le.PutUint16(out[0:], r.nameBytes)
	out[2] = r.mode
	out[3] = r.isKept
	le.PutUint32(out[4:], r.holders)
	le.PutUint32(out[8:], r.waiters)
	le.PutUint64(out[12:], r.newestToken)
}

func decodeListedLock(in []byte) (r listedLock) {
	r.nameBytes = le.Uint16(in[0:])
	r.mode = in[2]
	r.isKept = in[3]
	r.holders = le.Uint32(in[4:])
	r.waiters = le.Uint32(in[8:])
	r.newestToken = le.Uint64(in[12:])
	return r
}

const claimantRecordBytes = 62

// claimantRecord: One holder or waiter. Its description follows.
type claimantRecord struct {
	kind       uint8
	textLength uint8
	permits    uint16
	clientID   uint64
	sessionID  uint64
	token      uint64
	leaseEndNs int64
	sinceMs    uint32
	ipv4       uint32
	udpPort    uint16
	ipv6       [16]byte
}

func (r claimantRecord) put(out []byte) {
	out[0] = r.kind
	out[1] = r.textLength
	le.PutUint16(out[2:], r.permits)
	le.PutUint64(out[4:], r.clientID)
	le.PutUint64(out[12:], r.sessionID)
	le.PutUint64(out[20:], r.token)
	le.PutUint64(out[28:], uint64(r.leaseEndNs))
	le.PutUint32(out[36:], r.sinceMs)
	le.PutUint32(out[40:], r.ipv4)
	le.PutUint16(out[44:], r.udpPort)
	copy(out[46:], r.ipv6[:])
}

func decodeClaimantRecord(in []byte) (r claimantRecord) {
	r.kind = in[0]
	r.textLength = in[1]
	r.permits = le.Uint16(in[2:])
	r.clientID = le.Uint64(in[4:])
	r.sessionID = le.Uint64(in[12:])
	r.token = le.Uint64(in[20:])
	r.leaseEndNs = int64(le.Uint64(in[28:]))
	r.sinceMs = le.Uint32(in[36:])
	r.ipv4 = le.Uint32(in[40:])
	r.udpPort = le.Uint16(in[44:])
	copy(r.ipv6[:], in[46:])
	return r
}

const willHeadBytes = 56

// willHead: The beginning of a will. A WillNode follows for each owner.
type willHead struct {
	magic       uint32
	lockDelayMs uint32
	clientID    uint64
	clientLife  uint64
	key         [32]byte
}

func (r willHead) put(out []byte) {
	le.PutUint32(out[0:], r.magic)
	le.PutUint32(out[4:], r.lockDelayMs)
	le.PutUint64(out[8:], r.clientID)
	le.PutUint64(out[16:], r.clientLife)
	copy(out[24:], r.key[:])
}

func decodeWillHead(in []byte) (r willHead) {
	r.magic = le.Uint32(in[0:])
	r.lockDelayMs = le.Uint32(in[4:])
	r.clientID = le.Uint64(in[8:])
	r.clientLife = le.Uint64(in[16:])
	copy(r.key[:], in[24:])
	return r
}

const willNodeBytes = 18

// willNode: One owner in a will.
type willNode struct {
	address [16]byte
	udpPort uint16
}

func (r willNode) put(out []byte) {
	copy(out[0:], r.address[:])
	le.PutUint16(out[16:], r.udpPort)
}

func decodeWillNode(in []byte) (r willNode) {
	copy(r.address[:], in[0:])
	r.udpPort = le.Uint16(in[16:])
	return r
}

const witnessRecordBytes = 96

// witnessRecord: The first record of an agent's report, and of the answer.
type witnessRecord struct {
	op         uint8
	fate       uint8
	slot       uint8
	hasFailed  uint8
	timeMs     uint32
	clientLife uint64
	sessionID  uint64
	host       [16]byte
	path       [12]byte
	hasClosed  uint8
}

func (r witnessRecord) put(out []byte) {
	out[0] = r.op
	out[1] = r.fate
	out[2] = r.slot
	out[3] = r.hasFailed
	le.PutUint32(out[4:], r.timeMs)
	le.PutUint64(out[8:], r.clientLife)
	le.PutUint64(out[16:], r.sessionID)
	copy(out[24:], r.host[:])
	copy(out[40:], r.path[:])
	out[52] = r.hasClosed
}

func decodeWitnessRecord(in []byte) (r witnessRecord) {
	r.op = in[0]
	r.fate = in[1]
	r.slot = in[2]
	r.hasFailed = in[3]
	r.timeMs = le.Uint32(in[4:])
	r.clientLife = le.Uint64(in[8:])
	r.sessionID = le.Uint64(in[16:])
	copy(r.host[:], in[24:])
	copy(r.path[:], in[40:])
	r.hasClosed = in[52]
	return r
}

const programReportBytes = 32

// programReport: What a program tells the agent about itself.
type programReport struct {
	magic       uint32
	kind        uint8
	name        [15]byte
	amountUsed  float32
	amountLimit float32
	withinMs    uint32
}

func (r programReport) put(out []byte) {
	le.PutUint32(out[0:], r.magic)
	out[4] = r.kind
	copy(out[5:], r.name[:])
	le.PutUint32(out[20:], math.Float32bits(r.amountUsed))
	le.PutUint32(out[24:], math.Float32bits(r.amountLimit))
	le.PutUint32(out[28:], r.withinMs)
}

func decodeProgramReport(in []byte) (r programReport) {
	r.magic = le.Uint32(in[0:])
	r.kind = in[4]
	copy(r.name[:], in[5:])
	r.amountUsed = math.Float32frombits(le.Uint32(in[20:]))
	r.amountLimit = math.Float32frombits(le.Uint32(in[24:]))
	r.withinMs = le.Uint32(in[28:])
	return r
}
