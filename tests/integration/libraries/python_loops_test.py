"""An event loop that receives its own answers from libdriftlock: it may block, end, or run beside other users.

usage: DRIFTLOCK_LIBRARY=PATH python_loops_test.py DRIFTLOCKD DRIFTLOCK
"""

import asyncio
import concurrent.futures
import gc
import os
import time

from harness import until
from service import Service, driftlock, run_cases


def descriptors():
    gc.collect()
    return len(os.listdir("/proc/self/fd"))


async def take_turns(client, name, tokens, count=50):
    for _ in range(count):
        async with client.lock_async(name, wait=60) as lock:
            tokens.append(lock.token)


def case_the_loop_gets_answers_without_another_thread(service: Service) -> None:
    service.start()
    client, wakes = service.client(), []

    async def main():
        loop = asyncio.get_running_loop()
        wake = loop.call_soon_threadsafe
        loop.call_soon_threadsafe = lambda *given: wakes.append(wake(*given))
        await take_turns(client, "own", [], 500)

    asyncio.run(main())
    assert len(wakes) < 1000, "every answer came by way of the library's thread"


def case_a_blocked_loop_keeps_its_lock_and_holds_no_release_back(service: Service) -> None:
    service.start()
    client, other = service.client(term=2), service.client()

    async def main():
        await asyncio.gather(*(take_turns(client, f"warm {each}", []) for each in range(8)))
        kept, *freed = await asyncio.gather(*(client.lock_async(f"lock {each}") for each in range(8)))
        releases = [asyncio.create_task(each.release_async()) for each in freed]
        await asyncio.sleep(0)
        for each in freed:
            other.lock(each.key, wait=60).release()
        time.sleep(3)
        assert kept.still_held()
        await asyncio.gather(*releases, kept.release_async())

    asyncio.run(main())


def case_loops_and_threads_share_a_client(service: Service) -> None:
    service.start()
    client, tokens = service.client(), []

    async def tasks():
        await asyncio.gather(*(take_turns(client, "shared", tokens) for _ in range(4)))

    def blocking():
        for _ in range(200):
            with client.lock("shared", wait=60) as lock:
                tokens.append(lock.token)

    with concurrent.futures.ThreadPoolExecutor() as pool:
        for each in pool.submit(asyncio.run, tasks()), pool.submit(asyncio.run, tasks()), pool.submit(blocking):
            each.result()
    assert len(tokens) == 600 and tokens == sorted(set(tokens))


def case_neither_an_ended_loop_nor_a_closed_client_leaves_a_descriptor(service: Service) -> None:
    service.start()
    client = service.client()
    client.lock("first").release()
    before = descriptors()
    for _ in range(20):
        asyncio.run(take_turns(client, "again", [], 2))
    until("the loops' descriptors are closed", lambda: descriptors() <= before)

    async def use_briefly():
        with driftlock.Client("127.0.0.1:4780", key_file=service.folder / "client") as brief:
            await take_turns(brief, "again", [], 2)

    async def main():
        with_loop = descriptors()
        for _ in range(20):
            await use_briefly()
        await asyncio.to_thread(until, "the clients' descriptors are closed", lambda: descriptors() <= with_loop)

    asyncio.run(main())


def case_a_wait_in_a_closed_loop_keeps_no_lock(service: Service) -> None:
    service.start()
    other = service.client()
    for client in service.client(), service.client(pure_python=True):
        first, loop = other.lock("left"), asyncio.new_event_loop()
        task = loop.create_task(take_turns(client, "left", []))
        loop.run_until_complete(asyncio.to_thread(until, "it waits", lambda: other.query("left").waiters))
        loop.close()
        first.release()
        other.lock("left", wait=60).release()
        assert not task.done()


def case_a_close_is_no_outage(service: Service) -> None:
    service.start()

    async def main():
        client = service.client()
        async with client.lock_async("own"):  # so the sessions stay open
            waits = [asyncio.create_task(take_turns(client, "own", [])) for _ in range(20)]
            await asyncio.to_thread(until, "all wait", lambda: client.query("own").waiters == len(waits))
            client.close()
            errors = await asyncio.gather(*waits, return_exceptions=True)
        assert {type(each) for each in errors} == {driftlock.DriftlockError}, errors

    asyncio.run(main())


if __name__ == "__main__":
    run_cases(globals())
