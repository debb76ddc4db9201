"""Opening: the handshake by which a session begins. docs/protocol.md, "Opening a session"."""

from typing import NamedTuple

from .. import protocol, wire
from ..addresses import Endpoint
from ..errors import DriftlockError
from ..keys import ClientKey
from ..seal import KeyShare, Seal
from ..wire import Kind, Status
from .context import MS, Context
from .lease import Lease

_RETRY_NS = 100 * MS
_NONCES_KEPT = 30
REQUIRED_FEATURES = (protocol.SEPARATE_HOLDS | protocol.NAMES_CLIENTS | protocol.PACKS_GROUPS | protocol.PARKS_WAITS |
                     protocol.TELLS_HOLDS | protocol.RECLAIMS_MANY | protocol.HEARS_AGENTS | protocol.KEEPS_LOCKS |
                     protocol.RESUMES_HOLDS)


class Opened(NamedTuple):
    reply: wire.OpenReply
    key: bytes | Seal
    epoch: int
    lease: Lease
    client_key: ClientKey
    life: int
    round_trip_ns: int = 0
    service: int = 0  # see protocol.CookieReply


class Opening:
    def __init__(self, context: Context, former: "Opening | None" = None) -> None:
        self._context, self._key = context, context.key()
        self.unanswered: int = former.unanswered if former else 0  # opens since the last cookie
        self.opens_for_cookie = 0  # if the first open was answered, its repeats do not count
        self._first_nonce: int | None = None
        self._service = 0
        self._nonce, self._cookie = context.identity + context.random(8), bytes(16)
        self._share = KeyShare(context.random(32)) if self._key.encrypt else None
        self._sent_ns: dict[int, int] = {}  # by the datagram's nonce
        self.due_ns = context.now_ns

    def is_spent(self) -> bool:
        """Then a new opening follows, with the key and the identity that the client has by now."""
        return len(self._sent_ns) >= _NONCES_KEPT or not self._nonce.startswith(self._context.identity)

    def send(self, address: Endpoint) -> None:
        context, settings, nonce = self._context, self._context.settings, self._context.nonce()
        record = wire.open_request(settings.request_slots, self._nonce, self._cookie, settings.term_ns,
                                   settings.lock_delay_ms, settings.namespace, settings.resume_root())
        if self._share:
            record = wire.with_public_key(record, self._share.public_key, protocol.OFFERS_AES_GCM)
        context.datagrams.append((address, wire.datagram(self._key.key, record, session_id=self._key.client_id,
                                                         stamp_source=protocol.STEP_UNIT,
                                                         nonce=nonce, time_ns=context.tai_ns)))
        if not self.unanswered:
            self._first_nonce = nonce
        self.unanswered += 1
        self._sent_ns[nonce], self.due_ns = context.now_ns, context.now_ns + settings.hurried(_RETRY_NS)

    def receive(self, nonce: int, data: bytes) -> Opened | Status | None:
        """A Status is a refusal. None: the handshake goes on."""
        parsed = wire.parse(data, self._key.key) if nonce in self._sent_ns else None
        if not parsed or parsed[0].kind != Kind.REPLY:
            return None
        header, reply, sent_ns = parsed[0], wire.parse_open_reply(parsed[1]), self._sent_ns[nonce]
        if reply.status == Status.COOKIE:
            if reply.cookie != self._cookie:
                self._cookie, self.due_ns = reply.cookie, self._context.now_ns
                self._service = protocol.CookieReply.unpack(parsed[1]).service
                self.opens_for_cookie, self.unanswered = 1 if nonce == self._first_nonce else self.unanswered, 0
            return None
        if reply.status == Status.DENIED and not self._share:
            return self._retry_encrypted()
        if refusal := self._refusal(header, reply):
            return refusal
        key = wire.session_key(self._key.key, self._nonce, reply.node_nonce, reply.session_id)
        lease = Lease(self._context.settings.drift, header, sent_ns, self._context.now_ns, wire.clock_steps(data))
        lease.extend(reply.lease_end_ns)
        aes_gcm = bool(reply.features & protocol.USES_AES_GCM)
        return Opened(reply, self._share.agree(key, wire.public_key_of(parsed[1]), aes_gcm) if self._share else key,
                      header.epoch, lease, self._key, int.from_bytes(self._nonce[:8], "little"),
                      self._context.now_ns - sent_ns, self._service)

    def _retry_encrypted(self) -> Status | None:
        try:
            self._share = KeyShare(self._context.random(32))
        except DriftlockError:  # the package `cryptography` is missing
            return Status.DENIED
        self._nonce, self._cookie = self._context.identity + self._context.random(8), bytes(16)
        self._sent_ns.clear()
        self.due_ns = self._context.now_ns
        return None

    def _refusal(self, header: wire.Header, reply: wire.OpenReply) -> Status:
        if reply.status != Status.OK:
            return reply.status
        if header.error_ns == wire.UNKNOWN_ERROR:
            return Status.CLOCK_LOST
        if reply.slots < 2:  # one is kept for renewals
            return Status.BAD_REQUEST
        required = REQUIRED_FEATURES | (protocol.ENCRYPTS if self._share else 0)
        return Status.BAD_VERSION if required & ~reply.features else Status.OK
