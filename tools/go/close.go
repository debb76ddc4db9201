package driftlock

import (
	"context"
	"fmt"
	"runtime"
	"sync"
	"time"
)

// collectAfter is the time that a program gets to unlock, before Close looks for locks that it has forgotten.
const collectAfter = 10 * time.Millisecond

type closing struct {
	begin, abandon      sync.Once
	abandoned           chan struct{}
	released, completed chan struct{}
	limit               time.Duration // how long Close waits for released
	err                 error         // set before completed
}

func newClosing() *closing {
	return &closing{abandoned: make(chan struct{}), released: make(chan struct{}), completed: make(chan struct{})}
}

// Close ends all waits, and cancels the contexts of all locks and leaders. A lock that the program still refers to
// stays taken until its Unlock, and a leader's until its callbacks have returned. Other locks are released.
//
// Close waits for that, for the longest of Config.Timeout, 2 s and all graces. It then returns ErrInUse, and the close follows the
// last Unlock. If a leader's callback calls Close, it returns at once. After ErrNoAnswer, locks end with their leases.
func (c *Client) Close() error {
	if c.closing.begin.Do(c.beginClose); isCalledByWork() {
		return nil
	}
	limit := time.NewTimer(c.closing.limit)
	defer limit.Stop()
	select {
	case <-c.closing.released:
		<-c.closing.completed
		return c.closing.err
	case <-limit.C:
		return fmt.Errorf("driftlock: close: %w", ErrInUse)
	}
}

// Abandon is like Close, but releases all locks at once, even if work still runs under them.
func (c *Client) Abandon() error {
	c.closing.begin.Do(c.beginClose)
	c.closing.abandon.Do(func() { close(c.closing.abandoned) })
	<-c.closing.completed
	return c.closing.err
}

func (c *Client) beginClose() {
	var ends []<-chan struct{}
	var hasPlainLocks bool
	c.turn(func() {
		c.isClosed.Store(true)
		c.closing.limit = greater(c.config.Timeout, time.Duration(2*usualGraceNs))
		for _, w := range c.working {
			w.tellToStop()
			ends, c.closing.limit = append(ends, w.ended), greater(c.closing.limit, time.Duration(w.graceNs))
		}
		for _, h := range c.core.locking.holds.byToken {
			if l, isGiven := h.user.(*heldLock); isGiven {
				ends, hasPlainLocks = append(ends, l.tellOfClose()), hasPlainLocks || !l.isWork
			}
		}
	})
	if hasPlainLocks {
		go c.collectForgotten()
	}
	go c.completeClose(ends)
}

// collectForgotten lets the finalizers of forgotten locks run, which release them.
func (c *Client) collectForgotten() {
	for pause := collectAfter; pause < time.Minute; pause *= 4 {
		select {
		case <-c.closing.released:
			return
		case <-time.After(pause):
			runtime.GC()
		}
	}
}

func (c *Client) completeClose(ends []<-chan struct{}) {
	for _, ended := range ends {
		select {
		case <-ended:
		case <-c.closing.abandoned:
		}
	}
	close(c.closing.released)
	if !c.await(context.Background(), c.core.close, c.core.isClosed) {
		c.closing.err = fmt.Errorf("driftlock: close: %w", ErrNoAnswer)
	}
	c.stop()
	close(c.closing.completed)
}
