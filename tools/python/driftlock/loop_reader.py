"""LoopReader: lets an event loop receive its own answers from libdriftlock, which saves three thread wake-ups for
each. The library's thread still renews, and delivers the answers that it gets first."""

import asyncio
import contextlib
import os
import weakref
from collections.abc import Callable


class LoopReader:
    """Its loop owns it. `receive` returns the number of answers, or -1 once the client has ended. After several
    answers, the library holds new requests back until `send`, so that they share datagrams."""

    def __init__(self, loop: asyncio.AbstractEventLoop, descriptor: int,
                 receive: Callable[[asyncio.AbstractEventLoop], int], send: Callable[[], object]) -> None:
        self.waiters = 0
        self._loop, self._receive, self._send = loop, receive, send
        self._descriptor = os.dup(descriptor)  # the library may close its own while the loop still has the number
        self._close = weakref.finalize(self, os.close, self._descriptor)
        loop.add_reader(self._descriptor, self._on_readable)

    def is_open(self) -> bool:
        return self._close.alive

    def close_soon(self) -> None:
        """Any thread."""
        with contextlib.suppress(RuntimeError):  # its loop is closed
            self._loop.call_soon_threadsafe(self._leave)

    def _leave(self) -> None:
        if self.is_open():
            self._loop.remove_reader(self._descriptor)
            self._close()

    def _on_readable(self) -> None:
        # Without a waiter, the answers are those of other threads, which must not wake this loop each time.
        answers = self._receive(self._loop) if self.waiters else -1
        if answers < 0:
            self._leave()
        elif answers > 1:
            self._loop.call_soon(self._send)  # after the tasks that these answers have woken
