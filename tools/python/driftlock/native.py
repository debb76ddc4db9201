"""Client and Lock over libdriftlock. Arguments, re-entrance and errors are handled here, the protocol there."""

import os
import struct
import threading
import weakref
from collections.abc import Awaitable, Callable, Generator
from typing import Any

from . import wire
from .arguments import duration_ns, key_bytes, lock_mode, name_bytes, permits as checked_permits
from .asker import current_asker
from .asynchronous import AsyncRequest
from .binding import NO_ANSWER, PENDING, Call, Connection, Settings, library, question
from .client import Client
from .errors import DriftlockError, LockLost, NodeSilent, Refused, refusal
from .locks import Lock, Locks, Residuals
from .opening import Wishes
from .state import LockState, lock_state
from .wire import Mode, Op, Status

_HELD = struct.Struct("=QQqQQQQ")


def _error(call: Call, outcome: int, what: str) -> DriftlockError:
    if outcome == NO_ANSWER:
        return NodeSilent(call.text().decode(errors="replace"))
    deadlocked = outcome == Status.TIMEOUT and wire.parse_reply(call.text()[:wire.RECORD_BYTES]).holders != 0
    return refusal(what, Status(outcome), deadlocked)


class _Hold:
    """One of the locks that a call was granted, and how often its asker has taken it."""
    __slots__ = "call", "index", "mode", "asked_by", "depth"

    def __init__(self, call: Call, index: int, mode: Mode, asked_by: tuple[bytes, object]) -> None:
        self.call, self.index, self.mode, self.asked_by, self.depth = call, index, mode, asked_by, 1

    @property
    def token(self) -> int:
        return library.token(self.call, self.index)

    def left_ns(self) -> int:
        return library.left_ns(self.call, self.index)


class _Holds:
    """Who in this program has which lock."""

    def __init__(self) -> None:
        self._guard = threading.RLock()  # a garbage collection may come while it is had
        self.by_asker: dict[tuple[bytes, object], _Hold] = {}

    def again(self, asked_by: tuple[bytes, object], key: str | bytes, mode: Mode) -> _Hold | None:
        with self._guard:
            hold = self.by_asker.get(asked_by)
            if hold is None or hold.left_ns() == 0 or Mode.SEMAPHORE in (mode, hold.mode):
                return None
            if mode == Mode.EXCLUSIVE and hold.mode == Mode.SHARED:
                raise Refused(repr(key), Status.MODE_CONFLICT)  # an upgrade is Lock.convert()
            hold.depth += 1
            return hold

    def leave(self, hold: _Hold) -> bool:
        """True where that was the last time."""
        with self._guard:
            hold.depth -= 1
            if hold.depth == 0 and self.by_asker.get(hold.asked_by) is hold:
                del self.by_asker[hold.asked_by]
            return hold.depth == 0


class NativeLock(Lock):
    _counted = False  # in its hold's depth

    def __init__(self, client: "NativeClient", hold: _Hold, key: str | bytes) -> None:
        self._client, self._hold, self.key, self._over, self._counted = client, hold, key, False, True

    def __del__(self) -> None:
        if self._counted and not self._client._closed and not self._client._is_forked() and self._leave():
            library.give_up(self._hold.call, self._hold.index)

    def _leave(self) -> bool:
        self._over, self._counted = True, False
        return self._client._holds.leave(self._hold)

    def _ask(self, op: Op, blocks: bool, mode: int = 0, wait_ns: int = 0) -> tuple[Call, int]:
        return self._client._ask(question(op, mode, blocks, self._hold.index, 0, 0, wait_ns, 0, 0), self._hold.call)

    def _convert(self, mode: Mode, wait_ns: int) -> None:
        outcome = NO_ANSWER
        try:
            call, outcome = self._client._wait(*self._ask(Op.CONVERT, True, mode, wait_ns))
        finally:
            if outcome == NO_ANSWER:  # its mode is not known
                library.give_up(self._hold.call, self._hold.index)
        if outcome == Status.NOT_HELD:
            raise LockLost(f"{self.key!r} is not held any more")
        if outcome:
            raise _error(call, outcome, repr(self.key))
        self._hold.mode = mode

    def release(self) -> Residuals:
        self._check_usable()
        return self._released(*self._client._wait(*self._ask(Op.RELEASE, True))) if self._leave() else Residuals(0, 0)

    async def release_async(self) -> Residuals:
        self._check_usable()
        if not self._leave():
            return Residuals(0, 0)
        return self._released(*await self._client._wait_async(*self._ask(Op.RELEASE, False)))

    def _released(self, call: Call, outcome: int) -> Residuals:
        if outcome == NO_ANSWER:
            raise _error(call, outcome, repr(self.key))
        if outcome:
            raise LockLost(f"{self.key!r}: {Status(outcome).name.lower().replace('_', ' ')}")
        reply = wire.parse_reply(call.text())
        return Residuals(reply.clock_residual_ns, reply.behaviour_residual_ns)


class _NativeRequest(AsyncRequest):
    def __init__(self, take: Callable[[], Awaitable[Lock]]) -> None:
        self._take = take

    def __await__(self) -> Generator[Any, None, Lock]:
        return self._take().__await__()


def _acquire(name: bytes, blocks: bool, wait: float | None, mode: Mode, permits: int, permits_max: int,
             hold: float | None) -> bytes:
    if mode is Mode.SEMAPHORE or permits or permits_max:
        permits, permits_max = checked_permits(permits, permits_max, mode)
    hold_ns = 0 if hold is None else min(duration_ns(hold, "hold"), 1 << 62)
    return question(Op.ACQUIRE, mode, blocks, 0, permits, permits_max, duration_ns(wait, "wait"), hold_ns,
                    len(name)) + name


