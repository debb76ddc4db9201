package driftlock

import (
	"context"
	"fmt"
	"net/netip"
	"sort"
	"strings"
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
	byName := map[string]LockInUse{} // a lock that moves meanwhile may come from two owners
	wanted := []claim{{namespace: c.config.Namespace, key: prefix[:least(int64(len(prefix)), keyBytesMax)]}}
	owners, err := c.owners(ctx)
	for i := 0; i < len(owners) && err == nil; i++ {
		for page, goesOn := uint64(0), true; goesOn; goesOn = page != 0 {
			o := &operation{op: opList, claims: wanted, argument: page, node: owners[i]}
			if err = c.run(ctx, o, nil); err != nil {
				break
			}
			readListed(o.reply.body, byName)
			page = decodeListReply(o.reply.record[:]).nextPage
		}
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

// owners asks for any lock first, because a lazy client has no map yet.
func (c *Client) owners(ctx context.Context) (owners []netip.AddrPort, err error) {
	o := &operation{op: opQuery, claims: []claim{{namespace: c.config.Namespace, key: "-"}}}
	err = c.run(ctx, o, func() { owners = append(owners, c.core.router.slots.serving...) })
	return owners, err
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
