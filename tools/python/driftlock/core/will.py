"""A client's will, and the farewell that a closing client signs with it. docs/protocol.md, "Agents"."""

import hashlib
from typing import NamedTuple

from .. import protocol, wire
from ..addresses import Endpoint
from .context import MS, NEVER, Context
from .router import Router

_FAREWELL_NS = 100 * MS  # a successor heeds a farewell only once its slots have arrived


class Will(NamedTuple):
    head: protocol.WillHead
    nodes: list[Endpoint]


def will_of(context: Context, router: Router) -> Will | None:
    """None if no session is open."""
    sessions = {link.address: link.session for link in router.links.values() if link.session}
    if not sessions:
        return None
    own = next(iter(sessions.values())).client_key
    key = hashlib.blake2b(b"driftlock v1 witness" + context.identity, digest_size=32, key=own.key).digest()
    head = protocol.WillHead(lock_delay_ms=context.settings.lock_delay_ms, client_id=own.client_id,
                             client_life=int.from_bytes(context.identity, "little"), key=key)
    return Will(head, list(dict.fromkeys([*sessions, *router.map.serving]))[:protocol.WILL_NODES_MAX])


class Farewell:
    """Tells all owners that the client reclaims nothing, for as long as some node does not answer its close. That node
    may be dead, and its successors would wait for the client's lease."""

    def __init__(self, context: Context, will: Will | None) -> None:
        self._context, self._will = context, will
        self._due_ns = context.now_ns + _FAREWELL_NS if will else NEVER

    def send(self) -> int:
        """Sends it if it is due. Returns when to call again."""
        if self._will and self._context.now_ns >= self._due_ns:
            self._due_ns = self._context.now_ns + _FAREWELL_NS
            head = self._will.head
            record = protocol.WitnessRecord(client_life=head.client_life, has_closed=1).pack()
            data = wire.datagram(head.key, record, session_id=head.client_id, nonce=0, time_ns=0)
            self._context.datagrams += [(node, data) for node in self._will.nodes]
        return self._due_ns
