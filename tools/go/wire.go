package driftlock

// The layout of datagrams: docs/protocol.md.

import "encoding/binary"

var le = binary.LittleEndian

const (
	magic         = 0x314B4C44
	headerBytes   = 48
	recordBytes   = 96
	bodyBytes     = recordBytes - 1 // of a record that continues another
	groupMax      = 16
	grantsARecord = 5
	macBytes      = 16
	recordsMax    = 12
	datagramMax   = 1408
	unknownError  = 0xFFFFFFFF
	noRequestSlot = 255
	epochShift    = 40 // of a token

	kindReply = 1
	kindPush  = 2
	kindError = 3

	opNotice          = 0
	opOpen            = 1
	opRenew           = 2
	opAcquire         = 3
	opRelease         = 4
	opQuery           = 5
	opClose           = 7
	opCancel          = 8
	opConvert         = 9
	opAcquireGroup    = 10
	opReclaim         = 11
	opMore            = 12
	opAskRenewal      = 13
	opKeep            = 14
	opRecall          = 15
	opSlotMap         = 17
	opHeld            = 18
	opDescribe        = 19
	opReclaimComplete = 20
	opPlace           = 21
	opStepDown        = 23

	flagWithIPv6      = 1 << 0
	flagOfThisSession = 1 << 0
	flagFromPlace     = 1 << 1
	flagInRuns        = 1 << 1
	flagHeldNoMore    = 1 << 2
	flagOwnHold       = 1 << 3
	flagWaitedBefore  = 1 << 4
	flagNamesInKey    = 1 << 5
	flagGrantAgain    = 1 << 6
	flagMayPark       = 1 << 7
)

type header struct {
	kind               uint8
	sessionID, nonce   uint64
	timeNs             int64
	residenceNs, errNs uint32
	epoch              uint32
}

// frame puts the header of a request before its records. The client states no clock.
func frame(sessionID, nonce uint64, records []byte) []byte {
	length := headerBytes + len(records) + macBytes
	out := make([]byte, headerBytes, length)
	le.PutUint32(out, magic)
	out[4] = 1
	le.PutUint16(out[6:], uint16(length))
	le.PutUint64(out[8:], sessionID)
	le.PutUint64(out[16:], nonce)
	le.PutUint32(out[36:], unknownError)
	out[42] = uint8(len(records) / recordBytes)
	return append(out, records...)
}

// parseHeader accepts answers whose length fits their header.
func parseHeader(in []byte) (header, bool) {
	if len(in) < headerBytes || le.Uint32(in) != magic || in[4] != 1 || int(le.Uint16(in[6:])) != len(in) {
		return header{}, false
	}
	h := header{
		kind: in[5], sessionID: le.Uint64(in[8:]), nonce: le.Uint64(in[16:]), timeNs: int64(le.Uint64(in[24:])),
		residenceNs: le.Uint32(in[32:]), errNs: le.Uint32(in[36:]), epoch: le.Uint32(in[44:]),
	}
	whole := in[42] > 0 && len(in) == headerBytes+int(in[42])*recordBytes+macBytes
	return h, h.kind == kindError || (whole && (h.kind == kindReply || h.kind == kindPush))
}

// A claim names a lock and how much of it is wanted.
type claim struct {
	namespace           uint16
	key                 string
	mode                uint8
	permits, permitsMax uint16
}

type lockName struct {
	namespace uint16
	key       string
}

func (c claim) name() lockName  { return lockName{c.namespace, c.key} }
func (n lockName) claim() claim { return claim{namespace: n.namespace, key: n.key} }

type request struct {
	claim
	op, flags, slot, otherSlot uint8
	sequence                   uint32
	argument                   uint64
	detail                     uint64 // predicted_release_ns
	body                       []byte // of the records that follow
}

// groupRequest leaves room for the grants. With mayPack, every group fits one datagram.
func groupRequest(members []claim, mayPack bool) *request {
	r := &request{claim: claim{permits: uint16(len(members))}}
	for _, c := range members {
		r.body = join(le.AppendUint16(r.body, c.namespace), []byte{c.mode, uint8(len(c.key))}, []byte(c.key))
	}
	if mayPack && len(r.body) > (recordsMax-1)*bodyBytes {
		r.flags, r.key, r.body = flagNamesInKey, string(r.body[:keyBytesMax]), r.body[keyBytesMax:]
	}
	if room := (len(members) + grantsARecord - 1) / grantsARecord * bodyBytes; len(r.body) < room {
		r.body = append(r.body, make([]byte, room-len(r.body))...)
	}
	return r
}

func (r request) encode() []byte {
	more := (len(r.body) + recordBytes - 2) / (recordBytes - 1)
	if more > 0 {
		r.otherSlot = uint8(more)
	}
	out := make([]byte, (1+more)*recordBytes)
	out[0], out[1], out[2], out[3] = r.op, r.flags, r.slot, r.mode
	le.PutUint32(out[4:], r.sequence)
	le.PutUint16(out[8:], r.namespace)
	if out[11] = r.otherSlot; r.op != opAcquireGroup {
		out[10] = uint8(len(r.key))
	}
	le.PutUint16(out[12:], r.permits)
	le.PutUint16(out[14:], r.permitsMax)
	le.PutUint64(out[16:], r.argument)
	le.PutUint64(out[24:], r.detail)
	copy(out[32:], r.key)
	for rest := out[recordBytes:]; len(rest) > 0; rest = rest[recordBytes:] {
		rest[0] = opMore
		r.body = r.body[copy(rest[1:recordBytes], r.body):]
	}
	return out
}

type grant struct{ token, ticket uint64 }

type reply struct {
	grant
	op, slot                      uint8
	status                        Status
	sequence, holders, mapVersion uint32
	waiters                       uint32 // renewal, parked: the count of evictions. Mode conflict: the size of the lock
	waitForecastUs                uint32
	waitingSlots                  uint64 // renewal
	leaseEndNs, termNs            int64
	body                          []byte
}

// member returns the grant of one lock of a group; zero if the reply has none.
func (r reply) member(index int) grant {
	at := index/grantsARecord*bodyBytes + index%grantsARecord*16
	if at >= len(r.body) {
		return grant{}
	}
	return grant{le.Uint64(r.body[at:]), le.Uint64(r.body[at+8:])}
}

func parseReplies(in []byte) []reply {
	var all []reply
	for ; len(in) >= recordBytes; in = in[recordBytes:] {
		if in[0] == opMore && len(all) > 0 {
			last := &all[len(all)-1]
			last.body = append(last.body, in[1:recordBytes]...)
			continue
		}
		all = append(all, reply{
			op: in[0], status: Status(in[1]), slot: in[2], sequence: le.Uint32(in[4:]),
			leaseEndNs: int64(le.Uint64(in[16:])), termNs: int64(le.Uint64(in[24:])), holders: le.Uint32(in[32:]),
			grant: grant{le.Uint64(in[8:]), le.Uint64(in[80:])}, mapVersion: le.Uint32(in[92:]),
			waiters: le.Uint32(in[36:]), waitingSlots: le.Uint64(in[56:]), waitForecastUs: le.Uint32(in[88:]),
		})
	}
	return all
}
