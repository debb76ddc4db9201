//go:build node

package driftlock

// Against the node that the environment names; tests/clients starts one.

import (
	"context"
	"errors"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

var background = context.Background()

func connect(t *testing.T) *Client {
	c := must(Connect(background, Config{}))
	t.Cleanup(func() { c.Close() })
	return c
}

func cause[T any](_ T, err error) error { return errors.Unwrap(err) }

func TestModes(t *testing.T) {
	c, name := connect(t), strings.Repeat("long/", 200)
	first, second := must(c.Lock(background, name, Shared())), must(c.TryLock(background, name, Shared()))
	equal(t, first.Unlock(), nil)
	equal(t, errors.Unwrap(first.Unlock()), ErrLost)
	equal[error](t, cause(c.TryLock(background, name)), ErrBusy)
	equal(t, []bool{first.Held(), second.Held()}, []bool{false, true})
	must(c.Lock(background, "pool", Permits(2, 3)))
	equal[error](t, cause(c.TryLock(background, "pool", Permits(2, 3))), ErrBusy)
	equal[error](t, cause(c.Lock(background, "pool")), ErrModeConflict)
	_, refusal := c.Lock(background, "pool", Permits(1, 4))
	equal(t, strings.HasSuffix(refusal.Error(), "a semaphore of size 3"), true)
	equal(t, cause(c.TryLock(background, "pool", Permits(1, 3))), nil)
}

func TestAHigherPriorityGetsTheItemOfALowerOne(t *testing.T) {
	c, gpus := connect(t), AnyOf("gpu10", "gpu9", "gpu9")
	low, high := must(c.Lock(background, "gpus", gpus)), must(c.Lock(background, "gpus", gpus, Priority(9)))
	equal(t, map[string]bool{low.Item(): true, high.Item(): true}, map[string]bool{"gpu9": true, "gpu10": true})
	equal[error](t, cause(c.TryLock(background, "gpus", gpus)), ErrBusy)
	go func() {
		<-low.StepDown()
		low.Unlock()
	}()
	next := must(connect(t).Lock(background, "gpus", gpus, Priority(5), AskToYield()))
	equal(t, []any{next.Item(), high.shouldStepDown()}, []any{low.Item(), false})
	equal(t, next.SetValue(background, "mine"), nil)
	for _, wrong := range []Option{AnyOf(), AnyOf("a,b"), AnyOf(strings.Repeat("x", 55)), Priority(101), AskToYield()} {
		equal(t, cause(c.TryLock(background, "free", wrong)) != nil, true)
	}
}

func TestMoreWaitersThanRequestSlots(t *testing.T) {
	c := connect(t)
	var last atomic.Uint64
	var all sync.WaitGroup
	for i := 0; i < 40; i++ {
		all.Add(1)
		go func() {
			defer all.Done()
			outer := must(c.Lock(background, "outer"))
			equal(t, last.Swap(outer.Token()) < outer.Token(), true)
			equal(t, must(c.Lock(background, "inner")).Unlock(), nil)
			equal(t, last.Load(), outer.Token())
			equal(t, outer.Unlock(), nil)
		}()
	}
	all.Wait()
}

func waiting(c *Client) (count int) {
	c.turn(func() { count = c.core.locking.operations.active.size() })
	return count
}

func TestWaitersAreServedInOrder(t *testing.T) {
	c := connect(t)
	held, served := must(c.Lock(background, "order")), make(chan int)
	const waiters = 1000
	for i := 0; i < waiters; i++ {
		go func(i int) {
			l := must(c.Lock(background, "order"))
			served <- i
			l.Unlock()
		}(i)
		for waiting(c) <= i {
			time.Sleep(time.Millisecond)
		}
	}
	equal(t, held.Unlock(), nil)
	for i := 0; i < waiters; i++ {
		equal(t, <-served, i)
	}
}

func TestEarlyGrants(t *testing.T) {
	c, other := must(Connect(background, Config{EarlyGrants: true})), connect(t)
	defer c.Close()
	var last uint64
	stick := func() {
		for unused := 0; unused == 0; {
			l := must(c.Lock(background, "sticky"))
			equal(t, l.Token() > last, true)
			last = l.Token()
			equal(t, l.Unlock(), nil)
			c.mu.Lock()
			unused = len(c.core.locking.early.grants)
			c.mu.Unlock()
		}
	}
	stick()
	equal(t, must(other.TryLock(background, "sticky")).Unlock(), nil)
	for _, rival := range []*Client{c, other} {
		stick()
		held := must(c.Lock(background, "sticky"))
		c.mu.Lock()
		equal(t, c.core.locking.early.grants[held.hold.claim.name()].isUsed, true)
		c.mu.Unlock()
		equal[error](t, cause(rival.TryLock(background, "sticky")), ErrBusy)
		equal(t, held.Unlock(), nil)
	}
}

func TestACancelledWaitKeepsNothing(t *testing.T) {
	c := connect(t)
	held := must(c.Lock(background, "cancel"))
	for i := 0; i < 60; i++ {
		if i == 20 {
			equal(t, held.Unlock(), nil) // from here on, grants cross their cancels
		}
		ctx, cancel := context.WithTimeout(background, time.Duration(i%20)*50*time.Microsecond)
		if l, err := c.Lock(ctx, "cancel"); i >= 20 && err == nil {
			equal(t, l.Unlock(), nil)
		} else {
			equal(t, errors.Unwrap(err), context.DeadlineExceeded)
		}
		cancel()
	}
	equal(t, must(connect(t).Lock(background, "cancel")).Token() > held.Token(), true)
}

func TestCloseEndsLocksAndWaits(t *testing.T) {
	c := connect(t)
	held := must(c.Lock(background, "close"))
	time.AfterFunc(50*time.Millisecond, func() { c.Close() })
	equal(t, cause(c.Lock(background, "close")), ErrClosed)
	<-held.Context().Done()
	other := connect(t)
	equal[error](t, cause(other.TryLock(background, "close")), ErrBusy)
	equal(t, held.Unlock(), nil)
	equal(t, must(other.Lock(background, "close")).Token() > held.Token(), true)
}

func TestCloseReleasesOnlyForgottenLocks(t *testing.T) {
	c, other := must(Connect(background, Config{Timeout: time.Second})), connect(t)
	must(c.Lock(background, "forgotten at close"))
	used := must(c.Lock(background, "used at close"))
	equal(t, errors.Unwrap(c.Close()), ErrInUse)
	must(other.Lock(background, "forgotten at close"))
	equal[error](t, cause(other.TryLock(background, "used at close")), ErrBusy)
	equal(t, used.Unlock(), nil)
	equal(t, c.Close(), nil)
}

func TestAnUnsignedErrorCostsNoLock(t *testing.T) {
	c := connect(t)
	held := must(c.Lock(background, "hint"))
	at := held.hold.place
	equal(t, c.await(background, func() { at.session.isDoubted, at.link.mayOpenNs = true, 0 },
		func() bool { return at.link.mayOpenNs != 0 || !at.session.isDoubted }), true)
	c.turn(func() { equal(t, at.link.session == at.session, true) })
	equal(t, held.Unlock(), nil)
}

func TestErrorsNameTheirCause(t *testing.T) {
	file := func(text string, mode os.FileMode) string {
		path := t.TempDir() + "/key"
		equal(t, os.WriteFile(path, []byte("[[client]]\nid=1\n"+text), mode), nil)
		equal(t, os.Chmod(path, mode), nil)
		return path
	}
	key, c := "key='"+strings.Repeat("00", 32)+"'\n", connect(t)
	for want, err := range map[string]error{
		"64 hexadecimal":  cause(Connect(background, Config{KeyFile: file("key='00'", 0o600)})),
		"encript":         cause(Connect(background, Config{KeyFile: file(key+"encript=true", 0o600)})),
		"chmod 600":       cause(Connect(background, Config{KeyFile: file(key, 0o666)})),
		"know this key":   cause(Connect(background, Config{KeyFile: file(key, 0o600), Timeout: time.Second / 2})),
		"HOST:PORT":       cause(Connect(background, Config{Servers: "127.0.0.1:x"})),
		"1 to 1024 bytes": cause(c.Lock(background, "")),
		"4 of 3 permits":  cause(c.Lock(background, "pool", Permits(4, 3))),
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v does not say %q", err, want)
		}
	}
}

