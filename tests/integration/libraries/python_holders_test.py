"""A hold belongs to the thread, task or request that took it, and no exception leaves it behind.

usage: python_holders_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import asyncio
import concurrent.futures
import contextlib
import contextvars
import ctypes
import gc
import os
import signal
import sys
import threading
import time
import unittest.mock

from harness import until
from service import Service, driftlock, run_cases
from netns import run
from driftlock.core.operation import Operation
from driftlock.wire import Op

raises = unittest.TestCase().assertRaises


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
            signal.setitimer(signal.ITIMER_REAL, 0)  # getitimer() rounds its last microsecond down to 0
        gc.collect()
        other.lock("job", wait=30).release()


def case_a_cancelled_least_hold_is_not_kept(service: Service) -> None:
    service.start()
    client, other = service.client(), service.client()
    keep = driftlock.Lock.keep_async

    async def keep_and_be_cancelled(lock: driftlock.Lock, seconds: float) -> None:
        await keep(lock, seconds)
        raise asyncio.CancelledError

    async def take() -> None:
        await client.lock_async("daily", wait=30, hold_min=600)

    with unittest.mock.patch.object(driftlock.Lock, "keep_async", keep_and_be_cancelled):
        raises(asyncio.CancelledError, asyncio.run, take())
    other.lock("daily", wait=30).release()


def case_the_lock_of_a_job_or_task_that_dies_ends_at_the_close(service: Service) -> None:
    service.start()
    client, rival = service.client(), service.client()

    def die(name: str) -> None:
        lock = client.lock(name, wait=30)
        raise RuntimeError(lock.token)

    async def die_in_task() -> None:
        die("task")

    async def run_task() -> None:
        await asyncio.gather(die_in_task(), return_exceptions=True)

    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        pool.submit(die, "job")
    asyncio.run(run_task())
    gc.collect()
    for name in "job", "task":
        raises(driftlock.WaitTimeout, rival.lock, name, wait=0.2)
    client.close()
    for name in "job", "task":
        rival.lock(name, wait=30).release()


def case_a_stall_names_its_remedy(service: Service) -> None:
    service.start()
    client = service.client(term=0.5)
    if not client.native:
        with unittest.TestCase().assertLogs("driftlock") as logged, client.lock("job", wait=30) as lock:
            ctypes.PyDLL(None).sleep(2)  # keeps the interpreter's lock
            until("it is logged", lambda: any("use libdriftlock" in line for line in logged.output))
            assert not lock.still_held()


def case_frameworks(service: Service) -> None:
    service.start()
    os.environ.update(PYTHONPATH=sys.path[0], DRIFTLOCK_SERVER="127.0.0.1:4780",
                      DRIFTLOCK_KEY_FILE=str(service.folder / "client"))
    for framework in ("eventlet", "gevent", "fastapi"):
        said = run(["/usr/bin/python3", os.path.dirname(__file__) + "/in_framework.py", framework], timeout_s=120)
        assert "5 tokens, 1 inside at most" in said, (framework, said)


def case_a_refused_semaphore_names_the_size(service: Service) -> None:
    service.start()
    client = service.client()
    with client.lock("pool", mode="semaphore", permits=1, permits_max=4, wait=30), raises(driftlock.Refused) as refused:
        client.lock("pool", mode="semaphore", permits=1, permits_max=5)
    assert "a semaphore of size 4" in str(refused.exception)


def case_a_longest_hold_keeps_the_lock_delay(service: Service) -> None:
    service.start()
    client, other = service.client(lock_delay=60), service.client()
    with raises(driftlock.LockLost), client.lock("job", wait=30, hold_max=0.2) as lock:
        until("it is lost", lambda: not lock.still_held())
        lock.check()
    raises(driftlock.Refused, other.lock, "job", wait=0.5)


def case_a_longest_hold_ends_a_conversion(service: Service) -> None:
    service.start()
    client, other = service.client(lock_delay=0.2), service.client()
    with other.lock("job", mode="shared", wait=30) as reader:
        lock = client.lock("job", mode="shared", wait=30, hold_max=0.5)
        raises(driftlock.LockLost, lock.convert, "exclusive", wait=None)
        until("the node has the release", lambda: other.query("job").holders == 1)
        reader.convert("exclusive", wait=30)


def case_a_reentry_gives_a_hold_its_first_limit(service: Service) -> None:
    service.start()
    client, other = service.client(), service.client()
    limited = client.lock("limited", wait=30, hold_max=600), client.lock("limited", hold_max=0.1)
    unlimited = client.lock("unlimited", wait=30), client.lock("unlimited", hold_max=0.2)
    other.lock("unlimited", wait=30)
    assert [lock.still_held() for lock in (*limited, *unlimited)] == [True, True, False, False]


def case_a_renewal_repairs_what_a_bug_has_left(service: Service) -> None:
    service.start()
    client = service.client(term=3)
    if driver := getattr(client._backend, "_driver", None):  # the library's audit has unit tests
        locks = [client.lock(name, wait=30) for name in ("forgotten", "imagined", "right")]
        holds = driver.core._holds
        forgotten, imagined, _ = holds.by_token.values()
        driver.post(lambda: holds.end(forgotten))
        driver.post(lambda: driver.core.submit(Operation(Op.RELEASE, (imagined.claim,), argument=imagined.token)))
        client.lock("forgotten", wait=30, reentrant=False).release()
        assert [lock.still_held() for lock in locks] == [False, False, True]


def case_a_slow_client_reclaims_its_locks(service: Service) -> None:
    """Each turn outlasts the time until a repeat. Repeats must not crowd out the answers that have arrived."""
    service.start()
    client = service.client(term=12)
    if driver := getattr(client._backend, "_driver", None):
        locks = [client.lock(f"{i:064}", wait=30) for i in range(1200)]
        step = driver.core.step
        driver.core.step = lambda: time.sleep(0.1) or step()
        service.kill()
        service.start()
        until("the node has all locks again", lambda: service.ask(1, "status")["locks"] == len(locks))
        assert all(lock.still_held() for lock in locks)


if __name__ == "__main__":
    run_cases(globals())
