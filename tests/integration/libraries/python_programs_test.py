"""What ordinary Python programs do to their locks: wrong arguments, fork, an interrupt, a cancelled task, a client that
is closed, and one that nobody can reach any more. None loses a lock, and none leaves one behind that nobody has.

usage: python_programs_test.py DRIFTLOCKD DRIFTLOCK
"""

import asyncio
import gc
import os
import pathlib
import signal
import sys
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tools" / "python"))

import driftlock  # noqa: E402
from harness import Site, until  # noqa: E402

TERM_S = 1.0


def refuses(kind, call, *arguments, **fields):
    try:
        call(*arguments, **fields)
    except kind as error:
        return str(error)
    raise AssertionError(f"no {kind}")


def comes_free(client, key):
    """Within a few leases: whoever had it is gone."""
    client.lock(key, wait=10 * TERM_S).release()


def check_wrong_arguments(client):
    wrong = [{"key": "a", "mode": "exclusive or so"}, {"key": 7}, {"key": "a", "wait": "soon"}, {"key": "a" * 70000},
             {"key": "a", "mode": driftlock.Mode.SEMAPHORE, "permits": -1, "permits_max": 2},
             {"key": "a", "hold": float("nan")}, {"key": "a", "wait": float("nan")}, {"key": ""}]
    with client.lock("kept") as kept:
        for arguments in wrong:
            message = refuses((TypeError, ValueError, driftlock.DriftlockError), client.lock, **arguments)
            assert message, arguments
            client.lock("other", wait=5.0).release()  # a later call is answered
        time.sleep(2 * TERM_S)
        assert kept.still_held(), "wrong arguments ended the session"
    comes_free(client, "a")


def check_fork(client):
    lock = client.lock("parent")
    child = os.fork()
    if child == 0:
        try:
            refuses(driftlock.DriftlockError, client.lock, "child")
            assert not lock.still_held()
            client.close()
            os._exit(0)
        finally:
            os._exit(1)
    assert os.waitpid(child, 0)[1] == 0
    time.sleep(2 * TERM_S)
    assert lock.still_held(), "the child took its parent's lock"
    lock.release()


def check_interrupt(client, other):
    def interrupt(*_):
        raise KeyboardInterrupt

    before = signal.signal(signal.SIGALRM, interrupt)
    with other.lock("busy"):
        signal.setitimer(signal.ITIMER_REAL, 0.3)
        refuses(KeyboardInterrupt, client.lock, "busy", wait=60.0)
    signal.signal(signal.SIGALRM, before)
    comes_free(other, "busy")
    comes_free(client, "busy")


def check_cancelled_task(client, other):
    async def give_up():
        task = asyncio.create_task(take())
        await asyncio.sleep(0.3)
        task.cancel()
        await asyncio.gather(task, return_exceptions=True)
        assert task.cancelled()

    async def take():
        async with client.lock_async("busy", wait=60.0):
            raise AssertionError("two have it")

    with other.lock("busy"):
        asyncio.run(give_up())
    comes_free(other, "busy")


def check_event_loop(client):
    """Many tasks at once, and no thread for any of them."""
    inside = []

    async def work():
        async with client.locked("shared"):
            inside.append(threading.active_count())
            assert inside.count(None) == 0
            inside.append(None)
            await asyncio.sleep(0.001)
            inside.remove(None)

    async def all_of_them():
        await asyncio.gather(*(work() for _ in range(30)))

    before = threading.active_count()
    asyncio.run(all_of_them())
    assert len(inside) == 30 and max(inside) <= before + 1, (before, inside)


def check_more_tasks_than_slots(server, keys):
    """Each gets its own answer, also behind others that wait without end."""
    async def outcomes(client, names, wait):
        async def take(name):
            async with client.lock_async(name, wait=wait):
                pass
        return {type(each) for each in await asyncio.gather(*map(take, names), return_exceptions=True)}

    async def all_of_them(client):
        with client.lock("crowded"):
            endless = asyncio.create_task(outcomes(client, ["crowded"] * 100, None))
            assert await outcomes(client, [f"own {i}" for i in range(1000)], 0) == {type(None)}
            assert await outcomes(client, ["crowded"] * 1000, 0.1) == {driftlock.WaitTimeout}
        assert await endless == {type(None)}

    with driftlock.Client(server, key_file=keys, patience=30) as client:
        asyncio.run(all_of_them(client))


