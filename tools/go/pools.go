package driftlock

// The items of a pool, as requests list them and as locks are named after them. docs/protocol.md, "Pools".

import (
	"errors"
	"fmt"
	"sort"
	"strconv"
	"strings"
)

const (
	itemSuffixBytes  = len("~0000")
	itemNameBytesMax = keyBytesMax - 1 - itemSuffixBytes // of a pool and its item together
	itemListBytesMax = pageBytes - 1
)

// A rank is what an acquire asks for beyond the next place in a lock's queue.
type rank struct {
	priority    uint8
	asksToYield bool
	items       string // an encoded list, if the claim names a pool
}

// Priority lets a wait pass those of a lower priority. It is 0 to 100, and 0 by default.
func Priority(priority int) Option {
	return func(w *wish) error {
		if priority < 0 || priority > priorityMax {
			return fmt.Errorf("a priority is 0 to %d, not %d", priorityMax, priority)
		}
		w.priority = uint8(priority)
		return nil
	}
}

// AskToYield has the node ask holders of a lower Priority to step down: see Lock.StepDown.
func AskToYield() Option {
	return func(w *wish) error {
		w.asksToYield = true
		return nil
	}
}

// AnyOf makes the name that of a pool. The lock is whichever of these items is free: see Lock.Item.
func AnyOf(items ...string) Option {
	listed, longest, err := encodeItems(items)
	return func(w *wish) error {
		if w.items = listed; err == nil && len(w.key)+longest > itemNameBytesMax {
			return fmt.Errorf("the names of a pool and its item have %d bytes together at most", itemNameBytesMax)
		}
		return err
	}
}

// Item is empty unless the lock is an item of a pool.
func (l *Lock) Item() string {
	_, item := splitItemKey(l.name)
	return item
}

func (w wish) checkRank(op uint8) error {
	switch {
	case w.rank != rank{} && op == opAcquireGroup:
		return errors.New("a group has no Priority, AskToYield or AnyOf")
	case w.asksToYield && w.priority == 0:
		return errors.New("AskToYield needs a Priority above 0")
	case w.items != "" && w.mode != modeExclusive:
		return errors.New("an item of a pool is held exclusively")
	}
	return nil
}

func follower(first string, index int) string {
	if index == 0 {
		return first
	}
	digits := int(least(int64(len(first)-len(strings.TrimRight(first, "0123456789"))), 9))
	number, _ := strconv.Atoi(first[len(first)-digits:]) // 0 without digits
	return fmt.Sprintf("%s%0*d", first[:len(first)-digits], digits, number+index)
}

func encodeItems(given []string) (listed string, longest int, err error) {
	items := append([]string(nil), given...)
	sort.Slice(items, func(i, j int) bool {
		return len(items[i]) < len(items[j]) || len(items[i]) == len(items[j]) && items[i] < items[j]
	})
	var out []byte
	var first string
	count, followers := 0, 0
	for i, item := range items {
		switch {
		case item == "" || strings.ContainsAny(item, ",\x00"):
			return "", 0, errors.New("an item's name is not empty, and has no comma or zero byte")
		case i > 0 && item == items[i-1]:
			continue
		case i > 0 && item == follower(first, followers+1):
			out, followers = out[:len(out)-itemRunBytes-len(first)], followers+1
		default:
			first, followers = item, 0
		}
		out = append(appendLayout(out, itemRunBytes, itemRun{uint8(len(first)), uint16(followers)}), first...)
		count, longest = count+1, len(item)
	}
	if count < 1 || count > itemsMax {
		err = fmt.Errorf("a pool has 1 to %d items, not %d", itemsMax, count)
	} else if len(out) > itemListBytesMax {
		err = fmt.Errorf("the items of a pool take %d bytes at most, not %d; names that end in consecutive numbers "+
			"count as one", itemListBytesMax, len(out))
	}
	return string(out), longest, err
}

// grantedKey is the key of the item that a reply grants.
func grantedKey(pool, listed string, r reply) string {
	granted := decodeItemReply(r.record[:])
	for index := int(granted.item); listed != ""; {
		run := decodeItemRun([]byte(listed[:itemRunBytes]))
		first := listed[itemRunBytes:][:run.nameLength]
		if index <= int(run.followers) {
			return fmt.Sprintf("%s,%s~%04x", pool, follower(first, index), granted.suffix)
		}
		index, listed = index-1-int(run.followers), listed[itemRunBytes+len(first):]
	}
	return pool
}

// splitItemKey returns two empty names if the key is no item's.
func splitItemKey(key string) (pool, item string) {
	comma, end := strings.LastIndexByte(key, ','), len(key)-itemSuffixBytes
	if comma < 1 || comma+1 >= end || key[end] != '~' || strings.Trim(key[end+1:], "0123456789abcdef") != "" {
		return "", ""
	}
	return key[:comma], key[comma+1 : end]
}
