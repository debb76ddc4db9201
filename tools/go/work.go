package driftlock

// Work under a lock: docs/clients.md has the rule, which is the same in every client.

import (
	"fmt"
	"reflect"
	"runtime"
	"time"
)

const (
	defaultGrace = time.Second
	lastAnswerNs = 750 * ms // a node may hold a lease back for 500 ms, until it is on disk
)

// Grace is the time that a leader of Elect gets to stop; one second by default. If it exceeds a third of the lease
// term, the client lengthens its term by the difference. Elect fails if the node does not grant that term.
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

// noticeOf is the time between the order to stop and the end of the lease. It leaves time for OnStoppedLeading.
func noticeOf(graceNs int64) int64 { return after(graceNs, least(graceNs/10, int64(stoppedAhead))) }

// awaitTerm lengthens the term if the grace needs that. It waits briefly for the node's answer or, if there is a lock,
// until its lease has the grace left.
func (c *Client) awaitTerm(grace time.Duration, lock *Lock) (err error) {
	noticeNs := noticeOf(int64(grace))
	for endNs := localNs() + lastAnswerNs; localNs() < endNs && !c.isClosed.Load(); time.Sleep(time.Millisecond) {
		var fits, isKnown bool
		c.turn(func() {
			if fits, isKnown = c.core.fitGrace(noticeNs); isKnown && !fits {
				longestNs := c.core.graceTerm.longestGraceNs
				err = fmt.Errorf("driftlock: a grace of %v does not fit the longest lease that the node grants: ask for at "+
					"most %d ms, or raise the node's lease.term_max_ms", grace, (2*longestNs-noticeOf(longestNs))/ms)
			} else if lock != nil && c.core.env.addedTermNs != 0 {
				isKnown = lock.hold.hasEnded || lock.hold.untilNs()-c.core.env.nowNs > noticeNs
			}
		})
		if isKnown {
			break
		}
	}
	return err
}

// beginWork returns nil if the work must not begin.
func (c *Client) beginWork(lock *Lock, grace time.Duration, tellToStop func()) (begun *work) {
	if c.awaitTerm(grace, lock) != nil {
		return nil
	}
	c.turn(func() {
		session := lock.hold.place.session
		w := &work{lock: lock, graceNs: int64(grace), noticeNs: noticeOf(int64(grace)),
			tellToStop: tellToStop, ended: make(chan struct{})}
		// Renewals come earlier by the notice, so that the work outlasts the same outage as a plain lock.
		termNs := session.plainTermNs()
		w.renewalGapNs = greater(greater(termNs/3-w.noticeNs, termNs/20), session.leastGapNs())
		if !c.isClosed.Load() && c.core.env.nowNs < w.stopNs() {
			begun, c.working, lock.graceNs, session.renewNs = w, append(c.working, w), w.graceNs, 0
			lock.isWork = true
			c.core.keepTermFor(w.noticeNs)
		}
	})
	return begun
}

// stopNs is the local time at which the work must be told to stop, without another renewal.
func (w *work) stopNs() int64 {
	return least(w.lock.hold.untilNs()-firstOf(w.noticeNs, w.lock.hold.place.session.graceNs()), w.lock.limitNs)
}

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
