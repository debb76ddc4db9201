package driftlock

var replyOK = reply{status: statusOK} // never changed

// changesHold: these are asked in the session that has the hold.
func changesHold(op uint8) bool { return op == opConvert || op == opAdvance }

// locking says what the operations on locks mean.
//
// Invariant: every token that a node reveals belongs to a hold, or is being released.
type locking struct {
	router       *router
	holds        holds
	operations   operations
	early        earlyGrants
	changing     map[*hold][]*operation // only the first of each is sent
	recalls      map[uint64]*operation  // by token
	values       unstoredValues
	hasLostLocks bool
}

func newLocking(env *environment, r *router) *locking {
	k := &locking{router: r, changing: map[*hold][]*operation{}, recalls: map[uint64]*operation{}}
	k.values = unstoredValues{operations: &k.operations, repeats: map[valueOwner]*operation{}}
	k.holds = holds{env: env, router: r, onLost: k.lost, byToken: map[uint64]*hold{}}
	k.operations = operations{env: env, router: r, rules: k}
	k.early = earlyGrants{env: env, holds: &k.holds, submit: k.submit, grants: map[lockName]*earlyGrant{},
		expected: map[lockName]uint64{}, acquires: map[lockName]int{}}
	return k
}

func (k *locking) submit(o *operation) {
	switch {
	case acquires(o.op):
		k.early.countAcquire(o, 1)
	case o.op == opAdvance:
		k.changing[o.hold] = append([]*operation{o}, k.changing[o.hold]...)
	case o.op == opConvert:
		k.changing[o.hold] = append(k.changing[o.hold], o)
	case o.op == opRecall && k.recalls[o.hold.token] != nil: // the node has repeated its push
		return
	case o.op == opRecall:
		k.recalls[o.hold.token] = o
		k.holds.end(o.hold)
	case o.hold != nil: // a release
		o.claims = []claim{o.hold.claim}
		k.holds.end(o.hold)
		k.endChanges(o.hold)
	}
	k.operations.submit(o)
}

// followHolds is called if holds may have become loose. A hold moves as the client knew it, so a change is asked
// again afterwards.
func (k *locking) followHolds() {
	k.early.dropLoose()
	for _, o := range k.operations.active.all() {
		if changesHold(o.op) && o.hold.attachment == nil {
			k.operations.sendAgain(o)
		}
	}
}

func (k *locking) lost(h *hold, isAtANode bool) {
	if k.hasLostLocks = true; isAtANode {
		k.submit(&operation{op: opRelease, hold: h})
	} else {
		k.endChanges(h)
		k.early.forget(h)
	}
}

func (k *locking) endChanges(h *hold) {
	for _, o := range k.changing[h] {
		k.operations.finish(o, &reply{status: statusNotHeld})
	}
}

// maySend returns false if the operation has to wait, or has been finished.
func (k *locking) maySend(o *operation) bool {
	if o.op == opAcquire && o.rank == (rank{}) {
		if h := k.early.take(o.claims[0]); h != nil {
			k.handOut(o, []*hold{h})
			return false
		}
	}
	switch {
	case acquires(o.op):
		return k.early.makeWay(o.claims)
	case changesHold(o.op):
		return o.hold.attachment != nil && (o.op == opAdvance || k.early.makeWay(o.claims)) && k.changing[o.hold][0] == o
	case o.op == opRecall && !k.holds.hasStayed(o.hold):
		o.op = opRelease // its new owner takes it for an ordinary hold
	}
	return true
}

// request is called when the operation is sent.
func (k *locking) request(o *operation, waitNs int64) *request {
	if acquires(o.op) {
		return newAcquire(o, waitNs)
	} else if isTextRequest(o.op) {
		return newTextRequest(o, k.operations.env)
	}
	r := &request{}
	if o.claims != nil {
		r.claim = o.claims[0].name().claim()
	}
	switch {
	case o.op == opReclaimComplete:
		r.add(reclaimCompleteRequest{mapVersion: uint32(o.argument), formerLife: o.token})
	case o.hold != nil:
		r.add(holdRequest{token: o.hold.token})
	case o.op != opQuery:
		r.add(holdRequest{token: o.argument})
	}
	switch o.op {
	case opQuery:
		if o.asksWho {
			r.body = make([]byte, pageBytes)
		}
		if o.waitNs != 0 {
			r.flags = flagNextChange
			r.add(queryRequest{afterChange: o.argument})
		}
	case opConvert:
		r.add(convertRequest{waitNs: waitNs})
		if r.mode = o.claims[0].mode; o.hold.claim.mode == modeExclusive {
			o.hold.claim.mode = r.mode // the node admits readers before its answer is here
		}
	case opRelease:
		if r.flags = flagHeldNoMore; o.onDone != nil && k.early.expect(o.hold) {
			r.flags |= flagGrantAgain | flagKnowsLanes
		}
		if o.hold != nil {
			r.flags |= o.hold.endFlag
		}
	}
	return r
}

