package driftlock

import "math"

// The digest of a session's holds is the sum of digestOfHold over their tokens.
func digestOfHold(token uint64) uint64 {
	mixed := token * 0x9E3779B97F4A7C15
	return (mixed^mixed>>32)<<24 + 1
}

// An audit is a safety net for bugs. It compares a session's holds with the node's at each renewal, and repairs a
// difference that lasts. docs/protocol.md, "Comparing holds".
//
// Invariant: nothing is repaired unless the repairs add up to exactly that difference.
type audit struct {
	session    *session
	locking    *locking
	difference uint64 // the node's digest minus ours, at the last renewal
	comparedNs int64
	isListing  bool
	repairs    int64
}

type listing struct {
	difference uint64
	mapVersion uint32
	unlisted   ordered[uint64] // tokens that have been held since the start
	strays     []*operation    // their releases
}

func (a *audit) compare(renewal reply, shouldAgree bool) {
	before, attached := a.difference, a.locking.holds.attachmentOf(a.session)
	a.difference = decodeRenewReply(renewal.record[:]).holdDigest - attached.digest
	for token := range a.releasing() {
		a.difference -= digestOfHold(token)
	}
	for _, untold := range a.locking.early.grants {
		if untold.attachment == attached {
			a.difference += digestOfHold(untold.token)
		}
	}
	if !shouldAgree || a.locking.holds.loose.size() > 0 {
		a.difference = 0
	}
	if a.difference != 0 && a.difference == before && !a.isListing && !a.hasOldRequest(decodeRenewReply(renewal.record[:]).waitingSlots) {
		l := &listing{difference: before, mapVersion: renewal.mapVersion}
		for _, h := range attached.holds.all() {
			if a.locking.early.grants[h.claim.name()] == nil {
				l.unlisted.add(h.token)
			}
		}
		a.ask(l, 0)
	}
	a.comparedNs = a.session.env.nowNs
}

func (a *audit) releasing() map[uint64]bool {
	tokens := map[uint64]bool{}
	for _, o := range a.locking.operations.timers {
		if o.op == opRelease && o.hold != nil && o.hold.place.session == a.session {
			tokens[o.hold.token] = true
		}
	}
	return tokens
}

// hasOldRequest tells whether a request may have caused the difference at the previous renewal, or is about to end it.
func (a *audit) hasOldRequest(waitingSlots uint64) bool {
	for _, o := range a.locking.operations.timers {
		if o.op == opRelease && (o.hold == nil || o.waitUntilNs <= a.comparedNs) {
			return true
		}
	}
	for slot, c := range a.session.slots {
		if c != nil && c.startedNs <= a.comparedNs && waitingSlots>>slot&1 == 0 {
			return true
		}
	}
	return false
}

func (a *audit) ask(l *listing, start uint64) {
	answered := func(r reply) {
		if a.isListing = false; r.status == statusOK && r.mapVersion == l.mapVersion {
			a.takePage(l, r)
		}
	}
	a.isListing = true
	page := &request{flags: flagOfThisSession, fields: []layout{heldRequest{page: start}}, body: make([]byte, pageBytes)}
	a.session.start(&call{op: opHeld, onAnswer: answered}, page, noSlot)
}

// takePage: docs/protocol.md, "Held".
func (a *audit) takePage(l *listing, r reply) {
	for rest := r.body; len(rest) > 0; rest = rest[heldRecordBytes:] {
		held := decodeHeldRecord(rest)
		if held.keyLength == 0 || held.keyLength > keyBytesMax {
			break
		}
		token, name := held.token, lockName{held.namespaceID, string(held.key[:held.keyLength])}
		if l.unlisted.remove(token); a.locking.holds.byToken[token] == nil && !a.releasing()[token] {
			l.strays = append(l.strays, &operation{op: opRelease, claims: []claim{name.claim()}, argument: token})
		}
	}
	if next := decodeHeldReply(r.record[:]).nextPage; next != 0 {
		a.ask(l, next)
	} else {
		a.repair(l)
	}
}

func (a *audit) repair(l *listing) {
	var lost []uint64
	var strays []*operation
	for _, token := range l.unlisted.all() {
		if a.locking.holds.byToken[token] != nil {
			lost, l.difference = append(lost, token), l.difference+digestOfHold(token)
		}
	}
	for _, release := range l.strays {
		if a.locking.holds.byToken[release.argument] == nil {
			strays, l.difference = append(strays, release), l.difference-digestOfHold(release.argument)
		}
	}
	if l.difference != 0 {
		return
	}
	a.repairs += int64(len(lost) + len(strays))
	for _, token := range lost {
		a.locking.holds.revoke(token)
	}
	for _, release := range strays {
		a.locking.submit(release)
	}
}

// takeRepairs is for the next renewal, which reports them to the node's metrics.
func (a *audit) takeRepairs() uint8 {
	told := least(a.repairs, math.MaxUint8)
	a.repairs -= told
	return uint8(told)
}
