package driftlock

import (
	"context"
	"errors"
	"sync"
)

// LeaderCallbacks are those of an election. Only OnStartedLeading is required.
type LeaderCallbacks struct {
	// OnStartedLeading runs in a goroutine of its own. Its context is cancelled when this client must stop leading,
	// and the lock is not released before it returns. If it returns earlier, the client still leads.
	// Pass the fencing token to whatever the leader writes to.
	OnStartedLeading func(ctx context.Context, token uint64)
	// OnStoppedLeading is called at the end of each leadership, after OnStartedLeading has returned.
	OnStoppedLeading func()
	// OnNewLeader is called for each leader that this client observes, itself included, and again when that leader's
	// Value is set or changes. It needs the right to watch.
	OnNewLeader func(leader Claimant)
}

// Elect takes part in the election of the lock's holder until ctx is done, and then returns ctx.Err().
// If the lease is lost, or a node asks this client to step down, it competes again.
// It returns earlier only for an error that will not pass, such as ErrDenied.
// With the option Value, the others learn this client's address when it leads.
func (c *Client) Elect(ctx context.Context, name string, callbacks LeaderCallbacks, options ...Option) error {
	if callbacks.OnStartedLeading == nil {
		return errors.New("driftlock: an election needs OnStartedLeading")
	}
	var observer sync.WaitGroup
	defer observer.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if callbacks.OnNewLeader != nil {
		observer.Add(1)
		go func() {
			defer observer.Done()
			c.observe(ctx, name, callbacks.OnNewLeader)
		}()
	}
	for {
		lock, err := c.insist(ctx, name, append([]Option{StandBy()}, options...))
		if ctx.Err() == nil && err != nil {
			return err
		} else if err != nil {
			return ctx.Err()
		}
		lead(ctx, lock, callbacks)
	}
}

func (c *Client) observe(ctx context.Context, name string, onNewLeader func(Claimant)) {
	var last Claimant
	for state := range c.Watch(ctx, name) {
		if state.Holder.Token != 0 && (state.Holder.Token != last.Token || state.Holder.Value != last.Value) {
			last = state.Holder
			onNewLeader(last)
		}
	}
}

func lead(ctx context.Context, lock *Lock, callbacks LeaderCallbacks) {
	leading, stop := context.WithCancel(ctx)
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		callbacks.OnStartedLeading(leading, lock.Token())
	}()
	select {
	case <-ctx.Done():
	case <-lock.Context().Done():
	case <-lock.StepDown():
	}
	stop()
	<-returned
	if callbacks.OnStoppedLeading != nil {
		callbacks.OnStoppedLeading()
	}
	lock.Unlock() // after an error the lock is lost already, or is released in the background
}

// insist is Lock, repeated after refusals that may pass.
func (c *Client) insist(ctx context.Context, name string, options []Option) (*Lock, error) {
	for {
		lock, err := c.Lock(ctx, name, options...)
		if err == nil || !mayPass(err) {
			return lock, err
		}
		sleep(ctx, retryPause)
	}
}
