package driftlock

// docs/protocol.md, "Watching".

import (
	"context"
	"errors"
	"fmt"
	"time"
)

const (
	watchNs    = 1000 * ms // then a watch asks again, in case a push was lost
	retryPause = 250 * time.Millisecond
)

// Watch sends the lock's state at once, and again after every change of holder or value, in order.
// It outlasts outages.
// The channel is closed when ctx is done, or after a State whose Err will not pass, such as ErrDenied or ErrClosed.
func (c *Client) Watch(ctx context.Context, name string) <-chan State {
	states := make(chan State)
	go func() {
		defer close(states)
		for filter := (changeFilter{}); ; {
			state, err := c.query(ctx, name, &operation{waitNs: watchNs, argument: filter.last.change})
			if ctx.Err() != nil {
				return
			}
			if state, isNews := filter.take(state, err); isNews {
				if state.Err != nil {
					state.Err = fmt.Errorf("driftlock: watch %q: %w", name, state.Err)
				}
				select {
				case states <- state:
				case <-ctx.Done():
					return
				}
			}
			if err != nil && !mayPass(err) {
				return
			}
			if filter.trouble != nil || filter.last.change == 0 { // an older node pushes nothing
				sleep(ctx, retryPause)
			}
		}
	}()
	return states
}

// A changeFilter turns a node's answers into what a watcher is told.
type changeFilter struct {
	last    State
	hasLast bool
	trouble error // why the state is not known now
}

func (f *changeFilter) take(state State, err error) (told State, isNews bool) {
	if errors.Is(err, Status(statusTimeout)) && f.hasLast { // nothing has changed
		state, err = f.last, nil
		state.previousChange = state.change
	}
	if err != nil {
		isNews, f.trouble = f.trouble == nil || !mayPass(err), err
		return State{Err: err}, isNews
	}
	isSame := f.hasLast && state.Holder.Token == f.last.Holder.Token && state.Holders == f.last.Holders
	skips := f.last.change == 0 || state.previousChange != f.last.change
	if state.change == 0 {
		skips = !isSame || f.trouble != nil
	}
	wasKept := isSame && state.Holders > 0 && state.isExclusive
	state.FollowsGap = f.hasLast && skips && !wasKept
	isNews = !isSame || state.Holder.Value != f.last.Holder.Value || f.trouble != nil || state.FollowsGap
	f.last, f.hasLast, f.trouble = state, true, nil
	return state, isNews
}

func sleep(ctx context.Context, duration time.Duration) {
	timer := time.NewTimer(duration)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}
