"""Who asks for a lock. Only the asker that holds a lock may take it again; the rest of the program waits for it."""

import asyncio
import sys
import threading
import weakref
from concurrent.futures import thread as pool
from contextvars import ContextVar

_JOB = pool._WorkItem.run.__code__  # type: ignore[attr-defined]  # pylint: disable=protected-access
_threads = threading.local()
# A context keeps every variable that was ever set in it, so variables are used again.
_spare_variables: list[ContextVar[object]] = []
# The caller's thread, its task in an event loop, and its job in a ThreadPoolExecutor. These are objects, not ids:
# the system reuses the id of a finished thread. Task and job are weak references: if one dies of an exception, the
# traceback would keep its Lock from being found forgotten.
Runner = tuple[object, object, object]


def current_runner() -> Runner:
    frame = sys._getframe(1)  # pylint: disable=protected-access
    job = None
    while frame is not None:
        if frame.f_code is _JOB:
            variables = frame.f_locals
            job = weakref.ref(variables["self"])
            if isinstance(variables, dict):  # a copy that the frame keeps, before Python 3.13
                variables.clear()
            break
        frame = frame.f_back  # type: ignore[assignment]
    loop = asyncio._get_running_loop()  # None if no event loop runs in this thread
    task = None if loop is None else asyncio.current_task(loop)
    return _threads.__dict__.setdefault("identity", object()), task and weakref.ref(task), job


class Asker:
    """The caller that takes one lock: its runner, and a mark in its context.

    A worker thread serves each request in a context of its own, and each greenlet has one, so those do not see
    the mark. A copy of the context that the holder makes later does see it."""
    __slots__ = "runner", "_mark", "_variables"

    def __init__(self, runner: Runner) -> None:
        self.runner, self._mark = runner, object()
        try:
            variable = _spare_variables.pop()
        except IndexError:
            variable = ContextVar("driftlock")
        variable.set(self._mark)
        self._variables = [variable]  # empty after retire()

    def is_calling(self, runner: Runner) -> bool:
        """Whether the calling code, which `runner` runs, is this asker."""
        return runner == self.runner and any(each.get(None) is self._mark for each in self._variables)

    def retire(self) -> None:
        """Any thread. The lock is no longer held."""
        try:
            _spare_variables.append(self._variables.pop())
        except IndexError:
            pass
