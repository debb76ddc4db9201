package driftlock

import (
	"context"
	"errors"
	"sync"
	"time"
)

const (
	stoppedAhead = 100 * time.Millisecond // OnStoppedLeading comes up to this long before another client can lead
	lastStep     = 300 * time.Millisecond // what OnStartedLeading gets to return if the lock is gone without notice
)

// LeaderCallbacks are those of an election. Only OnStartedLeading is required.
type LeaderCallbacks struct {
	// OnStartedLeading runs in a goroutine of its own. Its context is cancelled when this client must stop leading,
	// a Grace before another can lead. The lock is not released before it returns. If it returns earlier, the client
	// still leads. Pass the fencing token to whatever the leader writes to.
	// With Config.ResumeWithin, a suspension ends a leadership, and a resumption begins one with the same token.
	OnStartedLeading func(ctx context.Context, token uint64)
	// OnStoppedLeading is called at the end of each leadership, after OnStartedLeading has returned.
	// If that does not return, OnStoppedLeading is called at the end of the Grace, and should end the process.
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
		wanted, _ := c.wishOf(name, options) // insist reports its error
		if err := c.awaitTerm(wanted.grace, nil); err != nil {
			return err
		}
		lock, err := c.insist(ctx, name, append([]Option{StandBy()}, options...))
		if ctx.Err() == nil && err != nil {
			return err
		} else if err != nil {
			return ctx.Err()
		}
		c.lead(ctx, lock, callbacks, wanted.grace)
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

func (c *Client) lead(ctx context.Context, lock *Lock, callbacks LeaderCallbacks, grace time.Duration) {
	w := c.serveTerm(ctx, lock, callbacks, grace)
	if w == nil {
		lock.decline()
		sleep(ctx, retryPause)
		return
	}
	for ctx.Err() == nil && !lock.shouldStepDown() && lock.mayResume() &&
		lock.awaitRemaining(ctx, time.Duration(w.noticeNs)) == nil {
		c.serveTerm(ctx, lock, callbacks, grace)
	}
	lock.Unlock() // after an error the lock is lost already, or is released in the background
}

// serveTerm runs the callbacks of one leadership, and returns its work; nil if that could not begin.
func (c *Client) serveTerm(ctx context.Context, lock *Lock, callbacks LeaderCallbacks, grace time.Duration) *work {
	leading, stop := context.WithCancel(ctx)
	defer stop()
	var w *work
	if ctx.Err() == nil {
		w = c.beginWork(lock, grace, stop)
	}
	if w == nil {
		return nil
	}
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		asWork(func() { callbacks.OnStartedLeading(leading, lock.Token()) })
	}()
	select {
	case <-leading.Done():
	case <-lock.Context().Done():
	case <-lock.StepDown():
	}
	stop()
	awaitGrace(w, returned)
	if callbacks.OnStoppedLeading != nil {
		asWork(callbacks.OnStoppedLeading)
	}
	<-returned
	c.endWork(w)
	return w
}

// awaitGrace waits until the work has returned, its grace is over, or its lock is about to end.
func awaitGrace(w *work, returned <-chan struct{}) {
	endNs, aheadNs := after(localNs(), w.graceNs), w.noticeNs-w.graceNs
	leftNs := func() int64 { return least(endNs-localNs(), int64(w.timeLeft())-aheadNs, int64(stoppedAhead)) }
	waitNs := leftNs()
	if w.timeLeft() <= 0 {
		waitNs = least(w.graceNs, int64(lastStep))
	}
	for ; waitNs > 0; waitNs = leftNs() {
		select {
		case <-returned:
			return
		case <-time.After(time.Duration(waitNs)):
		}
	}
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
