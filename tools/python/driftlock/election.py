"""Leader election: the lock's holder leads, candidates wait for the lock, and others watch it."""

import math
import time
from collections.abc import Callable, Iterator

from .errors import DriftlockError, LockLost, NodeSilent, Refused
from .locks import Lock
from .state import LockState, lock_state
from .wire import Mode, Op, Reply, Status

_PAUSE_S = 0.25
_WATCH_NS = 1_000_000_000  # then a watch asks again, in case a push was lost
_FINAL = Status.DENIED, Status.MODE_CONFLICT, Status.BAD_REQUEST, Status.BAD_VERSION


def _win(take: Callable[..., Lock], key: str, value: bytes) -> Lock:
    lock = take(key, wait=math.inf, reentrant=False, stands_by=True)
    try:
        if value:
            lock.set_value(value)
        return lock
    except BaseException as error:
        lock.__exit__(type(error), error, None)
        raise


def lead(take: Callable[..., Lock], key: str, value: bytes = b"") -> Iterator[Lock]:
    while True:
        try:
            lock = _win(take, key, value)
        except (LockLost, NodeSilent, Refused) as error:
            if isinstance(error, Refused) and error.status in _FINAL:
                raise
            time.sleep(_PAUSE_S)
            continue
        try:
            lock.yields = True
            yield lock
            led_on = lock.still_held()
        finally:
            try:
                lock.__exit__(None, None, None)
            except DriftlockError:
                pass  # lost, or the node is silent: its lease ends by itself
        if led_on:
            return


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
        if unknown or not state.ticket:  # an older node pushes nothing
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
