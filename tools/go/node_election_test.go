//go:build node

package driftlock

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"sync"
	"testing"
	"time"
)

func revoke(t *testing.T, name string) {
	equal(t, exec.Command("sh", "-c", os.Getenv("ADMIN_COMMAND")+" force-release --now "+name).Run(), nil)
}

func TestQueryNamesHolderAndWaiters(t *testing.T) {
	c := must(Connect(background, Config{Description: "the nightly export"}))
	defer c.Close()
	equal(t, must(c.Query(background, "query")).Holder, Claimant{})
	held := must(c.Lock(background, "query"))
	go connect(t).Lock(background, "query")
	var state State
	for state.Waiters == 0 || state.Holder.Description == "" {
		state = must(c.Query(background, "query"))
		if state.Holder.Description == "" { // the lossy path may drop that datagram
			c.turn(func() { held.hold.place.link.describe(lockName{}, c.core.env.description) })
		}
	}
	equal(t, []int{state.Holders, state.Waiters, len(state.Claimants)}, []int{1, 1, 2})
	equal(t, state.Holder.Token, held.Token())
	equal(t, state.Holder.Description, "the nightly export")
	equal(t, state.Holder.Process, fmt.Sprint(os.Getpid()))
	equal(t, state.Holder.Address.Addr().IsLoopback(), true)
}

func TestWatchTellsEveryChangeInOrder(t *testing.T) {
	c := connect(t)
	ctx, cancel := context.WithCancel(background)
	states := connect(t).Watch(ctx, "watch")
	equal(t, (<-states).Holders, 0)
	time.Sleep(1500 * time.Millisecond) // a watch that has seen no change asks again
	var want, got []uint64
	for i := 0; i < 20; i++ {
		l := must(c.Lock(background, "watch"))
		want = append(want, l.Token(), 0)
		equal(t, l.Unlock(), nil)
	}
	for range want {
		state := <-states
		equal(t, state.FollowsGap, false)
		got = append(got, state.Holder.Token)
	}
	equal(t, got, want)
	cancel()
	_, isOpen := <-states
	equal(t, isOpen, false)
}

func TestWatchEndsWithAnErrorThatWillNotPass(t *testing.T) {
	c := connect(t)
	equal(t, strings.Contains((<-c.Watch(background, "")).Err.Error(), "1 to 1024 bytes"), true)
	states := c.Watch(background, "closing")
	<-states
	c.Close()
	equal(t, errors.Is((<-states).Err, ErrClosed), true)
	_, isOpen := <-states
	equal(t, isOpen, false)
}

func TestElectionHandsOverOnlyAfterTheLeaderHasReturned(t *testing.T) {
	events, leaders := make(chan string, 16), make(chan uint64, 16)
	stand := func(who string, onNewLeader func(Claimant)) func() {
		ctx, cancel := context.WithCancel(background)
		c, ended := connect(t), make(chan error)
		go func() {
			ended <- c.Elect(ctx, "leader", LeaderCallbacks{
				OnStartedLeading: func(ctx context.Context, _ uint64) {
					events <- who + " leads"
					<-ctx.Done()
					time.Sleep(200 * time.Millisecond)
					events <- who + " returns"
				},
				OnStoppedLeading: func() { events <- who + " has stopped" },
				OnNewLeader:      onNewLeader,
			}, Grace(50*time.Second))
		}()
		return func() { cancel(); equal(t, <-ended, context.Canceled) }
	}
	stopA := stand("a", nil)
	equal(t, <-events, "a leads")
	stopB := stand("b", func(leader Claimant) { leaders <- leader.Token })
	first := <-leaders
	stopA()
	equal(t, []string{<-events, <-events, <-events}, []string{"a returns", "a has stopped", "b leads"})
	equal(t, <-leaders > first, true)
	stopB()
}

func TestALeaderThatNeverReturnsIsStopped(t *testing.T) {
	ctx, cancel := context.WithCancel(background)
	c, events, ended := connect(t), make(chan string), make(chan error)
	go func() {
		ended <- c.Elect(ctx, "deaf", LeaderCallbacks{
			OnStartedLeading: func(context.Context, uint64) { events <- "leads"; <-ctx.Done() },
			OnStoppedLeading: func() { events <- "has stopped" },
		})
	}()
	equal(t, <-events, "leads")
	revoke(t, "deaf")
	equal(t, <-events, "has stopped")
	cancel()
	equal(t, <-ended, context.Canceled)
}

