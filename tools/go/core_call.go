package driftlock

import (
	"hash/crc32"
	"sort"
)

func acquires(op uint8) bool { return op == opAcquire || op == opAcquireGroup }
func mayWait(op uint8) bool  { return acquires(op) || op == opConvert }

func isUnnumbered(op uint8) bool {
	return among(op, opQuery, opSlotMap, opDescribe, opReclaimComplete) || isTextRequest(op)
}

// isNewWork reports whether an overloaded node drops the operation before renewals and releases.
func isNewWork(op uint8) bool {
	return acquires(op) || among(op, opQuery, opSlotMap, opHeld, opDescribe) || isTextRequest(op)
}

// A call is one request in one session.
type call struct {
	op       uint8
	prepare  func() *request // called just before the first sending; nil drops the call
	onAnswer func(reply)     // called with the final answer; may be nil
	names    []lockName
	hashes   []int // see sortedHashes
	waits    bool
	items    string // such an acquire is sent as an acquire_item

	isInFlight     bool
	slot           uint8
	sequence       uint32
	records        []byte
	dueNs, retryNs int64
	isPoll         bool // a wait that was sent as a try, for lack of request slots
	mayPark        bool
	place          uint64 // where the node has parked it
	evictions      uint32 // the node's count at that time
	startedNs      int64
	isConfirmed    bool // a reply has shown that the node has this request, and not that of a copy
	isCancelled    bool
	awaitsCancel   bool     // its final answer counts only after that of its cancel
	queuedNs       int64    // when the node queued it, by the node's clock
	itemKey        string   // of the item whose token is in granted
	granted        []uint64 // for each name, the token that an answer has revealed, or 0
}

func (c *call) standsInLine() bool { return c.waits && c.place == 0 }

func fixed(r request) func() *request { return func() *request { return &r } }

// noteGrants: a refusal reveals a token too, if the lock was granted and moved before the client heard of it.
func (c *call) noteGrants(r reply) {
	if !acquires(c.op) {
		return
	}
	if c.granted == nil {
		c.granted = make([]uint64, len(c.names))
	}
	switch {
	case c.op == opAcquireGroup:
		for i := range c.names {
			if token := r.member(i).token; token != 0 {
				c.granted[i] = token
			}
		}
	case r.status == statusOK:
		c.noteGrant(r.token, r)
	case r.status == statusWrongOwner && decodeRedirectReply(r.record[:]).owner == 0:
		c.noteGrant(decodeMovedGrantReply(r.record[:]).movedToken, r)
	}
}

func (c *call) noteGrant(token uint64, r reply) {
	if c.granted[0] = firstOf(token, c.granted[0]); token != 0 && c.items != "" {
		c.itemKey = grantedKey(c.names[0].key, c.items, r)
	}
}

func (c *call) namesAnItemOf(pool lockName) bool {
	for _, name := range c.names {
		if itsPool, _ := splitItemKey(name.key); pool == (lockName{name.namespace, itsPool}) {
			return true
		}
	}
	return false
}

// excludes tells whether a later call must wait for this one's answer. Datagrams overtake each other: a late reclaim
// would bring a released hold back, and an early try would meet the client's own former hold.
func (c *call) excludes(later *call) bool {
	changesAHold := c.isCancelled || !(acquires(c.op) || c.op == opRecall || isUnnumbered(c.op) || c.queuedNs != 0)
	if changesAHold && later.items != "" {
		return c.namesAnItemOf(later.names[0])
	} else if changesAHold && later.op != opPlace {
		return c.sharesAName(later)
	}
	return false
}

// sharesAName takes linear time for two batches of reclaims, which have dozens of names each.
func (c *call) sharesAName(other *call) bool {
	if len(c.names) <= 1 || len(other.names) <= 1 {
		return c.hasANameOf(other)
	}
	for ours, theirs := c.sortedHashes(), other.sortedHashes(); len(ours) > 0 && len(theirs) > 0; {
		switch {
		case ours[0] < theirs[0]:
			ours = ours[1:]
		case ours[0] > theirs[0]:
			theirs = theirs[1:]
		default:
			return c.hasANameOf(other)
		}
	}
	return false
}

func (c *call) hasANameOf(other *call) bool {
	for _, name := range other.names {
		if among(name, c.names...) {
			return true
		}
	}
	return false
}

// sortedHashes follows names, which only grows.
func (c *call) sortedHashes() []int {
	if len(c.hashes) < len(c.names) {
		for _, name := range c.names[len(c.hashes):] {
			c.hashes = append(c.hashes, int(crc32.ChecksumIEEE([]byte(name.key))))
		}
		sort.Ints(c.hashes)
	}
	return c.hashes
}
