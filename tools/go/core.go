package driftlock

// The client's state machine is in the files core*.go. It has no I/O, goroutine or clock, so the simulator runs it as
// it is shipped. The Python client has the same parts.

import (
	"math"
	"net/netip"
)

const (
	ms           int64 = 1_000_000
	never        int64 = math.MaxInt64
	tellingNs          = 1500 * ms // if a successor does not hear the client by then, it waits for the lease
	usualGraceNs       = 1000 * ms
)

// after adds without overflow.
func after(ns, spanNs int64) int64 { return least(ns, never-spanNs) + spanNs }

type datagram struct {
	to    netip.AddrPort
	bytes []byte
}

// An admission says what becomes of acquires: they go out, wait in the client, or end as statusSessionEnded.
type admission uint8

const (
	admissionOpen admission = iota
	admissionPaused
	admissionShut
)

// An environment is what all parts of a core share: its settings, the time, and its output.
type environment struct {
	termNs          int64
	addedTermNs     int64 // the part of termNs that is for a grace; renewals are timed by the rest
	hasChangedTerm  bool  // so renewals state it
	hasGrace        bool  // a program that checks its locks is told a grace early
	resumeWithinNs  int64
	lockDelayMs     uint32
	namespace       uint16
	earlyGrants     bool
	description     string
	requestSlots    uint8
	requestSlotsMax uint8   // a busy session asks for these; at most waitSlotsMax, so that each can take a wait
	drift           float64 // bounds the rate error of the local clock
	servers         []netip.AddrPort
	key             func() clientKey       // asked for each new session, since a key file may change
	random          func(count int) []byte // from the kernel at each call, so that two copies of the process differ
	warn            func(text string)      // must not block; may be nil
	identity        []byte                 // by these 8 random bytes nodes know that sessions belong to one client

	nowNs     int64 // a local clock that never steps
	admission admission
	datagrams []datagram

	nonces   []byte // drawn ahead, because a datagram must not cost a system call
	salt     uint64
	saltedNs int64
}

func (e *environment) nonce() uint64 {
	if len(e.nonces) == 0 {
		e.nonces = e.random(512)
	}
	nonce := le.Uint64(e.nonces)
	e.nonces = e.nonces[8:]
	return nonce ^ e.salt
}

// drawSalt returns bits that a copy of this process does not have. Later nonces depend on them. They cost a system
// call, so the requests of one instant share them.
func (e *environment) drawSalt() uint32 {
	if e.salt == 0 || e.saltedNs != e.nowNs {
		e.salt, e.saltedNs = le.Uint64(e.random(8)), e.nowNs
	}
	return uint32(e.salt)
}

func (e *environment) plainTermNs(grantedNs int64) int64 {
	if e.addedTermNs == 0 {
		return grantedNs
	}
	return least(grantedNs, e.termNs-e.addedTermNs)
}

func (e *environment) resumeRoot() uint8 {
	return uint8(math.Ceil(math.Sqrt(float64(e.resumeWithinNs) / float64(resumeUnitMs*ms))))
}

// lostAtNs is the local time at which a hold with this deadline is lost.
func (e *environment) lostAtNs(untilNs int64) int64 {
	return untilNs + int64(float64(e.resumeWithinNs)/(1+e.drift))
}

// hurried shortens a delay if the client may resume: a suspended holder must be back soon after an outage.
func (e *environment) hurried(delayNs int64) int64 {
	if e.resumeWithinNs == 0 {
		return delayNs
	}
	return least(delayNs, greater(e.plainTermNs(firstOf(e.termNs, never))/5, 2*ms), 100*ms)
}

// A core is used in turns. Each starts with setTime and ends with step; then the caller sends env.datagrams.
type core struct {
	env        *environment
	router     *router
	locking    *locking
	successors ordered[netip.AddrPort] // of a failed owner: they wait for this client's reclaims
	graceTerm  graceTerm
	farewell   farewell
	isClosing  bool

	hasUsedIdentity bool
	slowHandshakes  int // since the identity was last in use
}

func newCore(env *environment) *core {
	env.identity = env.random(8)
	c := &core{env: env}
	c.router = &router{env: env, listener: c, slots: &slotMap{}, fetchedNs: -never, searchedNs: -never}
	c.locking = newLocking(env, c.router)
	return c
}

func (c *core) setTime(nowNs int64) {
	c.env.nowNs = nowNs
	for _, l := range c.router.links {
		l.checkLease()
	}
	c.locking.holds.followLeases()
}

// submit starts an operation. If a conversion ends without an answer, the caller must release its hold.
func (c *core) submit(o *operation) {
	switch {
	case o.hold != nil && o.hold.hasEnded:
		o.tell(&reply{status: statusNotHeld})
	case c.isClosing:
		o.tell(&reply{status: statusSessionEnded})
	default:
		c.locking.submit(o)
	}
}

// cancel ends an operation without an answer. What it is granted later is released.
func (c *core) cancel(o *operation) { c.locking.operations.finish(o, nil) }

// setAdmission: admissionShut also ends every wait for a lock or for its change.
func (c *core) setAdmission(to admission) {
	if c.env.admission == to {
		return
	}
	c.env.admission = to
	operations := &c.locking.operations
	for _, o := range operations.active.all() {
		if to == admissionShut && isWait(o) {
			operations.finish(o, &reply{status: statusSessionEnded})
		} else if acquires(o.op) && o.attempt.call == nil {
			operations.sendAgain(o)
		}
	}
}

func isWait(o *operation) bool { return acquires(o.op) || o.waitNs != 0 }

