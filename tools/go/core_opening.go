package driftlock

import (
	"errors"
	"net/netip"

	"golang.org/x/crypto/curve25519"
)

const (
	openRetryNs = 100 * ms
	opensMax    = 30 // then a new opening follows, with the key that the client has by now

	requiredFeatures = featureSeparateHolds | featureNamesClients | featurePacksGroups | featureParksWaits |
		featureTellsHolds | featureReclaimsMany | featureHearsAgents | featureKeepsLocks | featureResumesHolds
)

// An opening is the handshake by which a session begins. docs/protocol.md, "Opening a session".
type opening struct {
	env     *environment
	key     clientKey
	secret  []byte // of X25519
	record  openRequest
	sentNs  map[uint64]int64 // by nonce
	dueNs   int64
	service uint64 // of the last cookie

	unanswered     int // opens since the last cookie
	opensForCookie int // how many opens the cookie took; 0 without a cookie

	firstNonce uint64 // of the first unanswered open: if that is answered, its repeats do not count
}

func newOpening(env *environment, key clientKey) *opening {
	env.drawSalt()
	o := &opening{env: env, key: key, sentNs: map[uint64]int64{}}
	o.record = openRequest{op: opOpen, flags: flagHearsLosses, slots: env.requestSlots, lockDelayMs: env.lockDelayMs,
		termNs: env.termNs, namespaceID: env.namespace, resumeRoot: env.resumeRoot()}
	copy(o.record.clientNonce[:], join(env.identity, env.random(8)))
	if o.key.encrypt {
		o.secret = env.random(32)
		o.record.flags |= flagEncrypted
		if hasAESGCM {
			o.record.flags |= flagOffersAESGCM
		}
		curve25519.ScalarBaseMult(&o.record.publicKey, (*[32]byte)(o.secret))
	}
	return o
}

func (o *opening) send(to netip.AddrPort) {
	nonce := o.env.nonce()
	if o.unanswered == 0 {
		o.firstNonce = nonce
	}
	o.unanswered++
	o.sentNs[nonce], o.dueNs = o.env.nowNs, o.env.nowNs+o.env.hurried(openRetryNs)
	sealed := signer(o.key.secret).seal(frame(o.key.id, nonce, appendLayout(nil, recordBytes, o.record)))
	o.env.datagrams = append(o.env.datagrams, datagram{to, sealed})
}

// receive returns neither session nor refusal if the handshake goes on.
func (o *opening) receive(h header, in []byte) (*session, error) {
	sentNs, asked := o.sentNs[h.nonce]
	if !asked || h.kind != kindReply {
		return nil, nil
	}
	records := signer(o.key.secret).open(in)
	if len(records) < recordBytes {
		return nil, nil
	}
	answer := decodeOpenReply(records)
	if answer.status == statusCookie {
		if o.record.cookie != answer.cookie {
			o.record.cookie, o.dueNs, o.service = answer.cookie, 0, decodeCookieReply(records).service
			o.opensForCookie, o.unanswered = o.unanswered, 0
			if h.nonce == o.firstNonce {
				o.opensForCookie = 1
			}
		}
		return nil, nil
	}
	if answer.status == ErrDenied && !o.key.encrypt { // the node requires it
		o.key.encrypt = true
		*o = *newOpening(o.env, o.key)
		return nil, nil
	}
	keys, err := o.sealer(h, answer)
	if err != nil {
		return nil, err
	}
	s := &session{
		life: le.Uint64(o.record.clientNonce[:]), roundTripNs: least(o.env.nowNs-sentNs, lastRetryNs),
		env: o.env, sealer: keys, id: answer.sessionID, epoch: h.epoch, features: answer.features,
		termNs: answer.termNs, lease: newLease(o.env.drift, h, sentNs, o.env.nowNs),
		slots: make([]*call, answer.slots), sent: map[uint64]transmission{}, askedNs: never,
		clientKey: o.key, holdMaxNs: int64(answer.holdMaxMs) * ms, service: o.service, answeredNs: o.env.nowNs,
	}
	s.lease.extend(answer.leaseEndNs)
	s.renewNs = s.nextRenewal(3)
	return s, nil
}

func (o *opening) sealer(h header, answer openReply) (sealer, error) {
	status, features := answer.status, answer.features
	switch {
	case status != statusOK:
		return nil, status
	case h.errorNs == unknownError:
		return nil, ErrClockLost
	case features&requiredFeatures != requiredFeatures || (o.key.encrypt && features&featureEncrypts == 0):
		return nil, ErrOldNode
	case answer.slots < 2:
		return nil, errors.New("the node gives a session fewer than 2 request slots")
	}
	key := digest(32, o.key.secret, []byte("driftlock v1 session"), o.record.clientNonce[:], answer.nodeNonce[:],
		le.AppendUint64(nil, answer.sessionID))
	if o.key.encrypt {
		return newEncrypter(key, o.secret, join(answer.cookie[:], answer.publicKeyEnd[:]), features&featureUsesAESGCM != 0)
	}
	return signer(key), nil
}
