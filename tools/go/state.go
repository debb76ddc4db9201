package driftlock

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sort"
	"strings"
	"time"
)

// A Claimant holds a lock, or waits for it. Its texts are empty if it has sent none.
type Claimant struct {
	ClientID, SessionID uint64
	// Token is 0 for a waiter.
	Token uint64
	// Since is how long the claimant has held or waited.
	Since                  time.Duration
	Address                netip.AddrPort
	Host, Process, Program string
	// Description is the claimant's Config.Description.
	Description string
	// Value is set for the newest holder alone: see Lock.SetValue.
	Value string
}

// A State says who has a lock.
type State struct {
	Holders, Waiters int
	// Holder is the newest holder. Its Token is 0 if the lock is free.
	Holder Claimant
	// Claimants are the holders, then the waiters in order, as many as fit one datagram.
	Claimants []Claimant
	// IsKept says that the newest holder's lock is kept: see Lock.Keep.
	IsKept bool
	// FollowsGap says in a watch that changes before this one may have been missed.
	FollowsGap bool
	// Err says in a watch that no node can tell the state now. The other fields are then zero.
	Err error

	isExclusive            bool
	change, previousChange uint64
}

// Query tells who has the lock and who waits for it.
func (c *Client) Query(ctx context.Context, name string) (State, error) {
	state, err := c.query(ctx, name, &operation{})
	if err != nil {
		return state, fmt.Errorf("driftlock: query %q: %w", name, err)
	}
	return state, nil
}

func (c *Client) query(ctx context.Context, name string, o *operation) (State, error) {
	wanted, err := c.claimOf(name)
	if err != nil {
		return State{}, err
	}
	o.op, o.claims, o.asksWho = opQuery, []claim{wanted}, true
	if err := c.run(ctx, o, nil); err != nil {
		return State{}, err
	}
	state := stateOf(o.reply)
	if decodeQueryReply(o.reply.record[:]).valueSerial == 0 {
		return state, nil
	}
	o = &operation{op: opGetValue, claims: o.claims, token: state.Holder.Token}
	if err := c.run(ctx, o, nil); err != nil {
		return State{}, err
	}
	length := least(int64(decodeValueReply(o.reply.record[:]).textBytes), int64(len(o.reply.body)))
	state.Holder.Value = string(o.reply.body[:length])
	return state, nil
}

func stateOf(r *reply) State {
	told := decodeQueryReply(r.record[:])
	state := State{Holders: int(told.holders), Waiters: int(told.waiters), Holder: Claimant{Token: told.newestToken},
		IsKept:      told.keptUntilNs != 0,
		isExclusive: decodeAnyReply(r.record[:]).mode == modeExclusive, change: told.change, previousChange: told.previousChange}
	for rest := r.body; len(rest) >= claimantRecordBytes; {
		record := decodeClaimantRecord(rest)
		end := claimantRecordBytes + int(record.textLength)
		if record.kind == claimantKindNone || end > len(rest) {
			break
		}
		claimant := claimantOf(record, string(rest[claimantRecordBytes:end]))
		if claimant.Token == told.newestToken && claimant.Token != 0 {
			state.Holder = claimant
		}
		state.Claimants, rest = append(state.Claimants, claimant), rest[end:]
	}
	return state
}

func claimantOf(r claimantRecord, description string) Claimant {
	facts := map[string]string{}
	for _, line := range strings.Split(description, "\n") {
		name, value, _ := strings.Cut(line, "=")
		facts[name] = value
	}
	address := netip.AddrFrom16(r.ipv6)
	if address.IsUnspecified() {
		address = netip.AddrFrom4([4]byte{byte(r.ipv4 >> 24), byte(r.ipv4 >> 16), byte(r.ipv4 >> 8), byte(r.ipv4)})
	}
	return Claimant{ClientID: r.clientID, SessionID: r.sessionID, Token: r.token,
		Since: time.Duration(r.sinceMs) * time.Millisecond, Address: netip.AddrPortFrom(address, r.udpPort),
		Host: facts["host"], Process: facts["process"], Program: facts["program"], Description: facts["text"]}
}

