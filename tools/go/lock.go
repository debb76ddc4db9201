package driftlock

import (
	"context"
	"errors"
	"fmt"
	"runtime"
	"sync"
	"sync/atomic"
	"time"
)

const resumePoll = 2 * time.Millisecond

// A Lock is held until Unlock, or until it is lost. Any goroutine may use it.
type Lock struct{ *heldLock }

// The client refers only to this part of a Lock, so that the collector can find a forgotten Lock.
type heldLock struct {
	client    *Client
	name      string
	stepDown  chan struct{}
	leastHold *operation // ends what HoldMin has stored; may be nil

	isUnlocked atomic.Bool

	// Guarded by Client.mu.
	hold               *hold
	ctx                context.Context // nil until the program asks for it; a resumed lock gets a new one
	cancelCtx          func()
	holdMaxNs, limitNs int64         // the longest hold, and the local time at which it ends
	timer              *time.Timer   // nil without a longest hold
	graceNs            int64         // of work under this lock; it follows the longest hold
	stepTimer          *time.Timer   // cancels ctx a grace before the lease ends; nil until the program has asked for ctx
	ended              chan struct{} // nil until the client closes
	isWork             bool          // a work says when to stop
	isTold             bool          // that it is lost, although its grace was still running
	isForgotten        bool
	isLogged           bool
}

// newLock needs Client.mu.
func newLock(c *Client, name string, h *hold, holdMaxNs int64) *Lock {
	l := &heldLock{client: c, name: name, hold: h, stepDown: make(chan struct{}),
		holdMaxNs: least(firstOf(holdMaxNs, never), firstOf(h.place.session.holdMaxNs, never))}
	h.user, h.onEnd, h.onSuspend, h.onStepDown = l, l.end, l.cancel, func() { close(l.stepDown) }
	h.onLoss = func() { l.logLoss("its lease has ended, or it was revoked") }
	if l.limitNs = after(c.core.env.nowNs, l.holdMaxNs); l.limitNs != never {
		l.timer = time.AfterFunc(time.Duration(l.holdMaxNs), func() { c.turn(l.checkLimit) })
	}
	given := &Lock{l}
	runtime.SetFinalizer(given, forget)
	return given
}

// cancel needs Client.mu.
func (l *heldLock) cancel() {
	if l.ctx != nil {
		l.cancelCtx()
	}
}

// logLoss needs Client.mu. The log may be slow, and must not delay renewals.
func (l *heldLock) logLoss(cause string) {
	if !l.isLogged {
		l.isLogged = true
		go l.client.config.Logf("driftlock: the lock %q with token %d is lost: %s", l.name, l.hold.token, cause)
	}
}

// checkLimit needs Client.mu. A lock that has passed its limit is released after the grace and the lock delay.
func (l *heldLock) checkLimit() {
	leftNs := l.limitNs - l.client.core.env.nowNs
	if leftNs <= 0 {
		if !l.isTold {
			l.hold.endFlag = flagOverlong
		}
		if l.cancel(); !l.hold.hasEnded {
			l.logLoss("its longest hold is over")
		}
		leftNs += after(l.graceNs, int64(l.client.config.LockDelay))
	}
	if leftNs > 0 && !l.hold.hasEnded {
		l.timer.Reset(time.Duration(leftNs))
	} else {
		l.release()
	}
}

// Extend starts the longest hold anew, without a request. It returns ErrLost if it is too late.
func (l *Lock) Extend() error {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	nowNs := localNs()
	if l.isTold || nowNs >= least(l.hold.untilNs(), l.limitNs) {
		return fmt.Errorf("driftlock: extend %q: %w", l.name, ErrLost)
	}
	l.limitNs = after(nowNs, l.holdMaxNs)
	return nil
}

// StepDown is closed if a waiter of a higher priority asks for the lock, or if a node expects this program to fail soon
// and another waits. Then finish, and call Unlock.
func (l *Lock) StepDown() <-chan struct{} { return l.stepDown }

func (l *Lock) shouldStepDown() bool {
	select {
	case <-l.stepDown:
		return true
	default:
		return false
	}
}

// Token is the fencing token, which rises with every grant. Pass it to the resource that the lock guards.
func (l *Lock) Token() uint64 {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	return l.hold.token
}

// Context is cancelled when Held becomes false. A timer does that, which may be late; Held is exact.
// A resumed lock has a new context.
func (l *Lock) Context() context.Context {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	if l.ctx == nil {
		l.ctx, l.cancelCtx = context.WithCancel(context.Background())
	}
	if leftNs := l.leftNs(); leftNs > 0 {
		if l.ctx.Err() != nil {
			l.ctx, l.cancelCtx = context.WithCancel(context.Background())
		}
		l.checkAfter(leftNs)
	}
	return l.ctx
}

// AwaitResume waits while the lock is suspended. After nil it is held, with the same token.
// Otherwise the error is ErrLost, or that of the context.
func (l *Lock) AwaitResume(ctx context.Context) error { return l.awaitRemaining(ctx, 0) }

