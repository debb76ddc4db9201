#!/usr/bin/python3
"""The time of `driftlock run job -- true` beside that of `flock FILE true`: medians of alternating runs.

usage: [ROUNDS=300] command_start.py DRIFTLOCKD DRIFTLOCK
"""

import os
import statistics
import sys
import time
from typing import Any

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


if __name__ == "__main__":
    support.run_cases(globals())
