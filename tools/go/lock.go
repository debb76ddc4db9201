package driftlock

import (
	"context"
	"fmt"
	"time"
)

// A Lock is held until Unlock, or until it is lost. Any goroutine may use it.
type Lock struct {
	client     *Client
	name       string
	claim      claim
	slot       int
	token      uint64
	ctx        context.Context
	cancel     context.CancelFunc
	released   chan struct{}
	releaseErr error // valid once released is closed

	// Guarded by Client.mu.
	session      *session
	ticket       uint64
	epoch        uint32 // of its slot, at that session's node
	endNs        int64  // steady, by that node's clock
	shownNs      int64  // local; 0, or how long a node that was asked to take it up would keep it
	isAttached   bool   // see keeper.go
	isReclaiming bool
	hasEnded     bool
	unlocked     bool // by its program
}

// Token is the fencing token, which rises with every grant. Pass it to the resource that the lock guards.
func (l *Lock) Token() uint64 { return l.token }

// Context is cancelled when the lock is lost or released. A timer does that, which may be late; Held is exact.
func (l *Lock) Context() context.Context { return l.ctx }

// Held is true until a node might grant the lock to another client. Once false, it stays false.
func (l *Lock) Held() bool { return l.Remaining() > 0 }

// Remaining is how long the lock is sure to be held without another renewal.
func (l *Lock) Remaining() time.Duration {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	return l.remainingAt(localNs())
}

// Unlock releases the lock. It returns ErrLost if the lock was not held until now.
// After ErrNoAnswer the release goes on in the background.
func (l *Lock) Unlock() error {
	l.client.mu.Lock()
	held := l.remainingAt(localNs()) > 0
	l.unlocked = held
	l.end()
	l.client.mu.Unlock()
	err := ErrNoAnswer
	if !held {
		err = ErrLost
	} else if pause(context.Background(), l.client.config.Timeout, l.released) {
		err = l.releaseErr
	}
	if err != nil {
		return fmt.Errorf("driftlock: unlock %q: %w", l.name, err)
	}
	return nil
}

// remainingAt ends a lock whose lease is over. It needs Client.mu, as does end.
func (l *Lock) remainingAt(now int64) time.Duration {
	if l.isAttached {
		l.endNs = l.session.locksEndNs
	}
	left := l.session.clock.left(l.endNs, now)
	if l.shownNs != 0 {
		left = shorter(left, time.Duration(l.shownNs-now))
	}
	if left <= 0 || l.hasEnded {
		l.end()
		return 0
	}
	return left
}

func (l *Lock) end() {
	if l.hasEnded {
		return
	}
	l.hasEnded = true
	delete(l.client.locks, l)
	delete(l.client.detached, l)
	delete(l.session.attached, l)
	if l.cancel(); !l.isReclaiming {
		go l.giveBack()
	}
}

func (l *Lock) giveBack() {
	l.releaseErr = l.release()
	close(l.released)
}

// release goes on until the slot's owner has answered.
func (l *Lock) release() error {
	c := l.client
	r := request{op: opRelease, flags: flagHeldNoMore, claim: claim{namespace: l.claim.namespace, key: l.claim.key},
		argument: l.token}
	c.mu.Lock()
	stayed, first := l.session.ctx.Err() == nil && !l.hasMoved(), r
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
