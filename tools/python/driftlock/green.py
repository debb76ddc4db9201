"""Support for gevent and eventlet. After their monkey patching all threads of this package are greenlets of one
system thread, so none of them may block in a call that is not patched."""

import importlib
import select
import socket
import sys
from _queue import SimpleQueue  # type: ignore[import]  # gevent replaces queue.SimpleQueue
from collections.abc import Callable
from typing import Any


def _has_gevent() -> bool:
    return "gevent.monkey" in sys.modules and sys.modules["gevent.monkey"].is_module_patched("threading")


def _has_eventlet() -> bool:
    return "eventlet.patcher" in sys.modules and sys.modules["eventlet.patcher"].is_monkey_patched("thread")


def is_patched() -> bool:
    """Whether threads are greenlets."""
    return _has_gevent() or _has_eventlet()


def call(function: Callable[..., Any], *arguments: Any) -> Any:
    """Calls a native function that blocks, while other greenlets go on."""
    if _has_gevent():
        return sys.modules["gevent"].get_hub().threadpool.apply(function, arguments)
    if _has_eventlet():
        return importlib.import_module("eventlet.tpool").execute(function, *arguments)
    return function(*arguments)


class Selector:
    """Waits for a fixed list of sockets."""

    def __init__(self, sockets: list[socket.socket]) -> None:
        self.sockets = sockets
        self._by_number = {each.fileno(): each for each in sockets}
        self._poll = select.poll() if hasattr(select, "poll") else None
        if self._poll is not None:
            for number in self._by_number:
                self._poll.register(number, select.POLLIN)

    def readable(self, timeout_s: float) -> list[socket.socket]:
        if self._poll is None:  # eventlet removes poll(); its select() takes any descriptor
            return select.select(self.sockets, [], [], timeout_s)[0]
        return [self._by_number[number] for number, _ in self._poll.poll(timeout_s * 1e3)]


class Mailbox:
    """A queue with one reader. `put` runs no Python code and takes no lock, so it is safe as the callback of a weak
    reference: a signal handler cannot interrupt it."""

    def __init__(self) -> None:
        self._queue: SimpleQueue[Any] = SimpleQueue()
        self.put = self._queue.put

    def take_all(self) -> list[Any]:
        taken = []
        while not self._queue.empty():
            taken.append(self._queue.get_nowait())
        return taken
