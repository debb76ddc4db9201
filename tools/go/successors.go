package driftlock

// When an owner has failed, those who have its slots wait for every client that it had listed. This one tells
// them as soon as it has reclaimed all that it holds. All but tellSuccessor need Client.mu.

import "net/netip"

// findSuccessors is called before the client goes by the next map.
func (c *Client) findSuccessors(next *slotMap) {
	failed := false
	for address := range c.reached {
		_, owned := c.slots.words[address]
		if _, owns := next.words[address]; owned && !owns {
			failed = true
			delete(c.reached, address)
		}
	}
	// A lock that was lost is to stay taken for its delay: nobody would keep it so after the word.
	if !failed || next.version == 0 || c.config.LockDelay != 0 {
		return
	}
	for slot, owner := range next.owners {
		if owner.IsValid() && next.epochs[slot] != c.slots.epochs[slot] {
			c.successors[owner] = struct{}{}
		}
	}
}

func (c *Client) hasReclaimedAll() bool {
	for _, s := range c.sessions {
		if len(s.attached) != 0 && (s.ctx.Err() != nil || s.lacksMap()) {
			return false
		}
	}
	return len(c.detached) == 0
}

func (c *Client) tellSuccessors() {
	if len(c.successors) == 0 || !c.hasReclaimedAll() {
		return
	}
	for address, s := range c.sessions {
		if _, owns := c.slots.words[address]; !owns {
			s.stop() // no grant of a former owner is believed from now on
		}
	}
	for address := range c.successors {
		delete(c.successors, address)
		go c.tellSuccessor(address, c.slots.version)
	}
}

// tellSuccessor may fail: then the owner waits for this client's lease.
func (c *Client) tellSuccessor(address netip.AddrPort, mapVersion uint32) {
	if s, err := c.sessionAt(c.ctx, address); err == nil {
		s.start(request{op: opReclaimComplete, slot: noRequestSlot, argument: uint64(mapVersion)}, nil)
	}
}

// keepSpare opens a session with a second node: by that a client hears at once that the first has failed.
func (c *Client) keepSpare() {
	if len(c.sessions) != 1 || len(c.openings) != 0 || c.closed.Load() {
		return
	}
	var spare netip.AddrPort
	for own := range c.sessions {
		for owner := range c.slots.words {
			// Two ports of one host may be two lcores of one node.
			if owner != own && (!spare.IsValid() || spare.Addr() == own.Addr()) {
				spare = owner
			}
		}
	}
	if spare.IsValid() && c.slots.version != 0 {
		c.beginOpening(spare)
	}
}
