"""Work that a function returns instead of doing it: coroutines, generators and context managers. It runs later, and
takes its lock then."""

import contextlib
import functools
import inspect
import os
import sys
from collections.abc import AsyncGenerator, AsyncIterator, Awaitable, Callable, Generator, Iterable, Iterator
from typing import Any

Guard = Any  # takes the lock for each `with` or `async with`


def cover_for(result: Any) -> Callable[[Guard, Any], Any] | None:
    """What makes the result run under a guard. None for a plain value."""
    kind: Any = type(result)
    if inspect.isawaitable(result):
        return _awaited
    if inspect.isasyncgen(result):
        return _iterated_async
    if inspect.isgenerator(result) or kind in (map, filter, zip, enumerate) or kind.__module__ == "itertools":
        return iterated
    if not hasattr(kind, "__enter__") and not hasattr(kind, "__aenter__"):
        return None
    # A file or a connection is a context manager too, but one that only cleans up.
    package = kind.__module__.partition(".")[0]
    is_resource = package in sys.stdlib_module_names or hasattr(kind, "close") or isinstance(result, os.PathLike)
    return None if is_resource and package != "contextlib" else _entered_like(kind)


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
    """A context manager whose block runs under a guard. Otherwise it acts as the original."""

    def __init__(self, guard: Guard, manager: Any) -> None:
        vars(self).update(_guard=guard, _manager=manager, _blocks=[])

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


@functools.lru_cache
def _entered_like(kind: type) -> type[_Entered]:
    """Python looks special methods up in the class, past __getattr__."""
    def forwarded(name: str) -> Callable[..., Any]:
        return lambda self, *arguments, **named: getattr(self._manager, name)(*arguments, **named)

    own = {*vars(_Entered), "__new__", "__del__", "__getattribute__", "__class__", "__init_subclass__",
           "__subclasshook__", "__class_getitem__"}
    special: dict[str, Any] = {name: forwarded(name) for name in dir(kind)
                               if name.startswith("__") and name not in own and callable(getattr(kind, name, None))}
    return type(kind.__name__, (_Entered,), dict(special, __class__=property(lambda _: kind)))
