package driftlock

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// KeepMax is the longest time for which a lock can be kept.
const KeepMax = keptSMax * time.Second

var handleForm = regexp.MustCompile(
	`^dlk1:([0-9]+):([0-9]+):([0-9a-fA-F]{16}):((?:[A-Za-z0-9._~/-]|%[0-9a-fA-F]{2}){1,64})$`)

func checkKeptTime(duration time.Duration) error {
	if duration <= 0 || duration > KeepMax {
		return fmt.Errorf("a lock is kept for a time above 0, up to 30 days, not %v", duration)
	}
	return nil
}

func checkValue(value string) error {
	if len(value) > valueBytesMax {
		return fmt.Errorf("a value has %d bytes at most, this one %d", valueBytesMax, len(value))
	}
	return nil
}

// HoldMin keeps the lock taken for at least so long after its grant, although it is unlocked or this program dies.
// So a job that several hosts start at one time runs once. The lock is granted only if that is stored.
func HoldMin(least time.Duration) Option {
	return func(w *wish) error {
		w.holdMin = least
		return checkKeptTime(least)
	}
}

// Value gives the lock a value before it is returned; see Lock.SetValue.
func Value(value string) Option {
	return func(w *wish) error {
		w.value = value
		return checkValue(value)
	}
}

// Keep keeps the lock taken for at least that long from now, although it is unlocked, this program dies, or all nodes
// restart. It returns once that is stored. With the handle, any client of the namespace can call ExtendKept and
// ReleaseKept.
func (l *Lock) Keep(ctx context.Context, duration time.Duration) (handle string, err error) {
	o := &operation{op: opKeepFor, argument: uint64(duration)}
	if err = checkKeptTime(duration); err == nil {
		err = l.store(ctx, o)
	}
	if err != nil {
		return "", fmt.Errorf("driftlock: keep %q: %w", l.name, err)
	}
	return handleOf(o.claims[0], o.token, decodeStoreReply(o.reply.record[:]).secret), nil
}

// SetValue sets what Query and Watch tell as the lock's value, for as long as this hold lasts: a leader's address, for
// example. It has up to 1,024 bytes.
func (l *Lock) SetValue(ctx context.Context, value string) error {
	err := checkValue(value)
	if err == nil { // the host's clock never steps back, so it numbers the values of one hold
		err = l.store(ctx, &operation{op: opSetValue, argument: uint64(localNs()), text: value})
	}
	if err != nil {
		return fmt.Errorf("driftlock: set the value of %q: %w", l.name, err)
	}
	return nil
}

// ExtendKept keeps a kept lock for at least that long from now. It returns ErrLost if that lock has ended.
func (c *Client) ExtendKept(ctx context.Context, handle string, duration time.Duration) error {
	o, err := operationOn(handle)
	if err == nil {
		err = checkKeptTime(duration)
	}
	if err == nil {
		err = c.store(ctx, extensionOf(*o, duration))
	}
	if err != nil {
		return fmt.Errorf("driftlock: extend a kept lock: %w", err)
	}
	return nil
}

// ReleaseKept ends a kept lock. It returns ErrLost if that has ended already. If the program that took the lock still
// holds it, it goes on holding it.
func (c *Client) ReleaseKept(ctx context.Context, handle string) error {
	o, err := operationOn(handle)
	if err == nil {
		err = c.endKept(ctx, *o)
	}
	if err != nil {
		return fmt.Errorf("driftlock: release a kept lock: %w", err)
	}
	return nil
}

// endKept first asks whether the lock is kept, because a repeat after a lost answer finds the lock gone.
func (c *Client) endKept(ctx context.Context, o operation) error {
	before := c.store(ctx, extensionOf(o, time.Nanosecond))
	if errors.Is(before, ErrNoAnswer) {
		return before
	}
	o.op = opEndKept
	if err := c.store(ctx, &o); before != nil || !errors.Is(err, ErrLost) {
		return err
	}
	return nil
}

func extensionOf(o operation, duration time.Duration) *operation {
	o.op, o.text, o.argument = opKeepFor, string(le.AppendUint64(nil, o.argument)), uint64(duration)
	return &o
}

