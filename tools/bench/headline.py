#!/usr/bin/python3
"""The README's table: what a blocking C program gets from each service, with its defaults. No process is pinned.

usage: [ROUNDS=9] headline.py DRIFTLOCKD DRIFTLOCK
"""

import contextlib
import os
import statistics
from typing import Any

from deaths import begin_trial, holding, kill_by_signal
from markdown_tables import table
from services import encrypt_sessions, start_peers, support, turns

NAMES = {"driftlock": "driftlock, encrypted", "redis": "Redis", "memcached": "memcached", "postgresql": "PostgreSQL",
         "etcd": "etcd"}
COLUMNS = {"acquire in a loop": ("acquire 0", " us"), "acquire at 100 a second": ("acquire 10000", " us"),
           "hand-over among 8 processes": ("pass 8", " us"),
           "pairs of acquire and release a second, 16 processes": ("rate 16", "")}
LEASE_S = 5  # of etcd, as the others have it


def median_of_rounds(words: str, rounds: int) -> list[float]:
    """For each service. The services take turns."""
    found = [[float(support.run([*turns(name), str(number), *words.split()])) for name in NAMES]
             for number in range(rounds)]
    return [statistics.median(each) for each in zip(*found, strict=True)]


def milliseconds_after_a_kill(name: str, rounds: int) -> float:
    with contextlib.ExitStack() as processes:
        trials = [begin_trial(processes, (holding(name, LEASE_S), holding(name)), kill_by_signal)
                  for _ in range(rounds)]
        took = [result() for result in trials]
    return statistics.median(took)


def case_headline(service: Any) -> None:
    rounds = int(os.environ.get("ROUNDS", "9"))
    encrypt_sessions(service)
    service.start(log__level="error")
    start_peers(service)
    service.start_agent()
    columns = [[f"{each:,.0f}{unit}" for each in median_of_rounds(words, rounds)] for words, unit in COLUMNS.values()]
    columns.append([f"{milliseconds_after_a_kill(name, rounds):,.1f} ms" for name in NAMES])
    heads = ["service", *COLUMNS, "a killed holder's lock is free after"]
    print(table(heads, zip(NAMES.values(), *columns, strict=True)))


if __name__ == "__main__":
    support.run_cases(globals())
