#!/usr/bin/env python3
"""The history at size: the time from a start to the first true answer, and the time for 10,000 rows.

usage: history_size.py DRIFTLOCKD DRIFTLOCK [alone] [cluster]
"""

import importlib
import json
import os
import pathlib
import statistics
import sys
import time
from typing import Any


def write_holds(folder: pathlib.Path, node: int, numbers: range) -> None:
    """As a node leaves them that has restarted after each 15,000 holds."""
    folder.mkdir(parents=True, exist_ok=True)
    with open(folder / "long.jsonl", "w", encoding="utf-8") as file:
        for index, number in enumerate(numbers):
            began_ns, ended_ns = ((1_700_000_000 + number + later) * 10**9 for later in (0, 2))
            print(json.dumps({
                "kind": "hold", "at": "2023-11-14T22:13:20Z", "node": node, "start": str(1 + index // 15_000),
                "time_ns": ended_ns, "namespace": 7, "key": f"job {number}", "mode": "exclusive", "state": "released",
                "token": str(2**40 + number), "began": [began_ns - 1000, began_ns + 1000], "arrived_ns": began_ns,
                "ended": [ended_ns - 1000, ended_ns + 1000], "client": "1", "session": str(2**60 + number),
                "who": "host=web1\nprocess=4711\nprogram=export.sh", "waited_us": 3, "address": "192.0.2.7:40000",
            }, separators=(",", ":")), file=file)


def seconds_for_rows(service: Any, *options: str) -> float:
    began = time.monotonic()
    code, said = service.command(1, *options, "history", "--limit", 10_000)
    took = time.monotonic() - began
    assert code == 0 and said.count("job ") == 10_000 and "does not answer" not in said, said[-300:]
    return took


def processor_seconds(service: Any) -> float:
    """Of the nodes and the commands."""
    return float(service.processor_seconds()) + os.times().children_user + os.times().children_system


def measure(service: Any, nodes: int) -> None:
    for records in 45_000, 450_000:
        for node in range(1, nodes + 1):
            write_holds(service.folder / f"n{node}/history", node if nodes > 1 else 0, range(node, records + 1, nodes))
        began = time.monotonic()
        for node in range(1, nodes + 1):
            service.start(node, history__disk_max_mb=1024)
        while not (answer := service.ask(1, "history", "job 1"))["holds"] or "incomplete" in answer:
            assert "incomplete" in answer, answer
        first = time.monotonic() - began
        if nodes > 1:
            service.settled()
        before = processor_seconds(service)
        text, as_json = (statistics.median(seconds_for_rows(service, *form) for _ in range(5))
                         for form in ((), ("--json",)))
        print(f"{nodes} node(s), {records} records: first true answer after {first:.1f} s; "
              f"10,000 rows in {text:.2f} s, as JSON in {as_json:.2f} s, "
              f"with {(processor_seconds(service) - before) / 10:.2f} s of processor time", flush=True)
        for node in range(1, nodes + 1):
            service.stop(node)


def case_alone(service: Any) -> None:
    measure(service, 1)


def case_cluster(service: Any) -> None:
    service.start_etcd()
    measure(service, 3)


if __name__ == "__main__":
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests/integration/support"))
    importlib.import_module("service").run_cases(globals())
