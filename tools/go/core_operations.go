package driftlock

import (
	"container/heap"
	"net/netip"
)

const (
	pauseMinNs = 2 * ms
	pauseMaxNs = 250 * ms
)

// An operation is one thing that the program, or the core itself, wants of the service.
type operation struct {
	op         uint8
	claims     []claim // of a conversion: with the mode that is wanted
	hold       *hold   // the one to convert or release
	waitNs     int64
	patienceNs int64          // how long to go on without an answer, after the wait; 0 = for ever
	fullName   string         // acquire: a name that is longer than its key
	argument   uint64         // a token without a hold, a version of the map, or the last change that a watch has seen
	asksWho    bool           // query: list the holders and waiters
	node       netip.AddrPort // whom to ask, if no lock is named
	standsBy   bool           // acquire: as a candidate in an election
	resizes    bool           // acquire: a semaphore in use with another size gets this one
	rank                      // acquire
	token      uint64         // with argument and text, the fields of a textRequest; or a former life
	text       string
	mayBegin   func() bool // the driver asks this in its turn; may be nil
	onDone     func()

	// The outcome.
	reply    *reply // nil: no node has answered
	holds    []*hold
	sendings int // more than one: an earlier request may have taken effect unheard

	// Its progress.
	attempt                               attempt
	waitUntilNs, giveUpNs, dueNs, pauseNs int64
	queuedNs                              int64  // since when it has waited, by a node's clock
	unstored                              *reply // its last answer not_stored
	number                                uint64
	timer                                 int // its index in timers
}

// tell tells the program the outcome, once.
func (o *operation) tell(r *reply) {
	if onDone := o.onDone; onDone != nil {
		o.reply, o.onDone = r, nil
		onDone()
	}
}

// timers is a heap of all active operations.
type timers []*operation

func (t timers) Len() int { return len(t) }
func (t timers) Less(i, j int) bool {
	return t[i].dueNs < t[j].dueNs || (t[i].dueNs == t[j].dueNs && t[i].number < t[j].number)
}
func (t timers) Swap(i, j int) { t[i], t[j], t[i].timer, t[j].timer = t[j], t[i], j, i }
func (t *timers) Push(o any)   { o.(*operation).timer, *t = len(*t), append(*t, o.(*operation)) }
func (t *timers) Pop() any {
	(*t)[len(*t)-1], *t = nil, (*t)[:len(*t)-1]
	return nil
}

// operations sends each operation to the owner of its lock, again and again, until it has an outcome.
//
// Invariant: a release goes on until an owner has answered it, even if its program has stopped waiting.
type operations struct {
	env       *environment
	router    *router
	rules     *locking
	active    ordered[*operation]
	timers    timers
	submitted uint64
}

func (s *operations) submit(o *operation) {
	s.submitted++
	o.number, o.dueNs, o.waitUntilNs = s.submitted, never, after(s.env.nowNs, o.waitNs)
	o.giveUpNs = after(o.waitUntilNs, firstOf(o.patienceNs, never))
	s.active.add(o)
	heap.Push(&s.timers, o)
	s.send(o)
}

func (s *operations) finish(o *operation, r *reply) {
	if s.active.remove(o) {
		heap.Remove(&s.timers, o.timer)
		o.attempt.withdraw()
		s.rules.finished(o)
		o.tell(r)
	}
}

func (s *operations) sendAgain(o *operation) {
	if c := o.attempt.call; c != nil {
		o.queuedNs = firstOf(o.queuedNs, c.queuedNs)
	}
	o.attempt.withdraw()
	s.wake(o, s.env.nowNs)
}

func (s *operations) mapChanged() {
	for _, o := range s.active.all() {
		if o.attempt.link != s.linkFor(o) {
			s.sendAgain(o)
		}
	}
}

func (s *operations) step() {
	for s.wakeNs() <= s.env.nowNs {
		s.check(s.timers[0])
	}
}

func (s *operations) wakeNs() int64 {
	if len(s.timers) == 0 {
		return never
	}
	return s.timers[0].dueNs
}

