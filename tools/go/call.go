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
	queuedNs int64 // when the node queued it, by the node's clock
	done     chan struct{}
	reply    reply // its lease end is steady
}

type transmission struct {
	call    *call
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
	if r.slot != noRequestSlot {
		s.sequences[r.slot]++
		r.sequence = s.sequences[r.slot]
	}
	c := &call{request: r, pool: pool, done: make(chan struct{})}
	s.calls[c] = struct{}{}
	go s.repeat(c, shorter(longPause, s.term/10))
	return c
}

func (s *session) repeat(c *call, longest time.Duration) {
	records := c.encode()
	for retry := firstRetry; ; retry *= 2 {
		nonce := le.Uint64(randomBytes(8))
		conn := s.noteSending(c, nonce)
		if conn == nil {
			return
		}
		conn.Write(s.sealer.seal(frame(s.id, nonce, records))) // a failure is a lost datagram
		retry = shorter(retry, longest)
		if pause(s.ctx, time.Duration(float64(retry)*(0.75+rand.Float64()/2)), c.done) {
			return
		}
	}
}

// noteSending returns the socket to send from, or nil if the call is over.
func (s *session) noteSending(c *call, nonce uint64) *net.UDPConn {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	if _, open := s.calls[c]; !open {
		return nil
	}
	if !s.alive() {
		s.finish(c, reply{status: statusSessionEnded})
		return nil
	}
	if c.nonces = append(c.nonces, nonce); len(c.nonces) > noncesKept {
		delete(s.sent, c.nonces[0])
		c.nonces = c.nonces[1:]
	}
	now := localNs()
	s.sent[nonce] = transmission{c, now}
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
