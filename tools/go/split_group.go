package driftlock

// A group that no one node serves is taken lock by lock: docs/cluster.md, "Groups".

import (
	"context"
	"errors"
	"sort"
	"time"
)

func (c *Client) lockSplitGroup(ctx context.Context, names []string, options []Option) ([]*Lock, error) {
	order := append([]string(nil), names...)
	sort.Strings(order)
	for patience := time.Second; ; patience *= 2 {
		taken, err := c.lockInOrder(ctx, order, options, patience)
		var locks []*Lock
		for _, name := range names {
			if err == nil && taken[name].Held() {
				locks = append(locks, taken[name])
			}
		}
		if len(locks) == len(names) {
			return locks, nil
		}
		c.turn(func() {
			for _, lock := range taken {
				c.core.submit(&operation{op: opRelease, hold: lock.hold})
			}
		})
		if err != nil && (ctx.Err() != nil || !errors.Is(err, context.DeadlineExceeded)) {
			return nil, err
		}
	}
}

// lockInOrder returns the locks that it has got, also after an error. Only the first may take longer than patience.
func (c *Client) lockInOrder(ctx context.Context, order []string, options []Option, patience time.Duration) (map[string]*Lock, error) {
	taken := map[string]*Lock{}
	for i, name := range order {
		limited, cancel := ctx, func() {}
		if i > 0 {
			limited, cancel = context.WithTimeout(ctx, patience)
		}
		lock, err := c.lock(limited, name, never, options)
		if cancel(); err != nil {
			return taken, errors.Unwrap(err)
		}
		taken[name] = lock
	}
	return taken, nil
}
