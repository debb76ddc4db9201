#!/usr/bin/env python3
"""What many kept locks with values of 1 KiB cost: the time to store them, to restart all nodes and to fail over, and
the nodes' memory. It compares COUNT locks with ten times as many.

usage: [COUNT=16000] DRIFTLOCK_LIBRARY=FILE kept_scale.py DRIFTLOCKD DRIFTLOCK [one_node] [three_nodes]
"""

import asyncio
import importlib
import os
import pathlib
import sys
import time
from collections.abc import Callable
from typing import Any

COUNT = int(os.environ.get("COUNT", "16000"))
TASKS = 200


async def store(client: Any, count: int) -> None:
    async def store_some(first: int) -> None:
        for number in range(first, count, TASKS):
            async with client.lock_async(f"job/{number}", wait=60) as lock:
                await asyncio.gather(lock.keep_async(7200), lock.set_value_async("v" * 1024))
    await asyncio.gather(*map(store_some, range(TASKS)))


def seconds_of(work: Callable[[], object]) -> float:
    began = time.monotonic()
    work()
    return time.monotonic() - began


def peak_mib(process: Any) -> float:
    return int(pathlib.Path(f"/proc/{process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) / 1024


def measure(service: Any, nodes: range, count: int) -> dict[str, float]:
    def start() -> None:
        for node in nodes:
            service.start(node, limits__kept_max=count * 9 // 8, limits__locks_max=2 * count,
                          limits__claims_max=2 * count)

    def wait_for_all() -> None:
        end = time.monotonic() + 300
        while (found := sum(service.ask(node, "status")["locks"] for node in service.nodes)) != count:
            assert time.monotonic() < end, f"{found} of {count} locks are back"
            time.sleep(0.05)

    is_cluster = len(nodes) > 1
    if is_cluster:
        service.start_etcd()
    start()
    if is_cluster:
        service.settled()
    with service.client(",".join(f"127.0.0.{node}:4780" for node in nodes), patience=30) as client:
        figures = {"store, s": seconds_of(lambda: asyncio.run(store(client, count)))}
    figures["memory, MiB"] = max(map(peak_mib, service.nodes.values()))
    for node in nodes:
        service.kill(node)
    figures["restart, s"] = seconds_of(start) + seconds_of(wait_for_all)
    if is_cluster:
        service.settled()
        time.sleep(5)  # cluster.grace_ms: until then no node takes over
        service.kill(nodes[-1])
        figures["failover, s"] = seconds_of(wait_for_all)
    figures["memory, MiB"] = max(figures["memory, MiB"], *map(peak_mib, service.nodes.values()))
    return figures


def compare(service: Any, nodes: range) -> None:
    with type(service)() as first:
        few = measure(first, nodes, COUNT)
    many = measure(service, nodes, 10 * COUNT)
    print(f"{'':<12}{COUNT:>9}{10 * COUNT:>9}    ratio")
    for name, figure in few.items():
        print(f"{name:<12}{figure:9.1f}{many[name]:9.1f}{many[name] / figure:9.1f}", flush=True)


def case_one_node(service: Any) -> None:
    compare(service, range(1, 2))


def case_three_nodes(service: Any) -> None:
    compare(service, range(1, 4))


if __name__ == "__main__":
    sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests/integration/support"))
    importlib.import_module("service").run_cases(globals())