func TestABrokenSocketIsReplaced(t *testing.T) {
	c := connect(t)
	held := must(c.Lock(background, "socket"))
	c.mu.Lock()
	c.paths[held.hold.place.link.address].socket.Close()
	c.mu.Unlock()
	equal(t, held.Unlock(), nil)
}

func TestAnOlderMapIsIgnoredWhileLocksAreHeld(t *testing.T) {
	c := newCore(&environment{random: randomBytes})
	c.router.slots.version, c.locking.holds.byToken[1] = 5, &hold{}
	equal(t, []bool{c.router.accepts(4), c.router.accepts(6)}, []bool{false, true})
	c.locking.holds.byToken = nil
	equal(t, c.router.accepts(4), true)
}

func TestGroups(t *testing.T) {
	c, names := connect(t), []string{"group"}
	for len(names) < groupKeysMax {
		names = append(names, must(c.NameBeside(strings.Repeat("g", 60+len(names)), "group")))
	}
	locks := must(c.LockAll(background, names))
	for i, name := range names {
		equal[error](t, cause(c.TryLock(background, name)), ErrBusy)
		equal(t, locks[i].Unlock(), nil)
	}
	must(c.Lock(background, names[3]))
	ctx, cancel := context.WithTimeout(background, 50*time.Millisecond)
	defer cancel()
	equal(t, cause(c.LockAll(ctx, names)), context.DeadlineExceeded)
	equal(t, cause(c.TryLock(background, names[0])), nil)
}

