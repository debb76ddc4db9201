"""Reusable: a context manager that takes a lock for each block that enters it. Threads and tasks may share one.

Invariant: a block that ends releases the lock that it took, and never that of another block."""

import threading
import weakref
from collections.abc import Callable
from typing import Any

from .asker import Asker, current_runner
from .locks import Lock

_looked_up = threading.local()


class _Exit:
    """The bound __exit__ or __aexit__ of one `with` statement. It owns the statement's lock. The interpreter frees it
    however the statement ends, even if a signal handler raises before the call."""

    def __init__(self, manager: "Reusable", leave: Callable[..., Any]) -> None:
        self.manager, self._leave = manager, leave
        self.lock: Lock | None = None

    def __call__(self, *error: Any) -> Any:
        lock, self.lock = self.lock, None
        return self._leave(self.manager, *error, lock=lock)


class ExitMethod:
    """Decorates __exit__ and __aexit__. A `with` statement looks that up just before it calls __enter__."""

    def __init__(self, leave: Callable[..., Any]) -> None:
        self._leave = leave

    def __get__(self, manager: "Reusable | None", _: Any = None) -> Callable[..., Any]:
        if manager is None:
            return self._leave
        bound = _Exit(manager, self._leave)
        _looked_up.exit = weakref.ref(bound)
        return bound


class Reusable:
    """Subclasses say how the lock is taken."""

    def __init__(self) -> None:
        self._guard = threading.RLock()
        # Blocks that were entered without a `with` statement, as by an ExitStack.
        self._entered: list[tuple[Asker, Lock]] = []
        self._unmatched = 0  # of these, how many have ended in another thread or context

    async def _take_async(self) -> Lock:
        raise NotImplementedError

    def _statement(self) -> "weakref.ref[_Exit] | None":
        """The `with` statement that is entering. Weak, or a traceback would keep its lock."""
        found = _looked_up.__dict__.pop("exit", None)
        return found if found and found() and found().manager is self else None

    def _keep(self, statement: "weakref.ref[_Exit] | None", lock: Lock) -> Lock:
        if not lock.still_held():  # the program was paused after the grant
            lock._give_up()
            lock.check()
        if statement is not None and (bound := statement()) is not None:
            bound.lock = lock
        else:
            with self._guard:
                self._entered.append((Asker(current_runner()), lock))
            lock._note_block()
            lock._mark[None] = lock._reference
        return lock

    def _ended(self, lock: Lock | None) -> list[Lock]:
        """The locks to release when a block ends. If it is not known which block that is, its lock is kept until
        all such blocks have ended."""
        if lock is not None:
            return [lock]
        runner = current_runner()
        with self._guard:
            ended = [each for each in self._entered if each[0].is_calling(runner)][-1:]
            if ended:
                self._entered.remove(ended[0])
            else:
                self._unmatched += 1
            if self._unmatched >= len(self._entered):
                ended, self._entered, self._unmatched = ended + self._entered, [], 0
        for asker, _ in ended:
            asker.retire()
        return [each for _, each in ended]

    async def __aenter__(self) -> Lock:
        return self._keep(self._statement(), await self._take_async())

    @ExitMethod
    async def __aexit__(self, kind: Any, value: Any, traceback: Any, lock: Lock | None = None) -> None:
        for each in self._ended(lock):
            await each.leave_async(kind)
