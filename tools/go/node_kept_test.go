//go:build node

package driftlock

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

func isBusy(c *Client, name string) bool {
	_, err := c.TryLock(background, name)
	return errors.Is(err, ErrBusy)
}

func TestAKeptLockOutlivesItsClient(t *testing.T) {
	c, other := connect(t), connect(t)
	lock := must(c.Lock(background, "kept/a b", Value("why")))
	handle, token := must(lock.Keep(background, time.Hour)), lock.Token()
	equal(t, c.Close(), nil)
	equal(t, isBusy(other, "kept/a b"), true)
	state := must(other.Query(background, "kept/a b"))
	equal(t, []any{state.IsKept, state.Holder.Value}, []any{true, "why"})
	equal(t, must(other.List(background, "kept/")),
		[]LockInUse{{Name: "kept/a b", Holders: 1, Token: token, IsKept: true}})
	equal(t, other.ExtendKept(background, handle+"\r\n", 2*time.Hour), nil)
	equal(t, other.ExtendKept(background, handle, 31*24*time.Hour) != nil, true)
	equal(t, other.ReleaseKept(background, "dlk1:x") != nil, true)
	equal(t, other.ReleaseKept(background, handle), nil)
	equal(t, errors.Is(other.ExtendKept(background, handle, time.Hour), ErrLost), true)
	must(other.Lock(background, "kept/a b"))
}

// The path loses datagrams, and so some of the first answers.
func TestAReleaseTellsWhetherTheLockWasKept(t *testing.T) {
	c := connect(t)
	for i := 0; i < 50; i++ {
		lock := must(c.Lock(background, "kept/again"))
		handle := must(lock.Keep(background, time.Hour))
		equal(t, lock.Unlock(), nil)
		equal(t, c.ReleaseKept(background, handle), nil)
		equal(t, errors.Is(c.ReleaseKept(background, handle), ErrLost), true)
	}
}

func TestALeastHoldOutlastsTheUnlock(t *testing.T) {
	c := connect(t)
	equal(t, must(c.Lock(background, "least", HoldMin(time.Hour))).Unlock(), nil)
	equal(t, isBusy(c, "least"), true)
	revoke(t, "least")
}

func TestACancelThatCrossesALeastHoldKeepsNothing(t *testing.T) {
	c := connect(t)
	ctx, cancel := context.WithCancel(background)
	cancel()
	equal(t, must(c.Lock(background, "crossed")).storeLeastHold(ctx, time.Hour), context.Canceled)
	equal(t, must(c.Lock(background, "crossed")).Unlock(), nil)
}

func TestFollowersLearnTheLeadersAddress(t *testing.T) {
	ctx, cancel := context.WithCancel(background)
	defer cancel()
	addresses := make(chan string, 8)
	go connect(t).Elect(ctx, "address", LeaderCallbacks{
		OnStartedLeading: func(ctx context.Context, _ uint64) { <-ctx.Done() },
		OnNewLeader:      func(leader Claimant) { addresses <- leader.Value },
	}, Value("192.0.2.7:80"))
	for <-addresses != "192.0.2.7:80" {
	}
	_, err := connect(t).Lock(background, "address", Value(strings.Repeat("x", 1025)))
	equal(t, strings.Contains(err.Error(), "1024"), true)
}

func TestASemaphoreInUseIsResized(t *testing.T) {
	c := connect(t)
	must(c.Lock(background, "resized", Permits(1, 1)))
	_, err := c.TryLock(background, "resized", Permits(1, 2))
	equal(t, errors.Is(err, ErrModeConflict), true)
	must(c.TryLock(background, "resized", Permits(1, 2), Resize()))
}
