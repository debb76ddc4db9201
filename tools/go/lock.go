package driftlock

import (
	"context"
	"fmt"
	"time"
)

// A Lock is held until Unlock, or until it is lost. Any goroutine may use it.
type Lock struct {
	client *Client
	name   string
	ctx    context.Context
	hold   *hold // guarded by Client.mu
}

// Token is the fencing token, which rises with every grant. Pass it to the resource that the lock guards.
func (l *Lock) Token() uint64 {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	return l.hold.token
}

// Context is cancelled when the lock is lost or released. A timer does that, which may be late; Held is exact.
func (l *Lock) Context() context.Context { return l.ctx }

// Held is true until a node might grant the lock to another client. Once false, it stays false.
func (l *Lock) Held() bool { return l.Remaining() > 0 }

// Remaining is how long the lock is sure to be held without another renewal.
func (l *Lock) Remaining() time.Duration {
	l.client.mu.Lock()
	defer l.client.mu.Unlock()
	leftNs := greater(l.hold.untilNs()-localNs(), 0)
	if leftNs == 0 {
		l.hold.onEnd()
	}
	return time.Duration(leftNs)
}

// Unlock releases the lock. It returns ErrLost if the lock was not held until now.
// After ErrNoAnswer the release goes on in the background.
func (l *Lock) Unlock() error {
	err := ErrLost
	if l.Held() {
		err = l.client.run(context.Background(), &operation{op: opRelease, hold: l.hold}, nil)
	}
	if err != nil {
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
	wanted, _ := l.client.claimOf(l.name, nil)
	wanted.mode = mode
	o := &operation{op: opConvert, hold: l.hold, claims: []claim{wanted}, waitNs: waitNs}
	err := l.client.run(ctx, o, func() {
		if o.reply == nil { // the mode is not known
			l.client.core.submit(&operation{op: opRelease, hold: l.hold})
		}
	})
	if err != nil {
		return fmt.Errorf("driftlock: convert %q: %w", l.name, err)
	}
	return nil
}
