"""Support for gevent and eventlet. After their monkey patching all threads of this package are greenlets of one
system thread, so none of them may block in a call that is not patched."""

import select
import socket
import sys
from _queue import Empty, SimpleQueue  # type: ignore[import]  # gevent replaces queue.SimpleQueue
from typing import Any


def is_patched() -> bool:
    """Whether threads are greenlets."""
    gevent, eventlet = sys.modules.get("gevent.monkey"), sys.modules.get("eventlet.patcher")
    return bool((gevent and gevent.is_module_patched("threading")) or
                (eventlet and eventlet.is_monkey_patched("thread")))


def readable(sockets: list[socket.socket], timeout_s: float) -> list[socket.socket]:
    """Waits until one of them can be read."""
    if not hasattr(select, "poll"):  # eventlet removes it; its select() takes any descriptor
        return select.select(sockets, [], [], timeout_s)[0]
    poll = select.poll()
    for each in sockets:
        poll.register(each, select.POLLIN)
    ready = dict(poll.poll(timeout_s * 1e3))
    return [each for each in sockets if each.fileno() in ready]


class Mailbox:
    """A queue with one reader. `put` runs no Python code and takes no lock, so it is safe as the callback of a weak
    reference: a signal handler cannot interrupt it."""

    def __init__(self) -> None:
        self._queue: SimpleQueue[Any] = SimpleQueue()
        self.put = self._queue.put

    def take_all(self) -> list[Any]:
        taken = []
        try:
            while True:
                taken.append(self._queue.get_nowait())
        except Empty:
            return taken
