package driftlock

import "sort"

const (
	earlyGrantsMax = 4096
	untoldNs       = 25 * ms // a query does not show the hold before the node is told
)

type earlyGrant struct {
	*hold
	tellNs    int64
	isTelling bool
}

// earlyGrants: a node may answer a release with the next grant of the same lock. docs/protocol.md, "Early grants".
//
// Invariant: no acquire of a lock is sent while its early grant is listed here. The node would answer with that grant.
type earlyGrants struct {
	env      *environment
	holds    *holds
	submit   func(*operation)
	grants   map[lockName]*earlyGrant // those that the node takes for unused
	expected map[lockName]uint64      // the token whose release may bring one
	acquires map[lockName]int         // under way
	untold   []*earlyGrant
}

func (e *earlyGrants) countAcquire(o *operation, change int) {
	for _, c := range o.claims {
		delete(e.expected, c.name())
		if e.acquires[c.name()] += change; e.acquires[c.name()] == 0 {
			delete(e.acquires, c.name())
		}
	}
}

// expect tells whether the release of a hold may ask for an early grant.
func (e *earlyGrants) expect(h *hold) bool {
	name := h.claim.name()
	if !e.env.earlyGrants || h.claim.mode != modeExclusive || e.acquires[name] > 0 || len(e.grants) >= earlyGrantsMax {
		return false
	}
	e.expected[name] = h.token
	return true
}

// released: an ignored grant does no harm. The node recalls it, or answers an acquire with it.
func (e *earlyGrants) released(h *hold, l *link, r reply) {
	name := h.claim.name()
	isExpected := e.expected[name] == h.token
	delete(e.expected, name)
	offer := decodeReleaseReply(r.record[:])
	if e.forget(h); !isExpected || r.status != statusOK || offer.nextToken == 0 {
		return
	}
	if next := e.holds.granted(h.claim, grant{offer.nextToken, offer.nextTicket}, l, r); next != nil {
		e.grants[name] = &earlyGrant{hold: next}
		if e.holds.add(next); next.attachment == nil {
			e.settle(e.grants[name])
		}
	}
}

// forget is called when the node knows that a grant is used or over.
func (e *earlyGrants) forget(h *hold) {
	if g := e.grants[h.claim.name()]; g != nil && g.hold == h {
		delete(e.grants, h.claim.name())
	}
}

func (e *earlyGrants) take(c claim) *hold {
	g := e.grants[c.name()]
	if g == nil || g.isUsed || c.mode != modeExclusive || g.attachment == nil {
		return nil
	}
	g.tellNs, e.untold = e.env.nowNs+untoldNs, append(e.untold, g)
	return g.hold
}

// makeWay tells whether these locks may be asked for now.
func (e *earlyGrants) makeWay(claims []claim) bool {
	isFree := true
	for _, c := range claims {
		if g := e.grants[c.name()]; g != nil {
			e.settle(g)
			isFree = isFree && e.grants[c.name()] == nil
		}
	}
	return isFree
}

func (e *earlyGrants) recalled(l *link, token uint64, name lockName) {
	if e.expected[name] < token { // the recall has overtaken the grant
		delete(e.expected, name)
	}
	if g := e.grants[name]; g != nil && g.token == token {
		e.settle(g)
	} else if e.holds.byToken[token] == nil {
		missed := e.holds.missed(name.claim(), token, l)
		e.submit(&operation{op: opRecall, claims: []claim{missed.claim}, hold: missed})
	}
}

// dropLoose: a new owner cannot recall a grant that has moved to it.
func (e *earlyGrants) dropLoose() {
	var loose []*earlyGrant
	for _, g := range e.grants {
		if g.attachment == nil && !g.isUsed {
			loose = append(loose, g)
		}
	}
	sort.Slice(loose, func(i, j int) bool { return loose[i].token < loose[j].token })
	for _, g := range loose {
		e.settle(g)
	}
}

// step tells the nodes of holds that last, and returns when to call again.
func (e *earlyGrants) step() int64 {
	for ; len(e.untold) > 0; e.untold = e.untold[1:] {
		if g := e.untold[0]; g.tellNs > e.env.nowNs && !g.hasEnded {
			return g.tellNs
		} else if e.grants[g.claim.name()] == g {
			e.settle(g)
		}
	}
	return never
}

// settle keeps a grant that is in use, and gives any other back.
func (e *earlyGrants) settle(g *earlyGrant) {
	if g.hasEnded || g.isTelling {
		return
	}
	o := &operation{op: opRecall, claims: []claim{g.claim}, hold: g.hold}
	if g.isTelling = true; g.isUsed {
		o.op = opAdvance
	} else {
		e.forget(g.hold) // an acquire may overtake a recall, which frees only what is unused
	}
	e.submit(o)
}
