package driftlock

// A reading is a bound of the node's clock at a local instant.
type reading struct{ nodeNs, localNs int64 }

func (r reading) at(localNs int64, rate float64) int64 {
	return r.nodeNs + int64(float64(localNs-r.localNs)*rate)
}

// A lease bounds the node's clock by the narrowest exchange. If the node counts another step, or an exchange
// contradicts the bounds, the bounds start again. A step never lengthens the lease. docs/protocol.md, "Leases".
type lease struct {
	drift        float64
	upper, lower reading
	endNs        int64 // by the node's clock
	untilNs      int64 // local
	steppedNs    int64 // local: when the last step was seen
	steps        uint8 // of the node's clock, at the last exchange
	isLate       bool  // the last exchange began before that
}

func newLease(drift float64, h header, sentNs, nowNs int64) lease {
	return lease{drift: drift, steppedNs: -never, upper: reading{h.timeNs + int64(h.errorNs) + 1, sentNs},
		lower: reading{h.timeNs - int64(h.errorNs), nowNs - int64(h.residenceNs)}, steps: h.stampSource / stepUnit}
}

func (l *lease) latest(localNs int64) int64   { return l.upper.at(localNs, 1+l.drift) }
func (l *lease) earliest(localNs int64) int64 { return l.lower.at(localNs, 1-l.drift) }

func (l *lease) learnClock(h header, sentNs, nowNs int64) {
	if l.isLate = sentNs <= l.steppedNs; h.errorNs == unknownError {
		return
	}
	seen := newLease(l.drift, h, sentNs, nowNs)
	isCounted := seen.steps != l.steps
	stepped := isCounted || seen.earliest(nowNs) > l.latest(nowNs) || seen.latest(nowNs) < l.earliest(nowNs)
	l.steps = seen.steps
	if stepped || seen.latest(nowNs) < l.latest(nowNs) {
		l.upper = seen.upper
	}
	if stepped || seen.earliest(nowNs) > l.earliest(nowNs) {
		l.lower = seen.lower
	}
	if stepped {
		l.steppedNs, l.isLate = nowNs, false
		if !isCounted { // a node that counts a step has moved the lease's end by it
			l.untilNs = least(l.untilNs, l.localTimeOf(l.endNs))
		}
		l.endNs = least(l.endNs, l.earliest(l.untilNs)) // by latest, a narrower bound would lengthen the lease
	} else {
		l.extend(l.endNs)
	}
}

// believed limits a lease end that may be by the node's clock before a step. The end came with the last exchange, or
// with a push, whose age is not known.
func (l *lease) believed(endNs int64, isPushed bool) int64 {
	if l.steppedNs != -never && (isPushed || l.isLate) {
		return least(endNs, l.endNs)
	}
	return endNs
}

func (l *lease) extend(endNs int64) {
	l.endNs = greater(l.endNs, endNs)
	l.untilNs = greater(l.untilNs, l.localTimeOf(l.endNs))
}

// localTimeOf is the first local time at which the node's clock may show nodeNs.
func (l *lease) localTimeOf(nodeNs int64) int64 {
	return l.upper.localNs + int64(float64(nodeNs-l.upper.nodeNs)/(1+l.drift)) - 1
}

func (l *lease) wasSet(h header, nowNs int64) bool {
	return h.errorNs != unknownError && (h.stampSource/stepUnit != l.steps || h.timeNs-int64(h.errorNs) > l.latest(nowNs))
}
