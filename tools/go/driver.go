package driftlock

// The driver gives a Client's core its clock and timer, and runs its turns.

import (
	"context"
	"net/netip"
	"runtime"
	"sync"
	"time"
)

const (
	localDrift = 1e-3     // what a kernel may slew, and twice a crystal's error
	timerMaxNs = 250 * ms // a timer stands still while the machine sleeps
)

// turn runs work on the core, and then does what the core wants.
func (c *Client) turn(work func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	env := c.core.env
	begun := c.inbox.take() // before the time is read, which must not be older than they are
	c.core.setTime(localNs())
	for at, o := range begun {
		c.submit(o)
		begun[at] = nil
	}
	if work(); c.paths == nil {
		return
	}
	checkNs := c.followServices()
	// Setting a timer wakes a thread of the runtime. A timer that fires too early does no harm.
	if dueNs := least(checkNs, c.serveWork(), c.core.step(), c.checkLoan(), env.nowNs+timerMaxNs); dueNs < c.timerNs {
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

// followServices needs Client.mu, and returns when to call again.
func (c *Client) followServices() int64 {
	if c.isClosed.Load() {
		c.core.setAdmission(admissionShut)
		return never
	}
	dueNs, to := c.services.step(c.core.isOpen()), c.services.admission()
	if to == admissionShut && c.core.env.admission != to && c.isAwaited == nil {
		go c.config.Logf("driftlock: %v", c.services.err())
	}
	c.core.setAdmission(to)
	return dueNs
}

// tick is a timer's turn.
func (c *Client) tick() {
	c.turn(func() {
		if c.timerNs = never; c.paths != nil {
			c.spares.postpone(c.core.env.nowNs)
		}
		c.readMissed()
	})
}

// spares are timers that fire, one after the other, if no tick comes. The goroutine of a timer runs next, unless
// another timer takes that place or the runtime preempts it. In a busy program it then waits for seconds.
type spares struct {
	timers      [16]*time.Timer
	postponedNs int64
}

func (s *spares) postpone(nowNs int64) {
	const gapNs = 47 * ms // in step with no usual period
	if nowNs < s.postponedNs+timerMaxNs/2 {
		return
	}
	s.postponedNs = nowNs
	for i, timer := range s.timers {
		timer.Reset(time.Duration(timerMaxNs*3/2 + int64(i)*gapNs))
	}
}

// An inbox has the operations that wait for the next turn, so that they share its datagrams.
type inbox struct {
	mu         sync.Mutex
	operations []*operation
	spare      []*operation // guarded by Client.mu
}

// add returns whether the inbox was empty.
func (i *inbox) add(o *operation) bool {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.operations = append(i.operations, o)
	return len(i.operations) == 1
}

// take needs Client.mu. Its result is valid until the next call.
func (i *inbox) take() []*operation {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.operations, i.spare = i.spare[:0], i.operations
	return i.spare
}

// submit needs Client.mu.
func (c *Client) submit(o *operation) {
	if o.mayBegin == nil || o.mayBegin() {
		c.core.submit(o)
	} else {
		o.tell(nil)
	}
}

// submitAmongOthers starts an operation while other goroutines may be about to do the same. They run first.
func (c *Client) submitAmongOthers(o *operation) {
	if c.inbox.add(o) {
		runtime.Gosched()
		c.turn(func() {})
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
		for _, each := range c.lastSockets {
			each.Close()
		}
		c.paths = nil
		c.agent.withdraw()
		c.timer.Stop()
		for _, timer := range c.spares.timers {
			timer.Stop()
		}
	})
}

// resolveAgain follows the silence of a node. If that node has served, another service may be in its place.
func (c *Client) resolveAgain(silent netip.AddrPort) {
	defer c.isResolving.Store(false)
	ctx, cancel := context.WithTimeout(context.Background(), c.config.Timeout)
	defer cancel()
	if servers, err := c.config.resolve(ctx); err == nil {
		c.turn(func() {
			isNew := among(silent, c.core.router.slots.serving...) || len(servers) != len(c.core.env.servers)
			for _, each := range servers {
				isNew = isNew || !among(each, c.core.env.servers...)
			}
			if c.core.env.servers = servers; isNew {
				c.services.begin()
			}
		})
	}
}