// awaitRemaining waits until the lock is held for more than `needed`.
func (l *Lock) awaitRemaining(ctx context.Context, needed time.Duration) error {
	for l.Remaining() <= needed {
		if !l.mayResume() {
			return fmt.Errorf("driftlock: resume %q: %w", l.name, ErrLost)
		}
		if sleep(ctx, resumePoll); ctx.Err() != nil {
			return ctx.Err()
		}
	}
	return nil
}

func (l *Lock) mayResume() bool {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	return l.client.config.ResumeWithin != 0 && !l.hold.hasEnded && localNs() < l.limitNs && !l.client.isClosed.Load()
}

// Held is true until a grace before a node might grant the lock to another client, or until the client closes.
// Once false, only a resumption makes it true.
func (l *Lock) Held() bool { return l.Remaining() > 0 }

// Remaining is how long Held is sure to be true without another renewal.
func (l *Lock) Remaining() time.Duration {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	return time.Duration(l.leftNs())
}

// Unlock releases the lock. It returns ErrLost if the lock was not held until now.
// After ErrNoAnswer the release goes on in the background.
func (l *Lock) Unlock() error {
	defer runtime.KeepAlive(l)
	wasLost := false
	// Checked within the turn: goroutines that waited for the client's mutex here could not share datagrams.
	isGranted := func() bool {
		nowNs := l.client.core.env.nowNs
		wasLost = !l.isGrantedAt(nowNs)
		if isOverlong := !l.isTold && nowNs >= l.limitNs; wasLost && !isOverlong { // checkLimit releases that
			l.release()
		}
		return !wasLost
	}
	err := l.client.run(context.Background(), &operation{op: opRelease, hold: l.hold, mayBegin: isGranted}, nil)
	if l.isUnlocked.Store(true); wasLost {
		err = ErrLost
	}
	if err != nil && !errors.Is(err, ErrClosed) { // the close has overtaken the release
		return fmt.Errorf("driftlock: unlock %q: %w", l.name, err)
	}
	return nil
}

// Upgrade makes a shared lock exclusive, with a new Token. It waits for the other holders until ctx is done.
// If the error is a Status, such as ErrDeadlock, the lock is held as before. After any other error it is released.
func (l *Lock) Upgrade(ctx context.Context) error { return l.convert(ctx, modeExclusive, never) }

// Downgrade makes an exclusive lock shared. Stop writing before the call. Errors are as for Upgrade.
func (l *Lock) Downgrade(ctx context.Context) error { return l.convert(ctx, modeShared, 0) }

func (l *Lock) convert(ctx context.Context, mode uint8, waitNs int64) error {
	wanted, _ := l.client.claimOf(l.name)
	wanted.mode = mode
	o := &operation{op: opConvert, hold: l.hold, claims: []claim{wanted}, waitNs: waitNs}
	err := ErrLost
	if l.Held() {
		err = l.client.run(ctx, o, func() {
			// Without a reply the mode is not known. After a longest hold, checkLimit releases.
			if o.reply == nil && localNs() < l.limitNs {
				l.release()
			}
		})
	}
	if err == nil && !l.Held() {
		err = ErrLost
	}
	if err != nil {
		return fmt.Errorf("driftlock: convert %q: %w", l.name, err)
	}
	return nil
}

// A Locker is a lock in the shape of a sync.Locker. Goroutines that share one Locker take turns, even with Shared.
type Locker struct {
	client  *Client
	name    string
	options []Option
	turn    sync.Mutex // held from Lock to Unlock
	current atomic.Pointer[Lock]
}

// Locker returns a sync.Locker for the lock. That interface has no errors, so prefer Lock in new code.
func (c *Client) Locker(name string, options ...Option) *Locker {
	return &Locker{client: c, name: name, options: options}
}

// Lock waits for the lock, also through outages. It panics on an error that will not pass, such as ErrDenied.
// If the client is closed, the caller must not go on without the lock. So its goroutine ends, as by runtime.Goexit.
func (l *Locker) Lock() {
	l.turn.Lock()
	lock, err := l.client.insist(context.Background(), l.name, l.options)
	if err != nil {
		l.turn.Unlock()
		if errors.Is(err, ErrClosed) {
			l.client.config.Logf("%v; the goroutine that waits in Locker.Lock ends", err)
			runtime.Goexit()
		}
		panic(err)
	}
	l.current.Store(lock)
}

// Current returns the held lock, for its Token and Context. It is nil while the Locker is unlocked.
func (l *Locker) Current() *Lock { return l.current.Load() }

// Unlock releases the lock. If the lock was lost meanwhile, only the log says so.
func (l *Locker) Unlock() {
	lock := l.current.Swap(nil)
	if lock == nil && l.client.isClosed.Load() {
		return // a deferred call of a goroutine that Lock has ended
	}
	if lock == nil {
		panic("driftlock: unlock of an unlocked Locker")
	}
	lock.Unlock()
	l.turn.Unlock()
}
