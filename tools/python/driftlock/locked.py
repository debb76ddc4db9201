"""Locked: a lock around a block or a function."""

import functools
import inspect
from collections.abc import Awaitable, Callable
from typing import Any, TypeVar, cast

from .blocks import ExitMethod, Reusable
from .errors import WrongArgument
from .locks import Lock

_Function = TypeVar("_Function", bound=Callable[..., Any])


class Locked(Reusable):
    """`with`, `async with`, or a decorator of functions of either kind. Each use asks for the lock anew."""

    def __init__(self, lock: Callable[..., Lock], lock_async: Callable[..., Awaitable[Lock]], key: str, wait: float,
                 options: dict[str, Any]) -> None:
        super().__init__()
        self._lock, self._lock_async, self._key = lock, lock_async, key
        self._options: dict[str, Any] = {**options, "wait": wait}

    def __call__(self, function: _Function) -> _Function:
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise WrongArgument("a generator runs after its call has returned, when the lock is released: "
                                "use `with client.locked(...)` inside it")

        if inspect.iscoroutinefunction(function):
            @functools.wraps(function)
            async def run_async(*arguments: Any, **named: Any) -> Any:
                async with self:
                    return await function(*arguments, **named)
            return cast(_Function, run_async)

        @functools.wraps(function)
        def run(*arguments: Any, **named: Any) -> Any:
            with self:
                return function(*arguments, **named)
        return cast(_Function, run)

    def __enter__(self) -> Lock:
        return self._keep(self._statement(), self._lock(self._key, **self._options))

    @ExitMethod
    def __exit__(self, *error: Any, lock: Lock | None = None) -> None:
        for each in self._ended(lock):
            each.__exit__(*error)

    async def _take_async(self) -> Lock:
        return await self._lock_async(self._key, **self._options)
