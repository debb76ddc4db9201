package driftlock

import "net/netip"

const (
	mapPauseNs = 100 * ms // between two requests for the map, unless a newer one is known to exist
	searchNs   = 100 * ms
	wantedNs   = 2000 * ms
	idleNs     = 60000 * ms // a node that is not used for this long loses its session
)

// A router has the links of a client, and the slot map that says which link serves a lock.
type router struct {
	env                   *environment
	listener              listener
	links                 []*link
	slots                 *slotMap
	wantsMap              bool
	fetch                 attempt
	fetchedNs, searchedNs int64
	turn                  int
	idleCheckNs           int64
}

func (r *router) linkTo(address netip.AddrPort) *link {
	for _, l := range r.links {
		if l.address == address {
			return l
		}
	}
	l := &link{env: r.env, address: address, listener: r.listener, openingSinceNs: never,
		neededUntilNs: r.env.nowNs + wantedNs}
	l.outbox.lines, r.links = map[lineName]*ordered[*call]{}, append(r.links, l)
	return l
}

// ownerOf returns nil if nobody is known to serve the slot.
func (r *router) ownerOf(slot int) *link {
	if owner := r.slots.owners[slot]; owner.IsValid() {
		l := r.linkTo(owner)
		l.neededUntilNs = r.env.nowNs + idleNs
		return l
	}
	r.wantsMap = true
	return nil
}

// survey returns a silent owner and the best source of the map, each nil if there is none.
func (r *router) survey() (silent, source *link, newest uint32) {
	for _, l := range r.links {
		if l.isSilent() && among(l.address, r.slots.serving...) {
			silent = l
		} else if l.answers() && (source == nil || l.mapVersion() > source.mapVersion()) {
			source = l
		}
		if l.mapVersion() > newest {
			newest = l.mapVersion()
		}
	}
	return silent, source, newest
}

// step returns when to call again. A link that falls silent wakes the core by its repeats.
func (r *router) step() int64 {
	if r.env.nowNs >= r.idleCheckNs && r.slots.version != 0 && len(r.slots.serving) > 0 {
		r.closeIdle()
	}
	silent, source, newest := r.survey()
	if source != nil && r.fetch.call != nil && !r.fetch.link.answers() {
		r.fetch.withdraw()
	}
	switch {
	case silent != nil && newest == 0 && r.slots.version == 0:
		return r.tryNextAddress(silent)
	case !r.wantsMap && silent == nil && newest <= r.slots.version && len(r.slots.serving) > 0:
		return r.search(r.spares(source), wantedNs)
	case source == nil:
		return r.search(join(r.slots.serving, r.env.servers), searchNs)
	case r.fetch.call != nil:
	case source.mapVersion() <= r.slots.version && r.env.nowNs < r.fetchedNs+mapPauseNs:
		return r.fetchedNs + mapPauseNs
	default:
		r.askMap(source, 0, nil)
	}
	return never
}

// closeIdle keeps the sessions in use, and at least two.
func (r *router) closeIdle() {
	r.idleCheckNs = r.env.nowNs + wantedNs/2
	var kept []netip.AddrPort
	for _, l := range r.links {
		if r.env.nowNs < l.neededUntilNs || l.isBusy() || r.listener.holdsLocksAt(l) {
			kept = append(kept, l.address)
		}
	}
	if len(kept) == len(r.links) {
		return
	}
	kept, allAnswer := r.withSpares(kept), true
	for _, node := range kept {
		l := r.linkTo(node)
		l.wantedUntilNs, allAnswer = r.env.nowNs+wantedNs, allAnswer && l.answers()
	}
	for _, l := range r.links {
		if allAnswer && !among(l.address, kept...) {
			r.links = without(r.links, l)
			l.leave()
			r.idleCheckNs = r.env.nowNs
			return
		}
	}
}

