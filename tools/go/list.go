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

// A LockInUse is a lock that somebody holds or waits for.
type LockInUse struct {
	Name             string
	Holders, Waiters int
	// Token is the newest holder's, or 0.
	Token  uint64
	IsKept bool
}

// List returns the locks in use in this client's namespace whose names begin with prefix, sorted by name.
func (c *Client) List(ctx context.Context, prefix string) ([]LockInUse, error) {
	wanted := []claim{{namespace: c.config.Namespace, key: prefix[:least(int64(len(prefix)), keyBytesMax)]}}
	// If an owner is silent, its slots may get another. Then all are asked again.
	left, patience := c.config.Timeout, time.Duration(least(int64(time.Second), int64(c.config.Timeout)))
	byName, err := c.askOwners(ctx, wanted, patience)
	for ctx.Err() == nil && errors.Is(err, ErrNoAnswer) && patience < left {
		left -= patience
		patience = time.Duration(least(int64(2*patience), int64(left)))
		byName, err = c.askOwners(ctx, wanted, patience)
	}
	if err != nil {
		return nil, fmt.Errorf("driftlock: list %q: %w", prefix, err)
	}
	locks := make([]LockInUse, 0, len(byName))
	for name, lock := range byName {
		if strings.HasPrefix(name, prefix) {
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
	byName, owners := map[string]LockInUse{}, []netip.AddrPort(nil)
	err := ask(&operation{op: opQuery, claims: []claim{{namespace: c.config.Namespace, key: "-"}}},
		func() { owners = append(owners, c.core.router.slots.serving...) })
	for i := 0; i < len(owners) && err == nil; i++ {
		for page, goesOn := uint64(0), true; goesOn; goesOn = page != 0 {
			o := &operation{op: opList, claims: wanted, argument: page, node: owners[i]}
			if err = ask(o, nil); err != nil {
				break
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
