package driftlock

import (
	"context"
	"fmt"
	"math"
	"time"
)

const (
	modeExclusive = 0
	modeShared    = 1
	modeSemaphore = 2
)

// An Option asks for something other than an exclusive lock.
type Option func(*claim) error

// Shared asks for a lock that other shared holders may have at the same time.
func Shared() Option {
	return func(c *claim) error {
		c.mode, c.permits, c.permitsMax = modeShared, 0, 0
		return nil
	}
}

// Permits asks for some permits of a semaphore. All its users must state the same size.
func Permits(wanted, size int) Option {
	return func(c *claim) error {
		if wanted < 1 || wanted > size || size >= math.MaxUint16 {
			return fmt.Errorf("%d of %d permits: a semaphore needs 1 <= wanted <= size <= 65534", wanted, size)
		}
		c.mode, c.permits, c.permitsMax = modeSemaphore, uint16(wanted), uint16(size)
		return nil
	}
}

// Lock waits for the lock until ctx is done, also while no node answers. The context does not limit the hold.
// Locks are not reentrant: they exclude other goroutines as they exclude other machines.
func (c *Client) Lock(ctx context.Context, name string, options ...Option) (*Lock, error) {
	l, err := (&acquisition{client: c, name: name, waits: true}).run(ctx, options)
	if err != nil {
		return nil, fmt.Errorf("driftlock: lock %q: %w", name, err)
	}
	return l, nil
}

// TryLock returns ErrBusy instead of waiting.
func (c *Client) TryLock(ctx context.Context, name string, options ...Option) (*Lock, error) {
	limited, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	l, err := (&acquisition{client: c, name: name}).run(limited, options)
	if err == context.DeadlineExceeded && ctx.Err() == nil {
		err = ErrNoAnswer
	}
	if err != nil {
		return nil, fmt.Errorf("driftlock: lock %q: %w", name, err)
	}
	return l, nil
}

// An acquisition asks for one lock, in as many sessions as it takes.
type acquisition struct {
	client       *Client
	name         string
	claim        claim
	waits        bool
	line         *line
	slotPatience time.Duration // after a try found the lock busy: how long to wait for a request slot
	isFirst      bool          // in its line
	queuedNs     int64         // since when it has waited, by a node's clock
}

func (a *acquisition) run(ctx context.Context, options []Option) (l *Lock, err error) {
	c := a.client
	a.claim.namespace = c.config.Namespace
	a.claim.key, err = keyOf(a.name)
	for i := 0; i < len(options) && err == nil; i++ {
		err = options[i](&a.claim)
	}
	if err == nil && c.config.EarlyGrants && ctx.Err() == nil {
		defer a.leave()
		if s, granted := a.enter(); s != nil {
			if l = a.accept(ctx, s, granted); l != nil {
				return l, nil
			}
		}
	}
	if err == nil && a.waits {
		a.joinLine(ctx)
		defer a.leaveLine()
	}
	for wait := shortPause; err == nil; wait = shorter(wait*3/2, longPause) {
		if c.closed.Load() {
			return nil, ErrClosed
		} else if ctx.Err() != nil {
			return nil, ctx.Err()
		}
		patience := a.slotPatience + shortPause
		a.slotPatience = 0
		if s, refusal := c.sessionFor(ctx, a.claim.keySlot()); refusal == nil {
			l, err = a.attempt(ctx, s, patience)
		} else if !a.waits && refusal != ErrNoAnswer {
			err = refusal
		}
		if l != nil || err != nil {
			break
		}
		if a.slotPatience == 0 {
			pause(ctx, wait, nil)
		}
	}
	return l, err
}

// enter returns an early grant, if there is one. No other is made until leave.
func (a *acquisition) enter() (*session, reply) {
	a.client.mu.Lock()
	defer a.client.mu.Unlock()
	a.client.asking[a.claim.name()]++
	return a.client.takeEarly(a.claim)
}