// storeTerms stores what the options Value and HoldMin ask for. If that fails, it releases the lock.
func (l *Lock) storeTerms(ctx context.Context, wanted wish) (err error) {
	if wanted.value != "" {
		err = l.store(ctx, &operation{op: opSetValue, argument: uint64(localNs()), text: wanted.value})
	}
	if err != nil {
		l.decline()
	} else if wanted.holdMin != 0 {
		return l.storeLeastHold(ctx, wanted.holdMin)
	}
	return err
}

// storeLeastHold does not cancel its request, because only the answer has the secret that ends the hold.
// A deadline of ctx covers a slow store, a silent node and a full table. Without a deadline, they are reported.
func (l *Lock) storeLeastHold(ctx context.Context, duration time.Duration) error {
	outcome := make(chan error)
	go func() {
		err := l.keepLeast(duration)
		for _, isLimited := ctx.Deadline(); isLimited && mayBeKeptLater(err); err = l.keepLeast(duration) {
			if sleep(ctx, retryPause); ctx.Err() != nil {
				break
			}
		}
		select {
		case outcome <- err:
		case <-ctx.Done():
			l.decline()
		}
	}()
	select {
	case err := <-outcome:
		if err == nil {
			err = ctx.Err()
		}
		if err != nil {
			l.decline()
		}
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func mayBeKeptLater(err error) bool {
	for _, passing := range []error{ErrNotStored, ErrFull, ErrQuota, ErrNoAnswer, Status(statusWrongOwner), Status(statusMoving)} {
		if errors.Is(err, passing) {
			return true
		}
	}
	return false
}

func (l *Lock) keepLeast(duration time.Duration) error {
	o := &operation{op: opKeepFor, argument: uint64(duration)}
	err := l.store(context.Background(), o)
	if err == nil {
		l.leastHold = &operation{op: opEndKept, claims: o.claims, token: o.token,
			argument: decodeStoreReply(o.reply.record[:]).secret, patienceNs: o.patienceNs}
	}
	return err
}

// decline releases a grant under which no work has begun, in the background. Its least hold ends too.
func (l *Lock) decline() {
	l.client.turn(func() {
		if l.leastHold != nil {
			l.client.core.submit(l.leastHold)
		}
		l.client.core.submit(&operation{op: opRelease, hold: l.hold})
	})
}

func (l *Lock) store(ctx context.Context, o *operation) error {
	l.client.mu.Lock()
	isGranted := l.isGrantedAt(localNs())
	l.client.mu.Unlock()
	if !isGranted {
		return ErrLost
	}
	wanted, _ := l.client.claimOf(l.name)
	o.claims, o.token = []claim{wanted}, l.Token()
	return l.client.store(ctx, o)
}

func (c *Client) store(ctx context.Context, o *operation) error {
	err := c.run(ctx, o, nil)
	if detail := detailOf(o.reply); err != nil && detail != "" {
		return fmt.Errorf("%w%s", err, detail)
	}
	return err
}

// handleOf: docs/protocol.md, "Kept locks and values".
func handleOf(lock claim, token, secret uint64) string {
	key := strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(lock.key))
	return fmt.Sprintf("dlk1:%d:%d:%016x:%s", lock.namespace, token, secret, key)
}

// operationOn returns an operation on the kept lock, with the secret as its argument.
func operationOn(handle string) (*operation, error) {
	if parts := handleForm.FindStringSubmatch(strings.TrimSpace(handle)); parts != nil {
		namespace, badNamespace := strconv.ParseUint(parts[1], 10, 16)
		token, badToken := strconv.ParseUint(parts[2], 10, 64)
		secret, _ := strconv.ParseUint(parts[3], 16, 64)
		key, _ := url.PathUnescape(parts[4])
		if badNamespace == nil && badToken == nil {
			return &operation{claims: []claim{{namespace: uint16(namespace), key: key}}, token: token, argument: secret}, nil
		}
	}
	return nil, errors.New("this is not the handle of a kept lock, which has the form dlk1:NAMESPACE:TOKEN:SECRET:NAME")
}
