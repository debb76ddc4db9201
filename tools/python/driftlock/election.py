"""Leader election: who has a lock leads; those who stand for it wait for it, and others watch who has it."""

import math
import time
from collections.abc import Callable, Iterator

from .errors import DriftlockError, NodeSilent, Refused
from .locks import Lock
from .state import LockState, lock_state
from .wire import Op, Reply, Status

_PAUSE_S = 0.25
_FINAL = Status.DENIED, Status.MODE_CONFLICT, Status.BAD_REQUEST


def lead(take: Callable[..., Lock], key: str) -> Iterator[Lock]:
    while True:
        try:
            lock = take(key, wait=math.inf, reentrant=False)
        except (NodeSilent, Refused) as error:
            if isinstance(error, Refused) and error.status in _FINAL:
                raise
            time.sleep(_PAUSE_S)
            continue
        try:
            yield lock
            led_on = lock.still_held()
        finally:
            try:
                lock.__exit__(None, None, None)
            except DriftlockError:
                pass  # lost, or the node is silent: its lease ends by itself
        if led_on:
            return


def watch(query: Callable[[str], LockState], key: str) -> Iterator[LockState]:
    last = None
    while True:
        state = _ask(query, key)
        if (state.status, state.token) != last:
            last = state.status, state.token
            yield state
        time.sleep(_PAUSE_S)


def _ask(query: Callable[[str], LockState], key: str) -> LockState:
    try:
        return query(key)
    except NodeSilent:
        return lock_state(Reply(Op.QUERY, Status.UNKNOWN, *([0] * 16)), b"")
