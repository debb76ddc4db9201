package driftlock

import "context"

// A line orders the goroutines that wait for one lock. The first one asks the node, and leaves the line once the
// node has queued or answered it. So they reach the node's queue in order, however few request slots there are.
type line struct {
	first   chan struct{} // full while a goroutine is first; blocked senders go on in order
	members int           // guarded by Client.mu
}

// joinLine returns when the acquisition is first, ctx is done, or the client is closed.
func (a *acquisition) joinLine(ctx context.Context) {
	c := a.client
	c.mu.Lock()
	if a.line = c.lines[a.claim.name()]; a.line == nil {
		a.line = &line{first: make(chan struct{}, 1)}
		c.lines[a.claim.name()] = a.line
	}
	a.line.members++
	c.mu.Unlock()
	select {
	case a.line.first <- struct{}{}:
		a.isFirst = true
	case <-ctx.Done():
	case <-c.ctx.Done():
	}
}

func (a *acquisition) leaveLine() {
	if a.line == nil {
		return
	}
	if a.isFirst {
		<-a.line.first
	}
	a.client.mu.Lock()
	defer a.client.mu.Unlock()
	if a.line.members--; a.line.members == 0 {
		delete(a.client.lines, a.claim.name())
	}
	a.line = nil
}
