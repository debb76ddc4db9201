package driftlock

// Locks outlive their node: after a restart, a failover or a move they are reclaimed by ticket.

import "time"

const checkEvery = 100 * time.Millisecond

func (c *Client) keep() {
	for ; c.ctx.Err() == nil; pause(c.ctx, checkEvery, c.changed) {
		c.mu.Lock()
		for _, s := range c.sessions {
			c.checkSession(s)
		}
		for l := range c.locks {
			if l.remaining() > 0 && l.needsReclaim() {
				signal(l.wake)
			}
		}
		c.tellSuccessors()
		c.keepSpare()
		c.mu.Unlock()
	}
}

func (c *Client) checkSession(s *session) {
	s.checkEarly()
	s.changeSocket()
	_, owns := c.slots.words[s.address]
	if !s.answers() || isNewer(s.mapVersion, c.slots.version) {
		signal(c.mapWanted)
	}
	if !s.alive() || (!owns && !s.answers()) {
		s.stop() // those who wait there ask the new owner
		delete(c.sessions, s.address)
	} else if s.suspect {
		c.beginOpening(s.address)
	}
}

// extendLocks needs Client.mu, as do the next three.
func (c *Client) extendLocks() {
	for l := range c.locks {
		if l.remaining() > 0 {
			l.extend()
		}
	}
}

// extend gives the lock its session's lease, if a map at least as new shows that its slot has stayed.
func (l *Lock) extend() {
	if !isNewer(l.session.mapVersion, l.client.slots.version) && !l.hasMoved() {
		l.endNs, l.shownNs = l.session.endNs, 0
	}
}

func (l *Lock) hasMoved() bool {
	m := l.client.slots
	if l.session.mapVersion == 0 || isNewer(l.session.mapVersion, m.version) {
		return false
	}
	return m.owners[l.slot] != l.session.address || m.epochs[l.slot] != l.epoch
}

func (l *Lock) needsReclaim() bool { return l.session.ctx.Err() != nil || l.hasMoved() }

// attend makes all requests about a lock that was granted, so that a release never overtakes a reclaim.
func (l *Lock) attend() {
	defer close(l.released)
	for {
		select {
		case <-l.wake:
			l.reclaim()
		case <-l.ctx.Done():
			l.releaseErr = l.release()
			return
		}
	}
}

// willShow bounds the lock by one term: a node that takes it up keeps it so long, whether its answer arrives or not.
// The former lease may be longer: its node's term, or the error of its clock, may have been.
func (l *Lock) willShow(s *session) {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	untilNs := localNs() + int64(s.term-s.term/driftParts)
	if (l.shownNs == 0 && s == l.session) || (l.shownNs != 0 && l.shownNs <= untilNs) {
		return
	}
	l.shownNs = untilNs
	if l.timer != nil && l.timer.Stop() {
		l.watchLease()
	}
}

// reclaim makes one attempt.
func (l *Lock) reclaim() {
	c := l.client
	c.mu.Lock()
	needed := l.needsReclaim()
	c.mu.Unlock()
	if !needed {
		return
	}
	s, err := c.sessionFor(l.ctx, l.slot)
	if err != nil {
		return
	}
	l.willShow(s)
	answer := s.ask(request{op: opReclaim, claim: l.claim, argument: l.token, detail: l.ticket})
	c.mu.Lock()
	defer c.mu.Unlock()
	switch status := answer.status; {
	case status == statusOK && s.revoked[l.token]:
		l.end()
	case status == statusOK:
		l.ticket = answer.ticket
		mapFits := answer.mapVersion == c.slots.version && c.slots.owners[l.slot] == s.address
		if l.remaining() > 0 && (answer.mapVersion == 0 || mapFits) {
			l.session, l.epoch, l.endNs, l.shownNs = s, c.slots.epochs[l.slot], answer.leaseEndNs, 0
		} else {
			signal(c.mapWanted)
		}
	case status.askAgain() || status == ErrFull || status == ErrClockLost || (status == ErrDenied && s == l.session):
		signal(c.mapWanted)
	default:
		l.end()
	}
}

// release goes on until the slot's owner has answered.
func (l *Lock) release() error {
	c := l.client
	r := request{op: opRelease, flags: flagHeldNoMore, claim: claim{namespace: l.claim.namespace, key: l.claim.key},
		argument: l.token}
	c.mu.Lock()
	stayed, first := !l.needsReclaim(), r
	if l.unlocked && c.config.EarlyGrants && l.claim.mode == modeExclusive {
		first.flags |= flagGrantAgain
	}
	c.mu.Unlock()
	if stayed {
		if status := l.session.ask(first).status; status == statusOK {
			return nil
		} else if !status.askAgain() {
			return ErrLost
		}
	}
	for wait := shortPause; c.ctx.Err() == nil; wait = shorter(2*wait, longPause) {
		// A new owner may not know the hold: it is free by not being reclaimed.
		if s, err := c.sessionFor(c.ctx, l.slot); err == nil && !s.ask(r).status.askAgain() {
			return nil
		}
		signal(c.mapWanted)
		pause(c.ctx, wait, nil)
	}
	return ErrClosed
}