func TestConversions(t *testing.T) {
	c := connect(t)
	first := must(c.Lock(background, "convert"))
	equal(t, first.Downgrade(background), nil)
	second := must(c.TryLock(background, "convert", Shared()))
	ctx, cancel := context.WithTimeout(background, 50*time.Millisecond)
	defer cancel()
	equal(t, errors.Unwrap(second.Upgrade(ctx)), context.DeadlineExceeded)
	equal(t, second.Held(), false)
	equal(t, first.Upgrade(background), nil)
	equal(t, first.Token() > second.Token(), true)
	equal[error](t, cause(c.TryLock(background, "convert", Shared())), ErrBusy)
}

func TestAConversionDoesNotShortenTheLockDelay(t *testing.T) {
	delayed, other := must(Connect(background, Config{LockDelay: time.Minute})), connect(t)
	defer delayed.Close()
	reader := must(other.Lock(background, "overlong", Shared()))
	l := must(delayed.Lock(background, "overlong", Shared(), HoldMax(200*time.Millisecond)))
	equal(t, l.Upgrade(l.Context()) != nil, true)
	equal(t, errors.Unwrap(l.Downgrade(background)), ErrLost)
	equal(t, reader.Unlock(), nil)
	briefly, cancel := context.WithTimeout(background, 500*time.Millisecond)
	defer cancel()
	equal(t, cause(other.Lock(briefly, "overlong")) != nil, true)
}

func TestARenewalRepairsWhatABugHasLeft(t *testing.T) {
	c := connect(t)
	forgotten, imagined := must(c.Lock(background, "forgotten")), must(c.Lock(background, "imagined"))
	right := must(c.Lock(background, "right"))
	c.turn(func() {
		c.core.locking.holds.end(forgotten.hold)
		c.core.submit(&operation{op: opRelease, claims: []claim{imagined.hold.claim}, argument: imagined.hold.token})
	})
	must(c.Lock(background, "forgotten"))
	equal(t, []bool{imagined.Held(), right.Held()}, []bool{false, true})
}
