package driftlock

import (
	"context"
	"fmt"
	"net/netip"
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
