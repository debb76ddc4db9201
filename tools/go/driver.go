package driftlock

// The driver gives a Client's core its clock, timer and sockets.

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

const (
	localDrift     = 1e-3 // what a kernel may slew, and twice a crystal's error
	pathPatienceNs = 600 * ms
	timerMaxNs     = 250 * ms // a timer stands still while the machine sleeps
)

// localNs reads a clock that runs while the machine sleeps, which that of package time does not.
func localNs() int64 {
	var now unix.Timespec
	if err := unix.ClockGettime(unix.CLOCK_BOOTTIME, &now); err != nil {
		panic(err)
	}
	return now.Nano()
}

// A path is the socket for one node. After silence it is replaced: only its source port or address may be broken.
type path struct {
	conn, former *net.UDPConn // the former one gets late answers; each may be nil
	replaceNs    int64
}

func (p *path) close() {
	for _, conn := range without([]*net.UDPConn{p.conn, p.former}, nil) {
		conn.Close()
	}
}

// turn runs work on the core, and then does what the core wants.
func (c *Client) turn(work func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	env := c.core.env
	c.core.setTime(localNs())
	if work(); c.paths == nil {
		return
	}
	// Setting a timer wakes a thread of the runtime. A timer that fires too early does no harm.
	if dueNs := least(c.core.step(), env.nowNs+timerMaxNs); dueNs < c.timerNs {
		c.timerNs = dueNs
		c.timer.Reset(time.Duration(dueNs - env.nowNs))
	}
	c.agent.follow(c.core)
	for _, each := range env.datagrams {
		c.send(each)
	}
	env.datagrams = env.datagrams[:0]
	if c.isAwaited != nil && c.isAwaited() {
		c.isAwaited = nil
		c.reached <- struct{}{}
	}
}

// submitAmongOthers starts an operation while other goroutines may be about to do the same. A further goroutine sends
// for all of them, so that they share datagrams.
func (c *Client) submitAmongOthers(o *operation) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.core.setTime(localNs())
	if c.core.submit(o); !c.willSend {
		c.willSend = true
		go func() {
			runtime.Gosched()
			c.turn(func() { c.willSend = false })
		}()
	}
}

// await runs work, and returns whether the core has reached a state in time.
func (c *Client) await(ctx context.Context, work func(), isReached func() bool) bool {
	ctx, cancel := context.WithTimeout(ctx, c.config.Timeout)
	defer cancel()
	c.turn(func() { work(); c.isAwaited = isReached })
	select {
	case <-c.reached:
		return true
	case <-ctx.Done():
		return false
	}
}

// stop ends all I/O.
func (c *Client) stop() {
	c.turn(func() {
		for _, p := range c.paths {
			p.close()
		}
		c.paths = nil
		c.agent.withdraw()
		c.timer.Stop()
	})
}

// send needs Client.mu. A failure is a lost datagram.
func (c *Client) send(d datagram) {
	p, nowNs := c.paths[d.to], c.core.env.nowNs
	if p == nil {
		p = &path{}
		c.paths[d.to] = p
	} else if nowNs >= p.replaceNs && c.isResolving.CompareAndSwap(false, true) {
		go c.resolveAgain()
	}
	if p.conn == nil || nowNs >= p.replaceNs {
		c.dial(p, d.to)
		p.replaceNs = never
	}
	if p.replaceNs = least(p.replaceNs, nowNs+pathPatienceNs); p.conn != nil {
		p.conn.Write(d.bytes)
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
	p.former, p.conn = p.conn, conn
	go c.receive(p, conn)
}

func (c *Client) receive(p *path, conn *net.UDPConn) {
	buffer := make([]byte, datagramMax)
	for {
		// Any other error is an ICMP message about one datagram, which is repeated.
		if n, err := conn.Read(buffer); errors.Is(err, net.ErrClosed) {
			return
		} else if err == nil {
			c.turn(func() { p.replaceNs = never; c.core.receive(buffer[:n]) })
		}
	}
}

func (c *Client) resolveAgain() {
	defer c.isResolving.Store(false)
	ctx, cancel := context.WithTimeout(context.Background(), c.config.Timeout)
	defer cancel()
	if servers, err := c.config.resolve(ctx); err == nil {
		c.turn(func() { c.core.env.servers = servers })
	}
}
