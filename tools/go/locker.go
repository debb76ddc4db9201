package driftlock

import (
	"context"
	"errors"
	"runtime"
	"sync"
	"sync/atomic"
)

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
