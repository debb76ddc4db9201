package driftlock

// A client's will, and the farewell that a closing client signs with it: docs/protocol.md, "Agents".

import "net/netip"

const farewellNs = 100 * ms // a successor heeds a farewell only once its slots have arrived

type will struct {
	head  willHead
	nodes []netip.AddrPort
}

// willOf returns nil if no session is open.
func willOf(c *core) (w *will) {
	nodes := join(c.router.slots.serving)
	for _, l := range c.router.links {
		if l.session == nil {
			continue
		}
		if !among(l.address, nodes...) {
			nodes = append(nodes, l.address)
		}
		own := l.session.clientKey
		key := digest(32, own.secret, []byte("driftlock v1 witness"), c.env.identity)
		w = &will{willHead{magic: willMagic, lockDelayMs: c.env.lockDelayMs, clientID: own.id,
			clientLife: le.Uint64(c.env.identity), key: *(*[32]byte)(key)}, nodes}
	}
	return w
}

// A farewell tells all owners that the client reclaims nothing, for as long as some node does not answer its close.
// That node may be dead, and its successors would wait for the client's lease.
type farewell struct {
	will  *will
	dueNs int64
}

// send sends it if it is due, and returns when to call again.
func (f *farewell) send(env *environment) int64 {
	if f.will == nil {
		return never
	}
	if head := &f.will.head; env.nowNs >= f.dueNs {
		f.dueNs = env.nowNs + farewellNs
		record := appendLayout(nil, recordBytes,
			witnessRecord{op: opWitness, slot: noSlot, clientLife: head.clientLife, hasClosed: 1})
		signed := signer(head.key[:]).seal(frame(head.clientID, 0, record))
		for _, node := range f.will.nodes {
			env.datagrams = append(env.datagrams, datagram{node, signed})
		}
	}
	return f.dueNs
}
