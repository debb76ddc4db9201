"""ServiceCheck: whether the servers that a client was given are one service. docs/protocol.md, "One service"."""

from collections import deque
from typing import NamedTuple

from .. import protocol, wire
from ..addresses import Endpoint, is_ipv6, text_of
from ..wire import Kind, Status
from .context import MS, NEVER, Admission, Context

_FIRST_PAUSE_NS = 100 * MS
_BESIDE_NOBODY_NS = 500 * MS  # silent servers are asked again at least this often
_BESIDE_SINGLE_NS = 2000 * MS
_BESIDE_CLUSTER_NS = 30_000 * MS
_AWAITS_SUSPECT_NS = 300 * MS  # how long the first lock waits for silent servers
_AWAITS_OTHER_NS = 5 * MS


class _Round(NamedTuple):
    nonce: int
    key: bytes
    answers: dict[Endpoint, protocol.CookieReply]


class ServiceCheck:
    def __init__(self, context: Context) -> None:
        self._context = context
        self.conflict: tuple[Endpoint, ...] = ()  # two servers that have disagreed, and have not agreed since
        self._servers: list[Endpoint] = []
        self._rounds: deque[_Round] = deque(maxlen=8)
        self._next_round_ns = self._admits_at_ns = NEVER
        self._pause_ns = self._pause_max_ns = 0
        self.begin()

    def begin(self) -> None:
        """Checks again, with the addresses that the servers have by now."""
        self._servers = self._context.servers
        if not set(self.conflict) <= set(self._servers):
            self.conflict = ()
        if len(self._servers) < 2:
            self._next_round_ns, self._admits_at_ns = NEVER, 0
            return
        self._next_round_ns = min(self._next_round_ns, self._context.now_ns + (_FIRST_PAUSE_NS if self._rounds else 0))
        self._pause_ns, self._pause_max_ns = _FIRST_PAUSE_NS, _BESIDE_NOBODY_NS

    def admission(self) -> Admission:
        if self.conflict:
            return Admission.SHUT
        return Admission.OPEN if self._context.now_ns >= self._admits_at_ns else Admission.PAUSED

    def explain(self) -> str:
        return (f"{' and '.join(map(text_of, self.conflict))} are two services, and each would grant every lock. List "
                "only the nodes of one cluster, or one single node")

    def step(self, has_session: bool) -> int:
        """Returns when to call again."""
        now_ns = self._context.now_ns
        if has_session and self._admits_at_ns == NEVER:  # the first check must end soon
            self._admits_at_ns, self._next_round_ns = now_ns + _AWAITS_SUSPECT_NS, now_ns
        if now_ns >= self._next_round_ns:
            self._ask()
        return min(self._next_round_ns, self._admits_at_ns if now_ns < self._admits_at_ns else NEVER)

    def _ask(self) -> None:
        context, key, nonce = self._context, self._context.key(), self._context.nonce()
        self._rounds.append(_Round(nonce, key.key, {}))
        # Without that flag, a node that requires encryption would refuse.
        record = protocol.OpenRequest(flags=protocol.ENCRYPTED, term_ns=context.settings.term_ns).pack()
        datagram = wire.datagram(key.key, record, session_id=key.client_id, nonce=nonce, time_ns=context.tai_ns)
        context.datagrams += [(server, datagram) for server in self._servers]
        self._next_round_ns = context.now_ns + min(self._pause_ns, self._pause_max_ns)
        self._pause_ns = min(2 * self._pause_ns, _BESIDE_CLUSTER_NS)

    def receive(self, server: Endpoint, data: bytes) -> bool:
        """False if the datagram belongs to no round."""
        if not self._rounds or len(data) < wire.HEADER.size:
            return False
        nonce = protocol.Header.unpack(data).nonce
        asked = next((each for each in self._rounds if each.nonce == nonce), None)
        parsed = asked and wire.parse(data, asked.key)
        if asked and parsed and parsed[0].kind == Kind.REPLY:
            asked.answers[server] = protocol.CookieReply.unpack(parsed[1])
            self._judge(asked.answers, server)
        return asked is not None

    def _judge(self, answers: dict[Endpoint, protocol.CookieReply], server: Endpoint) -> None:
        now_ns, last = self._context.now_ns, answers[server]
        for other, reply in answers.items():
            if last.service and reply.service not in (0, last.service):
                self.conflict = self.conflict or (other, server)
            elif last.service and reply.service and set(self.conflict) == {other, server}:
                self.conflict = ()
        silent = [each for each in self._servers if each not in answers]
        has_suspect = bool(last.is_single) and any(is_ipv6(each) == is_ipv6(server) for each in silent)
        if not silent:
            self._admits_at_ns = min(self._admits_at_ns, now_ns)
        elif _is_final(last):
            wait_ns = _AWAITS_SUSPECT_NS if has_suspect else _AWAITS_OTHER_NS
            self._admits_at_ns = min(self._admits_at_ns, now_ns + wait_ns)
        self._pause_max_ns = _BESIDE_SINGLE_NS if self.conflict or has_suspect else _BESIDE_CLUSTER_NS
        is_done = not silent and not self.conflict and all(map(_is_final, answers.values()))
        self._next_round_ns = NEVER if is_done else min(self._next_round_ns, now_ns + self._pause_max_ns)


def _is_final(reply: protocol.CookieReply) -> bool:
    """A node of a cluster names its service only while it serves."""
    return reply.service != 0 or reply.status == Status.COOKIE
