"""Call: a request under way; and which of a session's few request slots it may take."""

import asyncio
import contextlib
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
_GO_FIRST = {Op.RECLAIM: (Op.RELEASE, Op.CONVERT), Op.RELEASE: (Op.RECLAIM, Op.CONVERT), Op.CONVERT: (Op.RECLAIM,),
             Op.ACQUIRE: (Op.RELEASE,)}


class Answered:
    """An event with one waiter, a thread or a task. An exception from a signal handler can leave the inner lock of a
    threading.Event held; this class has no such lock."""

    def __init__(self) -> None:
        self._is_set = False
        self._gate = threading.Lock()
        self._gate.acquire()
        self._wake_task: Callable[[], Any] | None = None

    def is_set(self) -> bool:
        return self._is_set

    def set(self) -> None:
        was_set, self._is_set = self._is_set, True
        if was_set:
            return
        self._gate.release()
        if self._wake_task is not None:
            with contextlib.suppress(RuntimeError):  # its loop has ended
                self._wake_task()

    def wait(self, timeout_s: float | None = None) -> bool:
        if not self._is_set:
            self._gate.acquire(timeout=-1 if timeout_s is None else min(max(timeout_s, 0), threading.TIMEOUT_MAX))
        return self._is_set

    async def wait_async(self) -> None:
        loop, event = asyncio.get_running_loop(), asyncio.Event()
        self._wake_task = lambda: loop.call_soon_threadsafe(event.set)
        if not self._is_set:
            await event.wait()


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
        self.cancels: Call | None = None  # of a cancel: the call that it gives up
        self.cancelling = False  # its cancel is unanswered, and may give its grant back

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


def must_wait(calls: dict[int, Call], call: Call, separates_holds: bool) -> bool:
    """Whether a call about the same lock must be answered first. A reclaim resets the hold's mode and count, and brings
    a released hold back. A node without separate holds would count an acquire with the hold that is being released."""
    earlier = _GO_FIRST.get(call.op)
    if earlier is None or (call.op == Op.ACQUIRE and separates_holds):
        return False
    return any(other.op in earlier and other.key == call.key and not other.queued for other in calls.values())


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
