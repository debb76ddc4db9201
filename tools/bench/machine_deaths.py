#!/usr/bin/python3
"""How long healthy clients wait for free locks if a machine fails. etcd's own lock runs beside driftlock's.

usage: [ROUNDS=30] machine_deaths.py DRIFTLOCKD DRIFTLOCK [deaths | restarts | cuts]...

Three machines in namespaces each run a node, a member of the cluster's own etcd, and a busy client, all with default
settings. A figure is the longest time that an acquire and its release took at a client of the other two machines.
Every third failure strikes the machine of etcd's leader.
"""

import collections
import contextlib
import importlib
import os
import random
import signal
import statistics
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from markdown_tables import table
from services import TOP, build, support

machines, netns = (importlib.import_module(name) for name in ("machines", "netns"))
ROUNDS = int(os.environ.get("ROUNDS", "30"))
WATCHED_S = 7  # longer than a lease
SETTLING_S = 5.5  # a node that has joined takes nothing over for cluster.grace_ms
PEER_PORTS = 4782, 4790, 4791


class Lab:
    def __init__(self, service: Any) -> None:
        self.service, self.machines = service, machines.found(service)
        self.clients = {each: self.start_client(each) for each in self.machines}

    def start_client(self, machine: Any) -> Any:
        servers = ",".join(each.address for each in self.machines)
        client = self.service.own(netns.Talker(machine.inside(
            f"DRIFTLOCK_LIBRARY={build()}/hw/libdriftlock.so", sys.executable, TOP / "tools/bench/machine_client.py",
            machine.address, servers, self.service.folder / "made/client/client.key")))
        client.wait_for("running")
        return client

    def choose(self, leader: bool) -> Any:
        return random.choice([each for each in self.machines if each.leads() == leader])

    def longest_waits(self, failing: Any) -> list[float]:
        """Of driftlock and of etcd, since the last call."""
        waits = []
        for client in (each for machine, each in self.clients.items() if machine is not failing):
            client.forget()
            client.say("")
            waits.append([float(each) for each in client.wait_for(r"waited (\S+) (\S+)").groups()])
        return [max(each) for each in zip(*waits, strict=True)]

    @contextlib.contextmanager
    def death(self, machine: Any) -> Iterator[str]:
        row = "the machine of etcd's leader dies" if machine.leads() else "another machine dies"
        netns.run(["ip", "link", "set", f"to{machine.number}", "down"])  # so that no connection is reset
        self.clients[machine].send_signal(signal.SIGKILL)
        machine.kill()
        yield row
        machine.run("sh", "-c", "rm -rf /run/driftlock/*")
        netns.run(["ip", "link", "set", f"to{machine.number}", "up"])
        machine.start()
        self.clients[machine] = self.start_client(machine)

    @contextlib.contextmanager
    def restart(self, machine: Any) -> Iterator[str]:
        machine.node.send_signal(signal.SIGKILL)
        machine.node.wait()
        machine.start_node(waits=False)
        yield "a node is killed, and started at once"

    @contextlib.contextmanager
    def cut(self, machine: Any) -> Iterator[str]:
        def change_rules(action: str) -> None:
            others = [each for each in self.machines if each is not machine]
            for here, beyond in (machine, others), *((each, [machine]) for each in others):
                rules = "".join(f"rule {action} to {there.address} {side} {port} blackhole\n"
                                for there in beyond for side in ("sport", "dport") for port in PEER_PORTS)
                here.run("sh", "-ec", f"echo '{rules}' | /bin/ip -batch -")
        change_rules("add")
        yield "a machine is cut off from the others, but not from clients"
        change_rules("delete")


def measure(service: Any, incident: Callable[[Lab, Any], contextlib.AbstractContextManager[str]]) -> None:
    lab, rows = Lab(service), collections.defaultdict(list)
    for turn in range(ROUNDS):
        machines.settle(lab.machines)
        time.sleep(SETTLING_S)
        failing = lab.choose(leader=turn % len(lab.machines) == 0)
        lab.longest_waits(failing)
        with incident(lab, failing) as row:
            time.sleep(WATCHED_S)
            rows[row].append(lab.longest_waits(failing))
        print(f"{row}: {rows[row][-1][0]:.3f} s", file=sys.stderr, flush=True)
    if len(rows) > 1:
        rows["all"] = [each for waits in rows.values() for each in waits]
    figures: list[Callable[[Sequence[float]], float]] = [statistics.median, max]
    print(table(["failure", "times", "driftlock: median, ms", "worst", "etcd's lock: median", "worst"],
                [[row, str(len(waits)), *(f"{1e3 * figure(service):,.0f}" for service in zip(*waits, strict=True)
                                          for figure in figures)] for row, waits in rows.items()]))


def case_deaths(service: Any) -> None:
    measure(service, Lab.death)


def case_restarts(service: Any) -> None:
    measure(service, Lab.restart)


def case_cuts(service: Any) -> None:
    measure(service, Lab.cut)


if __name__ == "__main__":
    support.run_cases(globals())
