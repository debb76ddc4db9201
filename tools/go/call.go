package driftlock

import (
	"math/rand"
	"net"
	"time"
)

const (
	firstRetry = 50 * time.Millisecond
	noncesKept = 16
)

// A call is one request. It is repeated as the same bytes until its final answer or the session's end,
// whether anybody waits for it or not: only then is its request slot free.
type call struct {
	request
	pool     chan uint8 // takes the request slot back; may be nil
	nonces   []uint64
	queuedNs int64         // when the node queued it, by the node's clock
	queued   chan struct{} // of a wait: signalled then
	done     chan struct{}
	reply    reply // its lease end is steady
}

type transmission struct {
	calls   []*call
	localNs int64
}

func (c *call) wait() reply {
	<-c.done
	return c.reply
}

// ask makes a request that the node answers at once.
func (s *session) ask(r request) reply {
	select {
	case r.slot = <-s.quickSlots:
		return s.start(r, s.quickSlots).wait()
	case <-s.ctx.Done():
		return reply{status: statusSessionEnded}
	}
}

// start sends a request in the request slot that it names.
func (s *session) start(r request, pool chan uint8) *call {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	if r.flags&flagGrantAgain != 0 && !s.expectAgain(r.name(), r.argument) {
		r.flags &^= flagGrantAgain
	}
	c := &call{request: r, pool: pool}
	if pool == s.waitSlots {
		c.queued = make(chan struct{}, 1)
	}
	s.startAll(c)
	return c
}

// takeRequestSlots returns an empty call for each free request slot, up to most. It waits for the first.
func (s *session) takeRequestSlots(most int) (calls []*call) {
	take := func(slot uint8, pool chan uint8) {
		calls = append(calls, &call{request: request{slot: slot}, pool: pool})
	}
	select {
	case slot := <-s.quickSlots:
		take(slot, s.quickSlots)
	case <-s.ctx.Done():
		return nil
	}
	for len(calls) < most {
		select {
		case slot := <-s.quickSlots:
			take(slot, s.quickSlots)
		case slot := <-s.waitSlots:
			take(slot, s.waitSlots)
		default:
			return calls
		}
	}
	return calls
}

// startAll sends calls in one datagram. If there are several, the node must answer them at once. It needs Client.mu.
func (s *session) startAll(calls ...*call) {
	for _, c := range calls {
		if c.slot != noRequestSlot {
			s.sequences[c.slot]++
			c.sequence = s.sequences[c.slot]
		}
		c.done, s.calls[c] = make(chan struct{}), struct{}{}
	}
	if len(calls) > 0 {
		go s.repeat(calls, shorter(longPause, s.term/10))
	}
}

func (s *session) repeat(calls []*call, longest time.Duration) {
	records := make([]byte, 0, len(calls)*recordBytes)
	for _, c := range calls {
		records = append(records, c.encode()...)
	}
	for retry := firstRetry; ; retry *= 2 {
		nonce := le.Uint64(randomBytes(8))
		conn := s.noteSending(calls, nonce)
		if conn == nil {
			return
		}
		conn.Write(s.sealer.seal(frame(s.id, nonce, records))) // a failure is a lost datagram
		retry = shorter(retry, longest)
		if pause(s.ctx, time.Duration(float64(retry)*(0.75+rand.Float64()/2)), calls[0].done) {
			return
		}
	}
}

// noteSending returns the socket to send from, or nil if the calls are over.
func (s *session) noteSending(calls []*call, nonce uint64) *net.UDPConn {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	c := calls[0] // keeps the nonces of all
	if _, open := s.calls[c]; !open {
		return nil
	}
	if !s.alive() {
		for _, each := range calls {
			s.finish(each, reply{status: statusSessionEnded})
		}
		return nil
	}
	if c.nonces = append(c.nonces, nonce); len(c.nonces) > noncesKept {
		delete(s.sent, c.nonces[0])
		c.nonces = c.nonces[1:]
	}
	now := localNs()
	s.sent[nonce] = transmission{calls, now}
	if s.askedNs == 0 {
		s.askedNs = now
	}
	return s.conn
}

func (s *session) finish(c *call, answer reply) {
	delete(s.calls, c)
	for _, nonce := range c.nonces {
		delete(s.sent, nonce)
	}
	if c.op == opRelease || c.op == opKeep {
		s.settleEarly(c, answer)
	}
	c.reply = answer
	close(c.done)
	if c.pool != nil {
		c.pool <- c.slot
	}
}
