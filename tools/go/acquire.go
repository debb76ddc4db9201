package driftlock

import (
	"context"
	"errors"
	"fmt"
	"math"
	"sort"
	"time"
)

// An Option asks for something other than an exclusive lock.
type Option func(*wish) error

type wish struct {
	claim
	rank
	holdMaxNs int64
	standsBy  bool
	resizes   bool
	holdMin   time.Duration
	grace     time.Duration
	value     string
}

// HoldMax sets a longest hold: after so long without Extend, the lock is lost, and released.
func HoldMax(limit time.Duration) Option {
	return func(w *wish) error {
		if w.holdMaxNs = int64(limit); limit < 0 {
			return fmt.Errorf("HoldMax is negative: %v", limit)
		}
		return nil
	}
}

// StandBy marks the wait of a candidate in an election, which raises no alert however long it is.
func StandBy() Option {
	return func(w *wish) error {
		w.standsBy = true
		return nil
	}
}

// Shared asks for a lock that other shared holders may have at the same time.
func Shared() Option {
	return func(c *wish) error {
		c.mode, c.permits, c.permitsMax = modeShared, 0, 0
		return nil
	}
}

// Permits asks for some permits of a semaphore. All its users must state the same size, unless one has Resize.
func Permits(wanted, size int) Option {
	return func(c *wish) error {
		if wanted < 1 || wanted > size || size >= math.MaxUint16 {
			return fmt.Errorf("%d of %d permits: a semaphore needs 1 <= wanted <= size <= 65534", wanted, size)
		}
		c.mode, c.permits, c.permitsMax = modeSemaphore, uint16(wanted), uint16(size)
		return nil
	}
}

// Resize gives a semaphore that is in use with another size the size that Permits states.
func Resize() Option {
	return func(w *wish) error {
		w.resizes = true
		return nil
	}
}

// Lock waits for the lock until ctx is done, also while no node answers. The context does not limit the hold.
// Locks are not reentrant: they exclude other goroutines as they exclude other machines.
func (c *Client) Lock(ctx context.Context, name string, options ...Option) (*Lock, error) {
	return c.lock(ctx, name, never, options)
}

// TryLock returns ErrBusy instead of waiting.
func (c *Client) TryLock(ctx context.Context, name string, options ...Option) (*Lock, error) {
	return c.lock(ctx, name, 0, options)
}

// LockAll waits for up to 16 locks, exclusive or Shared, and takes all or none, so that groups cannot deadlock.
// Unlock each of them.
func (c *Client) LockAll(ctx context.Context, names []string, options ...Option) ([]*Lock, error) {
	locks, err := c.acquire(ctx, &operation{op: opAcquireGroup, waitNs: never}, names, options)
	if errors.Is(err, errSeveralNodes) {
		locks, err = c.lockSplitGroup(ctx, names, options)
	}
	if err != nil {
		return nil, fmt.Errorf("driftlock: lock %q: %w", names, err)
	}
	return locks, nil
}

// ExpectedWait is the node's forecast of this client's wait for the lock, or of a new one. It is 0 if the lock is free,
// or has not had waiters before.
func (c *Client) ExpectedWait(ctx context.Context, name string) (time.Duration, error) {
	wanted, err := c.claimOf(name)
	o := &operation{op: opQuery, claims: []claim{wanted}}
	if err == nil {
		err = c.run(ctx, o, nil)
	}
	if err != nil {
		return 0, fmt.Errorf("driftlock: expected wait for %q: %w", name, err)
	}
	return time.Duration(decodeQueryReply(o.reply.record[:]).waitForecastUs) * time.Microsecond, nil
}

