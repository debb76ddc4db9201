"""Answered: how a thread or a task waits for an operation."""

import asyncio
import math
import threading
from collections.abc import Callable

from . import clocks, system

_SIGNAL_CHECK_S = 0.1


def _wake(woken: asyncio.Future[None]) -> None:
    if not woken.done():  # its task may be cancelled
        woken.set_result(None)


class Answered:
    """An event with one waiter, a thread or a task. An exception from a signal handler can leave the inner lock of a
    threading.Event held; this class has no such lock."""

    def __init__(self) -> None:
        self._is_set = False
        self._gate = threading.Lock()
        self._gate.acquire()
        self._woken: asyncio.Future[None] | None = None
        self._abandon: Callable[[], object] | None = None

    def is_set(self) -> bool:
        return self._is_set

    def set(self, running_loop: asyncio.AbstractEventLoop | None = None) -> None:
        was_set, self._is_set = self._is_set, True
        if was_set:
            return
        self._gate.release()
        if (woken := self._woken) is None:
            return
        if woken.get_loop() is running_loop:
            return _wake(woken)
        try:
            woken.get_loop().call_soon_threadsafe(_wake, woken)
        except RuntimeError:  # its loop is closed
            if abandon := self._abandon:
                abandon()

    def wait(self, timeout_s: float | None = None) -> bool:
        if not system.SIGNALS_END_WAITS:
            end = clocks.local_s() + (math.inf if timeout_s is None else timeout_s)
            while not self._is_set and (left_s := end - clocks.local_s()) > 0:
                self._gate.acquire(timeout=min(left_s, _SIGNAL_CHECK_S))
        elif not self._is_set:
            self._gate.acquire(timeout=-1 if timeout_s is None else min(max(timeout_s, 0), threading.TIMEOUT_MAX))
        return self._is_set

    async def wait_async(self, abandon: Callable[[], object] | None = None) -> None:
        """`abandon` runs if the answer comes after the loop was closed with this task still waiting."""
        self._abandon, self._woken = abandon, asyncio.get_running_loop().create_future()
        try:
            if not self._is_set:
                await self._woken
        finally:
            self._abandon = None
