"""How a session begins: an open without a cookie, then one with the cookie that the node has answered."""

import secrets
import time
from typing import NamedTuple

from . import clocks, wire
from .calls import FIRST_RETRY_NS, LAST_RETRY_NS
from .errors import NodeSilent
from .keys import ClientKey
from .path import Path
from .seal import KeyShare, Seal
from .wire import Kind, Status

_SLOTS = 16
_REFUSALS = {Status.BAD_REQUEST: "it says bad request; is its limits.slots_per_session below 2?",
             Status.DENIED: "it takes only encrypted sessions: add `encrypt = true` to the key file",
             Status.BAD_VERSION: "it is too old to encrypt"}


class Wishes(NamedTuple):
    key: ClientKey
    life: bytes  # 8 random bytes, the same in all sessions of one client
    term_ns: int
    lock_delay_ms: int
    early_grants: bool = False


class Opened(NamedTuple):
    header: wire.Header
    reply: wire.OpenReply
    key: bytes | Seal
    sent_ns: int


def _exchange(path: Path, key: ClientKey, record: bytes, wait_ns: int) -> tuple[wire.Header, bytes] | None:
    deadline, nonce = clocks.local_ns() + wait_ns, secrets.randbits(64)
    path.send(wire.datagram(key.key, record, session_id=key.client_id, nonce=nonce, time_ns=clocks.tai_ns()))
    while (left_ns := deadline - clocks.local_ns()) > 0:
        path.wait(left_ns)
        for data in path.received():
            parsed = wire.parse(data, key.key)
            if parsed and parsed[0].nonce == nonce and parsed[0].kind == Kind.REPLY:
                return parsed[0], parsed[1]
    return None


def _attempt(path: Path, wishes: Wishes, deadline_ns: int) -> Opened | Status | None:
    """Under one nonce, so that a late answer to it is none to the next. None: the node is silent."""
    key, nonce, cookie = wishes.key.current(), wishes.life + secrets.token_bytes(8), bytes(16)
    share = KeyShare(secrets.token_bytes(32)) if key.encrypt else None
    retry_ns = FIRST_RETRY_NS
    while (sent_ns := clocks.local_ns()) < deadline_ns:
        record = wire.open_request(_SLOTS, nonce, cookie, wishes.term_ns, wishes.lock_delay_ms)
        found = _exchange(path, key, wire.with_public_key(record, share.public_key) if share else record, retry_ns)
        if found is None:
            retry_ns = min(2 * retry_ns, LAST_RETRY_NS)
            continue
        header, reply = found[0], wire.parse_open_reply(found[1])
        if reply.status == Status.COOKIE:
            cookie = reply.cookie
            continue
        if reply.status != Status.OK:
            return Status(reply.status)
        if header.error_ns == wire.UNKNOWN_ERROR:  # no lease of its could be kept
            return Status.CLOCK_LOST
        if reply.slots < 2:  # one is kept for renewals
            return Status.BAD_REQUEST
        if share and not reply.features & wire.ENCRYPTS:
            return Status.BAD_VERSION
        plain = wire.session_key(key.key, nonce, reply.node_nonce, reply.session_id)
        return Opened(header, reply, share.agree(plain, wire.public_key_of(found[1])) if share else plain, sent_ns)
    return None


def open_session(path: Path, node: str, wishes: Wishes, within_s: float) -> Opened:
    deadline_ns, pause_s, why = clocks.local_ns() + int(within_s * 1e9), 0.025, ""
    while (outcome := _attempt(path, wishes, deadline_ns)) is not None:
        if isinstance(outcome, Opened):
            return outcome
        why = _REFUSALS.get(outcome, f"it says {outcome.name.lower().replace('_', ' ')}")
        time.sleep(pause_s)  # not ready, or full: a little later, and later each time
        pause_s = min(pause_s * 1.2, 0.5)
    why = why or path.trouble or "is the node up, and is the key one it knows?"
    raise NodeSilent(f"{node} opened no session within {within_s:g} s: {why}")
