package driftlock

// Datagrams, requests and replies, made of the records in protocol.go.

import "encoding/binary"

var le = binary.LittleEndian

const (
	bodyBytes     = recordBytes - 1 // of a record that continues another
	grantsARecord = bodyBytes / grantBytes
	pageBytes     = (opsSentMax - 1) * bodyBytes // the most that the More records of one request carry
	datagramMax   = headerBytes + opsMax*recordBytes + macBytes
	epochShift    = 40 // of a token
)

// A layout is a record of protocol.go.
type layout interface{ put(out []byte) }

func appendLayout(out []byte, size int, record layout) []byte {
	out = append(out, make([]byte, size)...)
	record.put(out[len(out)-size:])
	return out
}

// frame puts the header of a request before its records. The client states no clock.
func frame(sessionID, nonce uint64, records []byte) []byte {
	length := headerBytes + len(records) + macBytes
	out := make([]byte, headerBytes, length)
	header{magic: magic, version: version, length: uint16(length), sessionID: sessionID, nonce: nonce,
		errorNs: unknownError, stampSource: stepUnit, opCount: uint8(len(records) / recordBytes)}.put(out)
	return append(out, records...)
}

// parseHeader accepts answers whose length fits their header.
func parseHeader(in []byte) (header, bool) {
	if len(in) < headerBytes {
		return header{}, false
	}
	h := decodeHeader(in)
	if h.magic != magic || h.version != version || int(h.length) != len(in) {
		return header{}, false
	}
	whole := h.opCount > 0 && len(in) == headerBytes+int(h.opCount)*recordBytes+macBytes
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
	op, flags, slot uint8
	sequence        uint32
	fields          []layout // the operation's own record, after those that it extends
	body            []byte   // of the records that follow
}

func with(fields ...layout) request { return request{fields: fields} }

func (r *request) add(fields layout) { r.fields = append(r.fields, fields) }

// newGroup leaves room for the grants. Every group fits one datagram.
func newGroup(members []claim, waitNs int64) *request {
	r := with(acquireGroupRequest{lockCount: uint16(len(members)), waitNs: uint64(waitNs)})
	for _, c := range members {
		name := groupName{namespaceID: c.namespace, mode: c.mode, keyLength: uint8(len(c.key))}
		r.body = append(appendLayout(r.body, groupNameBytes, name), c.key...)
	}
	if len(r.body) > pageBytes {
		r.flags, r.key, r.body = flagNamesInKey, string(r.body[:keyBytesMax]), r.body[keyBytesMax:]
	}
	if room := (len(members) + grantsARecord - 1) / grantsARecord * bodyBytes; len(r.body) < room {
		r.body = append(r.body, make([]byte, room-len(r.body))...)
	}
	return &r
}

func (r request) encode() []byte {
	count := (len(r.body) + bodyBytes - 1) / bodyBytes
	out := make([]byte, (1+count)*recordBytes)
	common := anyRequest{op: r.op, flags: r.flags, slot: r.slot, mode: r.mode, sequence: r.sequence, namespaceID: r.namespace}
	if length := copy(common.key[:], r.key); r.op != opAcquireGroup {
		common.keyLength = uint8(length)
	}
	common.put(out)
	for _, fields := range r.fields {
		fields.put(out)
	}
	if count > 0 {
		continuedRequest{moreCount: uint8(count)}.put(out)
	}
	for rest := out[recordBytes:]; len(rest) > 0; rest = rest[recordBytes:] {
		next := more{op: opMore}
		r.body = r.body[copy(next.body[:], r.body):]
		next.put(rest)
	}
	return out
}

// addSalt changes the encoded request, so that the same request of a copy of this process does not pass as a repeat.
// docs/protocol.md, "Copies of a client".
func (r *request) addSalt(record []byte, salt uint32) {
	switch flags, timeNs := record[1], le.Uint64(record[24:]); {
	case r.op == opRenew || r.op == opAcquireGroup:
		if le.PutUint16(record[14:], uint16(salt)); flags&flagNamesInKey == 0 {
			le.PutUint32(record[32:], salt)
		}
	case r.mode != modeSemaphore:
		le.PutUint32(record[12:], salt)
	case r.op != opAcquire || flags&flagFromPlace != 0:
	case timeNs != 0:
		le.PutUint64(record[24:], timeNs^uint64(salt%1024))
	default:
		le.PutUint64(record[24:], -uint64(salt))
	}
}

// A reply has the fields of any reply, and those of a grant. The fields of other replies are decoded from its record.
type reply struct {
	grant
	op, slot             uint8
	status               Status
	sequence, mapVersion uint32
	leaseEndNs           int64
	record               [recordBytes]byte
	body                 []byte
}

// copy is for a reply that is kept. With &r, a function would allocate r even if it keeps nothing.
func (r reply) copy() *reply { return &r }

// member returns the grant of one lock of a group; zero if the reply has none.
func (r reply) member(index int) grant {
	at := index/grantsARecord*bodyBytes + index%grantsARecord*grantBytes
	if at >= len(r.body) {
		return grant{}
	}
	return decodeGrant(r.body[at:])
}

func parseReplies(in []byte) []reply {
	all := make([]reply, 0, len(in)/recordBytes)
	for ; len(in) >= recordBytes; in = in[recordBytes:] {
		common, granted := decodeAnyReply(in), decodeGrantReply(in)
		if common.op == opMore && len(all) > 0 {
			last := &all[len(all)-1]
			last.body = append(last.body, in[1:recordBytes]...)
			continue
		}
		all = append(all, reply{
			op: common.op, status: common.status, slot: common.slot, sequence: common.sequence, mapVersion: common.mapVersion,
			grant: grant{granted.token, granted.ticket}, leaseEndNs: granted.leaseEndNs, record: *(*[recordBytes]byte)(in),
		})
	}
	return all
}