func (c *Client) lock(ctx context.Context, name string, waitNs int64, options []Option) (*Lock, error) {
	_, isLimited := ctx.Deadline()
	for {
		o := &operation{op: opAcquire, waitNs: waitNs}
		if len(name) > keyBytesMax {
			o.fullName = name
		}
		locks, err := c.acquire(ctx, o, []string{name}, options)
		if err == nil {
			return locks[0], nil
		}
		// If the lock was lost before its terms were stored, no work has begun, and the wait goes on.
		wasLost := len(locks) != 0 && (errors.Is(err, ErrLost) || errors.Is(err, Status(statusNotHeld)))
		if !wasLost || !isLimited || waitNs == 0 {
			return nil, fmt.Errorf("driftlock: lock %q: %w%s", name, err, detailOf(o.reply))
		}
	}
}

func (c *Client) acquire(ctx context.Context, o *operation, names []string, options []Option) ([]*Lock, error) {
	if len(names) < 1 || len(names) > groupKeysMax {
		return nil, fmt.Errorf("a group has 1 to %d locks, not %d", groupKeysMax, len(names))
	}
	var wanted wish
	var err error
	for _, name := range names {
		switch wanted, err = c.wishOf(name, options); {
		case err != nil:
			return nil, err
		case wanted.checkRank(o.op) != nil:
			return nil, wanted.checkRank(o.op)
		case among(wanted.claim, o.claims...):
			return nil, fmt.Errorf("%q is in the group twice", name)
		case wanted.mode == modeSemaphore && o.op == opAcquireGroup:
			return nil, fmt.Errorf("%q: a group cannot take permits of a semaphore", name)
		case (wanted.holdMin != 0 || wanted.value != "") && o.op == opAcquireGroup:
			return nil, errors.New("a group has no HoldMin or Value: call Keep or SetValue for each of its locks")
		}
		o.claims, o.standsBy, o.resizes = append(o.claims, wanted.claim), wanted.standsBy, wanted.resizes
	}
	if o.rank = wanted.rank; ctx.Err() != nil {
		return nil, ctx.Err()
	}
	var locks []*Lock
	err = c.run(ctx, o, func() {
		for i, h := range o.holds {
			name := names[i]
			if o.items != "" {
				name = h.claim.key
			}
			locks = append(locks, newLock(c, name, h, wanted.holdMaxNs))
		}
	})
	if err == nil && o.op == opAcquire {
		err = locks[0].storeTerms(ctx, wanted)
	}
	return locks, err
}

func (c *Client) claimOf(name string) (claim, error) {
	wanted, err := c.wishOf(name, nil)
	return wanted.claim, err
}

func (c *Client) wishOf(name string, options []Option) (wanted wish, err error) {
	wanted.namespace, wanted.grace = c.config.Namespace, defaultGrace
	wanted.key, err = keyOf(name)
	for i := 0; i < len(options) && err == nil; i++ {
		err = options[i](&wanted)
	}
	return wanted, err
}

// A group that no one node serves is taken lock by lock: docs/client-reference.md, "Groups".

func (c *Client) lockSplitGroup(ctx context.Context, names []string, options []Option) ([]*Lock, error) {
	order := append([]string(nil), names...)
	sort.Strings(order)
	for patience := time.Second; ; patience *= 2 {
		taken, err := c.lockInOrder(ctx, order, options, patience)
		var locks []*Lock
		for _, name := range names {
			if err == nil && taken[name].Held() {
				locks = append(locks, taken[name])
			}
		}
		if len(locks) == len(names) {
			return locks, nil
		}
		c.turn(func() {
			for _, lock := range taken {
				c.core.submit(&operation{op: opRelease, hold: lock.hold})
			}
		})
		if err != nil && (ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded)) {
			return nil, err
		}
	}
}

// lockInOrder returns the locks that it has got, also after an error. Only the first may take longer than patience.
func (c *Client) lockInOrder(ctx context.Context, order []string, options []Option, patience time.Duration) (map[string]*Lock, error) {
	taken := map[string]*Lock{}
	for i, name := range order {
		limited, cancel := ctx, func() {}
		if i > 0 {
			limited, cancel = context.WithTimeout(ctx, patience)
		}
		lock, err := c.lock(limited, name, never, options)
		if cancel(); err != nil {
			return taken, errors.Unwrap(err)
		}
		taken[name] = lock
	}
	return taken, nil
}
