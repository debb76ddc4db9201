"""HolderNames: says in a Busy who holds the lock. That takes a query, so a loop of tries gets only a few."""

import contextlib

from . import clocks
from .backend import Backend
from .errors import Busy, DriftlockError
from .state import LockState
from .wire import Status

_QUERIES_A_SECOND = 100


class HolderNames:
    def __init__(self) -> None:
        self._second, self._queries = 0, 0
        self._is_denied = False  # each refusal is a line in the node's audit log

    def add(self, error: Busy, key: str | bytes, backend: Backend) -> None:
        if self._may_ask():
            with contextlib.suppress(DriftlockError):
                self._take(error, key, backend.query(key))

    async def add_async(self, error: Busy, key: str | bytes, backend: Backend) -> None:
        if self._may_ask():
            with contextlib.suppress(DriftlockError):
                self._take(error, key, await backend.query_async(key))

    def _may_ask(self) -> bool:
        second = int(clocks.local_s())
        self._second, self._queries = second, self._queries + 1 if second == self._second else 1
        return self._queries <= _QUERIES_A_SECOND and not self._is_denied

    def _take(self, error: Busy, key: str | bytes, state: LockState) -> None:
        self._is_denied = state.status == Status.DENIED
        holder = next((each for each in state.claimants if each.kind != "waits"), None)
        if holder is not None:
            who = holder.who or f"client {holder.client_id} at {holder.address}"
            others = f" and {state.holders - 1} more" if state.holders > 1 else ""
            error.holder, error.args = holder, (f"{key!r}: busy (held by {who}{others})",)
