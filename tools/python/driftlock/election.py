"""Leader election: the lock's holder leads, candidates wait for the lock, and others watch it."""

import asyncio
import contextlib
import math
import time
from collections.abc import AsyncIterator, Callable, Iterator
from typing import Any

from .arguments import duration_ns
from .errors import DriftlockError, LockLost, NodeSilent, Refused, WrongArgument
from .kept import value_bytes
from .locks import Lock
from .state import LockState, lock_state
from .wire import Mode, Op, Reply, Status

_PAUSE_S = 0.25
_WATCH_NS = 1_000_000_000  # then a watch asks again, in case a push was lost
_GRACE_NS_MAX = 1 << 58
_FINAL = Status.DENIED, Status.MODE_CONFLICT, Status.BAD_REQUEST, Status.BAD_VERSION


class Candidate:
    """One client's part in one election."""

    def __init__(self, client: Any, key: str, value: str | bytes, grace: float, **terms: Any) -> None:
        self._client, self._key, self._value = client, key, value_bytes(value)
        self._options = {"wait": math.inf, "stands_by": True, **terms}
        self.grace_ns = min(duration_ns(grace, "grace"), _GRACE_NS_MAX)
        self._has_led = False
        self._lock: Lock | None = None

    def lead(self) -> Iterator[Lock]:
        try:
            while True:
                with _unless_final():
                    self._client._open_within(math.inf)
                    self._prepare()
                    lock = self._lock = self._client._lock(self._key, reentrant=False, **self._options)
                    if self._value:
                        lock.set_value(self._value)
                    self._begin(lock)
                    while lock.await_resume():
                        yield lock
                        if lock.still_held():
                            return
                time.sleep(self.end_term())
        finally:
            with contextlib.suppress(DriftlockError):  # lost, or the node is silent: its lease ends by itself
                if self._lock is not None:
                    self._lock.release()
            self.end_term()

    async def lead_async(self) -> AsyncIterator[Lock]:
        try:
            while True:
                with _unless_final():
                    await self._client._open_within_async(math.inf)
                    self._prepare()
                    lock = self._lock = await self._client._lock_async(self._key, **self._options)
                    if self._value:
                        await lock.set_value_async(self._value)
                    self._begin(lock)
                    while await lock.await_resume_async():
                        yield lock
                        if lock.still_held():
                            return
                await asyncio.sleep(self.end_term())
        finally:
            self.end_term()

    def _prepare(self) -> None:
        if (longest_ns := self._client._backend.prepare_work(self.grace_ns)) is not None:
            raise WrongArgument(f"a grace of {self.grace_ns / 1e9:g} s does not fit the longest lease that the node "
                                f"grants: ask for at most {longest_ns // 10**6} ms, or raise the node's "
                                "lease.term_max_ms")

    def _begin(self, lock: Lock) -> None:
        self._client._longest_grace_ns = max(self._client._longest_grace_ns, self.grace_ns)
        if not lock._begin_work(self.grace_ns):
            raise LockLost(self._key)
        self._has_led = True

    def end_term(self) -> float:
        """Releases the lock in the background. Returns the pause before the next attempt."""
        lock, has_led = self._lock, self._has_led
        self._lock, self._has_led = None, False
        if lock is not None:
            lock._give_up()
        return 0 if has_led else _PAUSE_S


@contextlib.contextmanager
def _unless_final() -> Iterator[None]:
    """A candidate never gives up for a reason that may pass."""
    try:
        yield
    except (LockLost, NodeSilent, Refused) as error:
        if isinstance(error, Refused) and error.status in _FINAL:
            raise


def watch(next_change: Callable[[str, int, int], LockState], key: str) -> Iterator[LockState]:
    """docs/protocol.md, "Watching"."""
    last: LockState | None = None
    unknown: Status | None = None  # why the holder is not known now
    while True:
        state = _ask(next_change, key, last.ticket if last else 0)
        if last and state.status in (Status.TIMEOUT, Status.PARKED):  # no change
            state = last._replace(sigma_ns=last.ticket)
        if state.status == Status.OK:
            follows_gap = last is not None and _has_gap(last, state, unknown is not None)
            if last is None or unknown or follows_gap or not _is_same(last, state) or last.value != state.value:
                yield state._replace(follows_gap=follows_gap)
            last, unknown = state, None
        elif state.status != unknown:
            unknown = state.status
            yield state
        if unknown or not state.ticket:  # without a ticket, the node's table of watched locks is full
            time.sleep(_PAUSE_S)


def _is_same(last: LockState, state: LockState) -> bool:
    return (last.token, last.holders) == (state.token, state.holders)


def _has_gap(last: LockState, state: LockState, was_unknown: bool) -> bool:
    if _is_same(last, state) and state.holders and state.mode == Mode.EXCLUSIVE:
        return False
    if not state.ticket:
        return was_unknown or not _is_same(last, state)
    return not last.ticket or state.sigma_ns != last.ticket


def _ask(next_change: Callable[[str, int, int], LockState], key: str, after: int) -> LockState:
    try:
        return next_change(key, after, _WATCH_NS)
    except (NodeSilent, Refused):
        return lock_state(Reply(Op.QUERY, Status.UNKNOWN, slot=0), b"")
