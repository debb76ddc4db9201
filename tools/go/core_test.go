package driftlock

// The core against scripted nodes.

import (
	"net/netip"
	"testing"
)

const (
	scriptTermNs        = 9000 * ms
	scriptToken  uint64 = 1<<epochShift + 1
)

// A script has two nodes with open sessions. The first owns all slots.
type script struct {
	*core
	nodes [2]*link
	seen  map[*call]bool
}

func newScript() *script {
	s := &script{core: newCore(&environment{random: randomBytes}), seen: map[*call]bool{}}
	for i := range s.nodes {
		s.nodes[i] = s.router.linkTo(netip.AddrPortFrom(netip.IPv6Unspecified(), uint16(i+1)))
		s.nodes[i].session = &session{env: s.env, sealer: signer(make([]byte, 32)), termNs: scriptTermNs, askedNs: never,
			slots: make([]*call, 16), sent: map[uint64]transmission{}, renewNs: scriptTermNs / 3}
		s.nodes[i].session.lease.extend(scriptTermNs)
	}
	s.move(0)
	return s
}

func (s *script) move(owner int) {
	m := mapOfOne(s.nodes[owner].address)
	m.version = s.router.slots.version + 1
	for slot := range m.epochs {
		m.epochs[slot] = m.version
	}
	s.router.takeMap(m)
}

// sent returns the new calls to a node, which must have these operations.
func (s *script) sent(t *testing.T, node int, want ...uint8) (calls []*call) {
	t.Helper()
	var got []uint8
	s.step()
	for _, c := range s.nodes[node].session.calls {
		if !s.seen[c] && c.op != opSlotMap {
			s.seen[c], calls, got = true, append(calls, c), append(got, c.op)
		}
	}
	equal(t, got, want)
	return calls
}

func (s *script) answer(node int, c *call, r reply) {
	r.op, r.leaseEndNs, r.mapVersion = c.op, s.env.nowNs+scriptTermNs, firstOf(r.mapVersion, s.router.slots.version)
	if s.nodes[node].session.take(c, r, 1) {
		s.nodes[node].take(c, r)
	}
	s.setTime(s.env.nowNs)
}

func (s *script) ask(op uint8, waitNs int64) *operation {
	o := &operation{op: op, claims: []claim{{key: "a"}}, waitNs: waitNs}
	s.submit(o)
	return o
}

func (s *script) hold(t *testing.T) *hold {
	o := s.ask(opAcquire, 0)
	s.answer(0, s.sent(t, 0, opAcquire)[0], reply{grant: grant{token: scriptToken}})
	return o.holds[0]
}

func TestARenewalLeadsItsDatagram(t *testing.T) {
	s := newScript()
	s.setTime(scriptTermNs / 2)
	s.ask(opAcquire, 0)
	s.step()
	equal(t, len(s.nodes[0].session.sent), 1)
	for _, each := range s.nodes[0].session.sent {
		equal(t, []uint8{each.calls[0].op, each.calls[1].op}, []uint8{opRenew, opAcquire})
	}
}

func TestALateGrantOfAFormerOwnerIsReleased(t *testing.T) {
	s := newScript()
	o := s.ask(opAcquire, 0)
	asked := s.sent(t, 0, opAcquire)[0]
	s.move(0) // the slot has been away
	s.answer(0, asked, reply{grant: grant{token: scriptToken}, mapVersion: 1})
	equal(t, o.holds, nil)
	s.sent(t, 0, opRelease)
}

func TestAMissedEarlyGrantIsReleasedAtTheNextOwner(t *testing.T) {
	s := newScript()
	s.locking.early.recalled(s.nodes[0], scriptToken, lockName{0, "a"})
	s.locking.early.recalled(s.nodes[0], scriptToken, lockName{0, "a"})
	s.answer(0, s.sent(t, 0, opRecall)[0], reply{status: statusMoving})
	s.move(1)
	s.sent(t, 1, opReclaimComplete, opRelease)
}

func TestARecalledGrantThatAnswersAnAcquireIsNotReleased(t *testing.T) {
	s := newScript()
	o := s.ask(opAcquire, 0)
	asked := s.sent(t, 0, opAcquire)[0]
	s.locking.early.recalled(s.nodes[0], scriptToken, lockName{0, "a"})
	s.answer(0, asked, reply{grant: grant{token: scriptToken}})
	equal(t, len(o.holds), 1)
	s.move(1)
	s.sent(t, 1, opReclaim)
}