// withSpares adds owners until there are two hosts, or else two ports. Each client has its own order of spares.
func (r *router) withSpares(nodes []netip.AddrPort) []netip.AddrPort {
	first := le.Uint64(r.env.identity) % uint64(len(r.slots.serving))
	owners := join(r.slots.serving[first:], r.slots.serving[:first])
	if len(nodes) == 0 {
		nodes = append(nodes, owners[0])
	}
	for _, node := range join(nodes, owners) {
		if node.Addr() != nodes[0].Addr() {
			return append(without(nodes, node), node)
		}
	}
	if others := without(owners, nodes[0]); len(nodes) == 1 && len(others) > 0 {
		return append(nodes, others[0])
	}
	return nodes
}

// spares: with a session at a second node the client hears at once that the first has failed. Two ports of one host
// may be two lcores of one node.
func (r *router) spares(first *link) (spares []netip.AddrPort) {
	if first == nil {
		return nil
	}
	for _, owner := range r.slots.serving {
		if owner.Addr() != first.address.Addr() {
			spares = append(spares, owner)
		}
	}
	if spares == nil {
		spares = without(r.slots.serving, first.address)
	}
	for _, l := range r.links {
		if l.answers() && among(l.address, spares...) {
			return nil
		}
	}
	return spares
}

// search has a session opened at the next candidate.
func (r *router) search(candidates []netip.AddrPort, pauseNs int64) int64 {
	if len(candidates) == 0 {
		return never
	}
	if nowNs := r.env.nowNs; nowNs >= r.searchedNs+pauseNs {
		r.linkTo(candidates[r.turn%len(candidates)]).wantedUntilNs = nowNs + wantedNs
		r.searchedNs, r.turn = nowNs, r.turn+1
	}
	return r.searchedNs + pauseNs
}

// tryNextAddress: a node that is alone may have several addresses, or a new one. Its session goes on there.
func (r *router) tryNextAddress(l *link) int64 {
	if servers := r.env.servers; r.env.nowNs >= r.searchedNs+silenceNs {
		l.address = servers[(indexOf(servers, l.address)+1)%len(servers)]
		r.links, r.slots, r.searchedNs = []*link{l}, mapOfOne(l.address), r.env.nowNs
	}
	return r.searchedNs + silenceNs
}

// askMap names a silent owner: that is how a cluster learns that clients cannot reach a node.
func (r *router) askMap(l *link, version uint32, text []byte) {
	part := slotMapRequest{offset: uint64(len(text))}
	if silent, _, _ := r.survey(); silent != nil {
		part.unreachable = r.slots.words[silent.address]
	}
	asked := request{flags: flagWithIPv6 | flagInRuns, fields: []layout{part}, body: make([]byte, pageBytes)}
	r.fetch.begin(l, &call{op: opSlotMap, prepare: fixed(asked), onAnswer: func(page reply) {
		r.fetch, r.fetchedNs = attempt{}, r.env.nowNs
		if page.status == statusOK && (text == nil || page.mapVersion == version) {
			r.takePage(l, page, append(text, page.body...))
		}
	}})
}

func (r *router) takePage(l *link, page reply, text []byte) {
	part := decodeSlotMapReply(page.record[:])
	switch r.wantsMap = false; {
	case page.mapVersion == 0:
		if part.isAlone == 1 && (r.slots.version != 0 || len(r.slots.serving) == 0) {
			r.takeMap(mapOfOne(l.address))
			r.links = []*link{l}
		}
	case !r.accepts(page.mapVersion):
	case uint64(len(text)) < part.mapBytes:
		r.askMap(l, page.mapVersion, text)
	default:
		if m := parseMap(page.mapVersion, text[:part.mapBytes], l.address.Addr()); m != nil {
			r.takeMap(m)
		}
	}
}

// accepts: a node may lag behind the map that is here. But versions start again if a service is set up anew, so an
// older map is taken if no lock and no session rests on a newer one.
func (r *router) accepts(version uint32) bool {
	if version >= r.slots.version {
		return version > r.slots.version || among(netip.AddrPort{}, r.slots.owners[:]...)
	}
	_, _, newest := r.survey()
	return !r.listener.holdsLocks() && newest <= version
}

func (r *router) takeMap(m *slotMap) {
	former := r.slots
	r.slots, r.searchedNs = m, -never
	r.listener.mapChanged(former)
}
