//go:build node

package driftlock

// Calls that read their own answers, and calls of many goroutines.

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"
)

// callUntilLent makes calls until a socket has no goroutine of its own. Then it calls work in the same turn.
func callUntilLent(c *Client, work func()) {
	for isLent := false; !isLent; {
		must(c.ExpectedWait(background, "loan"))
		c.turn(func() {
			if isLent = len(c.loan.sockets) > 0; isLent {
				work()
			}
		})
	}
}

func TestACallerThatReadsInVainEndsWithItsContext(t *testing.T) {
	c := connect(t)
	held := must(c.Lock(background, "unanswered"))
	session := held.hold.place.session
	right := session.sealer
	for i := 0; i < 20; i++ {
		callUntilLent(c, func() { session.sealer = signer(make([]byte, 32)) }) // the node drops these datagrams
		ctx, cancel := context.WithTimeout(background, 10*time.Millisecond)
		equal(t, cause(c.ExpectedWait(ctx, "unanswered")), context.DeadlineExceeded)
		cancel()
		c.turn(func() { session.sealer = right })
	}
	equal(t, held.Unlock(), nil)
}

func TestAWaitOnALentSocketIsGranted(t *testing.T) {
	c, other := connect(t), connect(t)
	for i := 0; i < 20; i++ {
		held := must(other.Lock(background, "lent"))
		go func() {
			for must(other.Query(background, "lent")).Waiters == 0 {
				time.Sleep(time.Millisecond)
			}
			held.Unlock()
		}()
		callUntilLent(c, func() {})
		equal(t, must(c.Lock(background, "lent")).Unlock(), nil)
	}
}

func TestALeaseIsRenewedAfterTheLastCall(t *testing.T) {
	c := connect(t)
	held := must(c.Lock(background, "after the loan"))
	var untilNs, renewedNs int64
	callUntilLent(c, func() { untilNs = held.hold.untilNs() })
	for renewedNs <= untilNs {
		time.Sleep(10 * time.Millisecond)
		equal(t, held.Held(), true)
		c.mu.Lock() // a turn would end the loan
		renewedNs = held.hold.untilNs()
		c.mu.Unlock()
	}
}

func TestABusySessionGetsMoreRequestSlots(t *testing.T) {
	c := connect(t)
	var all sync.WaitGroup
	var held [200]*Lock
	var operations [len(held)]*operation
	for i := range held {
		all.Add(1)
		go func(i int) {
			defer all.Done()
			held[i] = must(c.Lock(background, fmt.Sprint("busy ", i)))
			operations[i] = &operation{op: opRelease, hold: held[i].hold, onDone: all.Done}
		}(i)
	}
	all.Wait()
	all.Add(len(held))
	c.turn(func() {
		for _, o := range operations {
			c.core.submit(o)
		}
	})
	all.Wait()
	for _, o := range operations {
		equal(t, o.reply.status, statusOK)
	}
	c.turn(func() { equal(t, len(held[0].hold.place.session.slots), waitSlotsMax) })
}

// A socket that is not in the loan and has no goroutine stands for a goroutine that gets no turn.
func TestALeaseIsRenewedWhileNoGoroutineReadsItsSocket(t *testing.T) {
	c := must(Connect(background, Config{Term: 3 * time.Second}))
	defer c.Close()
	held := must(c.Lock(background, "starved"))
	var starved []*socket
	callUntilLent(c, func() { starved, c.loan.sockets = c.loan.sockets, nil })
	var firstEndNs int64
	for isRenewed := false; !isRenewed && held.Held(); time.Sleep(10 * time.Millisecond) {
		c.mu.Lock()
		for _, p := range c.paths {
			if p.replaceNs != never {
				p.replaceNs = never - 1 // a new socket would have a goroutine
			}
		}
		firstEndNs = firstOf(firstEndNs, held.hold.untilNs())
		isRenewed = held.hold.untilNs() > firstEndNs+3000*ms
		c.mu.Unlock()
	}
	equal(t, held.Held(), true)
	for _, s := range starved {
		go c.receive(s)
	}
}
