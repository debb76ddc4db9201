#!/usr/bin/python3
"""The time of `driftlock run job -- true`. `command`: beside that of `flock FILE true`, as medians of alternating
runs. `distant`: with a round trip of 100 ms to three nodes.

usage: [ROUNDS=300] command_start.py DRIFTLOCKD DRIFTLOCK [command] [distant]
"""

import os
import statistics
import sys
import time
from typing import Any

from distant_host import NEAR_NETWORK, distant_host
from markdown_tables import table
from services import encrypt_sessions, support


def milliseconds_of(command: list[str]) -> float:
    began = time.perf_counter()
    _, status = os.waitpid(os.posix_spawnp(command[0], command, os.environ), 0)
    assert status == 0, command
    return 1e3 * (time.perf_counter() - began)


def case_command(service: Any) -> None:
    encrypt_sessions(service)
    service.start()
    commands = [sys.argv[2], "run", "job", "--", "true"], ["flock", str(service.folder / "lock"), "true"]
    rounds = [[milliseconds_of(each) for each in commands] for _ in range(int(os.environ.get("ROUNDS", "300")))]
    ours, flock = (statistics.median(each) for each in zip(*rounds, strict=True))
    print(table(["command", "time", "ratio"], [["driftlock run job -- true", f"{ours:.1f} ms", f"{ours / flock:.2f}"],
                                               ["flock FILE true", f"{flock:.1f} ms", "1.00"]]))


def case_distant(service: Any) -> None:
    encrypt_sessions(service)
    service.start_etcd()
    with distant_host(round_trip_s=0.1) as there:
        for number in (1, 2, 3):
            service.start(number, port__address=f"{NEAR_NETWORK}.{number}")
        service.settled()
        run = [*there, sys.argv[2], "--server", f"{NEAR_NETWORK}.1:4780", "run"]
        times_ms = [milliseconds_of([*run, f"job{i}", "--", "true"]) for i in range(30)]
    print(table(["30 names at three nodes, 100 ms away", "median", "longest"],
                [["driftlock run NAME -- true", f"{statistics.median(times_ms):.0f} ms", f"{max(times_ms):.0f} ms"]]))


if __name__ == "__main__":
    support.run_cases(globals())