class NativeClient(Client):
    native = True

    def _connect(self, servers: str, wishes: Wishes, description: bytes) -> None:
        key, _, term_ns, delay_ms, early_grants = wishes
        self._holds = _Holds()
        self._connection = Connection(Settings(
            servers.encode(), bytes(key.key), os.fsencode(key.path or ""), description, key.client_id, term_ns,
            min(int(self._patience_s * 1e9), 1 << 62), delay_ms, self._namespace, key.encrypt, early_grants))
        self._end = weakref.finalize(self, self._connection.end)
        self._end.atexit = False

    def _disconnect(self, timeout_s: float) -> None:
        if not self._is_forked():
            self._connection.end()
            self._connection.thread.join(timeout_s)

    def _ask(self, asked: bytes, granted_by: Call | None = None) -> tuple[Call, int]:
        call = Call()
        return call, library.ask(self._connection.pointer, call, asked, granted_by)

    def _wait(self, call: Call, outcome: int) -> tuple[Call, int]:
        return call, self._connection.wait(call) if outcome == PENDING else outcome

    async def _wait_async(self, call: Call, outcome: int) -> tuple[Call, int]:
        return call, await self._connection.wait_async(call) if outcome == PENDING else outcome

    def _hold(self, hold: _Hold, key: str | bytes) -> Lock:
        lock = NativeLock(self, hold, key)
        self._holds.by_asker[hold.asked_by] = hold
        return lock

    def lock(self, key: str | bytes, *, wait: float | None = 0.0, mode: Mode | str = Mode.EXCLUSIVE, permits: int = 0,
             permits_max: int = 0, hold: float | None = None, reentrant: bool = True) -> Lock:
        self._check_usable()
        name, mode = name_bytes(key), lock_mode(mode)
        asked = _acquire(name, True, wait, mode, permits, permits_max, hold)
        asked_by = name, current_asker() if reentrant else object()
        if asked_by in self._holds.by_asker and (again := self._holds.again(asked_by, key, mode)):
            return NativeLock(self, again, key)
        call, outcome = self._wait(*self._ask(asked))
        if outcome:
            raise _error(call, outcome, repr(key))
        return self._hold(_Hold(call, 0, mode, asked_by), key)

    def lock_async(self, key: str | bytes, *, wait: float | None = 0.0, mode: Mode | str = Mode.EXCLUSIVE,
                   permits: int = 0, permits_max: int = 0, hold: float | None = None) -> AsyncRequest:
        async def take() -> Lock:
            self._check_usable()
            name, kind = name_bytes(key), lock_mode(mode)
            call, outcome = await self._wait_async(
                *self._ask(_acquire(name, False, wait, kind, permits, permits_max, hold)))
            if outcome:
                raise _error(call, outcome, repr(key))
            return self._hold(_Hold(call, 0, kind, (name, object())), key)
        return _NativeRequest(take)

    def _lock_all(self, modes: dict[str | bytes, Mode], wait_ns: int) -> Locks:
        asker, what = current_asker(), repr(list(modes))
        own = (self._holds.by_asker.get((name_bytes(key), asker)) for key in modes)
        if any(hold is not None and hold.left_ns() > 0 for hold in own):
            raise Refused(what, Status.MODE_CONFLICT)  # it would wait for itself
        members = b"".join(bytes([mode, len(key_bytes(key))]) + key_bytes(key) for key, mode in modes.items())
        call, outcome = self._wait(
            *self._ask(question(Op.ACQUIRE_GROUP, 0, True, 0, 0, 0, wait_ns, 0, len(members)) + members))
        if outcome == Status.WRONG_OWNER:
            raise Refused(what, Status.WRONG_OWNER, "no one node serves them all: see name_beside()")
        if outcome:
            raise _error(call, outcome, what)
        return Locks([self._hold(_Hold(call, index, mode, (name_bytes(key), asker)), key)
                      for index, (key, mode) in enumerate(modes.items())])

    def query(self, key: str | bytes) -> LockState:
        return _state(key, *self._wait(*self._ask_who(key, True)))

    async def query_async(self, key: str | bytes) -> LockState:
        return _state(key, *await self._wait_async(*self._ask_who(key, False)))

    def _ask_who(self, key: str | bytes, blocks: bool) -> tuple[Call, int]:
        self._check_usable()
        name = key_bytes(key)
        return self._ask(question(Op.QUERY, 0, blocks, 0, 0, 0, 0, 0, len(name)) + name)

    def held(self) -> list[wire.HeldLock]:
        self._check_usable()
        call = Call()
        if outcome := library.held(self._connection.pointer, call):
            raise _error(call, outcome, "held")
        text, locks, at = call.text(), [], 0
        while at < len(text):
            *numbers, length = _HELD.unpack_from(text, at)
            at += _HELD.size + length
            locks.append(wire.HeldLock._make([*numbers, text[at - length:at]]))
        return locks


def _state(key: str | bytes, call: Call, outcome: int) -> LockState:
    if outcome in (NO_ANSWER, Status.WRONG_OWNER, Status.MOVING):
        raise _error(call, outcome, repr(key))
    text = call.text()
    return lock_state(wire.parse_reply(text[:wire.RECORD_BYTES]), text[wire.RECORD_BYTES:])
