"""Acquire and release from Python, beside redis-py's lock. ../interfaces.py has the protocol.

usage: pairs.py blocking|async
"""

import asyncio
import concurrent.futures
import importlib
import itertools
import os
import sys
import time
from collections.abc import Iterator

driftlock, redis, redis_asyncio = map(importlib.import_module, ("driftlock", "redis", "redis.asyncio"))
_NUMBERS = itertools.count()


def names_until(end: float, worker: int, kind: str) -> Iterator[str]:
    while time.perf_counter() < end:
        yield f"{os.getpid()}/{next(_NUMBERS)}" if kind == "new" else f"worker/{worker}"


def orders() -> Iterator[tuple[str, list[Iterator[str]], float]]:
    """The service, each worker's names, and when the round began."""
    for service, workers, kind, seconds in map(str.split, sys.stdin):
        began = time.perf_counter()
        yield service, [names_until(began + float(seconds), each, kind) for each in range(int(workers))], began


def serve_blocking() -> None:
    client, server = driftlock.Client(), redis.Redis()
    locks = {"driftlock": client.lock, "redis": lambda name: server.lock(name, timeout=30)}

    def work(service: str, names: Iterator[str]) -> int:
        pairs = 0
        for name in names:
            with locks[service](name):
                pairs += 1
        return pairs

    with concurrent.futures.ThreadPoolExecutor(64) as pool:
        for service, workers, began in orders():
            pairs = sum(pool.map(work, itertools.repeat(service), workers))
            print(pairs / (time.perf_counter() - began), flush=True)


async def serve_async() -> None:
    client, server = driftlock.Client(), redis_asyncio.Redis()
    locks = {"driftlock": client.lock_async, "redis": lambda name: server.lock(name, timeout=30)}

    async def work(service: str, names: Iterator[str]) -> int:
        pairs = 0
        for name in names:
            async with locks[service](name):
                pairs += 1
        return pairs

    for service, workers, began in orders():
        pairs = sum(await asyncio.gather(*(work(service, names) for names in workers)))
        print(pairs / (time.perf_counter() - began), flush=True)


if __name__ == "__main__":
    if sys.argv[1] == "async":
        asyncio.run(serve_async())
    else:
        serve_blocking()
