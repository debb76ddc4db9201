package driftlock

const (
	pollEveryNs  = 25 * ms
	pollsAtATime = 4
)

// Upgrades have lines of their own, because the acquires of the same lock may be waiting for them.
type lineName struct {
	lockName
	upgrades bool
}

func lineOf(c *call) lineName { return lineName{c.names[0], c.op == opConvert} }

// An outbox has the calls for one node that have no request slot yet. No step takes longer with more calls.
//
// Waits stand in one line for each lock. A wait leaves its line once the node has queued or answered it, so waits reach
// the node's queue in order. If waits fill their share of the request slots, further acquires are parked at the
// node. Groups and upgrades cannot be parked: their lines take turns to poll.
type outbox struct {
	unnumbered, upkeep, tries ordered[*call]
	lines                     map[lineName]*ordered[*call] // none is empty
	ready                     ordered[lineName]            // lines whose first call is to be sent
	resting                   ordered[lineName]            // lines that wait for a request slot, or a turn to poll
	parked                    ordered[*call]
	byPlace                   map[uint64]*call
	pollNs                    int64
}

func (o *outbox) isEmpty() bool {
	return o.unnumbered.size()+o.upkeep.size()+o.tries.size()+len(o.lines) == 0
}

func (o *outbox) add(c *call) {
	if c.standsInLine() && o.lines[lineOf(c)] == nil {
		o.lines[lineOf(c)] = &ordered[*call]{}
		o.ready.add(lineOf(c))
	}
	o.queueOf(c).add(c)
}

func (o *outbox) remove(c *call) {
	if o.parked.remove(c) {
		delete(o.byPlace, c.place)
	}
	line := o.queueOf(c)
	if line == nil || !line.remove(c) || !c.standsInLine() {
		return
	}
	if name := lineOf(c); line.size() == 0 {
		delete(o.lines, name)
		o.ready.remove(name)
		o.resting.remove(name)
	} else if !line.first().isInFlight {
		o.wake(name)
	}
}

func (o *outbox) park(c *call) {
	if o.byPlace == nil {
		o.byPlace = map[uint64]*call{}
	}
	o.parked.add(c)
	o.byPlace[c.place] = c
}

// call queues the wait that is parked at a place, if there is one.
func (o *outbox) call(place uint64) {
	if c := o.byPlace[place]; c != nil {
		o.add(c)
	}
}

// noteEvictions queues the waits that were parked under another count: the node may have ended them.
func (o *outbox) noteEvictions(evictions uint32) {
	for _, c := range o.parked.all() {
		if c.evictions != evictions {
			o.add(c)
		}
	}
}

func (o *outbox) leavePlace(c *call) {
	if c.place != 0 && c.op != opQuery {
		o.add(&call{op: opPlace, names: c.names, prepare: fixed(with(leaveRequest{place: c.place}))})
	}
}

// takeWaits is called at the end of a session. Its places are void, and unsent waits must not overtake the others.
func (o *outbox) takeWaits() []*call {
	waits := o.parked.all()
	for _, name := range append(o.ready.all(), o.resting.all()...) {
		waits = append(waits, o.lines[name].all()...)
	}
	for _, c := range append(o.tries.all(), waits...) {
		if c.waits || c.op == opPlace || c.op == opQuery {
			o.remove(c)
		}
	}
	return waits
}

// rest is called if a poll has found the lock taken.
func (o *outbox) rest(c *call) { o.resting.add(lineOf(c)) }

// waitHasEnded gives its request slot to the line that has rested longest.
func (o *outbox) waitHasEnded(c *call) {
	if o.resting.size() > 0 {
		o.wake(o.resting.first())
	}
	if o.resting.has(lineOf(c)) {
		o.wake(lineOf(c))
	}
}

// fill starts calls; those that keep or end a hold go first. It returns when to call again.
func (o *outbox) fill(s *session, nowNs int64) int64 {
	for o.unnumbered.size() > 0 {
		o.start(o.unnumbered.first(), s, noSlot)
	}
	if o.resting.size() > 0 && nowNs >= o.pollNs {
		o.pollNs = nowNs + pollEveryNs
		for i := 0; i < pollsAtATime && o.resting.size() > 0; i++ {
			o.wake(o.resting.first())
		}
	}
	for c := o.next(); c != nil && s.freeSlot() != ownSlot && !isExcluded(c, s); c = o.next() {
		if !c.standsInLine() || o.admitWait(c, s) {
			o.start(c, s, s.freeSlot())
		}
	}
	if o.next() != nil && s.freeSlot() == ownSlot {
		s.askForSlots()
	}
	if o.resting.size() == 0 {
		return never
	}
	return greater(o.pollNs, nowNs+ms)
}

func isExcluded(c *call, s *session) bool {
	for _, other := range s.calls {
		if other.excludes(c) {
			return true
		}
	}
	return false
}

func (o *outbox) next() *call {
	switch {
	case o.upkeep.size() > 0:
		return o.upkeep.first()
	case o.tries.size() > 0:
		return o.tries.first()
	case o.ready.size() > 0:
		return o.lines[o.ready.first()].first()
	}
	return nil
}

// admitWait: waits leave one request slot to other calls, and those for one lock leave half.
func (o *outbox) admitWait(c *call, s *session) bool {
	waiting, isBehind := 0, false
	for _, other := range s.calls {
		if other.standsInLine() && !other.isPoll {
			waiting, isBehind = waiting+1, isBehind || lineOf(other) == lineOf(c)
		}
	}
	o.ready.remove(lineOf(c))
	if c.op == opAcquire {
		c.isPoll, c.mayPark = false, waiting >= len(s.slots)-2 || waiting >= len(s.slots)/2
		return true
	}
	c.isPoll = waiting >= len(s.slots)-2 || (isBehind && waiting >= len(s.slots)/2)
	if c.isPoll && isBehind {
		o.rest(c)
		return false
	}
	return true
}

func (o *outbox) start(c *call, s *session, slot uint8) {
	r := c.prepare()
	if r == nil || !c.standsInLine() {
		o.remove(c)
	}
	if r != nil {
		s.start(c, r, slot)
	}
}

func (o *outbox) wake(name lineName) {
	o.resting.remove(name)
	o.ready.add(name)
}

func (o *outbox) queueOf(c *call) *ordered[*call] {
	switch {
	case c.standsInLine():
		return o.lines[lineOf(c)]
	case isUnnumbered(c.op):
		return &o.unnumbered
	case acquires(c.op) || c.op == opPlace:
		return &o.tries
	}
	return &o.upkeep
}
