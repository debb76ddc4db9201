package driftlock

import (
	"errors"
	"net/netip"

	"golang.org/x/crypto/curve25519"
)

const (
	openHearsLosses      = 1 << 2
	openEncrypted        = 1 << 3 // in flags and in features
	openOffersAESGCM     = 1 << 5
	featureSeparateHolds = 1 << 0
	featurePacksGroups   = 1 << 2
	featureParksWaits    = 1 << 5
	featureTellsHolds    = 1 << 6
	featureReclaimsMany  = 1 << 7
	featureHearsAgents   = 1 << 8
	featureUsesAESGCM    = 1 << 9
	openRetryNs          = 100 * ms
	opensMax             = 30 // then a new opening follows, with the key that the client has by now
)

// An opening is the handshake by which a session begins. docs/protocol.md, "Opening a session".
type opening struct {
	env    *environment
	key    clientKey
	secret []byte // of X25519
	record [recordBytes]byte
	sentNs map[uint64]int64 // by nonce
	dueNs  int64
}

func newOpening(env *environment, key clientKey) *opening {
	o := &opening{env: env, key: key, sentNs: map[uint64]int64{}}
	o.record[0], o.record[1], o.record[2] = opOpen, openHearsLosses, env.requestSlots
	le.PutUint32(o.record[4:], env.lockDelayMs)
	copy(o.record[8:], join(env.identity, env.random(8)))
	le.PutUint64(o.record[40:], uint64(env.termNs))
	le.PutUint16(o.record[82:], env.namespace)
	if o.key.encrypt {
		o.secret = env.random(32)
		o.record[1] |= openEncrypted
		if hasAESGCM {
			o.record[1] |= openOffersAESGCM
		}
		curve25519.ScalarBaseMult((*[32]byte)(o.record[48:]), (*[32]byte)(o.secret))
	}
	return o
}

func (o *opening) send(to netip.AddrPort) {
	nonce := o.env.nonce()
	o.sentNs[nonce], o.dueNs = o.env.nowNs, o.env.nowNs+openRetryNs
	sealed := signer(o.key.secret).seal(frame(o.key.id, nonce, o.record[:]))
	o.env.datagrams = append(o.env.datagrams, datagram{to, sealed})
}

// receive returns neither session nor refusal if the handshake goes on.
func (o *opening) receive(h header, in []byte) (*session, error) {
	sentNs, asked := o.sentNs[h.nonce]
	if !asked || h.kind != kindReply {
		return nil, nil
	}
	answer := signer(o.key.secret).open(in)
	if answer == nil {
		return nil, nil
	}
	if Status(answer[1]) == statusCookie {
		if string(o.record[24:40]) != string(answer[32:48]) {
			copy(o.record[24:40], answer[32:48])
			o.dueNs = 0
		}
		return nil, nil
	}
	if Status(answer[1]) == ErrDenied && !o.key.encrypt { // the node requires it
		o.key.encrypt = true
		*o = *newOpening(o.env, o.key)
		return nil, nil
	}
	keys, err := o.sealer(h, answer)
	if err != nil {
		return nil, err
	}
	s := &session{
		env: o.env, sealer: keys, id: le.Uint64(answer[8:]), epoch: h.epoch, features: le.Uint32(answer[64:]),
		termNs: int64(le.Uint64(answer[48:])), lease: newLease(o.env.drift, h, sentNs, o.env.nowNs),
		slots: make([]*call, answer[2]), sent: map[uint64]transmission{}, askedNs: never,
		clientKey: o.key, holdMaxNs: int64(le.Uint32(answer[4:])) * ms,
	}
	s.lease.extend(int64(le.Uint64(answer[56:])))
	s.renewNs = s.nextRenewal(3)
	return s, nil
}

func (o *opening) sealer(h header, answer []byte) (sealer, error) {
	status, features := Status(answer[1]), le.Uint32(answer[64:])
	switch {
	case status != statusOK:
		return nil, status
	case h.errNs == unknownError:
		return nil, ErrClockLost
	case features&featureSeparateHolds == 0 || (o.key.encrypt && features&openEncrypted == 0):
		return nil, errors.New("the node is too old for the Go client: upgrade it")
	case answer[2] < 2:
		return nil, errors.New("the node gives a session fewer than 2 request slots")
	}
	key := digest(32, o.key.secret, []byte("driftlock v1 session"), o.record[8:24], answer[16:32], answer[8:16])
	if o.key.encrypt {
		return newEncrypter(key, o.secret, join(answer[32:48], answer[68:84]), features&featureUsesAESGCM != 0)
	}
	return signer(key), nil
}
