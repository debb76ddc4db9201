#!/usr/bin/python3
"""How soon a single node grants a free lock after `kill -9`, and whether its clients keep their locks.

usage: [ROUNDS=20] restarts.py DRIFTLOCKD DRIFTLOCK

Each of 100 clients holds a lock. Ten of them also take one more lock again and again, and ten take ever new locks.
The time runs from the start of the daemon's process to the end of a `driftlock run` that starts with it.
"""

import concurrent.futures
import itertools
import os
import statistics
import threading
import time
from typing import Any

from markdown_tables import table
from services import support

CLIENTS, WORKERS = 100, 20


def work(client: Any, number: int, done: threading.Event) -> None:
    for turn in itertools.count():
        with client.lock(f"work{number}.{turn if number % 2 else 0}", wait=30):
            if done.wait(0.02):
                return


def restart(service: Any, name: str) -> float:
    service.kill()
    began = time.monotonic()
    service.nodes[1] = service.own(service.site(1).daemon())
    code, said = service.command(1, "run", name, "--wait", "30s", "--", "true")
    assert code == 0, said
    return (time.monotonic() - began) * 1e3


def tokens_at_the_node(service: Any) -> set[int]:
    return {each["token"] for lock in service.ask(1, "holders", "--limit", "1000")["locks"] for each in lock["holders"]}


def case_restarts(service: Any) -> None:
    service.start(log__level="error")
    clients = [service.client() for _ in range(CLIENTS)]
    locks = [client.lock(f"held{i}", wait=30) for i, client in enumerate(clients)]
    tokens, done, times = {lock.token for lock in locks}, threading.Event(), []
    with concurrent.futures.ThreadPoolExecutor(WORKERS) as pool:
        workers = [pool.submit(work, clients[i], i, done) for i in range(WORKERS)]
        try:
            for turn in range(int(os.environ.get("ROUNDS", "20"))):
                time.sleep(1 + turn % 5 / 3)  # so that the kills meet all phases of the renewals
                times.append(restart(service, f"free{turn}"))
                support.until("all locks are reclaimed", lambda: tokens <= tokens_at_the_node(service))
                support.until("the node is ready", lambda: service.ask(1, "status")["ready"])
        finally:
            done.set()
    for worker in workers:
        worker.result()
    lost = sum(not lock.still_held() for lock in locks)
    for lock in locks:
        lock.release()
    print(table(["single node, 100 clients", "restarts", "first grant, median ms", "worst", "locks lost"],
                [["kill -9", str(len(times)), f"{statistics.median(times):.0f}", f"{max(times):.0f}", str(lost)]]))


if __name__ == "__main__":
    support.run_cases(globals())
