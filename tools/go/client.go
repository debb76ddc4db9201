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
)

// A Client has one session with each node whose locks it uses. Any goroutine may use it.
type Client struct {
	config    Config
	key       clientKey
	identity  []byte // the same in all its sessions
	ctx       context.Context
	stop      context.CancelFunc
	closed    atomic.Bool
	changed   chan struct{} // wakes keep
	mapWanted chan struct{} // wakes followMap

	mu         sync.Mutex // guards what follows, all sessions and all locks
	slots      *slotMap
	sessions   map[netip.AddrPort]*session
	openings   map[netip.AddrPort]*opening
	locks      map[*Lock]struct{}
	detached   map[*Lock]struct{}
	lines      map[lockName]*line
	reclaimsAt map[netip.AddrPort]bool
	asking     map[lockName]int // acquisitions under way, with Config.EarlyGrants

	reached    map[netip.AddrPort]struct{} // nodes that may have listed this client for their standbys
	successors map[netip.AddrPort]struct{} // of a failed owner: to be told when all is reclaimed
}

// Connect opens a session with the first server that answers. The context limits only this call.
func Connect(ctx context.Context, config Config) (*Client, error) {
	if err := config.complete(); err != nil {
		return nil, fmt.Errorf("driftlock: %w", err)
	}
	key, err := loadKey(config.KeyFile, config.ClientID)
	if err != nil {
		return nil, fmt.Errorf("driftlock: %w", err)
	}
	c := &Client{
		config: config, key: key, identity: randomBytes(8), slots: &slotMap{},
		changed: make(chan struct{}, 1), mapWanted: make(chan struct{}, 1), locks: map[*Lock]struct{}{},
		sessions: map[netip.AddrPort]*session{}, openings: map[netip.AddrPort]*opening{}, asking: map[lockName]int{},
		detached: map[*Lock]struct{}{}, reclaimsAt: map[netip.AddrPort]bool{}, lines: map[lockName]*line{},
		reached: map[netip.AddrPort]struct{}{}, successors: map[netip.AddrPort]struct{}{},
	}
	c.ctx, c.stop = context.WithCancel(context.Background())
	limited, cancel := context.WithTimeout(ctx, config.Timeout)
	defer cancel()
	if err := c.findFirstMap(limited); err != nil {
		c.stop()
		if ctx.Err() != nil {
			return nil, fmt.Errorf("driftlock: %w (%v)", ctx.Err(), err)
		}
		return nil, fmt.Errorf("driftlock: %w", err)
	}
	go c.keep()
	go c.followMap()
	return c, nil
}

// Close releases all locks and ends all waits. After ErrNoAnswer the locks end with their leases.
func (c *Client) Close() error {
	if c.closed.Swap(true) {
		return nil
	}
	defer c.stop()
	var closing sync.WaitGroup
	c.mu.Lock()
	for l := range c.locks {
		l.end()
	}
	for _, s := range c.sessions {
		closing.Add(1)
		go func(s *session) {
			defer closing.Done()
			s.ask(request{op: opClose})
		}(s)
	}
	c.mu.Unlock()
	done := make(chan struct{})
	go func() { closing.Wait(); close(done) }()
	if !pause(c.ctx, c.config.Timeout, done) {
		return fmt.Errorf("driftlock: close: %w", ErrNoAnswer)
	}
	return nil
}
