package driftlock

const revokedKept = 256

// A place is where a node last confirmed a hold. If the slot's epoch is another by now, the slot has been away.
type place struct {
	link              *link
	session           *session
	mapVersion, epoch uint32
}

type hold struct {
	grant
	claim      claim
	slot       int
	place      place
	attachment *attachment // nil if it is loose, or has ended
	looseNs    int64       // its deadline without an attachment
	reclaim    *batch      // may be nil
	wasShown   bool        // a reclaim was sent, so a node other than that of place may have it
	isUsed     bool        // the program has got it
	endFlag    uint8       // tells the history why it is released
	hasEnded   bool
	user       any    // what the program has of it; may be nil
	onStepDown func() // may be nil
	onSuspend  func() // may be nil, and may be called more than once for one suspension
	onEnd      func() // may be nil
	onLoss     func() // called after onEnd if the hold was lost; may be nil
}

// untilNs is the local time until which it is sure to be held.
func (h *hold) untilNs() int64 {
	if h.attachment != nil {
		return h.attachment.untilNs
	}
	return h.looseNs
}

// An attachment is the holds that follow one session's lease.
type attachment struct {
	session *session
	untilNs int64
	holds   ordered[*hold]
	digest  uint64
}

func (a *attachment) add(h *hold) {
	a.holds.add(h)
	a.digest += digestOfHold(h.token)
}

func (a *attachment) remove(h *hold) {
	a.holds.remove(h)
	a.digest -= digestOfHold(h.token)
}

// holds are the locks that a client holds. An attached hold shares its session's deadline, and costs nothing. A hold
// becomes loose if its session ends or its slot moves. It then keeps the deadline that it had, until the slot's owner
// has answered its reclaim. A loose hold that is past its deadline is suspended, if the client may resume.
//
// Invariant: no answer extends a hold unless the client has a map at least as new, by which the hold has not moved.
type holds struct {
	env         *environment
	router      *router
	onLost      func(h *hold, isAtANode bool)
	byToken     map[uint64]*hold
	loose       ordered[*hold]
	attachments []*attachment
	revoked     ordered[uint64] // a notice may overtake its grant
	filling     []*batch        // each link has one at most
	dueNs       int64
}

// granted returns nil if the grant cannot be believed. If its slot has moved, the new owner may have been told that
// this client holds nothing more.
func (s *holds) granted(c claim, g grant, l *link, r reply) *hold {
	h := &hold{grant: g, claim: c, slot: c.keySlot(), looseNs: l.session.lease.untilNs,
		place: place{l, l.session, r.mapVersion, uint32(g.token >> epochShift)}}
	if r.op != opRelease {
		h.looseNs = l.session.lease.localTimeOf(r.leaseEndNs)
	}
	if h.looseNs <= s.env.nowNs || s.revoked.has(g.token) || s.hasMoved(h.slot, h.place) || s.byToken[g.token] != nil {
		return nil
	}
	return h
}

// missed stands for a grant that a node has made and that never arrived, so that it can be given back.
func (s *holds) missed(c claim, token uint64, l *link) *hold {
	return &hold{grant: grant{token: token}, claim: c, slot: c.keySlot(), hasEnded: true,
		place: place{l, l.session, s.router.slots.version, uint32(token >> epochShift)}}
}

func (s *holds) add(h *hold) {
	s.byToken[h.token] = h
	s.loose.add(h)
	s.settle(h)
}

// hasStayed tells whether the session that last confirmed a hold still has it, as far as the map here tells.
func (s *holds) hasStayed(h *hold) bool {
	return h.place.link.session == h.place.session && !h.wasShown && !s.hasMoved(h.slot, h.place)
}

func (s *holds) converted(h *hold, mode uint8, g grant) {
	delete(s.byToken, h.token)
	if h.attachment != nil {
		h.attachment.digest += digestOfHold(g.token) - digestOfHold(h.token)
	}
	h.grant, h.claim.mode, s.byToken[g.token] = g, mode, h
	if s.revoked.has(g.token) {
		s.lose(h)
	}
}

func (s *holds) end(h *hold) {
	if h.hasEnded {
		return
	}
	if !s.loose.remove(h) {
		h.attachment.remove(h)
	}
	delete(s.byToken, h.token)
	h.hasEnded, h.attachment, h.looseNs = true, nil, 0
	if h.withdrawReclaim(); h.onEnd != nil {
		h.onEnd()
	}
}

