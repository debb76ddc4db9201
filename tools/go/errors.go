package driftlock

import (
	"errors"
	"fmt"
	"math"
	"time"
)

// A Status is a node's answer. Test for one with errors.Is.
type Status uint8

// Why a node refuses a lock.
const (
	ErrBusy         Status = statusBusy
	ErrFull         Status = statusFull
	ErrClockLost    Status = statusClockLost
	ErrDenied       Status = statusDenied
	ErrModeConflict Status = statusModeConflict
	ErrNotReady     Status = statusNotReady
	ErrDeadlock     Status = statusDeadlock
	ErrQuota        Status = statusQuota
	ErrOldNode      Status = statusBadVersion
	ErrNotStored    Status = statusNotStored
	ErrTooLong      Status = statusTooLong
)

var (
	// ErrLost says that the lease is over or the lock was revoked: another client may hold it.
	ErrLost = errors.New("the lock is not held any more")
	// ErrClosed says that the client was closed.
	ErrClosed = errors.New("the client is closed")
	// ErrInUse says that a closed client keeps locks, because the program has not unlocked them yet.
	ErrInUse = errors.New("locks stay taken until their Unlock, or until Abandon")
	// ErrNoAnswer says that no node answered within Config.Timeout.
	ErrNoAnswer = errors.New("no answer: UDP does not reach the node, or the node does not know this key. `driftlock status` " +
		"at the node names the keys that it has refused")
)

// errSeveralNodes tells LockAll that no one node serves all locks of the group.
var errSeveralNodes = errors.New("the locks are on several nodes")

// The remedies that are appended to the most common errors of set-up.
const (
	remedyNoKey = "A client needs a key: name its file in DRIFTLOCK_KEY_FILE. The operator makes one with " +
		"`driftlock key add`. To try driftlock without a service, run `driftlock dev`"
	remedyNotReadable = "Name a key file that this user may read in DRIFTLOCK_KEY_FILE"
	remedyNotAKey     = "A key file has the text that `driftlock key add` or `driftlock keygen` prints"
	remedyNoNode      = "No node listens there: start it, correct the address (by default from DRIFTLOCK_SERVER), " +
		"or run `driftlock dev` to try driftlock without a service"
)

// portRefused is an ErrNoAnswer whose cause is known.
type portRefused struct{}

func (portRefused) Error() string { return "no answer: connection refused. " + remedyNoNode }
func (portRefused) Unwrap() error { return ErrNoAnswer }

var meanings = map[Status]string{
	ErrBusy:         "another holder has the lock",
	ErrFull:         "a table of the node is full",
	ErrClockLost:    "the node has lost its clock and grants nothing; `driftlock clock` on the node's machine says why",
	ErrDenied:       "this key has no such right in this namespace; an operator sees its rights with `driftlock key list`",
	ErrModeConflict: "the lock is in use in another mode or size",
	ErrNotReady:     "the node is not ready: leases from before its start may still run",
	ErrDeadlock:     "another holder waits for the same upgrade: one of the two must unlock",
	ErrQuota:        "the quota of this client or namespace is used up",
	ErrOldNode:      "the node is too old for this client, or for priorities and pools: upgrade it",
	ErrNotStored:    "the node has not stored it",
	ErrTooLong:      "the lock cannot be kept for so long",
}

var obstacles = map[uint8]string{
	obstacleDisk: ": it cannot write to its state directory",
	obstacleEtcd: ": it cannot write to etcd",
}

func (s Status) Error() string {
	if meaning, known := meanings[s]; known {
		return meaning
	}
	return fmt.Sprintf("the node answered with status %d", uint8(s))
}

// asError translates the outcome of an operation.
func (s Status) asError() error {
	switch s {
	case statusOK:
		return nil
	case statusNotHeld, statusStaleToken, statusRevoked:
		return ErrLost
	case statusSessionEnded:
		return ErrClosed
	case statusWrongOwner:
		return errSeveralNodes
	}
	return s
}

// detailOf returns what a refusal says beyond its status.
func detailOf(r *reply) string {
	switch {
	case r == nil:
		return ""
	case r.status == ErrNotStored:
		return obstacles[decodeStoreReply(r.record[:]).obstacle]
	case r.status == ErrTooLong:
		return fmt.Sprintf(": its namespace allows %v", time.Duration(decodeStoreReply(r.record[:]).longestNs))
	case r.status != ErrModeConflict:
		return ""
	}
	switch size := decodeConflictReply(r.record[:]).lockSize; size {
	case 0:
		return ""
	case math.MaxUint16:
		return ": others use this name as a lock, not as a semaphore or pool"
	default:
		return fmt.Sprintf(": others use this name as a semaphore of size %d", size)
	}
}

// mayPass tells whether a call that failed with err may succeed later.
func mayPass(err error) bool {
	var status Status
	if errors.As(err, &status) {
		return !among(status, ErrDenied, ErrModeConflict, statusBadRequest, ErrOldNode, ErrTooLong)
	}
	return errors.Is(err, ErrNoAnswer) || errors.Is(err, ErrLost)
}

// askAgain tells whether the request belongs in another session.
func (s Status) askAgain() bool {
	return s == statusSessionEnded || s == statusWrongOwner || s == statusMoving
}
