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
	wake       chan struct{}
	released   chan struct{}
	releaseErr error // valid once released is closed

	// Guarded by Client.mu.
	session  *session
	ticket   uint64
	epoch    uint32 // of its slot, at that session's node
	endNs    int64  // steady, by that node's clock
	shownNs  int64  // local; 0, or how long a node that was asked to take it up would keep it
	timer    *time.Timer
	unlocked bool // by its program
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
	return l.remaining()
}

// Unlock releases the lock. It returns ErrLost if the lock was not held until now.
// After ErrNoAnswer the release goes on in the background.
func (l *Lock) Unlock() error {
	l.client.mu.Lock()
	held := l.remaining() > 0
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

func (l *Lock) remaining() time.Duration {
	now := localNs()
	left := l.session.clock.left(l.endNs, now)
	if l.shownNs != 0 {
		left = shorter(left, time.Duration(l.shownNs-now))
	}
	if left <= 0 || l.ctx.Err() != nil {
		l.end()
		return 0
	}
	return left
}

func (l *Lock) end() {
	delete(l.client.locks, l)
	l.cancel()
	if l.timer != nil {
		l.timer.Stop()
	}
}

// watchLease needs Client.mu. It returns whether the lock is held.
func (l *Lock) watchLease() bool {
	left := l.remaining()
	if left > 0 {
		l.timer = time.AfterFunc(left, func() {
			l.client.mu.Lock()
			defer l.client.mu.Unlock()
			l.watchLease()
		})
	}
	return left > 0
}
