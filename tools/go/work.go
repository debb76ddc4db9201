package driftlock

// Work under a lock: docs/clients.md has the rule, which is the same in every client.

import (
	"context"
	"fmt"
	"reflect"
	"runtime"
	"time"
)

const defaultGrace = time.Second

// Grace is the time that a leader of Elect gets to stop; one second by default. If renewals go unanswered, the leader
// gets a third of the lease term at most.
func Grace(grace time.Duration) Option {
	return func(w *wish) error {
		if w.grace = grace; grace < 0 {
			return fmt.Errorf("Grace is negative: %v", grace)
		}
		return nil
	}
}

// A work runs under one lock. Client.mu guards it.
type work struct {
	lock              *Lock
	graceNs, noticeNs int64
	renewalGapNs      int64
	tellToStop        func()
	ended             chan struct{}
}

// beginWork returns nil if the work must not begin.
func (c *Client) beginWork(lock *Lock, grace time.Duration, tellToStop func()) (begun *work) {
	c.turn(func() {
		session := lock.hold.place.session
		w := &work{lock: lock, graceNs: int64(grace), noticeNs: least(int64(grace), session.termNs/3),
			tellToStop: tellToStop, ended: make(chan struct{})}
		// Renewals come earlier by the notice, so that the work outlasts the same outage as a plain lock.
		w.renewalGapNs = greater(greater(session.termNs/3-w.noticeNs, session.termNs/20), session.leastGapNs())
		if !c.isClosed.Load() && c.core.env.nowNs < w.stopNs() {
			begun, c.working, lock.graceNs, session.renewNs = w, append(c.working, w), w.graceNs, 0
		}
	})
	return begun
}

// stopNs is the local time at which the work must be told to stop, without another renewal.
func (w *work) stopNs() int64 { return least(w.lock.hold.untilNs()-w.noticeNs, w.lock.limitNs) }

// serveWork needs Client.mu, and returns when to call again.
func (c *Client) serveWork() int64 {
	nowNs, dueNs := c.core.env.nowNs, never
	for _, w := range c.working {
		session := w.lock.hold.place.session
		session.renewNs = least(session.renewNs, nowNs+w.renewalGapNs)
		if stopNs := w.stopNs(); nowNs < stopNs {
			dueNs = least(dueNs, stopNs)
		} else {
			w.tellToStop()
		}
	}
	return dueNs
}

// timeLeft is how long the lock is sure to stay with the work.
func (w *work) timeLeft() time.Duration {
	w.lock.client.mu.Lock()
	defer w.lock.client.mu.Unlock()
	return time.Duration(least(w.lock.hold.untilNs(), after(w.lock.limitNs, w.graceNs)) - localNs())
}

func (c *Client) endWork(w *work) {
	c.turn(func() {
		c.working = without(c.working, w)
		if overNs := c.core.env.nowNs - w.lock.limitNs; overNs >= 0 {
			w.lock.graceNs = least(overNs, w.graceNs)
			w.lock.checkLimit()
		}
	})
	close(w.ended)
}

// stopWork tells all work to stop, and returns that work.
func (c *Client) stopWork() []*work {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, w := range c.working {
		w.tellToStop()
	}
	return append([]*work(nil), c.working...)
}

// awaitWork waits for the longest grace or Config.Timeout, whichever is longer.
func (c *Client) awaitWork(all []*work) {
	limitNs := int64(c.config.Timeout)
	for _, w := range all {
		limitNs = greater(limitNs, w.graceNs)
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(limitNs))
	defer cancel()
	for _, w := range all {
		select {
		case <-w.ended:
		case <-ctx.Done():
		}
	}
}

// asWork marks the stack of a leader's callback, because a goroutine has no identity.
//
//go:noinline
func asWork(callback func()) { callback() }

func isCalledByWork() bool {
	var stack [256]uintptr
	for _, address := range stack[:runtime.Callers(0, stack[:])] {
		if f := runtime.FuncForPC(address - 1); f != nil && f.Entry() == reflect.ValueOf(asWork).Pointer() {
			return true
		}
	}
	return false
}
