package driftlock

// The client's sockets, and which goroutine reads them.

import (
	"errors"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

const (
	pathPatienceNs = 600 * ms
	pollTime       = 50 * time.Microsecond
	pollMissesMax  = 3      // in a row; fewer are ordinary delays
	missedMax      = 64     // datagrams that a timer reads from one socket
	loanNs         = 2 * ms // the longest delay of a notice, or of the end of a call's context
)

var mayPoll = os.Getenv("DRIFTLOCK_SPIN_US") != "0"

// A path leads to one node. After silence its socket is replaced: only the source port or address may be broken.
type path struct {
	node           netip.AddrPort
	socket, former *socket // the former one gets late answers; each may be nil
	replaceNs      int64
	isRefused      bool // the last news is an ICMP message that no program has the port
}

func (p *path) close() {
	for _, s := range without([]*socket{p.socket, p.former}, nil) {
		s.Close()
	}
}

type socket struct {
	*net.UDPConn
	path *path

	// These belong to the goroutine that reads.
	buffer     [datagramMax]byte
	pollMisses int
	pollsAgain time.Time
}

// readAnswer polls before it sleeps: an answer from nearby comes in less time than it costs to sleep and wake.
func (s *socket) readAnswer() (length int, err error) {
	began := time.Now()
	raw, err := s.SyscallConn()
	if err != nil || !mayPoll || began.Before(s.pollsAgain) {
		return s.Read(s.buffer[:])
	}
	raw.Control(func(descriptor uintptr) { length = pollSocket(descriptor, s.buffer[:], began.Add(pollTime)) })
	if length > 0 {
		s.pollMisses = 0
		return length, nil
	}
	if s.pollMisses++; s.pollMisses >= pollMissesMax { // polling for a distant node takes 2% of the time at most
		s.pollsAgain = began.Add(50 * pollTime)
	}
	return s.Read(s.buffer[:])
}

// A loan lets a caller read its own answer, because waking another goroutine takes longer than a round trip.
// It lasts while a program makes one call after another.
//
// Invariant: an open socket has a goroutine in Client.receive, or is in sockets, or is the one in use.
type loan struct {
	sockets []*socket
	inUse   *socket // a caller is reading it; may be nil
	untilNs int64
}

// send needs Client.mu. A failure is a lost datagram.
func (c *Client) send(d datagram) {
	p, nowNs := c.paths[d.to], c.core.env.nowNs
	if p == nil {
		p = &path{node: d.to}
		c.paths[d.to] = p
	} else if nowNs >= p.replaceNs && c.isResolving.CompareAndSwap(false, true) {
		go c.resolveAgain(d.to)
	}
	if p.socket == nil || nowNs >= p.replaceNs {
		c.dial(p, d.to)
		p.replaceNs = never
	}
	if p.replaceNs = least(p.replaceNs, nowNs+pathPatienceNs); p.socket != nil {
		p.socket.Write(d.bytes)
	} else {
		c.sendByLastSocket(d)
	}
}

func (c *Client) dial(p *path, to netip.AddrPort) {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(to))
	if err != nil {
		return
	}
	if p.former != nil {
		p.former.Close()
	}
	p.former, p.socket = p.socket, &socket{UDPConn: conn, path: p}
	go c.receive(p.socket)
}

// receive reads a socket until it is closed or lent.
func (c *Client) receive(s *socket) {
	s.SetReadDeadline(time.Time{})
	for isLent := false; !isLent; {
		// Any other error is an ICMP message about one datagram, which is repeated.
		if n, err := s.Read(s.buffer[:]); errors.Is(err, net.ErrClosed) {
			return
		} else if err == nil {
			c.turn(func() {
				s.path.isRefused = false
				if isLent = c.take(s, n); isLent {
					c.loan.sockets = append(c.loan.sockets, s)
				}
			})
		} else if errors.Is(err, syscall.ECONNREFUSED) {
			c.turn(func() { s.path.isRefused = true })
		}
	}
}

// readMissed needs Client.mu. It reads the answers that the sockets' goroutines have not read yet. In a busy program
// those wait for seconds behind all other goroutines, but the goroutine of a timer runs next.
func (c *Client) readMissed() {
	for _, p := range c.paths {
		if p.replaceNs != never {
			c.readMissedAt(p.socket)
			c.readMissedAt(p.former)
		}
	}
}

func (c *Client) readMissedAt(s *socket) {
	if s == nil {
		return
	}
	raw, err := s.SyscallConn()
	if err != nil {
		return
	}
	raw.Control(func(descriptor uintptr) {
		var buffer [datagramMax]byte
		for left := missedMax; left > 0; left-- {
			length := pollSocket(descriptor, buffer[:], time.Time{})
			if length == 0 {
				return
			}
			s.path.replaceNs = never
			c.core.setTime(localNs())
			c.deliver(s.path.node, buffer[:length])
		}
	})
}

// deliver needs Client.mu.
func (c *Client) deliver(from netip.AddrPort, datagram []byte) {
	if !c.services.receive(from, datagram) {
		c.core.receive(datagram)
	}
}

// take passes a datagram to the core. It returns whether that ended the only call, soon after the call before.
// With early grants it never does, because another client waits for the answer to a recall.
func (c *Client) take(s *socket, length int) (mayLend bool) {
	env, active := c.core.env, &c.core.locking.operations.active
	wasAlone := active.size() == 1
	s.path.replaceNs = never
	if c.deliver(s.path.node, s.buffer[:length]); !wasAlone || active.size() != 0 || env.earlyGrants {
		return false
	}
	mayLend, c.loan.untilNs = env.nowNs < c.loan.untilNs, env.nowNs+loanNs
	return mayLend
}

// submitAlone starts an operation while no other goroutine calls. If its socket is lent, it reads one datagram.
func (c *Client) submitAlone(o *operation) {
	var s *socket
	c.turn(func() {
		if c.submit(o); o.attempt.link == nil {
			return
		}
		if p := c.paths[o.attempt.link.address]; p != nil && among(p.socket, c.loan.sockets...) {
			s, c.loan.inUse = p.socket, p.socket
		}
	})
	if s == nil {
		return
	}
	n, err := s.readAnswer()
	c.turn(func() {
		if c.loan.inUse = nil; err == nil {
			c.take(s, n)
		}
		if !among(s, c.loan.sockets...) {
			go c.receive(s)
		}
	})
}

// checkLoan ends the loan if its time is over, or if nobody would read an answer. It returns when to call again.
func (c *Client) checkLoan() int64 {
	unread := c.core.locking.operations.active.size()
	if c.loan.inUse != nil {
		unread--
	}
	if len(c.loan.sockets) > 0 && unread <= 0 && c.core.env.nowNs < c.loan.untilNs && !c.core.isClosing {
		return c.loan.untilNs
	}
	for _, s := range c.loan.sockets {
		if s == c.loan.inUse {
			s.SetReadDeadline(time.Unix(0, 1)) // ends the caller's Read
		} else {
			go c.receive(s)
		}
	}
	c.loan.sockets = c.loan.sockets[:0]
	return never
}
