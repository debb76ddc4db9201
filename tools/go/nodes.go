package driftlock

// Which session serves a slot: sessions are opened on demand, and the map is fetched when in doubt.

import (
	"context"
	"fmt"
	"net/netip"
	"time"
)

const openPatience = time.Second

// An opening is shared by all who want a session with one node.
type opening struct {
	done    chan struct{}
	session *session
	err     error
}

// beginOpening needs Client.mu.
func (c *Client) beginOpening(address netip.AddrPort) *opening {
	if o := c.openings[address]; o != nil {
		return o
	}
	o := &opening{done: make(chan struct{})}
	c.openings[address] = o
	go func() {
		ctx, cancel := context.WithTimeout(c.ctx, openPatience)
		defer cancel()
		s, err := c.open(ctx, address)
		c.mu.Lock()
		defer c.mu.Unlock()
		if o.err = err; err == nil {
			o.session = c.adopt(s)
		}
		delete(c.openings, address)
		close(o.done)
	}()
	return o
}

// adopt replaces a live session only if its node has restarted: an unsigned error costs no lock.
func (c *Client) adopt(s *session) *session {
	old := c.sessions[s.address]
	if old != nil && old.alive() && old.epoch == s.epoch {
		old.suspect = false
		go func() { s.ask(request{op: opClose}); s.stop() }()
		return old
	}
	if old != nil {
		old.retire()
	}
	c.sessions[s.address], c.reached[s.address] = s, struct{}{}
	signal(c.changed)
	return s
}

func (c *Client) sessionAt(ctx context.Context, address netip.AddrPort) (*session, error) {
	c.mu.Lock()
	if s := c.sessions[address]; s != nil && s.alive() {
		c.mu.Unlock()
		return s, nil
	}
	o := c.beginOpening(address)
	c.mu.Unlock()
	select {
	case <-o.done:
		return o.session, o.err
	case <-ctx.Done():
		return nil, ErrNoAnswer
	}
}

func (c *Client) sessionFor(ctx context.Context, slot int) (s *session, err error) {
	c.mu.Lock()
	owner := c.slots.owners[slot]
	c.mu.Unlock()
	if err = ErrNotReady; owner.IsValid() {
		s, err = c.sessionAt(ctx, owner)
	}
	if err != nil {
		signal(c.mapWanted)
	}
	return s, err
}

// informants lists whom to ask for the map, the best first, and an owner that does not answer.
func (c *Client) informants() (addresses []netip.AddrPort, unreachable uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var best *session
	for _, s := range c.sessions {
		if !s.answers() {
			unreachable = c.slots.words[s.address]
		} else if best == nil || isNewer(s.mapVersion, best.mapVersion) {
			best = s
		}
	}
	if best != nil {
		addresses = append(addresses, best.address)
	}
	for address := range c.slots.words {
		if c.sessions[address] == nil {
			addresses = append(addresses, address)
		}
	}
	return addresses, unreachable
}

// learnMap asks the next node whenever the one before is slow, and takes the first map.
func (c *Client) learnMap(ctx context.Context, addresses []netip.AddrPort, unreachable uint64) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	outcomes := make(chan error, len(addresses))
	for turn, address := range addresses {
		go func(delay time.Duration, address netip.AddrPort) {
			pause(ctx, delay, nil)
			outcomes <- c.learnMapFrom(ctx, address, unreachable)
		}(time.Duration(turn)*openRetry, address)
	}
	failure := ErrNoAnswer
	for range addresses {
		if err := <-outcomes; err == nil {
			return nil
		} else if err != ErrNoAnswer {
			failure = err
		}
	}
	return failure
}

func (c *Client) learnMapFrom(ctx context.Context, address netip.AddrPort, unreachable uint64) error {
	if ctx.Err() != nil {
		return ErrNoAnswer
	}
	s, err := c.sessionAt(ctx, address)
	if err != nil {
		return err
	}
	m, err := s.fetchMap(ctx, unreachable)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.takesMap(m) {
		c.findSuccessors(m)
		c.slots = m
		for _, each := range c.sessions {
			each.followMap()
		}
		signal(c.changed)
	}
	return nil
}

// takesMap needs Client.mu. A node may lag behind the map that is here. Versions also start again if a service is
// set up anew, so an older map is taken once no lock rests on the newer one. Version 0 is a node that is alone.
func (c *Client) takesMap(m *slotMap) bool {
	old := c.slots
	if old.source == nil || isNewer(m.version, old.version) {
		return true
	}
	older := m.version != 0 && isNewer(old.version, m.version)
	return !old.source.answers() && (!older || len(c.locks) == 0)
}

func (c *Client) findFirstMap(ctx context.Context) error {
	servers, err := c.config.resolve(ctx)
	if err != nil {
		return err
	}
	failure := ErrNoAnswer
	for ; ctx.Err() == nil; pause(ctx, openRetry, nil) {
		if err = c.learnMap(ctx, servers, 0); err == nil {
			return nil
		} else if err != ErrNoAnswer {
			failure = err
		}
	}
	return fmt.Errorf("%s: %w", c.config.Servers, failure)
}

func (c *Client) followMap() {
	for ; ; pause(c.ctx, 2*shortPause, nil) {
		select {
		case <-c.ctx.Done():
			return
		case <-c.mapWanted:
		}
		if known, unreachable := c.informants(); c.learnMap(c.ctx, known, unreachable) != nil {
			servers, _ := c.config.resolve(c.ctx) // whoever still wants the map asks again
			c.learnMap(c.ctx, servers, unreachable)
		}
	}
}