func (c *core) close() {
	if !c.isClosing && c.router.slots.version != 0 && c.mayTell() {
		c.farewell = farewell{willOf(c), c.env.nowNs + farewellNs}
	}
	c.isClosing = true
	for _, h := range c.locking.holds.byToken {
		c.locking.holds.end(h)
	}
	for _, o := range c.locking.operations.active.all() {
		c.locking.operations.finish(o, &reply{status: statusSessionEnded})
	}
	for _, l := range c.router.links {
		l.close()
	}
}

func (c *core) receive(in []byte) {
	if h, ok := parseHeader(in); ok {
		for _, l := range c.router.links {
			l.receive(h, in)
		}
		c.locking.holds.followLeases()
	}
}

// step does what is due, and returns the local time of the next step.
func (c *core) step() int64 {
	if c.isClosed() {
		return never
	}
	if c.isClosing {
		return least(c.send(), c.farewell.send(c.env))
	}
	k := c.locking
	k.holds.step()
	k.operations.step()
	c.tellSuccessors()
	c.changeIdentityIfFree()
	for _, a := range k.holds.attachments {
		if a.holds.size() > 0 {
			a.session.keepGrace()
		}
	}
	return least(k.early.step(), c.router.step(), c.send(), k.holds.wakeNs(), k.operations.wakeNs())
}

func (c *core) send() int64 {
	wakeNs := never
	for _, l := range c.router.links {
		if l.session != nil || !c.isClosing {
			wakeNs = least(wakeNs, l.send())
		}
	}
	return wakeNs
}

func (c *core) isOpen() bool { return len(c.router.slots.serving) > 0 && !c.isClosing }

func (c *core) isClosed() bool {
	for _, l := range c.router.links {
		if l.session != nil {
			return false
		}
	}
	return c.isClosing
}

// changeIdentityIfFree: copies of a process must not stay one incarnation, or the death of one would free the other's
// locks. A copy cannot tell that it is one, but it has lost its sessions. An unused identity may predate the copy too,
// unless it is drawn for a handshake that gets a quick answer. The limit doubles, so that a slow path gets a session.
func (c *core) changeIdentityIfFree() {
	isInUse, isOpening, wasSlow := c.holdsLocks(), false, false
	for _, l := range c.router.links {
		isInUse = isInUse || (l.session != nil && !l.session.isDoubted)
		isOpening = isOpening || l.opening != nil
		wasSlow = wasSlow || (l.opening != nil && l.opening.opensForCookie > 1<<c.slowHandshakes)
	}
	if isInUse {
		c.slowHandshakes = 0
	} else if c.hasUsedIdentity || !isOpening || wasSlow {
		if wasSlow {
			c.slowHandshakes++
		}
		c.env.identity = c.env.random(8)
		for _, l := range c.router.links {
			l.opening = nil
		}
	}
	c.hasUsedIdentity = isInUse
}

// tellSuccessors: docs/protocol.md, "Reclaim complete".
func (c *core) tellSuccessors() {
	if c.locking.holds.loose.size() > 0 {
		return
	}
	mayTell := c.mayTell()
	for _, node := range c.successors.all() {
		c.successors.remove(node)
		if mayTell {
			c.submit(&operation{op: opReclaimComplete, node: node, argument: uint64(c.router.slots.version),
				patienceNs: tellingNs})
		}
	}
	for _, l := range c.router.links {
		if l.awaitedLife != 0 && mayTell {
			c.submit(&operation{op: opReclaimComplete, node: l.address, token: l.awaitedLife, patienceNs: tellingNs})
		}
		l.awaitedLife = 0
	}
}

// mayTell reports whether successors may stop waiting for this client. A lost lock must stay taken for its delay.
func (c *core) mayTell() bool { return c.env.lockDelayMs == 0 || !c.locking.hasLostLocks }

// The rest implements listener.

func (c *core) holdsLocks() bool { return len(c.locking.holds.byToken) > 0 }

func (c *core) holdsLocksAt(l *link) bool {
	for _, a := range c.locking.holds.attachments {
		if a.session == l.session && a.holds.size() > 0 {
			return true
		}
	}
	return c.locking.holds.loose.size() > 0
}

func (c *core) mapChanged(former *slotMap) {
	slots, hasFailed := c.router.slots, false
	c.locking.holds.mapChanged()
	c.locking.followHolds()
	c.locking.operations.mapChanged()
	for _, l := range c.router.links {
		hasFailed = hasFailed || (among(l.address, former.serving...) && !among(l.address, slots.serving...))
	}
	for slot := 0; hasFailed && slots.version != 0 && slot < slotCount; slot++ {
		if slots.owners[slot].IsValid() && slots.epochs[slot] != former.epochs[slot] {
			c.successors.add(slots.owners[slot])
		}
	}
}

func (c *core) sessionEnded(s *session) {
	c.locking.holds.sessionEnded(s)
	c.locking.followHolds()
}

func (c *core) renewed(s *session, r reply) {
	lostToken := decodeRenewReply(r.record[:]).lostToken
	if lostToken != 0 {
		c.lockRevoked(lostToken)
	}
	if !c.isClosing {
		s.audit.session, s.audit.locking = s, c.locking
		s.audit.compare(r, lostToken == 0 && r.mapVersion == c.router.slots.version)
	}
}

func (c *core) lockRevoked(token uint64) { c.locking.holds.revoke(token) }

func (c *core) askedToStepDown(token uint64) {
	if h := c.locking.holds.byToken[token]; h != nil && h.onStepDown != nil {
		h.onStepDown()
		h.onStepDown = nil
	}
}

func (c *core) grantRecalled(l *link, r reply) {
	if len(r.body) < groupNameBytes {
		return
	}
	if name, key := decodeGroupName(r.body), r.body[groupNameBytes:]; len(key) >= int(name.keyLength) {
		c.locking.early.recalled(l, r.token, lockName{name.namespaceID, string(key[:name.keyLength])})
	}
}
