package driftlock

// What a session does with the datagrams that it receives.

import (
	"errors"
	"net"
	"time"
)

func (s *session) receive(conn *net.UDPConn) {
	buffer := make([]byte, datagramMax)
	for s.ctx.Err() == nil {
		n, err := conn.Read(buffer) // an ICMP error is about one datagram, which is repeated
		if errors.Is(err, net.ErrClosed) {
			return
		}
		h, ok := parseHeader(buffer[:n])
		if !ok || h.sessionID != s.id {
			continue
		}
		var replies []reply
		if h.kind != kindError {
			replies = parseReplies(s.sealer.open(buffer[:n]))
		}
		s.client.mu.Lock()
		s.take(h, replies)
		s.client.mu.Unlock()
	}
}

func (s *session) take(h header, replies []reply) {
	sent, asked := s.sent[h.nonce]
	switch {
	case h.kind == kindError && asked:
		s.suspect = true
		signal(s.client.changed)
	case len(replies) == 0 || !s.alive():
	case h.kind == kindReply && asked:
		s.askedNs, s.suspect = 0, false
		s.clock.learn(sent.localNs, localNs(), h)
		for i, c := range sent.calls {
			if _, open := s.calls[c]; open && i < len(replies) {
				s.takeAnswer(c, h, replies[i])
			}
		}
	case h.kind == kindPush:
		for _, each := range replies {
			s.takePush(h, each)
		}
	}
}

func (s *session) takePush(h header, r reply) {
	switch {
	case r.op == opAskRenewal:
		signal(s.renewNow)
	case r.op == opRecall && r.slot == noRequestSlot:
		s.takeRecall(r)
	case r.op == opNotice && r.status == statusRevoked:
		s.revoke(r.token)
	case r.slot != noRequestSlot && !s.clock.wasSetAhead(localNs(), h):
		for c := range s.calls {
			if c.slot == r.slot && c.sequence == r.sequence {
				s.askedNs = 0
				s.takeAnswer(c, h, r)
			}
		}
	}
}

func (s *session) takeAnswer(c *call, h header, r reply) {
	if isNewer(r.mapVersion, s.mapVersion) {
		s.mapVersion = r.mapVersion
		signal(s.client.changed)
	}
	outOfStep := r.status >= statusStaleSequence && r.status <= statusFalseRepeat && c.op != opCancel
	switch {
	case r.status == statusQueued:
		if c.queuedNs == 0 {
			c.queuedNs = h.timeNs
			signal(c.queued)
		}
		return
	case r.status == statusNoSession || r.status == statusSessionEnded || outOfStep:
		r.status = statusSessionEnded
		s.endedByNode()
	case r.status == statusOK && (c.op == opRenew || c.op == opAcquire || c.op == opReclaim):
		if r.leaseEndNs = s.clock.steady(r.leaseEndNs); r.leaseEndNs > s.endNs {
			s.endNs = r.leaseEndNs
		}
		if c.op == opRenew {
			s.takeRenewal(r)
		}
	}
	s.finish(c, r)
}

func (s *session) takeRenewal(r reply) {
	if r.termNs > 0 {
		s.term = time.Duration(r.termNs)
	}
	if r.token != 0 {
		s.revoke(r.token)
	}
	s.extendLocks()
}

func (s *session) endedByNode() {
	s.stop()
	for l := range s.client.locks {
		if l.session == s && !l.hasMoved() {
			l.end()
		}
	}
}

func (s *session) revoke(token uint64) {
	for l := range s.client.locks {
		if l.session == s && l.token == token {
			l.end()
			return
		}
	}
	s.revoked[token] = true
}