func newAcquire(o *operation, waitNs int64) *request {
	r := &request{claim: o.claims[0]}
	if o.op == opAcquireGroup {
		r = newGroup(o.claims, waitNs)
	} else {
		fields := acquireRequest{permits: r.permits, permitsMax: r.permitsMax, waitNs: uint64(waitNs)}
		if fields.standing = 2 * o.priority; o.standsBy {
			fields.standing++
		}
		if o.asksToYield {
			r.flags |= flagAsksYield
		}
		if o.items != "" {
			r.body = append([]byte{fields.standing}, o.items...)
		}
		if r.add(fields); o.resizes {
			r.flags |= flagResizes
		}
	}
	if r.flags |= flagOwnHold; waitNs != 0 && o.queuedNs != 0 {
		r.flags |= flagWaitedBefore
		r.add(repeatedWaitRequest{waitingSinceNs: o.queuedNs})
	}
	return r
}

// answered finishes the operation, unless it is to be asked again.
func (k *locking) answered(o *operation, l *link, r reply) {
	knowsMap := r.mapVersion <= k.router.slots.version
	switch {
	case acquires(o.op) && r.status == statusOK:
		k.takeGrants(o, l, r)
		return
	case isTextRequest(o.op):
		if outcome := textOutcome(o, r); !k.values.goesOn(o, r) && outcome != nil {
			k.operations.finish(o, outcome)
		}
		return
	case changesHold(o.op) && (r.status == statusNotHeld || r.status == statusStaleToken):
		if knowsMap { // else the slot may have been away and back, and a reclaim follows
			k.holds.lose(o.hold)
		}
		return
	case changesHold(o.op):
		if k.early.forget(o.hold); o.op == opConvert && r.status == statusOK {
			k.holds.converted(o.hold, o.claims[0].mode, r.grant)
		}
	case o.hold != nil:
		k.early.released(o.hold, l, r)
		if r.status != statusOK && (o.sendings > 1 || !k.holds.hasStayed(o.hold) || !knowsMap) {
			r = reply{status: statusOK} // the lock is free because it was not reclaimed
		}
	}
	k.operations.finish(o, r.copy())
}

func (k *locking) takeGrants(o *operation, l *link, r reply) {
	granted := make([]*hold, len(o.claims))
	for i, c := range o.claims {
		if o.op == opAcquireGroup {
			r.grant = r.member(i)
		} else if o.items != "" {
			c.key = grantedKey(c.key, o.items, r)
		}
		if granted[i] = k.holds.granted(c, r.grant, l, r); granted[i] == nil || r.token == 0 {
			return
		}
	}
	for _, h := range granted {
		if k.holds.add(h); k.recalls[h.token] != nil { // the node has answered with its early grant
			k.operations.finish(k.recalls[h.token], nil)
		}
	}
	l.describe(o.claims[0].name(), o.fullName)
	k.handOut(o, granted)
}

func (k *locking) handOut(o *operation, granted []*hold) {
	o.holds = granted
	for _, h := range granted {
		h.isUsed = true
	}
	k.operations.finish(o, &replyOK)
}

// cleanUp undoes what a call has brought about that the program does not get.
func (k *locking) cleanUp(o *operation, c *call, r reply) {
	for i, token := range c.granted {
		if token != 0 && k.holds.byToken[token] == nil {
			granted := o.claims[i]
			granted.key = firstOf(c.itemKey, granted.key)
			k.submit(&operation{op: opRelease, claims: []claim{granted}, argument: token})
		}
	}
	if c.op == opConvert && r.status == statusOK && o.hold.hasEnded {
		k.submit(&operation{op: opRelease, claims: o.claims, argument: r.token})
	}
}

func (k *locking) finished(o *operation) {
	if acquires(o.op) {
		k.early.countAcquire(o, -1)
	} else if changesHold(o.op) {
		if k.changing[o.hold] = without(k.changing[o.hold], o); k.changing[o.hold] == nil {
			delete(k.changing, o.hold)
		}
	} else if o.hold != nil {
		delete(k.recalls, o.hold.token)
	} else if undo := undoOf(o); undo != nil {
		k.submit(undo)
	}
}