func (s *holds) lose(h *hold) {
	if !h.hasEnded {
		if s.end(h); h.onLoss != nil {
			h.onLoss()
		}
		s.onLost(h, h.wasShown || h.place.link.session == h.place.session)
	}
}

func (s *holds) revoke(token uint64) {
	if s.revoked.add(token); s.revoked.size() > revokedKept {
		s.revoked.remove(s.revoked.first())
	}
	if h := s.byToken[token]; h != nil {
		s.lose(h)
	}
}

func (s *holds) followLeases() {
	for _, a := range s.attachments {
		if a.untilNs = least(a.untilNs, a.session.lease.untilNs); a.untilNs <= s.env.nowNs {
			for _, h := range a.holds.all() {
				s.detach(h)
				s.settle(h)
			}
		}
		if a.session.mapVersion <= s.router.slots.version {
			a.untilNs = a.session.lease.untilNs
		}
	}
}

func (s *holds) sessionEnded(ended *session) {
	a := s.attachmentOf(ended)
	for _, h := range a.holds.all() {
		s.detach(h)
	}
	s.attachments = without(s.attachments, a)
	for _, h := range s.loose.all() {
		if h.place.session == ended && ended.isShared {
			if s.end(h); h.onLoss != nil {
				h.onLoss()
			}
		} else if h.place.session == ended {
			h.looseNs, s.dueNs = least(h.looseNs, ended.lease.untilNs), 0
		}
	}
}

func (s *holds) mapChanged() {
	for _, a := range s.attachments {
		for _, h := range a.holds.all() {
			if s.hasMoved(h.slot, h.place) {
				s.detach(h)
			}
		}
	}
	s.dueNs = 0
}

func (s *holds) step() {
	if s.env.nowNs >= s.dueNs {
		s.dueNs = never
		for _, h := range s.loose.all() {
			s.settle(h)
		}
		s.dueNs = greater(s.dueNs, s.env.nowNs+pauseNs)
	}
}

func (s *holds) wakeNs() int64 {
	wakeNs := s.dueNs
	for _, a := range s.attachments {
		if a.holds.size() > 0 {
			wakeNs = least(wakeNs, a.untilNs)
		}
	}
	return wakeNs
}

func (s *holds) hasMoved(slot int, p place) bool {
	m := s.router.slots
	if p.mapVersion > m.version { // not known yet, unless the node has become a lone one
		return m.version == 0 && m.owners[slot] != p.link.address
	}
	return m.owners[slot] != p.link.address || (p.mapVersion != m.version && m.epochs[slot] != p.epoch)
}

func (s *holds) attachmentOf(of *session) *attachment {
	for _, a := range s.attachments {
		if a.session == of {
			return a
		}
	}
	s.attachments = append(s.attachments, &attachment{session: of})
	return s.attachments[len(s.attachments)-1]
}

func (s *holds) detach(h *hold) {
	h.attachment.remove(h)
	h.looseNs, h.attachment = h.attachment.untilNs, nil
	s.loose.add(h)
}

func (s *holds) attach(h *hold) {
	a := s.attachmentOf(h.place.session)
	s.followLeases()
	s.loose.remove(h)
	a.add(h)
	h.attachment, h.place.epoch = a, s.router.slots.epochs[h.slot]
}

// settle takes the next step for a loose hold.
func (s *holds) settle(h *hold) {
	dueNs := h.looseNs
	if dueNs <= s.env.nowNs {
		if dueNs = s.env.lostAtNs(dueNs); dueNs <= s.env.nowNs {
			s.lose(h)
			return
		}
		// Only a reclaim resumes it, and a node may keep it without a session.
		if h.wasShown = true; h.onSuspend != nil {
			h.onSuspend()
		}
	}
	var owner *link
	switch {
	case !s.hasStayed(h):
		owner = s.router.ownerOf(h.slot)
	case h.place.session.mapVersion <= s.router.slots.version:
		h.withdrawReclaim()
		s.attach(h)
		return
	}
	if s.dueNs = least(s.dueNs, dueNs); h.reclaim == nil || h.reclaim.link != owner {
		if h.withdrawReclaim(); owner != nil {
			s.reclaim(h, owner)
		}
	}
}
