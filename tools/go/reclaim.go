package driftlock

// Locks outlive their node: after a restart, a failover or a move they are reclaimed by ticket. One goroutine for
// each owner sends them in full datagrams. A release never overtakes the reclaim of its lock.

import (
	"net/netip"
	"time"
)

// reclaimDetached needs Client.mu. It returns the time until the next detached lock ends, or checkEvery.
func (c *Client) reclaimDetached() time.Duration {
	next, now := checkEvery, localNs()
	byOwner := map[netip.AddrPort][]*Lock{}
	for l := range c.detached {
		left, owner := l.remainingAt(now), c.slots.owners[l.slot]
		if left == 0 {
			continue
		}
		if next = shorter(next, left); !owner.IsValid() {
			signal(c.mapWanted)
		} else if !c.reclaimsAt[owner] {
			byOwner[owner] = append(byOwner[owner], l)
		}
	}
	for owner, locks := range byOwner {
		c.reclaimsAt[owner] = true
		go c.reclaimAt(owner, locks)
	}
	return next
}

// reclaimAt makes one attempt for each lock.
func (c *Client) reclaimAt(owner netip.AddrPort, locks []*Lock) {
	s, err := c.sessionAt(c.ctx, owner)
	for err == nil && len(locks) > 0 && s.ctx.Err() == nil {
		locks = s.reclaimSome(locks)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if delete(c.reclaimsAt, owner); len(c.detached) == 0 {
		signal(c.changed)
	} else if err != nil {
		signal(c.mapWanted)
	}
}

// reclaimSome fills one datagram, and returns the locks that remain.
func (s *session) reclaimSome(locks []*Lock) []*Lock {
	c, free := s.client, s.takeRequestSlots(recordsMax)
	var shown []*Lock
	c.mu.Lock()
	now := localNs()
	for ; len(locks) > 0 && len(shown) < len(free); locks = locks[1:] {
		l, next := locks[0], free[len(shown)]
		if l.isAttached || l.isReclaiming || c.slots.owners[l.slot] != s.address || l.remainingAt(now) == 0 {
			continue
		}
		l.willShow(s, now)
		next.request = request{op: opReclaim, slot: next.slot, claim: l.claim, argument: l.token, detail: l.ticket}
		shown = append(shown, l)
	}
	s.startAll(free[:len(shown)]...)
	c.mu.Unlock()
	for _, unused := range free[len(shown):] {
		unused.pool <- unused.slot
	}
	for i := range shown {
		free[i].wait()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	s.extendLocks()
	now = localNs()
	for i, l := range shown {
		l.settleReclaim(s, free[i].reply, now)
	}
	return locks
}

// willShow bounds the lock by one term: a node that reclaims it keeps it for that time, even if its answer is lost.
// The former lease may be longer: its node's term, or the error of its clock, may have been.
func (l *Lock) willShow(s *session, now int64) {
	l.isReclaiming = true
	untilNs := now + int64(s.term-s.term/driftParts)
	if (l.shownNs == 0 && s != l.session) || untilNs < l.shownNs {
		l.shownNs = untilNs
	}
}

func (l *Lock) settleReclaim(s *session, answer reply, now int64) {
	c, isHeld := l.client, l.remainingAt(now) > 0
	l.isReclaiming = false
	switch status := answer.status; {
	case !isHeld:
		go l.giveBack()
	case status == statusOK && s.revoked[l.token]:
		l.end()
	case status == statusOK:
		l.ticket = answer.ticket
		if answer.mapVersion != 0 && (answer.mapVersion != c.slots.version || c.slots.owners[l.slot] != s.address) {
			signal(c.mapWanted)
			return
		}
		l.session, l.epoch, l.endNs, l.shownNs = s, c.slots.epochs[l.slot], answer.leaseEndNs, 0
		if answer.leaseEndNs > s.locksEndNs { // promised under the client's map, even if a newer one was told since
			s.locksEndNs = answer.leaseEndNs
		}
		if s.ctx.Err() == nil {
			l.attach()
		}
	case status.askAgain() || status == ErrFull || status == ErrClockLost || (status == ErrDenied && s == l.session):
		signal(c.mapWanted)
	default:
		l.end()
	}
}