def check_close_ends_groups_without_a_slot(server, keys, other):
    with other.lock("part"), driftlock.Client(server, key_file=keys) as client, ThreadPoolExecutor(20) as pool:
        waits = [pool.submit(client.lock_all, ["part", "rest"], wait=None) for _ in range(20)]
        while other.query("part").waiters < 7 or not all(each.running() for each in waits):
            time.sleep(0.01)
        client.close()
        assert all(isinstance(each.exception(), driftlock.DriftlockError) for each in waits), waits


def check_decorator(client, other):
    @client.locked("decorated")
    def plain():
        return other.query("decorated").holders

    @client.locked("decorated", wait=float("inf"))
    async def coroutine():
        return (await other.query_async("decorated")).holders

    assert plain() == 1 and asyncio.run(coroutine()) == 1 and other.query("decorated").holders == 0


def check_names(client, other, bench):
    """The same lock for all who know its name, however long; shown in full."""
    assert issubclass(driftlock.WrongArgument, (TypeError, ValueError))
    for name in ("a" * 65, "tenants/" + "\u00fc" * 500, "n" * 1024):
        with client.lock(name):
            refuses(driftlock.Busy, other.lock, name)
            bench.call("run", name, "--try", "--", "true", code=124)
            until(name, lambda: name in bench.call("holders", name))
            state = other.query(name)
            assert f"process {os.getpid()} " in state.who and state.client_id == 1, state
    assert "1024" in refuses(driftlock.WrongArgument, client.lock, "n" * 1025)


def check_watch(client, other):
    states = other.watch("watched")
    assert next(states).holders == 0
    with client.lock("watched") as lock:
        assert next(states).token == lock.token
    assert next(states).holders == 0


def check_lead(client, other, bench):
    led = []
    for lead in client.lead("led"):
        led.append(lead.token)
        refuses(driftlock.Busy, other.lock, "led")
        if len(led) == 1:
            bench.call("force-release", "--now", "led")
            while lead.still_held():
                time.sleep(0.01)
    assert len(led) == 2 and led[1] > led[0], "stands again where the lead was lost, and ends with its work"
    other.lock("led").release()


def check_closed(server, keys, other):
    client = driftlock.Client(server, key_file=keys, term=TERM_S)
    lock = client.lock("closed")
    client.close()
    assert not lock.still_held()
    refuses(driftlock.DriftlockError, client.lock, "closed")
    client.close()
    other.lock("closed").release()


def check_dropped(server, keys, other):
    threads = threading.active_count()

    def work():
        driftlock.Client(server, key_file=keys, term=TERM_S).lock("dropped").release()

    for _ in range(5):
        work()
        gc.collect()
        comes_free(other, "dropped")
    until("the threads of dropped clients end", lambda: threading.active_count() <= threads)


def main():
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        server, keys = (bench.environment[name] for name in ("DRIFTLOCK_SERVER", "DRIFTLOCK_KEY_FILE"))
        with bench.daemon() as node:
            node.wait_for("ready:")
            with driftlock.Client(server, key_file=keys, term=TERM_S) as client, \
                    driftlock.Client(server, key_file=keys, term=TERM_S) as other:
                check_wrong_arguments(client)
                check_fork(client)
                check_interrupt(client, other)
                check_cancelled_task(client, other)
                check_event_loop(client)
                check_more_tasks_than_slots(server, keys)
                check_close_ends_groups_without_a_slot(server, keys, other)
                check_decorator(client, other)
                check_names(client, other, bench)
                check_watch(client, other)
                check_lead(client, other, bench)
                check_closed(server, keys, other)
                check_dropped(server, keys, other)
    print("ok")


if __name__ == "__main__":
    main()
