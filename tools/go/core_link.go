package driftlock

import (
	"net/netip"
	"sort"
)

const (
	silenceNs    = 400 * ms // without an answer: the node may be gone
	refusedMinNs = 25 * ms
	refusedMaxNs = 500 * ms
)

// A listener hears what the router and its links have learnt.
type listener interface {
	sessionEnded(*session) // its lease says how long its locks are still held
	lockRevoked(token uint64)
	askedToStepDown(token uint64)
	renewed(*session, reply)
	grantRecalled(*link, reply)
	mapChanged(former *slotMap)
	holdsLocks() bool
	holdsLocksAt(*link) bool // or may, while locks are being reclaimed
}

// A link is the way to one node. It opens a session whenever it has calls to send, or is wanted.
type link struct {
	env            *environment
	address        netip.AddrPort
	listener       listener
	session        *session // may be nil
	wantedUntilNs  int64
	neededUntilNs  int64 // then an idle session may close
	refusal        error // of the last open
	outbox         outbox
	opening        *opening // may be nil
	openingSinceNs int64
	mayOpenNs      int64
	isClosing      bool

	awaitedLife uint64 // a restarted single node waits for the session that this life had there
	lastLife    uint64 // of the last session, unless a copy of this process has that session
	lastEpoch   uint32
}

func (l *link) isSilent() bool {
	if l.session != nil {
		return l.env.nowNs >= after(l.session.askedNs, silenceNs+l.session.roundTripNs)
	}
	return l.env.nowNs >= after(l.openingSinceNs, silenceNs)
}

func (l *link) answers() bool { return l.session != nil && !l.session.isDoubted && !l.isSilent() }

func (l *link) mapVersion() uint32 {
	if l.session == nil {
		return 0
	}
	return l.session.mapVersion
}

// describe gives the node a text for people: who this client is, or a lock's full name.
func (l *link) describe(about lockName, text string) {
	if text != "" {
		r := &request{claim: about.claim(), body: []byte(text)}
		r.add(describeRequest{textBytes: uint64(len(text))})
		l.session.start(&call{op: opDescribe}, r, noSlot)
	}
}

// withdraw: a call that has a request slot still gets its final answer.
func (l *link) withdraw(c *call) {
	if l.outbox.remove(c); c.isInFlight && c.slot == noSlot {
		l.session.finish(c)
	} else if c.isInFlight && mayWait(c.op) && !c.isCancelled {
		l.session.cancel(c, 0)
	} else if !c.isInFlight && l.session != nil {
		l.outbox.leavePlace(c)
	}
}

func (l *link) close() {
	if l.isClosing, l.opening = true, nil; l.session != nil {
		l.session.close()
	}
}

// leave sends the close once. If it is lost, the session's lease runs out.
func (l *link) leave() {
	if l.close(); l.session != nil {
		l.session.send(l.address)
		l.endSession()
	}
}

// isBusy: a call other than a renewal waits or is under way.
func (l *link) isBusy() bool {
	if l.session != nil {
		for _, c := range l.session.calls {
			if c.op != opRenew {
				return true
			}
		}
	}
	return !l.outbox.isEmpty()
}

func (l *link) checkLease() {
	if s := l.session; s != nil && (s.lease.untilNs <= l.env.nowNs || (l.isClosing && s.isDoubted)) {
		l.endSession()
	}
}

func (l *link) endSession() {
	s, calls := l.session, append([]*call(nil), l.session.calls...)
	l.session = nil
	if s.isShared {
		l.lastLife = 0
	}
	for _, c := range calls {
		s.finish(c)
		l.outbox.remove(c)
	}
	calls = append(calls, l.outbox.takeWaits()...)
	sort.SliceStable(calls, func(i, j int) bool {
		return firstOf(calls[i].queuedNs, never) < firstOf(calls[j].queuedNs, never)
	})
	l.listener.sessionEnded(s)
	for _, c := range calls {
		if c.onAnswer != nil {
			c.onAnswer(reply{status: statusSessionEnded})
		}
	}
}

// send sends what is due, and returns when to call again.
func (l *link) send() int64 {
	wakeNs := l.open()
	if l.session == nil {
		return wakeNs
	}
	if l.outbox.parked.size() > 0 { // they send nothing: renewals notice a restart, and keep a NAT open for pushes
		l.session.renewNs = least(l.session.renewNs, l.env.nowNs+1000*ms)
	}
	if !l.isClosing {
		wakeNs = least(wakeNs, l.outbox.fill(l.session, l.env.nowNs))
	}
	return least(wakeNs, l.session.send(l.address))
}

