"""Grant and Grants: which part of the program has which lock. The same with and without libdriftlock.

Invariant: a Grant that is freed releases its hold without running Python code in that thread. So an exception before
the Grant has its first Lock leaves no lock behind. From then on, custody.py keeps the Grant."""

import functools
import os
import threading
import weakref
from typing import Any, Protocol

from .asker import Asker, Runner
from .wire import Mode


class Held(Protocol):
    """A hold at a node, as the pure client or the library keeps it."""

    @property
    def token(self) -> int:
        """The fencing token."""

    def left_ns(self) -> int:
        """For how long the program may begin steps. If that ends before the lease, the hold is released after the
        grace."""

    def is_granted(self) -> bool:
        """Also true during the grace."""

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
    __slots__ = "hold", "name", "mode", "asker", "locks", "process", "was_told", "__weakref__"

    def __init__(self, hold: Any, name: bytes, mode: Mode) -> None:
        self.hold: Held = hold
        self.name, self.mode = name, mode
        self.process = os.getpid()  # a forked child would not hear of the release
        self.asker: Asker | None = None  # None: nobody may take it again
        self.locks: list[Any] = []  # a custody.Record for each; guarded by Grants
        self.was_told = False  # that it is lost


class Grants:
    """Any thread."""

    def __init__(self) -> None:
        self._guard = threading.RLock()  # a signal handler or a finalizer may use the client
        self._reentrant: dict[tuple[bytes, Runner], weakref.ref[Grant]] = {}  # a freed grant removes its entry

    def add(self, grant: Grant, record: object, runner: Runner | None) -> None:
        """`record` is that of a new grant's first Lock. With a `runner`, the calling code may take it again."""
        grant.locks.append(record)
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
        return grant if not grant.was_told and (grant.hold.is_granted() or grant.hold.may_resume()) else None

    def join(self, grant: Grant, record: object) -> bool:
        """Adds a further Lock. False if the release of the grant has begun."""
        with self._guard:
            if grant.locks:
                grant.locks.append(record)
            return bool(grant.locks)

    def leave(self, grant: Grant, record: object) -> bool:
        """Removes a Lock, if it is still there. True if no other is left."""
        if not grant.locks:
            return True
        with self._guard:
            others = [each for each in grant.locks if each is not record]
            if grant.asker is not None and all(each.is_handed_over for each in others):
                grant.asker.retire()
            grant.locks = others
            return not others
