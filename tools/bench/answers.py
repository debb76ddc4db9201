#!/usr/bin/env python3
"""How true the forecast of a wait is, and how long `holders` and `list` take with 100,000 locks. FORMER is a directory
with the two programs of another release, which is then measured in the same run.

usage: [FORMER=DIR] DRIFTLOCK_LIBRARY=FILE answers.py DRIFTLOCKD DRIFTLOCK [forecasts] [long_lists]
"""
import concurrent.futures
import importlib
import os
import pathlib
import random
import statistics
import subprocess
import sys
import time
from typing import Any

LOCKS = 100_000
HOLDER = f"""
import sys, time
sys.path.insert(0, sys.argv[1])
import driftlock
client = driftlock.Client("127.0.0.1:4780", key_file=sys.argv[2], term=30)
held = [client.lock(f"job/{{number}}") for number in range({LOCKS})]
print("all are held")
time.sleep(600)
"""
KINDS: dict[str, list[dict[str, Any]]] = {
    "exclusive": [{}] * 6,
    "readers": [{"mode": "shared"}] * 8 + [{}] * 2,
    "semaphore": [{"mode": "semaphore", "permits": 1 + each % 2, "permits_max": 4} for each in range(12)],
}


def forecast_ratios(service: Any, name: str, terms: dict[str, Any]) -> list[float]:
    """One client's turns. It asks for the forecast as soon as it waits."""
    client, ratios, end = service.client(), [], time.monotonic() + 15
    with concurrent.futures.ThreadPoolExecutor(1) as thread:
        while time.monotonic() < end:
            granted = thread.submit(client.lock, name, wait=60, reentrant=False, **terms)
            time.sleep(0.005)
            asked, forecast = time.monotonic(), client.expected_wait(name)
            is_waiting = not granted.done()
            with granted.result():
                if is_waiting and end - asked < 12:
                    ratios.append(forecast / (time.monotonic() - asked))
                time.sleep(random.uniform(0.025, 0.075))
            time.sleep(random.expovariate(1 / 0.05))
    return ratios


def case_forecasts(service: Any) -> None:
    service.start()
    for name, clients in KINDS.items():
        with concurrent.futures.ThreadPoolExecutor(len(clients)) as threads:
            turns = [threads.submit(forecast_ratios, service, name, terms) for terms in clients]
        ratios = [ratio for each in turns for ratio in each.result()]
        low, median, high = statistics.quantiles(ratios)
        print(f"{name:<10} forecast / wait: median {median:.2f}, quartiles {low:.2f} and {high:.2f}, of {len(ratios)}")


def list_times(service: Any) -> dict[str, float]:
    service.start(limits__locks_max=2 * LOCKS, limits__claims_max=2 * LOCKS)
    holder = service.spawn([sys.executable, "-uc", HOLDER, pathlib.Path(__file__).resolve().parents[1] / "python",
                            service.folder / "client"])
    holder.wait_for("all are held", 300)
    times: dict[str, float] = {}
    for words in [["holders", "--limit", str(LOCKS)], ["--json", "holders", "--limit", str(LOCKS)], ["list"]]:
        began = time.monotonic()
        said = subprocess.run(service.command_line(1, *words), capture_output=True, check=True).stdout
        name = " ".join(words).partition(" --limit")[0]
        times[name] = time.monotonic() - began
        assert said.count(b"job/") == LOCKS, (name, said.count(b"job/"))
    return times


def case_long_lists(service: Any) -> None:
    with type(service)() as first:
        ours = list_times(first)
    theirs = None
    if former := os.environ.get("FORMER"):
        sys.argv[1:3] = f"{former}/driftlockd", f"{former}/driftlock"
        theirs = list_times(service)
    for name, seconds in ours.items():
        beside = f", formerly {theirs[name]:.2f} s, ratio {seconds / theirs[name]:.2f}" if theirs else ""
        print(f"{name:<16}{seconds:.2f} s{beside}")


if __name__ == "__main__":
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests/integration/support"))
    importlib.import_module("service").run_cases(globals())
