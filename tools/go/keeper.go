package driftlock

// Which lease a lock is held under. An attached lock follows its session's lease and costs nothing while it is held.
// If its session ends or its slot moves, the lock is detached: it keeps the lease end that it had until it is
// reclaimed. All but keep need Client.mu.

import "time"

const checkEvery = 100 * time.Millisecond

func (c *Client) keep() {
	for next := checkEvery; c.ctx.Err() == nil; pause(c.ctx, next, c.changed) {
		c.mu.Lock()
		next = checkEvery
		for _, s := range c.sessions {
			c.checkSession(s)
			next = shorter(next, s.expireLocks())
		}
		next = shorter(next, c.reclaimDetached())
		c.tellSuccessors()
		c.keepSpare()
		c.mu.Unlock()
	}
}

func (c *Client) checkSession(s *session) {
	s.checkEarly()
	s.changeSocket()
	_, owns := c.slots.words[s.address]
	if !s.answers() || s.lacksMap() {
		signal(c.mapWanted)
	}
	if !s.alive() || (!owns && !s.answers()) {
		s.retire() // those who wait there ask the new owner
		delete(c.sessions, s.address)
	} else if s.suspect {
		c.beginOpening(s.address)
	}
}

// retire ends a session that leaves Client.sessions.
func (s *session) retire() {
	s.stop()
	for l := range s.attached {
		l.detach()
	}
}

// expireLocks ends the attached locks if their lease is over. It returns when to check again.
func (s *session) expireLocks() time.Duration {
	if left := s.clock.left(s.locksEndNs, localNs()); left > 0 {
		return left
	}
	for l := range s.attached {
		l.end()
	}
	return checkEvery
}

// lacksMap is true if the session's node goes by a newer map, in which any slot may have moved.
func (s *session) lacksMap() bool { return isNewer(s.mapVersion, s.client.slots.version) }

// extendLocks gives the attached locks the session's lease, unless their slots may have moved.
func (s *session) extendLocks() {
	if s.expireLocks(); !s.lacksMap() {
		s.locksEndNs = s.endNs
	}
}

// followMap is called when the client has a new map.
func (s *session) followMap() {
	for l := range s.attached {
		if l.hasMoved() {
			l.detach()
		}
	}
	s.extendLocks()
}

func (l *Lock) attach() {
	delete(l.client.detached, l)
	l.session.attached[l], l.isAttached, l.shownNs = struct{}{}, true, 0
}

func (l *Lock) detach() {
	delete(l.session.attached, l)
	l.client.detached[l], l.isAttached, l.endNs = struct{}{}, false, l.session.locksEndNs
}

func (l *Lock) hasMoved() bool {
	if l.session.mapVersion == 0 || l.session.lacksMap() {
		return false
	}
	m := l.client.slots
	return m.owners[l.slot] != l.session.address || m.epochs[l.slot] != l.epoch
}
