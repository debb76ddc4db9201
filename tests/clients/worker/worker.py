"""The program of ../workers.py for Python. usage: worker.py python|pure-python|asyncio"""
import asyncio
import concurrent.futures
import contextlib
import ctypes
import functools
import gc
import multiprocessing
import operator
import os
import sys
import threading
import time

import driftlock

POLL_S = 0.02
clients, make = {}, {}


def say(who, word):
    os.write(1, f"{who} {word}\n".encode())


def given(**named):
    return {name: value for name, value in named.items() if value}


def connect(who, server, term, timeout, resume_within):
    options = given(term=term, patience=timeout, resume_within=resume_within, key_file=os.getenv("CODE_KEY_FILE"))
    options |= {name: int(text) for name in ("client_id", "namespace") if (text := os.getenv(f"CODE_{name.upper()}"))}
    make[who] = functools.partial(driftlock.Client, None if server == "-" else server, **options)
    try:
        clients[who] = make[who]()
        say(who, "opened")
    except driftlock.DriftlockError as error:
        print(error, file=sys.stderr, flush=True)
        say(who, "refused")


def close(who, **how):
    clients[who].close(**how)
    say(who, "closed")


def work(who, lock, step, closes):
    say(who, "begin")
    if closes:
        close(who)
    while lock.still_held():
        time.sleep(POLL_S)
    say(who, "told")
    time.sleep(step)
    say(who, "end")


async def work_async(who, lock, step, closes):
    say(who, "begin")
    if closes:
        close(who)
    while lock.still_held():
        await asyncio.sleep(POLL_S)
    say(who, "told")
    await asyncio.sleep(step)
    say(who, "end")


@contextlib.contextmanager
def until_over(who):
    with contextlib.suppress(driftlock.DriftlockError):
        yield
    say(who, "over")


def lead(who, name, step, grace, hold_max, closes):
    with until_over(who):
        for lock in clients[who].lead(name, **given(grace=grace, hold_max=hold_max)):
            work(who, lock, step, closes)


async def lead_async(who, name, step, grace, hold_max, closes):
    with until_over(who):
        async for lock in clients[who].lead_async(name, **given(grace=grace, hold_max=hold_max)):
            await work_async(who, lock, step, closes)


def hold(who, name, step, _grace, _hold_max, closes):
    with until_over(who), clients[who].lock(name, wait=None) as lock:
        work(who, lock, step, closes)


async def hold_async(who, name, step, _grace, _hold_max, closes):
    with until_over(who):
        async with clients[who].lock_async(name, wait=None) as lock:
            await work_async(who, lock, step, closes)


def wrap(who, name, step, *_):
    def job():
        say(who, "begin")
        yield time.sleep(step)
        say(who, "end")

    with until_over(who):
        list(clients[who].locked(name)(lambda: job())())


async def wrap_async(who, name, step, *_):
    async def job():
        say(who, "begin")
        await asyncio.sleep(step)
        say(who, "end")

    with until_over(who):
        await clients[who].locked(name)(lambda: job())()


def drop(who, name):
    token = clients[who].lock(name, wait=None).token
    gc.collect()
    say(who, "granted" if token else "over")


async def drop_async(who, name):
    token = (await clients[who].lock_async(name, wait=None)).token
    gc.collect()
    say(who, "granted" if token else "over")


def pool(who, name):
    with concurrent.futures.ProcessPoolExecutor(1, multiprocessing.get_context("spawn")) as processes:
        error = processes.submit(operator.methodcaller("lock", name), make[who](lazy=True)).exception()
    say(who, "busy" if isinstance(error, driftlock.Busy) and error.holder and "held by" in str(error) else "over")


def wait(who, name, limit, hold_min):
    try:
        with clients[who].lock(name, wait=limit, hold_min=hold_min or None):
            say(who, "granted")
    except driftlock.DriftlockError:
        say(who, "over")


async def wait_async(who, name, limit, hold_min):
    try:
        async with clients[who].lock_async(name, wait=limit, hold_min=hold_min or None):
            say(who, "granted")
    except driftlock.DriftlockError:
        say(who, "over")


def compute(end):
    while time.monotonic() < end:
        pass


def busy(who, _, seconds):
    """Pure Python cannot renew while a native call keeps the GIL, so there only threads compete for the GIL."""
    if os.environ["DRIFTLOCK_LIBRARY"] == "none":
        for _ in range(8):
            threading.Thread(target=compute, args=(time.monotonic() + seconds,)).start()
        time.sleep(seconds)
    else:
        ctypes.PyDLL(None).sleep(int(seconds))
    say(who, "idle")


def main():
    calls = {"open": connect, "close": close, "lead": lead, "wait": wait, "busy": busy, "hold": hold, "wrap": wrap,
             "drop": drop, "pool": pool, "abandon": functools.partial(close, abandon=True)}
    coroutines = {"lead": lead_async, "wait": wait_async, "hold": hold_async, "wrap": wrap_async, "drop": drop_async}
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()
    for verb, *words in map(str.split, sys.stdin):
        arguments = *words[:2], *(int(each) / 1000 for each in words[2:])
        if verb in coroutines and sys.argv[1] == "asyncio":
            asyncio.run_coroutine_threadsafe(coroutines[verb](*arguments), loop)
        else:
            threading.Thread(target=calls[verb], args=arguments, daemon=True).start()


if __name__ == "__main__":
    main()
