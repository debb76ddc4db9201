// Package driftlock is a client of the driftlock lock manager, in pure Go, for Linux.
//
//	client, err := driftlock.Connect(ctx, driftlock.Config{})
//	...
//	defer client.Close()
//	lock, err := client.Lock(ctx, "nightly")
//	...
//	defer lock.Unlock()
//	work(lock.Context(), lock.Token())
//
// The client renews its leases, repeats lost datagrams, and keeps its locks over restarts and failovers.
package driftlock

import (
	"context"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

const requestSlotsWanted = 32

// A Client has one session with each node whose locks it uses. Any goroutine may use it.
type Client struct {
	config      Config
	isClosed    atomic.Bool
	closing     *closing
	isResolving atomic.Bool
	callers     atomic.Int64  // the goroutines in run
	reached     chan struct{} // see await
	inbox       inbox

	mu          sync.Mutex // guards what follows, and all holds
	core        *core
	paths       map[netip.AddrPort]*path // nil after stop
	lastSockets map[bool]*lastSocket
	services    *serviceCheck
	loan        loan
	agent       agentLink
	timer       *time.Timer
	timerNs     int64 // when it fires; never once it has fired
	spares      spares
	isAwaited   func() bool
	working     []*work
}

// Connect opens a session with the first server that answers. The context limits only this call.
func Connect(ctx context.Context, config Config) (*Client, error) {
	if err := config.complete(ctx); err != nil {
		return nil, fmt.Errorf("driftlock: %w", err)
	}
	key, err := loadKey(config.KeyFile, config.ClientID)
	if err != nil {
		return nil, fmt.Errorf("driftlock: %w", err)
	}
	limited, cancel := context.WithTimeout(ctx, config.Timeout)
	defer cancel()
	servers, err := config.resolve(limited)
	if err != nil {
		return nil, fmt.Errorf("driftlock: %w", err)
	}
	c := &Client{config: config, reached: make(chan struct{}, 1), paths: map[netip.AddrPort]*path{},
		lastSockets: reserveSockets(servers), closing: newClosing()}
	c.core = newCore(&environment{
		termNs: int64(config.Term), lockDelayMs: uint32(config.LockDelay.Milliseconds()), drift: localDrift,
		earlyGrants: config.EarlyGrants, description: config.describe(), requestSlots: requestSlotsWanted,
		servers: servers, key: func() clientKey { return key.current(config.KeyFile) }, random: randomBytes,
		namespace: config.Namespace, requestSlotsMax: waitSlotsMax, resumeWithinNs: int64(config.ResumeWithin),
		hasGrace: true, admission: admissionPaused, warn: func(text string) { go config.Logf("driftlock: %s", text) },
	})
	c.services = newServiceCheck(c.core.env)
	c.timer, c.timerNs = time.AfterFunc(time.Hour, c.tick), never
	for i := range c.spares.timers {
		c.spares.timers[i] = time.AfterFunc(time.Hour, c.tick)
	}
	if config.Lazy {
		c.turn(func() {})
		return c, nil
	}
	isSettled := c.await(limited, func() {}, func() bool {
		return c.core.env.admission == admissionShut || (c.core.env.admission == admissionOpen && c.core.isOpen())
	})
	if err := c.whyShut(); err != nil {
		c.Abandon()
		return nil, fmt.Errorf("driftlock: %w", err)
	} else if isSettled {
		return c, nil
	}
	why := c.whyUnanswered()
	if c.stop(); ctx.Err() != nil {
		return nil, fmt.Errorf("driftlock: %w (%s: %v)", ctx.Err(), config.Servers, why)
	}
	return nil, fmt.Errorf("driftlock: %w", fmt.Errorf("%s: %w", config.Servers, why))
}

// run waits for the outcome of an operation. If onDone is not nil, it is called with Client.mu.
func (c *Client) run(ctx context.Context, o *operation, onDone func()) error {
	done := make(chan struct{})
	o.patienceNs, o.onDone = int64(c.config.Timeout), func() {
		if onDone != nil {
			onDone()
		}
		close(done)
	}
	defer c.callers.Add(-1)
	if c.callers.Add(1) == 1 {
		c.submitAlone(o)
	} else {
		c.submitAmongOthers(o)
	}
	select {
	case <-done:
	case <-ctx.Done():
		c.turn(func() { c.core.cancel(o) })
	}
	switch {
	case o.reply != nil && o.reply.status == statusSessionEnded && !c.isClosed.Load():
		if err := c.whyShut(); err != nil {
			return err
		}
		return ErrNoAnswer // the servers have agreed again since
	case o.reply != nil:
		return o.reply.status.asError()
	case ctx.Err() != nil:
		return ctx.Err()
	case acquires(o.op):
		return c.whyUnanswered()
	}
	return ErrNoAnswer
}

// whyShut returns nil unless the servers are two services.
func (c *Client) whyShut() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.services.err()
}

// whyUnanswered returns the reason for which a node opens no session, or ErrNoAnswer.
func (c *Client) whyUnanswered() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, l := range c.core.router.links {
		if l.refusal != nil && l.openingSinceNs != never {
			return l.refusal
		}
	}
	for _, p := range c.paths {
		if p.isRefused && !c.core.isOpen() {
			return portRefused{}
		}
	}
	return ErrNoAnswer
}
