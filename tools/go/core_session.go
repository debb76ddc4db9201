package driftlock

import (
	"math"
	"net/netip"
)

const (
	ownSlot      = 0 // for renewals, cancels and the close, which must never wait for other calls
	firstRetryNs = 50 * ms
	lastRetryNs  = 500 * ms
	pauseNs      = 20 * ms
)

type transmission struct {
	sentNs int64
	calls  []*call
}

// A session is the request slots and the lease that a client has at one node. docs/protocol.md, "Exactly once".
//
// Invariant: a request slot has at most one call, which is repeated as the same bytes until its final answer.
type session struct {
	env             *environment
	sealer          sealer
	id, life        uint64
	service         uint64 // see cookieReply
	epoch, features uint32
	termNs          int64
	holdMaxNs       int64 // the namespace's longest hold; 0 = none
	clientKey       clientKey
	lease           lease
	mapVersion      uint32  // the newest that the node has told
	calls           []*call // in flight
	slots           []*call
	isDoubted       bool  // an unsigned error says that the node does not know the session
	cannotResume    bool  // as the last renewal has said
	isShared        bool  // a copy of this process has used the session, and keeps its locks
	askedNs         int64 // of the first datagram since the last answer
	roundTripNs     int64
	sequences       [256]uint32             // by request slot; at noSlot, the number of the last keep_for
	sent            map[uint64]transmission // by nonce
	nonces          [256]uint64             // a ring of those in sent
	nextNonce       uint8
	ownCalls        []*call
	heardLoss       uint64 // a token; the next renewal acknowledges it
	renewNs         int64
	answeredNs      int64 // the last renewal, or the open
	renewedNs       int64 // when the last successful renewal was first sent
	slotsWanted     uint8 // 0 until all request slots have been in use
	audit           audit
}

// freeSlot returns ownSlot if there is none.
func (s *session) freeSlot() uint8 { return uint8(indexOf(s.slots[1:], nil) + 1) }

// askForSlots has a renewal ask for more request slots at once. If the node has none to spare, later renewals ask again.
func (s *session) askForSlots() {
	if s.slotsWanted == 0 && s.features&featureAddsSlots != 0 && len(s.slots) < int(s.env.requestSlotsMax) {
		s.slotsWanted, s.renewNs = s.env.requestSlotsMax, 0
	}
}

func (s *session) start(c *call, r *request, slot uint8) {
	c.isInFlight, c.slot, c.retryNs, s.calls = true, slot, greater(firstRetryNs, 2*s.roundTripNs), append(s.calls, c)
	if slot != noSlot {
		s.sequences[slot]++
		c.sequence, s.slots[slot] = s.sequences[slot], c
	} else if c.op == opKeepFor && s.sequences[noSlot] < math.MaxUint32 {
		s.sequences[noSlot]++
		c.sequence = s.sequences[noSlot]
	}
	r.op, r.slot, r.sequence, c.startedNs = c.op, slot, c.sequence, s.env.nowNs
	if c.items != "" {
		r.op = opAcquireItem
	}
	if c.records, c.isConfirmed = r.encode(), false; mayWait(c.op) || c.op == opRenew {
		r.addSalt(c.records, s.env.drawSalt())
	}
}

func (s *session) finish(c *call) {
	at := indexOf(s.calls, c)
	c.isInFlight, c.dueNs, s.calls = false, 0, append(s.calls[:at], s.calls[at+1:]...)
	if c.slot != noSlot {
		s.slots[c.slot] = nil
	}
}

func (s *session) cancel(c *call, dueNs int64) {
	answered := func(r reply) {
		if r.status == statusMoving { // the hand-over may fail, and then this node keeps the grant
			s.cancel(c, s.env.nowNs+pauseNs)
		} else {
			c.awaitsCancel, c.dueNs = false, 0
		}
	}
	c.isCancelled, c.awaitsCancel, c.dueNs = true, true, never
	s.ownCalls = append(s.ownCalls, &call{op: opCancel, onAnswer: answered, dueNs: dueNs,
		prepare: fixed(with(cancelRequest{otherSlot: c.slot, otherSequence: uint64(c.sequence)}))})
}

// close prefers the request slot of the next acquire. If a copy of this process has used that, the node refuses.
func (s *session) close() {
	closing := &call{op: opClose, prepare: fixed(request{})}
	if s.ownCalls = nil; s.freeSlot() != ownSlot {
		s.start(closing, closing.prepare(), s.freeSlot())
	} else {
		s.ownCalls = []*call{closing}
	}
}