func (l *link) open() int64 {
	nowNs := l.env.nowNs
	isWanted := !l.outbox.isEmpty() || nowNs < l.wantedUntilNs
	if l.session != nil {
		isWanted = l.session.isDoubted
	}
	if !isWanted || l.isClosing {
		l.opening, l.openingSinceNs = nil, never
		return never
	}
	if l.openingSinceNs = least(l.openingSinceNs, nowNs); nowNs < l.mayOpenNs {
		return l.mayOpenNs
	}
	if former := l.opening; former == nil || len(former.sentNs) >= opensMax {
		if l.opening = newOpening(l.env, l.env.key()); former != nil {
			l.opening.unanswered = former.unanswered
		}
	}
	if l.opening.dueNs <= nowNs {
		l.opening.send(l.address)
	}
	return l.opening.dueNs
}

// receive ignores the datagrams of other links.
func (l *link) receive(h header, in []byte) {
	if l.session != nil && l.session.id == h.sessionID {
		l.session.receive(h, in, l.take)
	}
	if l.opening != nil {
		l.takeOpening(l.opening.receive(h, in))
	}
	l.checkLease()
}

// isSameNode: a node that has lost its state may have the same epoch again.
func (l *link) isSameNode(opened *session) bool {
	return l.session != nil && l.session.epoch == opened.epoch && among(l.session.service, 0, opened.service)
}

func (l *link) takeOpening(s *session, refusal error) {
	switch nowNs := l.env.nowNs; {
	case refusal != nil:
		delayNs := least(refusedMinNs+(nowNs-l.openingSinceNs)/8, refusedMaxNs)
		if refusal == ErrNotReady {
			delayNs = l.env.hurried(delayNs)
		}
		l.mayOpenNs = nowNs + delayNs
	case s == nil:
		return
	case l.isSameNode(s) && l.listener.holdsLocks():
		l.mayOpenNs = nowNs + l.env.hurried(refusedMaxNs) // no restart: an unsigned error must cost no lock
	default:
		if l.session != nil {
			l.endSession()
		}
		l.session, l.mayOpenNs = s, nowNs+refusedMinNs
		if s.epoch > l.lastEpoch && s.features&featureAwaitsReclaims != 0 {
			l.awaitedLife = l.lastLife
		}
		l.lastLife, l.lastEpoch = s.life, s.epoch
		l.describe(lockName{}, l.env.description)
	}
	l.opening, l.refusal = nil, refusal
}

func (l *link) take(c *call, r reply) {
	switch {
	case c == nil && r.op == opRecall:
		l.listener.grantRecalled(l, r)
	case c == nil && r.status == statusRevoked:
		l.listener.lockRevoked(r.token)
	case c == nil && r.op == opStepDown:
		l.listener.askedToStepDown(r.token)
	case c == nil && r.op == opPlace:
		l.outbox.call(decodePlaceNotice(r.record[:]).place)
	case r.op == opRenew && r.status == statusOK:
		l.outbox.noteEvictions(decodeRenewReply(r.record[:]).evictions)
		l.listener.renewed(l.session, r)
	case c == nil, c.isPoll && r.status == statusQueued:
	case c.isPoll && !c.isCancelled && (r.status == ErrBusy || r.status == ErrNotReady):
		l.outbox.rest(c)
	case r.status == statusQueued:
		l.outbox.remove(c)
	default:
		l.takeFinal(c, r)
	}
}

func (l *link) takeFinal(c *call, r reply) {
	if l.outbox.remove(c); r.status == statusParked {
		parked := decodeParkedReply(r.record[:])
		if c.place, c.evictions = parked.place, parked.evictions; !c.isCancelled {
			l.outbox.park(c)
			return
		}
	}
	if r.status != statusOK {
		l.outbox.leavePlace(c)
	}
	if c.standsInLine() && !c.isPoll {
		l.outbox.waitHasEnded(c)
	}
	if c.onAnswer != nil {
		c.onAnswer(r)
	}
}

// An attempt is a call with its link. The zero value is none.
type attempt struct {
	link *link
	call *call
}

func (a *attempt) begin(l *link, c *call) {
	*a = attempt{l, c}
	l.outbox.add(c)
}

func (a *attempt) withdraw() {
	if a.call != nil {
		a.link.withdraw(a.call)
	}
	*a = attempt{}
}
