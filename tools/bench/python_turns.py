#!/usr/bin/python3
"""Python processes that take one lock in a loop: driftlock over the C library, beside PostgreSQL over psycopg2.

usage: [ROUNDS=9] python_turns.py DRIFTLOCKD DRIFTLOCK
"""

import importlib
import multiprocessing
import os
import statistics
import sys
import time
from collections.abc import Callable
from typing import Any

from markdown_tables import table
from services import PORTS, TOP, build, encrypt_sessions, start_peers, support

PROCESSES = 8
ROUND_S = 1.0
Turn = Callable[[], object]


def driftlock_turn() -> Turn:
    client = importlib.import_module("driftlock").Client()
    assert client.native
    return lambda: client.lock("turns", wait=None).release()


def postgresql_turn() -> Turn:
    connection = importlib.import_module("psycopg2").connect(f"host=127.0.0.1 port={PORTS['postgresql']} user=postgres")
    connection.autocommit = True
    cursor = connection.cursor()
    cursor.execute("PREPARE take AS SELECT pg_advisory_lock(1); PREPARE give AS SELECT pg_advisory_unlock(1)")
    return lambda: (cursor.execute("EXECUTE take"), cursor.execute("EXECUTE give"))


def take_turns(connect: Callable[[], Turn], start: Any, counts: Any, index: int) -> None:
    turn, count = connect(), 0
    start.wait(timeout=30)
    end = time.monotonic() + ROUND_S
    while time.monotonic() < end:
        turn()
        count += 1
    counts[index] = count


def turns_per_second(connect: Callable[[], Turn]) -> float:
    context = multiprocessing.get_context("fork")
    start, counts = context.Barrier(PROCESSES), context.Array("q", PROCESSES)
    processes = [context.Process(target=take_turns, args=(connect, start, counts, index)) for index in range(PROCESSES)]
    for each in processes:
        each.start()
    for each in processes:
        each.join()
    assert not any(each.exitcode for each in processes)
    return float(sum(counts[index] for index in range(PROCESSES))) / ROUND_S


def case_python_turns(service: Any) -> None:
    sys.path.insert(0, str(TOP / "tools/python"))
    os.environ["DRIFTLOCK_LIBRARY"] = str(build() / "hw/libdriftlock.so")
    encrypt_sessions(service)
    service.start()
    start_peers(service)
    rounds = [(turns_per_second(driftlock_turn), turns_per_second(postgresql_turn))
              for _ in range(int(os.environ.get("ROUNDS", "9")))]
    ours, theirs = (statistics.median(each) for each in zip(*rounds, strict=True))
    print(table([f"{PROCESSES} processes at one lock", "driftlock", "PostgreSQL", "ratio"],
                [["turns a second", f"{ours:,.0f}", f"{theirs:,.0f}", f"{ours / theirs:.2f}"]]))


if __name__ == "__main__":
    support.run_cases(globals())
