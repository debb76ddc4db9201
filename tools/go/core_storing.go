package driftlock

// The operations on kept locks and values, and the list of locks: docs/protocol.md, "Kept locks and values".

func isTextRequest(op uint8) bool { return op >= opKeepFor && op <= opList }

func newTextRequest(o *operation, env *environment) *request {
	fields := textRequest{textBytes: uint16(len(o.text)), token: o.token, argument: o.argument}
	if o.op == opKeepFor {
		passedNs := int64(float64(env.nowNs-o.waitUntilNs) * (1 - env.drift))
		fields.argument = uint64(greater(int64(o.argument)-passedNs, 1))
	}
	r := &request{claim: o.claims[0].name().claim(), fields: []layout{fields}, body: []byte(o.text)}
	if o.op == opGetValue || o.op == opList {
		r.body = make([]byte, pageBytes)
	}
	return r
}

// textOutcome returns nil if the operation is to be asked again.
func textOutcome(o *operation, r reply) *reply {
	switch {
	case r.status == ErrNotStored:
		o.unstored = &r
		return nil
	case r.status == statusNotHeld && o.op == opEndKept && o.unstored != nil:
		return &reply{status: statusOK}
	case r.status == statusOK:
		o.unstored = nil
	}
	return &r
}

// A node that cannot store anything accepts a value all the same. unstoredValues then sends the value again until it
// is stored or its hold has ended, so that a restart or a new owner does not lose it.
type unstoredValues struct {
	operations *operations
	repeats    map[valueOwner]*operation
}

type valueOwner struct {
	name  lockName
	token uint64
}

// goesOn takes the answer to any text request. It reports whether that is a repeat, and is to be sent again.
func (v *unstoredValues) goesOn(o *operation, r reply) bool {
	owner := valueOwner{o.claims[0].name(), o.token}
	repeat := v.repeats[owner]
	if o.op == opKeepFor && repeat != nil && repeat.attempt.call == nil {
		v.operations.sendAgain(repeat) // the program may release its lock as soon as that is kept
	}
	if o.op != opSetValue || r.status != statusOK {
		return repeat == o && (r.status == ErrFull || r.status == ErrQuota)
	}
	isUnstored := decodeStoreReply(r.record[:]).obstacle != obstacleNone
	if repeat != nil && repeat.argument >= o.argument {
		return repeat == o && isUnstored
	}
	if repeat != nil {
		v.operations.finish(repeat, nil)
	}
	if isUnstored {
		v.repeats[owner] = &operation{op: opSetValue, claims: o.claims, token: o.token, argument: o.argument,
			text: o.text, onDone: func() { delete(v.repeats, owner) }}
		v.operations.submit(v.repeats[owner])
	}
	return false
}

// undoOf returns nil if nothing is to be undone. If the program is told that its lock is not kept, nobody would have
// its handle.
func undoOf(ended *operation) *operation {
	if ended.op != opKeepFor || ended.unstored == nil {
		return nil
	}
	told := decodeStoreReply(ended.unstored.record[:])
	return &operation{op: opEndKept, claims: ended.claims, token: ended.token, argument: told.secret,
		patienceNs: ended.patienceNs}
}
