"""Call: a request under way; and which of a session's few request slots it may take."""

import threading
from collections.abc import Callable
from typing import Any

from . import wire
from .errors import DriftlockError
from .wire import Op, Status

FIRST_RETRY_NS = 100_000_000
LAST_RETRY_NS = 500_000_000
RENEWAL_SLOT = 0
# Without a slot: answers are told apart by nonce.
UNNUMBERED = Op.TIME, Op.QUERY, Op.DESCRIBE, Op.RECLAIM_COMPLETE, *wire.PAGED
MAY_GRANT = Op.ACQUIRE, Op.ACQUIRE_GROUP, Op.CONVERT


class Answered(threading.Event):
    """Told to an event loop as well, which waits for many at once."""

    def __init__(self) -> None:
        super().__init__()
        self._then: Callable[[], Any] | None = None

    def then(self, act: Callable[[], Any]) -> None:
        """Calls act() once it is set, at once where it is. It must not block."""
        self._then = act
        if self.is_set():
            self._act()

    def set(self) -> None:
        super().set()
        self._act()

    def _act(self) -> None:
        act, self._then = self._then, None
        if act is not None:
            act()


class Call:
    """`reply` is its final answer, `more` the records after it, `lease` what keeps that which it grants. Made
    before it has a slot, so that an interrupt finds it whatever has become of it."""

    def __init__(self, op: Op, waits: bool = False) -> None:
        self.op, self.waits = op, waits
        self.slot: int | None = None
        self.records, self.sequence = b"", 0
        self.key = b""  # of the lock that it asks for: namespace and name
        self.done = Answered()
        self.reply: Any = None
        self.lease: Any = None
        self.more = b""
        self.sent: dict[int, int] = {}  # nonce: local time
        self.retry_ns = FIRST_RETRY_NS
        self.due_ns = 0
        self.queued = False
        self.deadlocked = False  # the node has seen it in a cycle of waits
        self.abandoned = False
        self.returned = False  # what it was granted is given back

    def answer_here(self, status: Status) -> None:
        """In the place of the node."""
        self.reply = wire.Reply._make([self.op, status, *[0] * 16])
        self.done.set()

    def count(self) -> int:
        """Records, those that follow included."""
        return len(self.records) // wire.RECORD_BYTES


def free_slot(calls: dict[int, Call], slots: int, call: Call) -> int | None:
    """Who waits may occupy a slot for long: a request that does not always finds one, and threads that wait for
    one lock leave half of them to others. What needs no slot is filed under a number below 0."""
    if call.op in UNNUMBERED:
        return min([0, *calls]) - 1
    free = [slot for slot in range(1, slots) if slot not in calls]
    needed = 1
    if call.waits:
        same = any(other.waits and other.key == call.key for other in calls.values())
        needed = slots // 2 if same else min(2, slots - 1)
    return free[0] if len(free) >= needed else None


def request_records(op: Op, slot: int, sequence: int, fields: dict[str, Any], may_pack: bool = False) -> bytes:
    """Raises DriftlockError where a field does not fit: nothing has been counted then."""
    try:
        if op in wire.PAGED:
            return wire.page_request(op, **fields)
        if op == Op.DESCRIBE:
            return wire.text_request(op, **fields)
        if op == Op.ACQUIRE_GROUP:
            return wire.group_request(may_pack=may_pack, slot=slot, sequence=sequence, **fields)
        if op == Op.QUERY:
            return wire.query_request(**fields)
        if slot < 0:
            return wire.request(op, **fields)
        return wire.request(op, slot=slot, sequence=sequence, **fields)
    except (wire.StructError, TypeError, ValueError) as error:
        raise DriftlockError(f"{op.name.lower()}: {error}") from None
