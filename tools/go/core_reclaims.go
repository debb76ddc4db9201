package driftlock

// Reclaims show the tickets of loose holds to their owners, a datagram full in each request.

const (
	batchBytes = pageBytes
)

// A batch is one such request. A hold belongs to it for as long as hold.reclaim points to it.
type batch struct {
	link    *link
	call    *call
	holds   []*hold // once it is sent: those that it lists
	members int
	room    int
	flags   uint8
	slots   *slotMap // under which it was sent
}

func (h *hold) withdrawReclaim() {
	if b := h.reclaim; b != nil {
		if h.reclaim, b.members = nil, b.members-1; b.members == 0 {
			b.room = 0
			b.link.withdraw(b.call)
		}
	}
}

func (b *batch) add(h *hold) {
	h.reclaim, b.holds, b.call.names = b, append(b.holds, h), append(b.call.names, h.claim.name())
	b.members, b.room = b.members+1, b.room-reclaimEntryBytes-len(h.claim.key)
}

func (s *holds) reclaim(h *hold, l *link) {
	for _, b := range s.filling {
		if b.link != l {
			continue
		}
		if b.room >= reclaimEntryBytes+len(h.claim.key) && !among(h, b.holds...) {
			b.add(h)
			return
		}
		s.filling = without(s.filling, b)
		break
	}
	s.filling = append(s.filling, s.newBatch(h, l))
}

func (s *holds) newBatch(first *hold, l *link) *batch {
	b := &batch{link: l, room: batchBytes}
	b.call = &call{op: opReclaim, prepare: func() *request { return s.prepare(b) },
		onAnswer: func(r reply) { s.answered(b, r) }}
	b.add(first)
	l.outbox.add(b.call)
	return b
}

func (s *holds) prepare(b *batch) *request {
	// If its answer is lost, the node keeps a hold for one term. The former lease may be longer.
	keptUntilNs := s.env.nowNs + int64(float64(b.link.session.termNs)/(1+s.env.drift))
	added, r := b.holds, &request{}
	b.holds, b.room, b.slots, s.dueNs = nil, 0, s.router.slots, least(s.dueNs, keptUntilNs)
	for _, h := range added {
		if h.reclaim != b || s.env.lostAtNs(h.looseNs) <= s.env.nowNs {
			continue
		}
		h.looseNs, h.wasShown, b.holds = least(h.looseNs, keptUntilNs), true, append(b.holds, h)
		if r.body = appendReclaimEntry(r.body, h); h.looseNs <= s.env.nowNs {
			b.flags, r.flags = flagResumes, flagResumes
		}
	}
	switch len(b.holds) {
	case 0:
		return nil
	case 1:
		h := b.holds[0]
		return &request{claim: h.claim, flags: b.flags, fields: []layout{holdRequest{token: h.token},
			reclaimRequest{permits: h.claim.permits, permitsMax: h.claim.permitsMax, ticket: h.ticket}}}
	}
	return r
}

func appendReclaimEntry(out []byte, h *hold) []byte {
	entry := reclaimEntry{token: h.token, ticket: h.ticket, namespaceID: h.claim.namespace, permits: h.claim.permits,
		permitsMax: h.claim.permitsMax, mode: h.claim.mode, keyLength: uint8(len(h.claim.key))}
	return append(appendLayout(out, reclaimEntryBytes, entry), h.claim.key...)
}

func maySucceedLater(status Status) bool {
	return status.askAgain() || status == ErrFull || status == ErrClockLost
}

func (s *holds) answered(b *batch, answer reply) {
	isList := len(b.holds) > 1
	for i, h := range b.holds {
		r, p := answer, place{b.link, b.link.session, answer.mapVersion, 0}
		if isList && r.status == statusOK {
			if r.ticket = h.ticket; uint64(i) >= decodeReclaimListReply(answer.record[:]).reclaimed { // the node has stopped before this one
				r.status = statusMoving
			}
		}
		if r.mapVersion >= b.slots.version {
			p.epoch = b.slots.epochs[h.slot]
		}
		switch {
		case h.reclaim != b:
			if h.hasEnded && r.status == statusOK {
				s.onLost(h, true)
			}
		case isList && r.status != statusOK && !maySucceedLater(r.status):
			s.newBatch(h, b.link) // each gets an answer of its own
		default:
			h.reclaim = nil
			s.takeReclaim(h, p, r, b.flags == flagResumes)
		}
	}
}

func (s *holds) takeReclaim(h *hold, p place, r reply, resumes bool) {
	if r.status != statusOK && !maySucceedLater(r.status) {
		s.lose(h)
		return
	}
	isInTime := h.looseNs > s.env.nowNs || (resumes && s.env.lostAtNs(h.looseNs) > s.env.nowNs)
	if r.status == statusOK && isInTime {
		if h.ticket = r.ticket; !s.hasMoved(h.slot, p) {
			h.place, h.wasShown, h.looseNs = p, false, p.session.lease.localTimeOf(r.leaseEndNs)
			s.settle(h)
			return
		}
	}
	s.router.wantsMap, s.dueNs = true, least(s.dueNs, s.env.nowNs+pauseNs)
}
