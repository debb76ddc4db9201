package driftlock

import (
	"context"
	"net"
	"net/netip"
	"time"
)

const silence = 600 * time.Millisecond // without an answer: the node may be gone

// A session is one lease at one node. Client.mu guards the fields below the blank line.
type session struct {
	client     *Client
	address    netip.AddrPort
	sealer     sealer
	id         uint64
	epoch      uint32
	ctx        context.Context // done when the session is over
	stop       context.CancelFunc
	quickSlots chan uint8 // free request slots for what does not wait; 0 is the renewals'
	waitSlots  chan uint8
	renewNow   chan struct{}

	conn       *net.UDPConn
	formerConn *net.UDPConn // gets late answers; may be nil
	dialledNs  int64        // when conn replaced it
	clock      nodeClock
	term       time.Duration
	endNs      int64 // steady
	locksEndNs int64 // the same, as far as it counts for the attached locks
	attached   map[*Lock]struct{}
	mapVersion uint32 // the newest that the node has told
	sequences  [256]uint32
	calls      map[*call]struct{}
	sent       map[uint64]transmission // by nonce
	revoked    map[uint64]bool         // tokens whose grant has not been seen yet
	expected   map[lockName]uint64     // tokens whose release may bring an early grant
	early      map[lockName]*earlyGrant
	askedNs    int64 // first datagram since the last answer; 0 = none
	suspect    bool  // an unsigned error says that the node does not know it
}

func newSession(c *Client, address netip.AddrPort, h *handshake, keys sealer) *session {
	slots := h.accepted[2]
	s := &session{
		client: c, address: address, conn: h.conn, sealer: keys, id: le.Uint64(h.accepted[8:]), epoch: h.header.epoch,
		quickSlots: make(chan uint8, slots), waitSlots: make(chan uint8, slots), renewNow: make(chan struct{}, 1),
		term: time.Duration(le.Uint64(h.accepted[48:])), endNs: int64(le.Uint64(h.accepted[56:])),
		calls: map[*call]struct{}{}, sent: map[uint64]transmission{}, revoked: map[uint64]bool{},
		expected: map[lockName]uint64{}, early: map[lockName]*earlyGrant{}, attached: map[*Lock]struct{}{},
	}
	s.ctx, s.stop = context.WithCancel(c.ctx)
	s.clock.learn(h.sentNs[h.header.nonce], localNs(), h.header)
	for slot := uint8(1); slot < slots; slot++ {
		if slot <= (slots+2)/4 {
			s.quickSlots <- slot
		} else {
			s.waitSlots <- slot
		}
	}
	go s.receive(s.conn)
	go s.renew()
	s.tell(claim{}, c.config.describe())
	return s
}

// alive ends a session whose lease is over. The caller holds Client.mu, as for answers.
func (s *session) alive() bool {
	if s.clock.left(s.endNs, localNs()) <= 0 {
		s.stop()
	}
	return s.ctx.Err() == nil
}

func (s *session) answers() bool {
	return s.alive() && (s.askedNs == 0 || localNs()-s.askedNs < int64(silence))
}

// changeSocket goes on from a new source port after silence: only the path of the old one may be broken.
// The caller holds Client.mu.
func (s *session) changeSocket() {
	if !s.alive() || s.answers() || localNs()-s.dialledNs < int64(2*silence) {
		return
	}
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(s.address))
	if err != nil {
		return
	}
	if s.formerConn != nil {
		s.formerConn.Close()
	}
	s.formerConn, s.conn, s.dialledNs = s.conn, conn, localNs()
	go s.receive(conn)
}

func (s *session) closeSockets() {
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	s.conn.Close()
	if s.formerConn != nil {
		s.formerConn.Close()
	}
}

func (s *session) renew() {
	defer s.closeSockets()
	var heardLoss uint64
	for s.ctx.Err() == nil {
		s.client.mu.Lock()
		due := shorter(s.clock.left(s.endNs, localNs()), s.term) / 3
		s.client.mu.Unlock()
		pause(s.ctx, due+time.Millisecond, s.renewNow)
		answer := s.start(request{op: opRenew, detail: heardLoss}, nil).wait()
		if answer.status == statusOK && answer.token != 0 && answer.token != heardLoss {
			heardLoss = answer.token
			signal(s.renewNow) // the node tells one lost hold at a time
		}
	}
}

// tell gives the node a text for people: who this client is, or a lock's full name.
func (s *session) tell(about claim, text string) {
	if text != "" {
		s.start(request{
			op: opDescribe, slot: noRequestSlot, claim: claim{namespace: about.namespace, key: about.key},
			argument: uint64(len(text)), body: []byte(text),
		}, nil)
	}
}
