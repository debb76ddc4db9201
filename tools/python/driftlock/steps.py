"""What a client does to get, change or give back a lock, apart from how it waits: generators that yield what is to be
waited for. The blocking API and asyncio go through the same steps."""

import asyncio
import time
from collections.abc import Callable, Generator
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar

from .addresses import text_of
from .calls import Call
from .errors import DriftlockError, NodeSilent
from .wire import Op

if TYPE_CHECKING:
    from .session import Session


class Ask(NamedTuple):
    """A request to a node; yields the Call with its answer."""
    session: "Session"
    op: Op
    arguments: dict[str, Any]

    def wait(self) -> Call:
        return self.session.call(self.op, **self.arguments)

    async def wait_async(self) -> Call:
        return await _call(self.session, self.op, **self.arguments)


class Pause(NamedTuple):
    seconds: float

    def wait(self) -> None:
        time.sleep(self.seconds)

    async def wait_async(self) -> None:
        await asyncio.sleep(self.seconds)


class Work(NamedTuple):
    """What may block and is rare, such as opening a session: an event loop leaves it to its pool of threads."""
    work: Callable[[], Any]

    def wait(self) -> Any:
        return self.work()

    async def wait_async(self) -> Any:
        return await asyncio.get_running_loop().run_in_executor(None, self.work)


Step = Ask | Pause | Work
Result = TypeVar("Result")
Steps = Generator[Step, Any, Result]


def run(steps: Steps[Result]) -> Result:
    try:
        step = next(steps)
        while True:
            try:
                value = step.wait()
            except DriftlockError as error:
                step = steps.throw(error)
            else:
                step = steps.send(value)
    except StopIteration as end:
        return end.value
    finally:
        steps.close()  # after an interrupt the steps give back what they have


async def run_async(steps: Steps[Result]) -> Result:
    try:
        step = next(steps)
        while True:
            try:
                value = await step.wait_async()
            except DriftlockError as error:
                step = steps.throw(error)
            else:
                step = steps.send(value)
    except StopIteration as end:
        return end.value
    finally:
        steps.close()  # after a cancellation, too


async def _call(session: "Session", op: Op, *, timeout_s: float | None, pending: Any = None, waits: bool = False,
                stop: Any = None, **fields: Any) -> Call:
    """Session.call() for an event loop: the session's own thread says when the answer is there."""
    del stop  # who is cancelled is not stopped by another thread
    call = Call(op, waits)
    if pending is not None:
        pending.watch(session, call)
    try:
        async with asyncio.timeout(timeout_s):
            session.start([call], [fields])
            await call.done.wait_async()
    except TimeoutError:
        pass
    except BaseException:
        session.give_up(call)
        raise
    if call.reply is None:
        session.give_up(call)
        raise NodeSilent(f"{text_of(session.address)} did not answer")
    return call
