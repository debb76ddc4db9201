"""Locked: a lock around a block or a function."""

import asyncio
import concurrent.futures
import contextlib
import functools
import inspect
from collections.abc import Callable, Generator, Iterator
from typing import Any, TypeVar, cast

from . import custody, lazy_work
from .asker import current_runner
from .blocks import ExitMethod, Reusable
from .errors import WrongArgument
from .locks import Lock

_Function = TypeVar("_Function", bound=Callable[..., Any])


class Locked(Reusable):
    """`with`, `async with`, or a decorator. Each use asks for the lock anew."""

    def __init__(self, client: Any, key: str, options: dict[str, Any]) -> None:
        super().__init__()
        self._client, self._key, self._options = client, key, options

    def __reduce__(self) -> tuple[Any, ...]:
        return Locked, (self._client, self._key, self._options)

    def __call__(self, function: _Function) -> _Function:
        """The result is a function of the same kind, because frameworks go by that."""
        def generate(*arguments: Any, **named: Any) -> Generator[Any, Any, Any]:
            return (yield from lazy_work.iterated(self, function(*arguments, **named)))

        async def run_async(*arguments: Any, **named: Any) -> Any:
            async with self as lock:
                return self._cover(await function(*arguments, **named), lock)

        if isinstance(function, staticmethod | classmethod):
            return cast(_Function, type(function)(self(function.__func__)))
        wrapper: Callable[..., Any]
        if inspect.isgeneratorfunction(function):
            wrapper = generate
        elif inspect.isasyncgenfunction(function):
            wrapper = lazy_work.generating_async(self, function)
        else:
            wrapper = run_async if inspect.iscoroutinefunction(function) else self._around_plain(function)
        return cast(_Function, functools.wraps(function)(wrapper))

    def _around_plain(self, function: Callable[..., Any]) -> Callable[..., Any]:
        """A plain function may wrap an `async def`. In an event loop it must then not block while it waits, because
        another task of that loop may have the lock."""
        inner = inspect.unwrap(function)
        gives_awaitable, gives_future, has_run = inspect.iscoroutinefunction(inner), False, False

        async def run_async(*arguments: Any, **named: Any) -> Any:
            async with self as lock:
                result = function(*arguments, **named)
                if _outlasts_its_cancel(result):
                    result = self._cover(result, lock)
                return self._cover(await result if inspect.isawaitable(result) else result, lock)

        def run(*arguments: Any, **named: Any) -> Any:
            nonlocal gives_awaitable, gives_future, has_run
            if asyncio._get_running_loop() is not None:
                if gives_awaitable:
                    work = run_async(*arguments, **named)
                    return asyncio.ensure_future(work) if gives_future else work
                if inspect.isasyncgenfunction(inner):  # none of it can run during this call
                    return self._cover(function(*arguments, **named), None)
                if not has_run and custody.is_held_in_this_loop(self._key.encode()):
                    raise WrongArgument(f"another task has {self._key!r}, and a plain function would block their event "
                                        "loop: put `locked` directly above an `async def`")
            with self as lock:
                result = function(*arguments, **named)
                gives_awaitable, gives_future, has_run = inspect.isawaitable(result), asyncio.isfuture(result), True
                return self._cover(result, lock)
        return run

    def _cover(self, result: Any, lock: Lock | None) -> Any:
        """What the caller gets for a function's result. `lock` is the one under which the function has run."""
        if asyncio.isfuture(result) or isinstance(result, concurrent.futures.Future):
            if lock is None:
                result.cancel()
                raise WrongArgument("a task would run without the lock: put `locked` directly above the `async def`")
            result.add_done_callback(functools.partial(_end, lock._again(is_handed_over=True)))
            return asyncio.shield(cast(Any, result)) if _outlasts_its_cancel(result) else result
        if (cover := lazy_work.cover_for(result)) is None:
            return result
        if lock is not None and self._options.get("hold_min"):
            raise WrongArgument(f"a {type(result).__name__} runs after its function, and would wait for `hold_min`: "
                                "put `locked` directly above the function that does the work")
        if cover is lazy_work.iterated and lock is not None:
            return cover(self._going_on([lock._again(is_handed_over=False)]), result)
        return cover(self, result)

    @contextlib.contextmanager
    def _going_on(self, carried: list[Lock]) -> Iterator[None]:
        """Continues the hold of a function in the generator that it has returned. Another thread takes a new one."""
        grant = carried[0]._grant
        if grant is None or self._client._custody.grants.own(grant.name, current_runner()) is not grant:
            carried.pop()._give_up()
        with self:
            while carried:
                carried.pop()._give_up()
            yield

    def __enter__(self) -> Lock:
        return self._keep(self._statement(), self._client._lock(self._key, **self._options))

    @ExitMethod
    def __exit__(self, *error: Any, lock: Lock | None = None) -> None:
        for each in self._ended(lock):
            each.__exit__(*error)

    async def _take_async(self) -> Lock:
        lock: Lock = await self._client._lock_async(self._key, **self._options)
        return lock


def _outlasts_its_cancel(result: Any) -> bool:
    """Cancelling a future that is no task, such as that of run_in_executor(), does not stop its work."""
    return asyncio.isfuture(result) and not isinstance(result, asyncio.Task)


def _end(lock: Lock, _: object) -> None:
    lock._give_up()
