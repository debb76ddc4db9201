"""A hold belongs to the thread, task or request that took it, and no exception leaves it behind.

usage: python_holders_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import asyncio
import contextlib
import contextvars
import gc
import os
import signal
import sys
import threading
import unittest

from service import Service, driftlock, run_cases
from netns import run

raises = unittest.TestCase().assertRaises
GREEN_PROGRAM = """
import eventlet
eventlet.monkey_patch()
import sys, driftlock
client = driftlock.Client("127.0.0.1:4780", key_file=sys.argv[1])
def work(_):
    with client.lock("job", wait=30) as lock:
        eventlet.sleep(0.01)
        return lock.token
print(len(set(eventlet.GreenPool().imap(work, range(5)))))
"""


def case_only_the_holder_enters_again(service: Service) -> None:
    service.start()
    client, locks = service.client(), []

    def request() -> None:
        with contextlib.suppress(driftlock.Busy):
            locks.append(client.lock("thread", wait=0 if locks else 30))

    for _ in range(5):
        thread = threading.Thread(target=request)
        thread.start()
        thread.join()
    assert len(locks) == 1
    with contextvars.copy_context().run(client.lock, "request"):
        raises(driftlock.Busy, contextvars.copy_context().run, client.lock, "request")
    with client.lock("own") as outer, contextvars.copy_context().run(client.lock, "own") as inner:
        assert inner.token == outer.token
    with client.lock("pool", mode="semaphore", permits=1, permits_max=2):
        raises(driftlock.Refused, client.lock, "pool")


def case_a_shared_guard_releases_the_right_grant(service: Service) -> None:
    service.start()
    guard = service.client().locked("pool", mode="semaphore", permits=1, permits_max=2)

    async def first(inside: asyncio.Barrier) -> None:
        async with guard:
            await inside.wait()
            await inside.wait()

    async def second() -> None:
        inside = asyncio.Barrier(2)
        other = asyncio.create_task(first(inside))
        await inside.wait()
        async with guard as lock:
            await inside.wait()
            await other
            assert lock.still_held()
        assert not lock.still_held()

    asyncio.run(second())
    with contextlib.ExitStack() as stack:
        lock = stack.enter_context(guard)
    assert not lock.still_held()


def case_an_interrupt_leaves_nothing(service: Service) -> None:
    service.start()
    client, other = service.client(), service.client()
    guard = client.locked("job")
    guard.__enter__()
    guard.__exit__(None, None, None)
    signal.signal(signal.SIGALRM, signal.default_int_handler)
    for step in range(1, 101):
        with contextlib.suppress(KeyboardInterrupt):
            signal.setitimer(signal.ITIMER_REAL, step * 20e-6)
            while signal.getitimer(signal.ITIMER_REAL)[0]:
                with guard:
                    pass
        gc.collect()
        other.lock("job", wait=30).release()


def case_eventlet(service: Service) -> None:
    service.start()
    os.environ["PYTHONPATH"] = sys.path[0]
    assert run(["/usr/bin/python3", "-c", GREEN_PROGRAM, str(service.folder / "client")]).strip() == "5"


if __name__ == "__main__":
    run_cases(globals())
