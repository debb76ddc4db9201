package driftlock

import (
	"context"
	"time"
)

// Early grants: the node answers a release with the next grant of the same lock. It is held like any other,
// and handed to the program when that asks. What does not wait for an answer needs Client.mu.

const (
	earlyMax  = 4096 // of one session
	untoldMax = 50 * time.Millisecond
)

// An earlyGrant is unused, or in use until the node knows that.
type earlyGrant struct {
	granted  reply
	inUse    bool
	recalled bool        // it is being given back, and is never used
	timer    *time.Timer // of its keep
}

type lockName struct {
	namespace uint16
	key       string
}

func (c claim) name() lockName { return lockName{c.namespace, c.key} }

// expectAgain returns whether a release may ask for one. An acquire under way would be answered with the same grant.
func (s *session) expectAgain(name lockName, token uint64) bool {
	for c := range s.calls {
		if c.op == opAcquire && c.name() == name {
			return false
		}
	}
	if s.client.asking[name] > 0 || len(s.expected)+len(s.early) >= earlyMax {
		return false
	}
	s.expected[name] = token
	return true
}

// settleEarly follows the final answer to a release or a keep.
func (s *session) settleEarly(c *call, answer reply) {
	name := c.name()
	if e := s.early[name]; e != nil && e.granted.token == c.argument && !answer.status.askAgain() {
		delete(s.early, name)
		if e.timer != nil {
			e.timer.Stop()
		}
	}
	if c.op != opRelease || s.expected[name] != c.argument {
		return
	}
	delete(s.expected, name)
	if answer.status == statusOK && answer.token != 0 {
		s.early[name] = &earlyGrant{granted: answer}
	}
}

// takeEarly ends every expectation of the lock, and returns its unused grant where that serves the claim.
func (c *Client) takeEarly(wanted claim) (from *session, granted reply) {
	for _, s := range c.sessions {
		delete(s.expected, wanted.name())
		e := s.early[wanted.name()]
		switch {
		case e == nil || e.inUse:
		case wanted.mode == modeExclusive && s.alive() && s.isCurrent(e):
			e.inUse, from, granted = true, s, e.granted
			s.keepSoon(wanted.name(), e)
		default:
			s.giveUp(wanted.name(), e)
		}
	}
	return from, granted
}

// keepSoon tells the node of a hold that lasts: a query does not show it before.
func (s *session) keepSoon(name lockName, e *earlyGrant) {
	e.timer = time.AfterFunc(untoldMax, func() { s.say(opKeep, name, e.granted.token) })
}

func (s *session) isCurrent(e *earlyGrant) bool {
	return !e.recalled && e.granted.mapVersion == s.mapVersion && s.mapVersion == s.client.slots.version && !s.revoked[e.granted.token]
}

// giveUp releases an unused grant, at whichever node has its slot by now.
func (s *session) giveUp(name lockName, e *earlyGrant) {
	e.inUse = true // until its release is answered
	a := acquisition{client: s.client, claim: claim{namespace: name.namespace, key: name.key}}
	a.discard(s, e.granted)
}

// checkEarly gives up what was granted under another map.
func (s *session) checkEarly() {
	for name, e := range s.early {
		if !e.inUse && !e.recalled && !s.isCurrent(e) {
			s.giveUp(name, e)
		}
	}
}

// keepFirst returns whether the lock may be asked for: the node would answer with a grant that is in use.
func (s *session) keepFirst(ctx context.Context, name lockName) bool {
	s.client.mu.Lock()
	e := s.early[name]
	s.client.mu.Unlock()
	if e == nil {
		return true
	}
	answered := make(chan Status, 1)
	go func() { answered <- s.say(opKeep, name, e.granted.token).status }()
	select {
	case status := <-answered:
		return !status.askAgain()
	case <-ctx.Done():
		return false
	}
}

func (s *session) say(op uint8, name lockName, token uint64) reply {
	return s.ask(request{op: op, claim: claim{namespace: name.namespace, key: name.key}, argument: token})
}

// takeRecall keeps what is in use, and gives back anything else.
func (s *session) takeRecall(r reply) {
	if len(r.body) < 4 || len(r.body) < 4+int(r.body[3]) {
		return
	}
	name, op := lockName{le.Uint16(r.body), string(r.body[4 : 4+r.body[3]])}, uint8(opRecall)
	if s.expected[name] < r.token {
		delete(s.expected, name)
	}
	var unused *earlyGrant
	if e := s.early[name]; e != nil && e.granted.token == r.token {
		if e.inUse {
			op = opKeep
		} else {
			unused, e.recalled = e, true
		}
	}
	go s.answerRecall(op, name, r.token, unused)
}

// answerRecall follows an unused grant to its new owner, which cannot call it back.
func (s *session) answerRecall(op uint8, name lockName, token uint64, unused *earlyGrant) {
	status := s.say(op, name, token).status
	for ; unused != nil && status == statusMoving; status = s.say(op, name, token).status {
		pause(s.ctx, shortPause, nil)
	}
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	switch {
	case unused == nil || s.early[name] != unused || unused.inUse: // takeEarly has released it
	case status == statusWrongOwner:
		s.giveUp(name, unused)
	default:
		delete(s.early, name)
	}
}
