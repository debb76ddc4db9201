"""The program of ../workers.py for Python. usage: worker.py python|pure-python|asyncio"""
import asyncio
import contextlib
import ctypes
import os
import sys
import threading
import time

import driftlock

POLL_S = 0.02
clients = {}


def say(who, word):
    os.write(1, f"{who} {word}\n".encode())


def given(**named):
    return {name: value for name, value in named.items() if value}


def connect(who, server, term, timeout, resume_within):
    clients[who] = driftlock.Client(server, key_file=os.environ["DRIFTLOCK_KEY_FILE"],
                                    **given(term=term, patience=timeout, resume_within=resume_within))
    say(who, "opened")


def close(who):
    clients[who].close()
    say(who, "closed")


def lead(who, name, step, grace, hold_max, closes):
    with contextlib.suppress(driftlock.DriftlockError):
        for lock in clients[who].lead(name, **given(grace=grace, hold_max=hold_max)):
            say(who, "begin")
            if closes:
                close(who)
            while lock.still_held():
                time.sleep(POLL_S)
            say(who, "told")
            time.sleep(step)
            say(who, "end")
    say(who, "over")


async def lead_async(who, name, step, grace, hold_max, closes):
    with contextlib.suppress(driftlock.DriftlockError):
        async for lock in clients[who].lead_async(name, **given(grace=grace, hold_max=hold_max)):
            say(who, "begin")
            if closes:
                close(who)
            while lock.still_held():
                await asyncio.sleep(POLL_S)
            say(who, "told")
            await asyncio.sleep(step)
            say(who, "end")
    say(who, "over")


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
    calls = {"open": connect, "close": close, "lead": lead, "wait": wait, "busy": busy}
    coroutines = {"lead": lead_async, "wait": wait_async} if sys.argv[1] == "asyncio" else {}
    loop = asyncio.new_event_loop()
    threading.Thread(target=loop.run_forever, daemon=True).start()
    for verb, *words in map(str.split, sys.stdin):
        arguments = *words[:2], *(int(each) / 1000 for each in words[2:])
        if verb in coroutines:
            asyncio.run_coroutine_threadsafe(coroutines[verb](*arguments), loop)
        else:
            threading.Thread(target=calls[verb], args=arguments, daemon=True).start()


main()