func (s *operations) check(o *operation) {
	if s.env.nowNs >= o.giveUpNs {
		if o.op != opRelease {
			if o.attempt.call != nil && !o.attempt.link.answers() {
				s.finish(o, nil)
			} else {
				s.finish(o, o.unstored)
			}
			return
		}
		o.giveUpNs = never
		o.tell(nil)
	}
	switch c := o.attempt.call; {
	case c == nil:
		s.send(o)
	case c.op == opQuery && o.waitNs != 0 && c.place != 0 && !c.isInFlight: // a watch has seen no change
		s.finish(o, &reply{status: statusTimeout})
	case c.op == opQuery && o.waitNs != 0:
		s.wake(o, s.env.nowNs+pauseMaxNs)
	case c.waits && !c.isInFlight: // its wait is over, and it has no request slot: it gets one last try
		s.sendAgain(o)
	case c.isPoll || c.mayPark: // it has no deadline at the node
		s.wake(o, s.env.nowNs+pauseMinNs)
	default:
		s.wake(o, never)
	}
}

func (s *operations) linkFor(o *operation) *link {
	if o.node.IsValid() {
		return s.router.linkTo(o.node)
	}
	return s.router.ownerOf(o.claims[0].keySlot())
}

func (s *operations) send(o *operation) {
	if s.env.admission == admissionShut && isWait(o) {
		s.finish(o, &reply{status: statusSessionEnded})
		return
	}
	l := s.linkFor(o)
	if (s.env.admission == admissionPaused && acquires(o.op)) || !s.rules.maySend(o) || l == nil {
		s.pause(o)
		return
	}
	isEarly := s.env.nowNs < o.waitUntilNs
	c := &call{op: o.op, items: o.items, waits: isEarly && o.op != opQuery, prepare: func() *request { return s.prepare(o) }}
	c.onAnswer = func(r reply) { s.answered(o, attempt{l, c}, r) }
	for _, each := range o.claims {
		c.names = append(c.names, each.name())
	}
	if o.attempt.begin(l, c); isEarly {
		s.wake(o, o.waitUntilNs)
	} else if o.op == opQuery && o.waitNs != 0 {
		s.wake(o, s.env.nowNs+pauseMaxNs)
	} else {
		s.wake(o, never)
	}
}

func (s *operations) prepare(o *operation) *request {
	if o.rank != (rank{}) && o.attempt.link.session.features&featureRanksWaits == 0 {
		s.finish(o, &reply{status: statusBadVersion})
		return nil
	}
	if o.attempt.call.records == nil { // a poll that was refused has had no effect
		o.sendings++
	}
	c, leftNs := o.attempt.call, never
	if c.isPoll {
		leftNs = 0
	} else if o.waitUntilNs != never {
		leftNs = greater(o.waitUntilNs-s.env.nowNs, 0)
	}
	if !c.mayPark {
		return s.rules.request(o, leftNs)
	}
	r := s.rules.request(o, greater(leftNs, 1))
	if r.flags |= flagMayPark; c.place != 0 {
		r.flags = r.flags&^flagWaitedBefore | flagFromPlace
		r.add(parkedAcquireRequest{place: c.place})
	}
	return r
}

func (s *operations) answered(o *operation, a attempt, r reply) {
	if o.attempt == a {
		o.attempt, o.queuedNs = attempt{}, firstOf(o.queuedNs, a.call.queuedNs)
		s.judge(o, a, r)
		s.pause(o)
	}
	s.rules.cleanUp(o, a.call, r)
}

func (s *operations) judge(o *operation, a attempt, r reply) {
	slots := s.router.slots
	if r.status == statusSessionEnded {
		o.pauseNs = 0 // equal pauses keep the order
	}
	if r.status == statusWrongOwner || (r.status != statusSessionEnded && r.mapVersion < slots.version) {
		s.router.wantsMap = true
	}
	switch {
	case r.status == statusWrongOwner && r.mapVersion == slots.version && slots.splits(o.claims):
		s.finish(o, r.copy())
	case r.status.askAgain() || a.call.isCancelled:
	case r.status == ErrBusy && o.waitNs != 0:
		s.finish(o, &reply{status: statusTimeout})
	case r.status != ErrNotReady || s.env.nowNs >= o.waitUntilNs:
		s.rules.answered(o, a.link, r)
	}
}

func (s *operations) pause(o *operation) {
	if s.active.has(o) {
		o.pauseNs = least(greater(2*o.pauseNs, pauseMinNs), pauseMaxNs)
		s.wake(o, s.env.nowNs+o.pauseNs)
	}
}

func (s *operations) wake(o *operation, atNs int64) {
	o.dueNs = least(atNs, o.giveUpNs)
	heap.Fix(&s.timers, o.timer)
}
