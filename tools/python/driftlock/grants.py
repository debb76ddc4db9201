"""Grant and Grants: which part of the program has which lock. The same with and without libdriftlock.

Invariant: only a Lock that has not been released refers to a Grant strongly, and a Grant that is freed releases its
hold without running Python code in that thread. So an exception at any instant leaves no lock behind."""

import functools
import os
import threading
import weakref
from typing import Any, Protocol

from .asker import Asker, Runner
from .errors import Refused
from .wire import Mode, Status


class Held(Protocol):
    """A hold at a node, as the pure client or the library keeps it."""

    @property
    def token(self) -> int:
        """The fencing token."""

    def left_ns(self) -> int:
        """For how long it is sure to be held."""

    def may_resume(self) -> bool:
        """Whether left_ns() may be above 0 again after it was 0."""

    def extend(self) -> None:
        """Starts the longest hold anew, unless it has ended."""

    def limit(self, hold_max_ns: int) -> None:
        """Starts a longest hold, unless there is one."""

    def begin_work(self, grace_ns: int) -> bool:
        """From now on left_ns() ends a grace early, and a close waits for the release. False if it is too late."""

    def should_step_down(self) -> bool:
        """Whether a node has asked for its release."""

    def give_up(self) -> None:
        """Releases in the background. Does not block, and may be called more than once."""


class Grant:
    """One hold, shared by the Locks that its asker got by taking it again."""
    __slots__ = "hold", "name", "mode", "asker", "locks", "process", "__weakref__"

    def __init__(self, hold: Any, name: bytes, mode: Mode) -> None:
        self.hold: Held = hold
        self.name, self.mode = name, mode
        self.process = os.getpid()  # a forked child would not hear of the release
        self.asker: Asker | None = None  # None: nobody may take it again
        self.locks: list[weakref.ref[Any]] = []  # guarded by Grants


class Grants:
    """Any thread."""

    def __init__(self) -> None:
        self._guard = threading.RLock()  # a signal handler or a finalizer may use the client
        self._reentrant: dict[tuple[bytes, Runner], weakref.ref[Grant]] = {}  # a freed grant removes its entry

    def add(self, grant: Grant, lock: object, runner: Runner | None) -> None:
        """`lock` is the first Lock of a new grant. With a `runner`, the calling code may take it again."""
        grant.locks.append(weakref.ref(lock))
        if runner is not None and grant.mode != Mode.SEMAPHORE:
            grant.asker = Asker(runner)
            key = grant.name, runner
            self._reentrant[key] = weakref.ref(grant, functools.partial(self._reentrant.pop, key))

    def own(self, name: bytes, runner: Runner) -> Grant | None:
        """The grant of that lock that the calling code holds."""
        entry = self._reentrant.get((name, runner))
        grant = None if entry is None else entry()
        if grant is None or grant.asker is None or not grant.asker.is_calling(runner):
            return None
        return grant if grant.hold.left_ns() > 0 or grant.hold.may_resume() else None

    def join(self, grant: Grant, lock: Any, mode: Mode) -> bool:
        """Adds a further Lock. False if the release of the grant has begun."""
        with self._guard:
            if not any(each() is not None for each in grant.locks):
                return False
            if mode == Mode.EXCLUSIVE and grant.mode == Mode.SHARED:
                raise Refused(repr(lock.key), Status.MODE_CONFLICT)  # an upgrade is Lock.convert()
            grant.locks.append(weakref.ref(lock))
            return True

    def leave(self, grant: Grant, lock: object) -> bool:
        """Removes a Lock, if it is still there. True if no other is left."""
        if not grant.locks:
            return True
        with self._guard:
            others = [each for each in grant.locks if each() not in (None, lock)]
            if not others and grant.asker is not None:
                grant.asker.retire()
            grant.locks = others
            return not others
