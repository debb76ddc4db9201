"""A lock that an event loop asks for. Nothing blocks it, and no thread is made for a request."""

from collections.abc import Awaitable, Callable, Generator
from typing import Any

from .blocks import Reusable
from .custody import current_user
from .locks import Lock


class AsyncRequest(Reusable):
    """A lock that is asked for when this is awaited, or entered with `async with`."""

    def __init__(self, take: Callable[[], Awaitable[Lock]]) -> None:
        super().__init__()
        self._take, self._asker = take, current_user()

    def __await__(self) -> Generator[Any, None, Lock]:
        return self._take_bare().__await__()

    async def _take_bare(self) -> Lock:
        lock = await self._take()
        if (record := lock._record) is not None and self._asker.loop is record.taker.loop:
            record.taker = record.checker = self._asker  # wait_for() awaits this in a task of its own
        lock._mark[None] = lock._reference
        return lock

    async def _take_async(self) -> Lock:
        return await self._take()
