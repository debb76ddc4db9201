package driftlock

// How a lock ends without Unlock: by its lease, by the collector, or by a close. All but forget need Client.mu.

import "time"

// release does not wait for the answer.
func (l *heldLock) release() { l.client.core.submit(&operation{op: opRelease, hold: l.hold}) }

func (l *heldLock) end() {
	l.cancel()
	for _, timer := range []*time.Timer{l.timer, l.stepTimer} {
		if timer != nil {
			timer.Stop()
		}
	}
	if l.ended != nil {
		close(l.ended)
		l.ended = nil
	}
}

// isGrantedAt is also true while work finishes its last step.
func (l *heldLock) isGrantedAt(nowNs int64) bool {
	return !l.isTold && nowNs < least(l.hold.untilNs(), l.limitNs)
}

// leftNs is the time in which the program may begin steps. If there is none, the program is told.
func (l *heldLock) leftNs() int64 {
	nowNs, untilNs := localNs(), l.hold.untilNs()
	stepsUntilNs := untilNs
	if !l.isWork {
		stepsUntilNs -= l.hold.place.session.graceNs()
	}
	isOver := l.isTold || l.client.isClosed.Load()
	if leftNs := least(stepsUntilNs, l.limitNs) - nowNs; leftNs > 0 && !isOver {
		return leftNs
	}
	if l.cancel(); !isOver && nowNs < least(untilNs, l.limitNs) && l.client.config.ResumeWithin == 0 {
		l.logLoss("its lease is about to end")
		l.hold.endFlag = flagGivenUp
		l.endAfterGrace()
	}
	return 0
}

// endAfterGrace: a program need not unlock what it knows to be lost, although the lease may recover.
func (l *heldLock) endAfterGrace() {
	l.isTold, l.limitNs = true, least(l.limitNs, localNs()+usualGraceNs)
	if l.timer != nil {
		l.timer.Stop()
	}
	l.timer = time.AfterFunc(time.Duration(l.limitNs-localNs()), func() { l.client.turn(l.checkLimit) })
}

func (l *heldLock) checkAfter(leftNs int64) {
	if l.stepTimer != nil {
		l.stepTimer.Reset(time.Duration(leftNs))
		return
	}
	l.stepTimer = time.AfterFunc(time.Duration(leftNs), func() {
		l.client.mu.Lock()
		defer l.client.mu.Unlock()
		if leftNs := l.leftNs(); leftNs > 0 {
			l.checkAfter(leftNs)
		}
	})
}

// tellOfClose returns a channel that is closed when the hold ends.
func (l *heldLock) tellOfClose() <-chan struct{} {
	ended := make(chan struct{})
	l.ended = ended
	if l.cancel(); l.isForgotten {
		l.releaseForgotten()
	}
	return ended
}

// releaseForgotten leaves a grace to work that may have the lock's context.
func (l *heldLock) releaseForgotten() {
	if l.stepTimer == nil {
		l.release()
	} else {
		l.isLogged = true
		l.endAfterGrace()
	}
}

// forget is the finalizer of a Lock.
func forget(given *Lock) {
	l := given.heldLock
	if l.isUnlocked.Load() {
		return
	}
	l.client.mu.Lock()
	hasEnded, isClosed := l.hold.hasEnded || l.isTold, l.client.isClosed.Load()
	l.isForgotten = true
	l.client.mu.Unlock()
	switch {
	case hasEnded:
	case isClosed:
		l.client.turn(l.releaseForgotten)
	default:
		go l.client.config.Logf("driftlock: the lock %q was forgotten without Unlock; it stays held until Close", l.name)
	}
}
