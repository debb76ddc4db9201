package driftlock

import (
	"fmt"
	"net/netip"
)

const (
	roundsKept      = 8
	firstPauseNs    = 100 * ms
	besideNobodyNs  = 500 * ms // silent servers are asked again at least this often
	besideSingleNs  = 2000 * ms
	besideClusterNs = 30_000 * ms
	awaitsSuspectNs = 300 * ms // how long the first lock waits for silent servers
	awaitsOtherNs   = 5 * ms
)

type round struct {
	nonce   uint64
	key     signer
	answers map[netip.AddrPort]cookieReply
}

// A serviceCheck finds out whether the servers that a client was given are one service.
// docs/protocol.md, "One service".
type serviceCheck struct {
	env                     *environment
	conflict                []netip.AddrPort // two servers that have disagreed, and have not agreed since; or nil
	rounds                  []round
	nextRoundNs, admitsAtNs int64
	pauseNs, pauseMaxNs     int64
}

func newServiceCheck(env *environment) *serviceCheck {
	s := &serviceCheck{env: env, nextRoundNs: never, admitsAtNs: never}
	s.begin()
	return s
}

// begin checks again, with the addresses that the servers have by now.
func (s *serviceCheck) begin() {
	if s.conflict != nil && !(among(s.conflict[0], s.env.servers...) && among(s.conflict[1], s.env.servers...)) {
		s.conflict = nil
	}
	if len(s.env.servers) < 2 {
		s.nextRoundNs, s.admitsAtNs = never, -never
		return
	}
	s.nextRoundNs = least(s.nextRoundNs, s.env.nowNs+least(int64(len(s.rounds)), 1)*firstPauseNs)
	s.pauseNs, s.pauseMaxNs = firstPauseNs, besideNobodyNs
}

func (s *serviceCheck) admission() admission {
	switch {
	case s.conflict != nil:
		return admissionShut
	case s.env.nowNs < s.admitsAtNs:
		return admissionPaused
	}
	return admissionOpen
}

// err is nil without a conflict.
func (s *serviceCheck) err() error {
	if s.conflict == nil {
		return nil
	}
	return fmt.Errorf("%v and %v are two services, and each would grant every lock. List only the nodes of one cluster, "+
		"or one single node", s.conflict[0], s.conflict[1])
}

// step returns when to call again.
func (s *serviceCheck) step(hasSession bool) int64 {
	nowNs := s.env.nowNs
	if hasSession && s.admitsAtNs == never { // the first check must end soon
		s.admitsAtNs, s.nextRoundNs = nowNs+awaitsSuspectNs, nowNs
	}
	if nowNs >= s.nextRoundNs {
		s.ask()
	}
	if nowNs < s.admitsAtNs {
		return least(s.nextRoundNs, s.admitsAtNs)
	}
	return s.nextRoundNs
}

func (s *serviceCheck) ask() {
	key := s.env.key()
	asked := round{s.env.nonce(), signer(key.secret), map[netip.AddrPort]cookieReply{}}
	if s.rounds = append(s.rounds, asked); len(s.rounds) > roundsKept {
		s.rounds = s.rounds[1:]
	}
	// Without that flag, a node that requires encryption would refuse.
	record := openRequest{op: opOpen, flags: flagEncrypted, slots: 1, termNs: s.env.termNs}
	sealed := asked.key.seal(frame(key.id, asked.nonce, appendLayout(nil, recordBytes, record)))
	for _, server := range s.env.servers {
		s.env.datagrams = append(s.env.datagrams, datagram{server, sealed})
	}
	s.nextRoundNs, s.pauseNs = s.env.nowNs+least(s.pauseNs, s.pauseMaxNs), least(2*s.pauseNs, besideClusterNs)
}

// receive returns false if the datagram belongs to no round.
func (s *serviceCheck) receive(server netip.AddrPort, in []byte) bool {
	if len(s.rounds) == 0 {
		return false
	}
	h, ok := parseHeader(in)
	for _, each := range s.rounds {
		if !ok || each.nonce != h.nonce {
			continue
		}
		if h.kind == kindReply {
			if records := each.key.open(in); len(records) >= recordBytes {
				each.answers[server] = decodeCookieReply(records)
				s.judge(each.answers, server)
			}
		}
		return true
	}
	return false
}

// isFinal: a node of a cluster names its service only while it serves.
func isFinal(r cookieReply) bool { return r.service != 0 || r.status == statusCookie }

func (s *serviceCheck) judge(answers map[netip.AddrPort]cookieReply, server netip.AddrPort) {
	nowNs, last := s.env.nowNs, answers[server]
	hasSuspect, isWhole, isKnown := false, true, true
	for _, other := range s.env.servers {
		answer, hasAnswered := answers[other]
		isWhole, isKnown = isWhole && hasAnswered, isKnown && isFinal(answer)
		switch {
		case !hasAnswered:
			hasSuspect = hasSuspect || (last.isSingle != 0 && other.Addr().Is6() == server.Addr().Is6())
		case other == server || last.service == 0 || answer.service == 0:
		case answer.service != last.service && s.conflict == nil:
			s.conflict = []netip.AddrPort{other, server}
		case answer.service == last.service && among(other, s.conflict...) && among(server, s.conflict...):
			s.conflict = nil
		}
	}
	switch {
	case isWhole:
		s.admitsAtNs = least(s.admitsAtNs, nowNs)
	case hasSuspect:
		s.admitsAtNs = least(s.admitsAtNs, nowNs+awaitsSuspectNs)
	case isFinal(last):
		s.admitsAtNs = least(s.admitsAtNs, nowNs+awaitsOtherNs)
	}
	if s.pauseMaxNs = besideClusterNs; s.conflict != nil || hasSuspect {
		s.pauseMaxNs = besideSingleNs
	}
	if s.nextRoundNs = least(s.nextRoundNs, nowNs+s.pauseMaxNs); isKnown && s.conflict == nil {
		s.nextRoundNs = never
	}
}
