"""What ordinary Python programs do around a lock: wrappers, closes, pools of processes, and frozen clocks.

usage: python_ordinary_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import asyncio
import concurrent.futures
import contextlib
import functools
import gc
import os
import pickle
import signal
import subprocess
import sys
import threading
import unittest.mock

from harness import KEY, until
from service import driftlock, run_cases

checks = unittest.TestCase()


def started(service):
    """A client, and a function that tells how many hold a lock."""
    service.start()
    observer = service.client()
    observer.lock("ready", wait=60).release()
    return service.client(), lambda name="job": observer.query(name).holders


def passed_on(function):
    """A decorator that hides the function's kind."""
    return lambda *arguments: function(*arguments)


def traced(function):
    return functools.wraps(function)(passed_on(function))


def case_later_work_runs_under_the_lock(service):
    client, holders = started(service)

    async def coroutine():
        await asyncio.sleep(0.01)
        return holders()

    def generator():
        yield holders()
        yield holders()

    async def async_generator():
        yield holders()
        yield holders()

    async def consume(work):
        return [each async for each in work()]

    async def enter(work):
        async with work() as value:
            return value, holders()

    async def awaited(work):
        return await work()

    @contextlib.contextmanager
    def manager():
        yield holders()

    @contextlib.asynccontextmanager
    async def async_manager():
        yield holders()

    for between in (lambda same: same), passed_on, traced:
        def locked(function, between=between):
            return client.locked("job")(between(function))
        assert asyncio.run(awaited(locked(coroutine))) == asyncio.run(locked(coroutine)()) == 1
        assert list(locked(generator)()) == asyncio.run(consume(locked(async_generator))) == [1, 1]
        assert list(locked(lambda: map(holders, ["job"]))()) == [1]
        with locked(manager)() as value:
            assert value == holders() == 1
        assert asyncio.run(enter(locked(async_manager))) == (1, 1)
        until("it is released", lambda: not holders())


def case_a_future_keeps_the_lock_until_it_is_done(service):
    client, holders = started(service)
    go_on = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        future = client.locked("job")(lambda: pool.submit(lambda: go_on.wait(60) and holders()))()
        go_on.set()
        assert future.result() == 1
    until("it is released", lambda: not holders())

    async def job():
        await asyncio.sleep(0.1)
        return holders()

    async def start_task():
        return await client.locked("job")(lambda: asyncio.create_task(job()))()

    assert asyncio.run(start_task()) == 1
    until("it is released", lambda: not holders())


def case_a_cancelled_future_keeps_the_lock_while_its_thread_works(service):
    client, holders = started(service)
    go_on = threading.Event()
    job = client.locked("job")(lambda: asyncio.get_running_loop().run_in_executor(None, go_on.wait, 60))

    async def main():
        for _ in "first call", "later call":
            go_on.clear()
            with contextlib.suppress(TimeoutError):
                await asyncio.wait_for(job(), 0.5)
            await asyncio.sleep(0.2)
            assert holders() == 1
            go_on.set()
            await asyncio.to_thread(until, "it is released", lambda: not holders())

    asyncio.run(main())


def case_a_function_and_its_generator_share_one_hold(service):
    client, holders = started(service)

    @client.locked("job")
    def tokens():
        first = client.query("job").token
        return (client.query("job").token - first for _ in "ab")

    assert list(zip(tokens(), tokens(), strict=True)) == 2 * [(0, 0)]
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        assert all(pool.submit(list, tokens()).result(60))
    tokens()
    until("a generator that is dropped holds nothing", lambda: not holders())


def case_other_results_stay_what_they_are(service):
    client, holders = started(service)

    class Session(dict):
        def __enter__(self):
            return holders()

        def __exit__(self, *error):
            pass

        @client.locked("job")
        @classmethod
        def make(cls):
            return cls(a=1)

    view, session = memoryview(b""), Session.make()
    assert client.locked("job")(lambda: view)() is view
    session.name = "mine"
    assert isinstance(session, Session) and (session["a"], len(session), session.name) == (1, 1, "mine")
    with session as inside:
        assert inside == 1


