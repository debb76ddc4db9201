package driftlock

// These tests check that a node can tell the requests of two copies of a process apart.

import (
	"bytes"
	"testing"
)

func TestTheSameRequestOfTwoCopiesDiffers(t *testing.T) {
	plain, permit := claim{key: "a"}, claim{key: "a", mode: modeSemaphore, permits: 1, permitsMax: 1}
	for _, asked := range []operation{
		{op: opAcquire, claims: []claim{plain}}, {op: opAcquire, claims: []claim{permit}},
		{op: opAcquireGroup, claims: []claim{plain}},
	} {
		record := func() []byte {
			s, own := newScript(), asked
			s.submit(&own)
			return s.sent(t, 0, asked.op)[0].records
		}
		equal(t, bytes.Equal(record(), record()), false)
	}
}

func TestAPushedGrantCountsOnlyAfterAReply(t *testing.T) {
	for _, isConfirmed := range []bool{false, true} {
		s := newScript()
		o := s.ask(opAcquire, never)
		c, session := s.sent(t, 0, opAcquire)[0], s.nodes[0].session
		c.isConfirmed = isConfirmed
		record := appendLayout(nil, recordBytes, anyReply{op: opAcquire, slot: c.slot, sequence: c.sequence, mapVersion: 1})
		grantReply{token: scriptToken, leaseEndNs: scriptTermNs}.put(record)
		session.receive(header{kind: kindPush, errorNs: unknownError}, session.sealer.seal(frame(0, 0, record)), s.nodes[0].take)
		equal(t, len(o.holds) == 1, isConfirmed)
	}
}

func TestTheLocksOfASharedSessionAreNotResumed(t *testing.T) {
	s := newScript()
	s.env.resumeWithinNs = 30_000 * ms
	h := s.hold(t)
	s.setTime(scriptTermNs / 2)
	s.answer(0, s.sent(t, 0, opRenew)[0], reply{status: statusFalseRepeat})
	equal(t, h.hasEnded, true)
}

func TestACloseTakesTheRequestSlotOfTheNextAcquire(t *testing.T) {
	s := newScript()
	s.close()
	equal(t, s.sent(t, 0, opClose)[0].slot, 1)
}

func TestAClientWithoutSessionsBecomesAnotherIncarnation(t *testing.T) {
	s := newScript()
	s.env.key = func() clientKey { return clientKey{secret: make([]byte, 32)} }
	before := s.env.identity
	s.step()
	equal(t, s.env.identity, before)
	s.setTime(2 * scriptTermNs)
	s.step()
	equal(t, bytes.Equal(s.env.identity, before), false)
}
