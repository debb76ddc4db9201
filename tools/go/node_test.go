//go:build node

package driftlock

// Against the node that the environment names; tests/clients starts one.

import (
	"context"
	"errors"
	"os"
	"runtime"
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
	equal(t, cause(c.TryLock(background, "pool", Permits(1, 3))), nil)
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

// waiting counts the goroutines that are blocked in a line or queued at the node.
func waiting() (count int) {
	stacks := make([]byte, 1<<20)
	for _, stack := range strings.Split(string(stacks[:runtime.Stack(stacks, true)]), "\n\n") {
		if strings.Contains(stack, "[select") && strings.Contains(stack, "(*acquisition).run") {
			count++
		}
	}
	return count
}

func TestWaitersAreServedInOrder(t *testing.T) {
	c := connect(t)
	held, served := must(c.Lock(background, "order")), make(chan int)
	const waiters = 60
	for i := 0; i < waiters; i++ {
		go func(i int) {
			l := must(c.Lock(background, "order"))
			served <- i
			l.Unlock()
		}(i)
		for waiting() <= i {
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
			unused = len(l.session.early)
			c.mu.Unlock()
		}
	}
	stick()
	equal(t, must(other.TryLock(background, "sticky")).Unlock(), nil)
	for _, rival := range []*Client{c, other} {
		stick()
		held := must(c.Lock(background, "sticky"))
		c.mu.Lock()
		equal(t, held.session.early[held.claim.name()].inUse, true)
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
	equal(t, must(connect(t).Lock(background, "close")).Token() > held.Token(), true)
}

func TestAnUnsignedErrorCostsNoLock(t *testing.T) {
	c := connect(t)
	held := must(c.Lock(background, "hint"))
	c.mu.Lock()
	held.session.suspect = true
	check := c.beginOpening(held.session.address)
	c.mu.Unlock()
	<-check.done
	equal(t, held.session.ctx.Err(), nil)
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
		"have this key":   cause(Connect(background, Config{KeyFile: file(key, 0o600), Timeout: longPause})),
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
	held.session.conn.Close()
	c.mu.Unlock()
	equal(t, held.Unlock(), nil)
}

func TestAnOlderMapIsIgnoredWhileLocksAreHeld(t *testing.T) {
	silent := &session{stop: func() {}, ctx: background, askedNs: 1}
	c := &Client{slots: &slotMap{version: 5, source: silent}, locks: map[*Lock]struct{}{{}: {}}}
	equal(t, []bool{c.takesMap(&slotMap{version: 4}), c.takesMap(&slotMap{version: 6})}, []bool{false, true})
	c.locks = nil
	equal(t, c.takesMap(&slotMap{version: 4}), true)
}