def case_a_close_releases_only_what_the_caller_uses(service):
    client, holders = started(service)
    has_read, go_on = threading.Event(), threading.Event()

    def work(lock):
        assert lock.token
        has_read.set()
        go_on.wait(60)
        lock.release()

    async def main():
        own = await asyncio.wait_for(client.lock_async("own"), 60)
        threading.Thread(target=work, args=(client.lock("job"),)).start()
        has_read.wait(60)
        client.close()
        until("its own lock is released", lambda: not holders("own"))
        assert holders() == 1 and not own.still_held()

    asyncio.run(main())
    go_on.set()
    until("the other lock is released", lambda: not holders())


def case_wrapped_coroutines_of_one_loop_take_turns(service):
    client, _ = started(service)
    inside = []

    @client.locked("job")
    @traced
    async def job():
        inside.append(None)
        await asyncio.sleep(0.02)
        count = len(inside)
        inside.pop()
        return count

    async def main():
        return await asyncio.gather(*(job() for _ in range(5)))

    assert asyncio.run(main()) == 5 * [1]


def case_what_cannot_be_covered_is_refused(service):
    client, _ = started(service)
    checks.assertRaises(driftlock.WrongArgument, client.locked("daily", hold_min=1)(lambda: (each for each in "ab")))

    async def block_the_holder():
        async with client.locked("job"):
            await asyncio.create_task(call(client.locked("job")(print)))

    async def call(function):
        function()

    checks.assertRaises(driftlock.WrongArgument, asyncio.run, block_the_holder())


def case_a_dropped_lock_and_client_release_nothing(service):
    _, holders = started(service)
    with checks.assertLogs("driftlock") as logged:
        assert driftlock.Client("127.0.0.1:4780", key_file=service.folder / "client").lock("job").token
        gc.collect()
    assert "forgotten" in logged.output[0]
    checks.assertRaises(driftlock.WaitTimeout, service.client().lock, "job", wait=0.5)
    assert holders() == 1


def case_a_close_in_a_signal_handler_lets_the_step_end(service):
    client, holders = started(service)
    signal.signal(signal.SIGTERM, lambda *_: client.close())
    bare = client.lock("bare")
    with client.lock("job") as lock:
        signal.raise_signal(signal.SIGTERM)
        assert not lock.still_held() and not bare.still_held()
        checks.assertRaises(driftlock.WaitTimeout, service.client().lock, "job", wait=0.5)
        assert holders("bare") == 1
    bare.release()
    until("both are released", lambda: not holders() and not holders("bare"))


def case_errors_and_unconnected_clients_are_pickled(service):
    client, _ = started(service)
    with service.client(description="the nightly report").lock("job"):
        with checks.assertRaisesRegex(driftlock.Busy, "the nightly report") as busy:
            client.lock("job")
        with checks.assertRaises(driftlock.WaitTimeout) as late:
            client.lock("job", wait=0.01)
    for error in busy.exception, late.exception, driftlock.LockLost("a"), driftlock.NodeSilent("b"):
        copy = pickle.loads(pickle.dumps(error))
        assert (type(copy), str(copy), vars(copy)) == (type(error), str(error), vars(error))
    pickled = pickle.dumps(service.client(lazy=True, namespace=7).locked("job"))
    assert bytes.fromhex(KEY) not in pickled
    with pickle.loads(pickled):
        assert service.client(namespace=7).query("job").holders == 1
    checks.assertRaisesRegex(driftlock.WrongArgument, "lazy", pickle.dumps, client)


def case_frozen_time_hangs_no_wait(service):
    with unittest.mock.patch.multiple("time", **dict.fromkeys(
            ("time", "time_ns", "monotonic", "monotonic_ns", "perf_counter"), lambda: 1)):
        checks.assertRaises(driftlock.NodeSilent, service.client(lazy=True).lock, "job", wait=1)


def case_a_missing_library_names_both_remedies(service):
    def connect(arguments):
        program = f"import driftlock; print(driftlock.Client(key_file='{service.folder}/client', {arguments}).native)"
        return subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, timeout=60, env={
            "PYTHONPATH": os.path.dirname(driftlock.__path__[0]), "DRIFTLOCK_LIBRARY": str(service.folder / "absent")})

    service.start()
    refused = connect("lazy=True").stderr
    assert "Install libdriftlock1" in refused and "pure_python=True" in refused, refused
    assert connect("pure_python=True").stdout == "False\n"


if __name__ == "__main__":
    run_cases(globals())
