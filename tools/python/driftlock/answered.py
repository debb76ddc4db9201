"""Answered: how a thread or a task waits for an operation."""

import asyncio
import contextlib
import math
import threading
from collections.abc import Callable
from typing import Any

from . import clocks, system

_SIGNAL_CHECK_S = 0.1


class Answered:
    """An event with one waiter, a thread or a task. An exception from a signal handler can leave the inner lock of a
    threading.Event held; this class has no such lock."""

    def __init__(self) -> None:
        self._is_set = False
        self._gate = threading.Lock()
        self._gate.acquire()
        self._wake_task: Callable[[], Any] | None = None

    def is_set(self) -> bool:
        return self._is_set

    def set(self) -> None:
        was_set, self._is_set = self._is_set, True
        if was_set:
            return
        self._gate.release()
        if self._wake_task is not None:
            with contextlib.suppress(RuntimeError):  # its loop has ended
                self._wake_task()

    def wait(self, timeout_s: float | None = None) -> bool:
        if not system.SIGNALS_END_WAITS:
            end = clocks.local_s() + (math.inf if timeout_s is None else timeout_s)
            while not self._is_set and (left_s := end - clocks.local_s()) > 0:
                self._gate.acquire(timeout=min(left_s, _SIGNAL_CHECK_S))
        elif not self._is_set:
            self._gate.acquire(timeout=-1 if timeout_s is None else min(max(timeout_s, 0), threading.TIMEOUT_MAX))
        return self._is_set

    async def wait_async(self) -> None:
        loop, event = asyncio.get_running_loop(), asyncio.Event()
        self._wake_task = lambda: loop.call_soon_threadsafe(event.set)
        if not self._is_set:
            await event.wait()