func TestALateConversionDoesNotChangeAHoldThatHasMoved(t *testing.T) {
	s := newScript()
	h := s.hold(t)
	s.submit(&operation{op: opConvert, claims: []claim{h.claim}, hold: h})
	asked := s.sent(t, 0, opConvert)[0]
	s.move(0)
	s.answer(0, asked, reply{grant: grant{token: scriptToken + 1}, mapVersion: 1})
	equal(t, h.token, scriptToken)
}

func TestTheLateGrantOfADividedGroupIsNotBelieved(t *testing.T) {
	s := newScript()
	o := s.ask(opAcquireGroup, 0)
	asked := s.sent(t, 0, opAcquireGroup)[0]
	divided := reply{status: statusWrongOwner}
	redirectReply{isDivided: 1}.put(divided.record[:])
	s.answer(0, asked, divided)
	s.answer(0, s.sent(t, 0, opCancel)[0], reply{})
	s.answer(0, asked, reply{body: le.AppendUint64(le.AppendUint64(nil, scriptToken), 0)})
	equal(t, o.holds, nil)
}

func TestARenewalUnderAnUnknownMapExtendsNoHold(t *testing.T) {
	s := newScript()
	h := s.hold(t)
	s.setTime(scriptTermNs / 2)
	s.answer(0, s.sent(t, 0, opRenew)[0], reply{mapVersion: 2})
	s.move(1)
	equal(t, h.untilNs() < scriptTermNs, true)
}

func TestAReleaseWaitsForTheReclaim(t *testing.T) {
	s := newScript()
	h := s.hold(t)
	s.move(0)
	reclaim := s.sent(t, 0, opReclaim)[0]
	s.submit(&operation{op: opRelease, hold: h})
	s.sent(t, 0)
	s.answer(0, reclaim, reply{})
	s.sent(t, 0, opRelease)
}

func TestBatchesExcludeEachOtherOnlyByACommonName(t *testing.T) {
	first := &call{op: opReclaim, names: []lockName{{0, "a"}, {0, "b"}, {0, "c"}}}
	second := &call{op: opReclaim, names: []lockName{{0, "d"}, {1, "a"}}}
	equal(t, first.excludes(second), false)
	third := &call{op: opReclaim, names: []lockName{{0, "d"}, {0, "e"}}}
	equal(t, first.excludes(third), false)
	third.names = append(third.names, lockName{0, "b"})
	equal(t, first.excludes(third), true)
}

func TestASuccessorIsToldAfterTheLastReclaim(t *testing.T) {
	s := newScript()
	s.hold(t)
	s.move(1)
	s.answer(1, s.sent(t, 1, opReclaim)[0], reply{})
	s.sent(t, 1, opReclaimComplete)
}

func TestTenThousandWaitsAreServedInOrder(t *testing.T) {
	s, waits := newScript(), make([]*operation, 10_000)
	for i := range waits {
		waits[i] = s.ask(opAcquire, never)
	}
	for i, o := range waits {
		s.answer(0, s.sent(t, 0, opAcquire)[0], reply{grant: grant{token: scriptToken + uint64(i)}})
		equal(t, len(o.holds), 1)
	}
}

func TestNoChangedBytePassesTheSignature(t *testing.T) {
	key := signer(make([]byte, 32))
	signed := key.seal(frame(1, 2, make([]byte, recordBytes)))
	equal(t, len(key.open(signed)), recordBytes)
	for at := range signed {
		signed[at] ^= 4
		equal(t, key.open(signed), nil)
		signed[at] ^= 4
	}
}

func TestAnUnstoredValueFollowsItsLock(t *testing.T) {
	s := newScript()
	var unstored reply
	storeReply{obstacle: obstacleEtcd}.put(unstored.record[:])
	isTold := false
	s.submit(&operation{op: opSetValue, claims: []claim{{key: "a"}}, token: scriptToken, argument: 1, text: "here",
		onDone: func() { isTold = true }})
	s.answer(0, s.sent(t, 0, opSetValue)[0], unstored)
	equal(t, isTold, true)
	s.answer(0, s.sent(t, 0, opSetValue)[0], unstored)
	s.move(1)
	s.answer(1, s.sent(t, 1, opSetValue, opReclaimComplete)[0], reply{status: ErrFull})
	s.setTime(s.env.nowNs + scriptTermNs/10)
	s.answer(1, s.sent(t, 1, opSetValue)[0], reply{})
	equal(t, len(s.locking.values.repeats), 0)
}