// send sends what is due, and returns when to call again.
func (s *session) send(to netip.AddrPort) int64 {
	wakeNs := least(s.lease.untilNs, s.fillOwnSlot())
	for due := s.due(); len(due) > 0; {
		count, size := 1, len(due[0].records)
		for ; count < len(due) && size+len(due[count].records) <= opsSentMax*recordBytes; count++ {
			size += len(due[count].records)
		}
		s.transmit(to, due[:count])
		due = due[count:]
	}
	for _, c := range s.calls {
		wakeNs = least(wakeNs, c.dueNs)
	}
	return wakeNs
}

// due returns the calls to send now. New work comes last, because the node ranks an encrypted datagram by its first record.
func (s *session) due() []*call {
	var upkeep, newWork []*call
	for _, c := range s.calls {
		switch {
		case c.dueNs > s.env.nowNs:
		case isNewWork(c.op):
			newWork = append(newWork, c)
		default:
			upkeep = append(upkeep, c)
		}
	}
	if upkeep == nil {
		return newWork
	}
	return append(upkeep, newWork...)
}

func (s *session) fillOwnSlot() int64 {
	switch {
	case s.slots[ownSlot] != nil:
	case s.renewNs <= s.env.nowNs:
		s.renewNs = never
		fields := renewRequest{heardLoss: s.heardLoss, slots: s.slotsWanted, repairs: s.audit.takeRepairs()}
		if s.env.hasChangedTerm {
			fields.termNs = uint64(s.env.termNs)
		}
		renewal := with(fields)
		s.start(&call{op: opRenew}, &renewal, ownSlot)
	case len(s.ownCalls) > 0:
		s.start(s.ownCalls[0], s.ownCalls[0].prepare(), ownSlot)
		s.ownCalls = s.ownCalls[1:]
	default:
		return s.renewNs
	}
	return never
}

func (s *session) transmit(to netip.AddrPort, calls []*call) {
	var room [datagramMax]byte
	nowNs, nonce, records := s.env.nowNs, s.env.nonce(), room[:0]
	for _, c := range calls {
		records = append(records, c.records...)
		c.dueNs = nowNs + least(c.retryNs, greater(s.plainTermNs()/10, s.leastGapNs()))*int64(384+nonce%256)/512
		c.retryNs = least(2*c.retryNs, lastRetryNs)
	}
	delete(s.sent, s.nonces[s.nextNonce])
	s.sent[nonce], s.nonces[s.nextNonce], s.askedNs = transmission{nowNs, calls}, nonce, least(s.askedNs, nowNs)
	s.nextNonce++
	s.env.datagrams = append(s.env.datagrams, datagram{to, s.sealer.seal(frame(s.id, nonce, records))})
}

// receive passes on final answers, statusQueued, and notices, which have no call.
// If the node has ended the session, the lease ends.
func (s *session) receive(h header, in []byte, pass func(*call, reply)) {
	sent, asked := s.sent[h.nonce]
	if h.kind == kindError {
		s.isDoubted = s.isDoubted || asked
		return
	}
	replies := parseReplies(s.sealer.open(in))
	if len(replies) == 0 || (h.kind == kindReply && !asked) {
		return
	}
	if s.isDoubted = false; h.kind == kindReply {
		delete(s.sent, h.nonce)
		s.askedNs = never
		// It rises slowly, so that one pause of either side delays no repeat.
		s.roundTripNs = least(s.env.nowNs-sent.sentNs, s.roundTripNs*9/8+ms, lastRetryNs)
		s.lease.learnClock(h, sent.sentNs, s.env.nowNs)
	} else if s.lease.wasSet(h, s.env.nowNs) {
		return // the answer to the next repeat tells by how much
	}
	for i := 0; i < len(replies) && s.lease.untilNs > s.env.nowNs; i++ {
		r := replies[i]
		if r.leaseEndNs = s.lease.believed(r.leaseEndNs, h.kind == kindPush); r.op == opAskRenewal {
			s.renewNow()
		} else if h.kind == kindPush && r.slot == noSlot {
			pass(nil, r)
		} else if c := s.callOf(r, sent.calls, i); c != nil {
			if c.isConfirmed = c.isConfirmed || h.kind == kindReply; mayWait(c.op) && !c.isConfirmed && !c.isCancelled {
				c.dueNs = 0
			} else if s.take(c, r, h.timeNs) {
				pass(c, r)
			}
		}
	}
}

