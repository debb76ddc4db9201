#!/usr/bin/env python3
"""What idle nodes cost. `alone`: the processor time of one node. `cluster`: what three nodes cost an etcd with its
defaults, and the processor while etcd answers, hangs or is gone. `traffic`: the datagrams between 3 to 15 nodes, and
the time from a node's death to the grant of one of its locks. `clients`: what idle clients cost that have once used
every node of five; DRIFTLOCK_LIBRARY names their C library.

usage: [MINUTES=60] [NODES=3,5,9,15] [CLIENTS=2000] idle_cluster.py DRIFTLOCKD DRIFTLOCK
           [alone] [cluster] [traffic] [clients]
"""

import importlib
import os
import pathlib
import resource
import signal
import statistics
import sys
import time
from typing import Any

SECONDS = 60 * float(os.environ.get("MINUTES", "60"))
GRACE_S = 6  # a node that has joined takes nothing over for cluster.grace_ms
IDLE_S = 70  # a client closes a session that it has not used for a minute
CLIENTS_IN_A_PROGRAM = 100
IDLE_PROGRAM = f"""import driftlock, signal, sys
clients = [driftlock.Client() for _ in range({CLIENTS_IN_A_PROGRAM})]
for client in clients:
    for name in sys.argv[1:]:
        client.lock(name, wait=30).release()
print("idle")
signal.pause()"""
TOP = pathlib.Path(__file__).resolve().parents[2]
YEAR_S = 365 * 86400
REVISIONS_KEPT = (2 << 30) // 4096


def percent_of_a_processor(service: Any, seconds: float) -> str:
    before = service.processor_seconds()
    time.sleep(seconds)
    return f"{100 * (service.processor_seconds() - before) / seconds / len(service.nodes):.1f}% of a processor a node"


def use_default_limits(service: Any, *numbers: int) -> None:
    for site in map(service.site, numbers):
        site.settings = {name: value for name, value in site.settings.items() if not name.startswith("limits.")}


def case_alone(service: Any) -> None:
    use_default_limits(service, 1)
    service.start()
    print("alone:", percent_of_a_processor(service, SECONDS))


def case_cluster(service: Any) -> None:
    service.start_etcd()
    use_default_limits(service, 1, 2, 3)
    service.three_nodes(cluster__ownership_ms=200)
    before = service.etcd_status()
    print("etcd answers:", percent_of_a_processor(service, SECONDS))
    revisions, size = (now - then for now, then in zip(service.etcd_status(), before, strict=True))
    print(f"{SECONDS:.0f} s: {revisions} revisions ({revisions / SECONDS / 3:.3f} a node and second), {size} bytes")
    print(f"a year: {revisions / SECONDS * YEAR_S:.3g} revisions; {size / SECONDS * YEAR_S / 1e9:.1f} GB if all were "
          f"kept, {size / revisions * REVISIONS_KEPT / 1e6:.0f} MB as nodes compact them")
    for what, number in (("hangs", signal.SIGSTOP), ("is gone", signal.SIGKILL)):
        service.etcd.send_signal(number)
        print(f"etcd {what}:", percent_of_a_processor(service, 10))


def datagrams_sent() -> int:
    lines = pathlib.Path("/proc/self/net/snmp").read_text().splitlines()
    names, counts = (line.split() for line in lines if line.startswith("Udp:"))
    return int(counts[names.index("OutDatagrams")])


def datagrams_per_second() -> float:
    before, seconds = datagrams_sent(), min(SECONDS, 20)
    time.sleep(seconds)
    return (datagrams_sent() - before) / seconds


def name_at(service: Any, node: int) -> str:
    slot_of = importlib.import_module("driftlock.slots").slot_of
    own = next(each for each in service.ask(1, "cluster")["ranges"] if each["node"] == node)
    return next(f"job{i}" for i in range(1 << 20) if own["first"] <= slot_of(0, f"job{i}".encode()) <= own["last"])


def failover_ms(service: Any, victim: int) -> float:
    name = name_at(service, victim)
    client = service.client()
    client.lock(name, wait=5).release()
    began = time.perf_counter()
    service.nodes[victim].send_signal(signal.SIGKILL)
    client.lock(name, wait=30).release()
    took_ms = 1e3 * (time.perf_counter() - began)
    client.close()
    service.kill(victim)
    service.start(victim)
    service.settled()
    return took_ms


def case_traffic(service: Any) -> None:
    service.start_etcd()
    for nodes in map(int, os.environ.get("NODES", "3,5,9,15").split(",")):
        for number in range(len(service.nodes) + 1, nodes + 1):
            service.start(number, cluster__ownership_ms=200)
        service.settled()
        time.sleep(GRACE_S)
        rate = datagrams_per_second()
        times_ms = []
        for turn in range(5):
            times_ms.append(failover_ms(service, 2 + turn % (nodes - 1)))
            time.sleep(GRACE_S)
        print(f"{nodes} nodes: {rate:.0f} datagrams a second, {rate / nodes:.0f} from each; failover in "
              f"{statistics.median(times_ms):.0f} ms, at most {max(times_ms):.0f} ms", flush=True)


def resident_mb(process: int) -> float:
    return int(pathlib.Path(f"/proc/{process}/statm").read_text().split()[1]) * resource.getpagesize() / 1e6


def case_clients(service: Any) -> None:
    count, numbers = int(os.environ.get("CLIENTS", "2000")), range(1, 6)
    service.start_etcd()
    use_default_limits(service, *numbers)
    for number in numbers:
        service.start(number)
    service.settled()
    names = [name_at(service, number) for number in numbers]
    between_nodes = datagrams_per_second()
    os.environ.update(DRIFTLOCK_SERVER="127.0.0.1:4780", DRIFTLOCK_KEY_FILE=str(service.folder / "client"),
                      PYTHONPATH=str(TOP / "tools/python"))
    programs = []
    for _ in range(count // CLIENTS_IN_A_PROGRAM):
        # Each has a session of the operating system, so that the scheduler does not starve the nodes.
        programs.append(service.spawn(["setsid", sys.executable, "-uc", IDLE_PROGRAM, *names]))
        programs[-1].wait_for("idle", timeout_s=120)
    time.sleep(IDLE_S)
    sessions = sum(service.ask(number, "status")["sessions"] for number in numbers)
    processor_seconds = importlib.import_module("service").processor_seconds
    before_s, began = sum(map(processor_seconds, programs)), time.monotonic()
    rate = datagrams_per_second() - between_nodes
    share = (sum(map(processor_seconds, programs)) - before_s) / (time.monotonic() - began)
    print(f"{count} idle clients: {sessions} sessions, {rate:.0f} datagrams a second, {share:.0%} of a processor; "
          f"{sum(resident_mb(each.pid) for each in service.nodes.values()):.0f} MB at the nodes, "
          f"{sum(resident_mb(each.pid) for each in programs):.0f} MB at the clients")


if __name__ == "__main__":
    sys.path.insert(0, str(TOP / "tests/integration/support"))
    importlib.import_module("service").run_cases(globals())
