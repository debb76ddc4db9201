"""Work that a function returns instead of doing it: coroutines, generators and context managers. It runs later, and
takes its lock then."""

import contextlib
import inspect
import os
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Generator, Iterable, Iterator
from typing import Any

Guard = Any  # takes the lock for each `with` or `async with`


def cover_for(result: Any) -> Callable[[Guard, Any], Any] | None:
    """What makes the result run under a guard. None for a plain value."""
    kind = type(result)
    if inspect.isawaitable(result):
        return _awaited
    if inspect.isasyncgen(result):
        return _iterated_async
    if inspect.isgenerator(result) or kind in (map, filter, zip, enumerate) or kind.__module__ == "itertools":
        return iterated
    # A file or a connection is a context manager too, but one that only cleans up.
    is_resource = isinstance(result, os.PathLike) or (hasattr(kind, "close") and kind.__module__ != "contextlib")
    return _Entered if not is_resource and (hasattr(kind, "__enter__") or hasattr(kind, "__aenter__")) else None


async def _awaited(guard: Guard, work: Awaitable[Any]) -> Any:
    with contextlib.closing(work) if inspect.iscoroutine(work) else contextlib.nullcontext():
        async with guard:
            return await work


def iterated(guard: Guard, work: Iterable[Any]) -> Generator[Any, Any, Any]:
    with guard:
        return (yield from work)


def generating_async(guard: Guard, function: Callable[..., AsyncGenerator[Any, Any]]) -> Callable[..., Any]:
    """An asynchronous generator function that passes on all that `yield from` would."""
    async def generate(*arguments: Any, **named: Any) -> AsyncGenerator[Any, Any]:
        async with guard, contextlib.aclosing(function(*arguments, **named)) as work:
            step = work.asend(None)
            with contextlib.suppress(StopAsyncIteration):
                while True:
                    item = await step
                    try:
                        step = work.asend((yield item))
                    except GeneratorExit:
                        raise
                    except BaseException as error:
                        step = work.athrow(error)
    return generate


def _iterated_async(guard: Guard, work: AsyncGenerator[Any, Any]) -> Any:
    return generating_async(guard, lambda: work)()


class _Entered:
    """A context manager whose block runs under a guard. It has the attributes of the original."""

    def __init__(self, guard: Guard, manager: Any) -> None:
        self._guard, self._manager = guard, manager
        self._blocks: list[Any] = []

    def __getattr__(self, name: str) -> Any:
        return getattr(vars(self).get("_manager"), name)

    @contextlib.contextmanager
    def _block(self) -> Iterator[Any]:
        with self._guard, self._manager as value:
            yield value

    @contextlib.asynccontextmanager
    async def _block_async(self) -> AsyncIterator[Any]:
        async with self._guard, self._manager as value:
            yield value

    def __enter__(self) -> Any:
        value = (block := self._block()).__enter__()
        self._blocks.append(block)
        return value

    def __exit__(self, *error: Any) -> Any:
        return self._blocks.pop().__exit__(*error)

    async def __aenter__(self) -> Any:
        value = await (block := self._block_async()).__aenter__()
        self._blocks.append(block)
        return value

    async def __aexit__(self, *error: Any) -> Any:
        return await self._blocks.pop().__aexit__(*error)
