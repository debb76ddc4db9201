"""Five concurrent requests take one lock through one client. usage: in_framework.py eventlet|gevent|fastapi"""
import os
import sys

if sys.argv[1] == "eventlet":
    import eventlet
    eventlet.monkey_patch()
elif sys.argv[1] == "gevent":
    import gevent.monkey
    gevent.monkey.patch_all()

import time
from concurrent.futures import ThreadPoolExecutor

import driftlock

client, inside = driftlock.Client(), []


def work(lock):
    inside.append(lock)
    time.sleep(0.1)
    count = len(inside)
    inside.pop()
    return lock.token, count


def green_request(_):
    with client.lock("job", wait=60) as lock:
        return work(lock)


def over_fastapi():
    """A dependency takes the lock on a worker thread, which serves other requests while this one holds it."""
    import asyncio

    from fastapi import Depends, FastAPI
    from fastapi.testclient import TestClient

    def guard():
        with client.lock("job", wait=60) as lock:
            yield lock

    app, guarded = FastAPI(), Depends(guard)

    @app.get("/")
    async def route(lock=guarded):
        return await asyncio.to_thread(work, lock)

    def request(number):
        time.sleep(0.02 * number)
        return web.get("/").json()

    with TestClient(app) as web, ThreadPoolExecutor(5) as pool:
        return list(pool.map(request, range(5)))


if sys.argv[1] == "eventlet":
    turns = list(eventlet.GreenPool().imap(green_request, range(5)))
elif sys.argv[1] == "gevent":
    turns = [each.get() for each in [gevent.spawn(green_request, number) for number in range(5)]]
else:
    turns = over_fastapi()
assert client.native == (os.environ["DRIFTLOCK_LIBRARY"] != "none")
print(len({token for token, _ in turns}), "tokens,", max(count for _, count in turns), "inside at most")