func (s *session) callOf(r reply, asked []*call, index int) (c *call) {
	if int(r.slot) < len(s.slots) {
		c = s.slots[r.slot]
	} else if index < len(asked) {
		c = asked[index]
	}
	if c == nil || !c.isInFlight || c.slot != r.slot || c.sequence != r.sequence {
		return nil
	}
	return c
}

// take returns false if the call's owner is not to hear of this answer.
func (s *session) take(c *call, r reply, nodeNs int64) bool {
	if r.mapVersion > s.mapVersion {
		s.mapVersion = r.mapVersion
	}
	outOfStep := r.status >= statusStaleSequence && r.status <= statusFalseRepeat && c.op != opCancel
	switch {
	case r.status == statusQueued:
		c.queuedNs = firstOf(c.queuedNs, nodeNs)
		return true
	case r.status == statusParked:
		c.queuedNs = firstOf(c.queuedNs, nodeNs)
	case c.op == opClose || r.status == statusNoSession || r.status == statusSessionEnded || outOfStep:
		s.lease.untilNs, s.isShared = least(s.lease.untilNs, s.env.nowNs), outOfStep
		return false
	case r.status == statusOK && (c.op == opRenew || c.op == opReclaim || mayWait(c.op)):
		s.lease.extend(r.leaseEndNs)
	case c.op == opAcquireGroup && r.status == statusWrongOwner && !c.isCancelled &&
		decodeRedirectReply(r.record[:]).isDivided != 0:
		s.cancel(c, 0) // the group was granted, and a part has moved: a cancel frees the rest
	}
	if c.noteGrants(r); c.op == opRenew {
		if s.takeRenewal(r); r.status == statusOK {
			s.renewedNs = c.startedNs
		}
	}
	if !c.awaitsCancel {
		s.finish(c)
	}
	return !c.awaitsCancel
}

func (s *session) takeRenewal(r reply) {
	renewal := decodeRenewReply(r.record[:])
	s.termNs, s.answeredNs = firstOf(renewal.termNs, s.termNs), s.env.nowNs
	for r.status == statusOK && int64(len(s.slots)) < least(int64(renewal.slots), int64(s.slotsWanted)) {
		s.slots = append(s.slots, nil)
	}
	if r.status == statusOK && s.cannotResume != (renewal.cannotResume != 0) {
		if s.cannotResume = !s.cannotResume; s.cannotResume && s.env.warn != nil {
			s.env.warn("a lock cannot be resumed, and ends with its lease: the node's table or quota of kept locks is full")
		}
	}
	switch {
	case r.status != statusOK:
		s.renewNs = least(s.renewNs, s.nextRenewal(10))
	case renewal.lostToken != 0 && renewal.lostToken != s.heardLoss: // the node tells one lost hold at a time
		s.heardLoss, s.renewNs = renewal.lostToken, 0
	default:
		s.renewNs = least(s.renewNs, s.nextRenewal(3))
	}
}

func (s *session) nextRenewal(part int64) int64 {
	return s.env.nowNs + greater((least(s.termNs, s.lease.untilNs-s.env.nowNs)-s.env.addedTermNs)/part, s.leastGapNs())
}

// graceNs is that of every lock. Renewals come earlier by as much, so a short term leaves a shorter grace.
func (s *session) graceNs() int64 {
	if !s.env.hasGrace {
		return 0
	}
	return greater(least(s.plainTermNs()/5, s.plainTermNs()/3-s.leastGapNs(), usualGraceNs), 0)
}

// keepGrace is for a session with locks: it outlasts an outage of two thirds of the term, and then still has its grace.
func (s *session) keepGrace() {
	if graceNs := s.graceNs(); graceNs != 0 && s.slots[ownSlot] == nil {
		restedNs := s.answeredNs + greater(s.plainTermNs()/20, s.leastGapNs())
		s.renewNs = least(s.renewNs, greater(s.lease.untilNs-s.termNs+s.plainTermNs()/3-graceNs, restedNs))
	}
}

func (s *session) plainTermNs() int64 { return s.env.plainTermNs(s.termNs) }

// leastGapNs is the least time between two renewals, or two repeats of a request.
func (s *session) leastGapNs() int64 { return least(greater(s.plainTermNs()/5, ms), pauseNs) }

func (s *session) renewNow() {
	if s.renewNs = 0; s.slots[ownSlot] != nil {
		s.slots[ownSlot].dueNs = 0
	}
}