func TestCloseEndsTheGoroutineOfAWaitingLocker(t *testing.T) {
	c, ended := connect(t), make(chan any)
	defer must(connect(t).Lock(background, "door")).Unlock()
	go func() {
		defer func() { ended <- recover() }()
		c.Locker("door").Lock()
		t.Error("it goes on without the lock")
	}()
	for must(c.Query(background, "door")).Waiters == 0 {
	}
	c.Close()
	equal(t, <-ended, nil)
}

func TestAForgottenLockIsLoggedAndStaysHeld(t *testing.T) {
	lines := make(chan string, 4)
	c := must(Connect(background, Config{Logf: func(format string, all ...any) { lines <- fmt.Sprintf(format, all...) }}))
	defer c.Close()
	must(c.Lock(background, "mislaid"))
	for ; len(lines) == 0; time.Sleep(10 * time.Millisecond) {
		runtime.GC()
	}
	equal(t, strings.Contains(<-lines, `"mislaid" was forgotten`), true)
	equal(t, isBusy(c, "mislaid"), true)
}

func TestLockersExcludeEachOther(t *testing.T) {
	lockers := []*Locker{connect(t).Locker("locker"), connect(t).Locker("locker")}
	var all sync.WaitGroup
	inside := make(chan uint64, 1)
	for i := 0; i < 8; i++ {
		all.Add(1)
		go func(locker *Locker) {
			defer all.Done()
			sync.Locker(locker).Lock()
			equal(t, len(inside), 0)
			inside <- locker.Current().Token()
			time.Sleep(5 * time.Millisecond)
			equal(t, <-inside, locker.Current().Token())
			locker.Unlock()
		}(lockers[i%2])
	}
	all.Wait()
	equal(t, lockers[0].Current() == nil, true)
}

func TestOnlyALostLockIsLogged(t *testing.T) {
	lines := make(chan string, 4)
	c := must(Connect(background, Config{Logf: func(format string, all ...any) { lines <- fmt.Sprintf(format, all...) }}))
	equal(t, must(c.Lock(background, "released")).Unlock(), nil)
	defer runtime.KeepAlive(must(c.Lock(background, "closed")))
	lost := must(c.Lock(background, "logged"))
	revoke(t, "logged")
	equal(t, strings.Contains(<-lines, fmt.Sprintf(`"logged" with token %d is lost`, lost.Token())), true)
	defer runtime.KeepAlive(must(c.Lock(background, "overdue", HoldMax(time.Millisecond))))
	equal(t, strings.Contains(<-lines, "longest hold"), true)
	c.Abandon()
	equal(t, len(lines), 0)
}

func TestTransfersBetweenAnyAccounts(t *testing.T) {
	clients := []*Client{connect(t), connect(t)}
	var accounts [6]sync.Mutex
	var all sync.WaitGroup
	for i := 0; i < 30; i++ {
		all.Add(1)
		go func(c *Client, from, to int) {
			defer all.Done()
			names := []string{fmt.Sprint("account/", from), fmt.Sprint("account/", to)}
			locks := must(c.LockAll(background, names))
			equal(t, []string{locks[0].name, locks[1].name}, names)
			equal(t, accounts[from].TryLock() && accounts[to].TryLock(), true)
			time.Sleep(2 * time.Millisecond)
			accounts[from].Unlock()
			accounts[to].Unlock()
			equal(t, []error{locks[0].Unlock(), locks[1].Unlock()}, []error{nil, nil})
		}(clients[i%2], i%6, (i%6+1+i/6)%6)
	}
	all.Wait()
	must(clients[0].Lock(background, "account/5"))
	ctx, cancel := context.WithTimeout(background, 1500*time.Millisecond)
	defer cancel()
	equal(t, cause(clients[1].LockAll(ctx, []string{"account/0", "account/1", "account/2", "account/5"})), context.DeadlineExceeded)
	equal(t, must(clients[0].Lock(background, "account/0")).Unlock(), nil)
}