func (a *acquisition) leave() {
	c, name := a.client, a.claim.name()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.asking[name]--; c.asking[name] == 0 {
		delete(c.asking, name)
	}
}

// attempt returns neither lock nor error if it is to be repeated.
func (a *acquisition) attempt(ctx context.Context, s *session, patience time.Duration) (*Lock, error) {
	if !s.keepFirst(ctx, a.claim.name()) {
		return nil, nil
	}
	sent := a.send(ctx, s, patience)
	if sent == nil {
		return nil, nil
	}
	select {
	case <-sent.queued:
		a.leaveLine()
	case <-sent.done:
	case <-ctx.Done():
	}
	select {
	case <-sent.done:
	case <-ctx.Done():
		// Briefly waited for, so that the caller's next request does not meet this one.
		withdrawn := make(chan struct{})
		go func() { a.withdraw(s, sent); close(withdrawn) }()
		pause(s.ctx, shortPause, withdrawn)
		return nil, ctx.Err()
	}
	if a.queuedNs == 0 {
		a.queuedNs = sent.queuedNs
	}
	switch status := sent.reply.status; {
	case status == statusOK:
		return a.accept(ctx, s, sent.reply), nil
	case status.askAgain():
		a.discard(s, sent.reply)
		signal(a.client.mapWanted)
	case !a.waits || (status != ErrBusy && status != ErrNotReady):
		return nil, status
	case sent.pool == s.quickSlots:
		a.slotPatience = shorter(patience*3/2, longPause)
	}
	return nil, nil
}

// send only tries where all request slots for waits stay taken: those may be waiting for this caller.
func (a *acquisition) send(ctx context.Context, s *session, patience time.Duration) *call {
	r := request{op: opAcquire, flags: flagOwnHold, claim: a.claim}
	if a.waits {
		crowded := time.NewTimer(patience)
		defer crowded.Stop()
		select {
		case r.slot = <-s.waitSlots:
			if r.argument = math.MaxInt64; a.queuedNs != 0 {
				r.flags, r.detail = r.flags|flagWaitedBefore, uint64(a.queuedNs)
			}
			return s.start(r, s.waitSlots)
		case <-crowded.C:
		case <-ctx.Done():
			return nil
		}
	}
	select {
	case r.slot = <-s.quickSlots:
		return s.start(r, s.quickSlots)
	case <-ctx.Done():
		return nil
	}
}

func (a *acquisition) withdraw(s *session, sent *call) {
	s.ask(request{op: opCancel, otherSlot: sent.slot, argument: uint64(sent.sequence)})
	a.discard(s, sent.wait())
}

// discard releases what an answer has granted, here or at the slot's new owner.
func (a *acquisition) discard(s *session, answer reply) {
	if answer.status == statusWrongOwner && answer.token == 0 && answer.ticket != 0 {
		answer.status, answer.token = statusOK, answer.ticket
	}
	if answer.status == statusOK {
		go a.newLock(s, answer).giveBack()
	}
}

func (a *acquisition) newLock(s *session, granted reply) *Lock {
	l := &Lock{
		client: a.client, name: a.name, claim: a.claim, slot: a.claim.keySlot(), token: granted.token,
		released: make(chan struct{}),
		session:  s, ticket: granted.ticket, epoch: uint32(granted.token >> epochShift),
	}
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// accept returns nil, and releases the grant, unless the lock is sure to be held.
func (a *acquisition) accept(ctx context.Context, s *session, granted reply) *Lock {
	c, l := a.client, a.newLock(s, granted)
	if len(a.name) > keyBytesMax {
		s.tell(a.claim, a.name)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for s.lacksMap() && s.alive() && ctx.Err() == nil {
		c.mu.Unlock()
		pause(ctx, shortPause, nil)
		c.mu.Lock()
	}
	if s.extendLocks(); !s.alive() || s.revoked[l.token] || c.closed.Load() || s.lacksMap() || l.hasMoved() {
		l.end()
		signal(c.mapWanted)
		return nil
	}
	c.locks[l] = struct{}{}
	l.attach()
	return l
}