// A LockInUse is a lock that somebody holds or waits for.
type LockInUse struct {
	Name             string
	Holders, Waiters int
	// Token is the newest holder's, or 0.
	Token  uint64
	IsKept bool
}

const newMapPause = 50 * time.Millisecond // the time to fetch it

// List returns the locks in use in this client's namespace whose names begin with prefix, sorted by name.
func (c *Client) List(ctx context.Context, prefix string) ([]LockInUse, error) {
	wanted := []claim{{namespace: c.config.Namespace, key: prefix[:least(int64(len(prefix)), keyBytesMax)]}}
	// If an owner is silent, its slots may get another. Then all are asked again.
	left, patience := c.config.Timeout, time.Duration(least(int64(time.Second), int64(c.config.Timeout)))
	byName, err := c.askOwners(ctx, wanted, patience)
	for ctx.Err() == nil {
		if errors.Is(err, statusMoving) && newMapPause < left {
			left -= newMapPause
			time.Sleep(newMapPause)
		} else if errors.Is(err, ErrNoAnswer) && patience < left {
			left -= patience
			patience = time.Duration(least(int64(2*patience), int64(left)))
		} else {
			break
		}
		byName, err = c.askOwners(ctx, wanted, patience)
	}
	if err != nil {
		return nil, fmt.Errorf("driftlock: list %q: %w", prefix, err)
	}
	locks := make([]LockInUse, 0, len(byName))
	for name, lock := range byName {
		if mayBeginWith(name, prefix) {
			locks = append(locks, lock)
		}
	}
	sort.Slice(locks, func(i, j int) bool { return locks[i].Name < locks[j].Name })
	return locks, nil
}

// askOwners returns each lock once, although one that moves meanwhile may come from two owners.
// It asks for any lock first, because a lazy client has no map yet.
func (c *Client) askOwners(ctx context.Context, wanted []claim, patience time.Duration) (map[string]LockInUse, error) {
	ask := func(o *operation, onDone func()) error {
		limited, cancel := context.WithTimeout(ctx, patience)
		defer cancel()
		if err := c.run(limited, o, onDone); ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
		return ErrNoAnswer
	}
	byName, owners, version := map[string]LockInUse{}, []netip.AddrPort(nil), uint32(0)
	err := ask(&operation{op: opQuery, claims: []claim{{namespace: c.config.Namespace, key: "-"}}},
		func() { owners, version = append(owners, c.core.router.slots.serving...), c.core.router.slots.version })
	for i := 0; i < len(owners) && err == nil; i++ {
		for page, goesOn := uint64(0), true; goesOn; goesOn = page != 0 {
			o := &operation{op: opList, claims: wanted, argument: page, node: owners[i]}
			if err = ask(o, nil); err != nil {
				break
			}
			if version != 0 && o.reply.mapVersion != version { // a slot may have moved to an owner that was asked before
				return nil, statusMoving
			}
			readListed(o.reply.body, byName)
			page = decodeListReply(o.reply.record[:]).nextPage
		}
	}
	return byName, err
}

func readListed(page []byte, byName map[string]LockInUse) {
	for len(page) >= listedLockBytes {
		entry := decodeListedLock(page)
		end := listedLockBytes + int(entry.nameBytes)
		if entry.nameBytes == 0 || end > len(page) {
			return
		}
		name := string(page[listedLockBytes:end])
		byName[name] = LockInUse{name, int(entry.holders), int(entry.waiters), entry.newestToken, entry.isKept != 0}
		page = page[end:]
	}
}

// docs/protocol.md, "Watching".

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
			if filter.trouble != nil || filter.last.change == 0 { // 0: the node's table of watched locks is full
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
