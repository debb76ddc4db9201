"""Incidents at a running appliance. Each checks what it claims, and prints the times that it has measured."""

import contextlib
import re
import signal
import socket
import sys
import time
from typing import Any

from .appliance import Appliance
from .machines import HOST, HUB, Failure, Freezer, MemoryGroup, Program, address, on, run, until

LEAK = """
import time
kept = [b"x" * (205 << 20)]
print("leads", flush=True)
while True:
    kept.append(b"x" * (1 << 17))
    time.sleep(0.1)
"""
# Each write is the time just before it is sent, so one that was already on its way does not count as late.
WRITE = """
import contextlib, os, socket, sys, time
resource = socket.socket(type=socket.SOCK_DGRAM)
print("keeper", os.getppid(), flush=True)
for _ in range(3000):
    with contextlib.suppress(OSError):
        resource.sendto(str(time.monotonic()).encode(), (sys.argv[1], int(sys.argv[2])))
    print("tries", time.monotonic(), flush=True)
    time.sleep(0.05)
"""


def span(seconds: float) -> str:
    return f"{seconds * 1000:.3g} ms" if seconds < 0.9995 else f"{seconds:.3g} s"


def typed(appliance: Appliance, *words: str, only: str = "") -> None:
    """Shows a command at node 1, and the lines of its output that match `only`."""
    print("$ driftlock", *words)
    for line in run(*appliance.command(), *words).splitlines():
        if re.match(only, line):
            print(" ", line)


def holds(appliance: Appliance, lock: str) -> Any:
    return appliance.ask("history", key=lock, scope="cluster")["holds"]


def await_waiter(appliance: Appliance, lock: str) -> None:
    until("bob to wait", lambda: appliance.ask("holders", key=lock, waiting=True, scope="cluster")["locks"])


def kill_holder(appliance: Appliance) -> None:
    """A holder is killed, and its lock is free at once"""
    alice = appliance.spawn("holder", *appliance.command(), "lock", "deploy", "--term", "30s")
    alice.line_with("token")
    bob = appliance.spawn("waiter", *appliance.command("bob"), "run", "deploy", "--", "date", "+runs %s.%N")
    await_waiter(appliance, "deploy")
    print("alice holds deploy with a lease of 30 s, and bob waits. kill -9 alice.")
    killed = time.time()
    alice.end(signal.SIGKILL)
    print(f"bob's command runs {span(float(bob.line_with('runs ').split()[1]) - killed)} after the kill.")
    bob.process.wait()
    typed(appliance, "history", "deploy", only="(?!gap)")
    if holds(appliance, "deploy")[0]["state"] != "died":
        raise Failure("the agent did not report alice's death")


def pull_link(appliance: Appliance) -> None:
    """A host's link is pulled: its lock waits for it, until another client wants it"""
    alice = appliance.spawn("host", *on(HOST), *appliance.command(), "lock", "report", "--term", "100ms",
                            "--resume-within", "30s")
    alice.line_with("token")
    print("alice holds report with --term 100ms --resume-within 30s. Her link is down for a second.")
    run("ip", "link", "set", f"port{HOST}", "down")
    time.sleep(1)
    run("ip", "link", "set", f"port{HOST}", "up")
    until("alice to resume", lambda: alice.lines()[-1].startswith("resumed"))
    print("She has resumed, with the same token. Now bob waits, and her link is pulled again.")
    bob = appliance.spawn("heir", *appliance.command("bob"), "run", "report", "--term", "100ms",
                          "--resume-within", "30s", "--", "date", "+runs %s.%N")
    until("bob to wait",
          lambda: bob.lines() or appliance.ask("holders", key="report", waiting=True, scope="cluster")["locks"])
    pulled = time.time()
    run("ip", "link", "set", f"port{HOST}", "down")
    took = float(bob.line_with("runs ").split()[1]) - pulled
    print(f"bob's command runs {span(took)} after that." if took > 0 else
          "bob's command ran before that: this machine paused alice for longer than her term.")
    run("ip", "link", "set", f"port{HOST}", "up")
    alice.line_with("was lost")
    typed(appliance, "history", "report", only="(?!gap)")


def count_late_writes(appliance: Appliance, *options: str) -> int:
    """Of a job whose `run` is frozen past its lease: those that arrive although another has the lock."""
    with socket.socket(type=socket.SOCK_DGRAM) as resource:
        resource.bind((address(HUB), 0))
        alice = appliance.spawn("writer", *appliance.command(), "run", "ledger", "--term", "2s", *options, "--",
                                sys.executable, "-c", WRITE, *resource.getsockname())
        with Freezer(alice.process.pid, int(alice.line_with("keeper").split()[1])):
            bob = appliance.spawn("next", *appliance.command("bob"), "lock", "ledger")
            bob.line_with("token")
            granted = time.monotonic()
            until("alice's job to write ten more times",
                  lambda: sum(float(line[6:]) > granted for line in alice.lines() if line.startswith("tries ")) >= 10)
        alice.end()
        bob.end()
        late = 0
        with contextlib.suppress(BlockingIOError):
            while True:
                late += float(resource.recv(64, socket.MSG_DONTWAIT)) > granted
        return late


def freeze_holder(appliance: Appliance) -> None:
    """A holder is frozen past its lease, and the kernel stops its job's writes"""
    try:
        run(*appliance.command(), "run", "ledger", "--cut-off", "--", "true")
    except Failure as refusal:
        print(f"Not shown on this machine: {str(refusal).partition(' failed: ')[2].strip()}")
        return
    print("alice's job writes to a resource that checks no token. Her `run` is frozen until bob has the lock.")
    print(f"Late writes without --cut-off: {count_late_writes(appliance)}.")
    late = count_late_writes(appliance, "--cut-off")
    print(f"Late writes with --cut-off: {late}.")
    if late:
        raise Failure("a job has written after it had lost its lock")


def leak_memory(appliance: Appliance) -> None:
    """A leader leaks memory, is named, and steps down before it dies"""
    group = MemoryGroup(256 << 20)
    appliance.callback(group.remove)
    alice = appliance.spawn("leader", *group.prefix, *appliance.command(), "lead", "scheduler", "--",
                            sys.executable, "-c", LEAK)
    alice.line_with("leads")
    began = time.time()
    bob = appliance.spawn("successor", *appliance.command("bob"), "lead", "scheduler", "--",
                          "sh", "-c", "date '+leads %s.%N'; exec sleep infinity")
    print("alice leads, loads 205 MiB, and leaks 1.25 MiB a second towards a limit of 256 MiB. bob waits.")
    led = float(bob.line_with("leads 1").split()[1])
    owner = appliance.ask("cluster", action="where", key="scheduler")["node"]
    print(f"node {owner} logs:", appliance.nodes[owner].line_with("runs out of memory").split(" ", 2)[2])
    print("alice prints:", alice.line_with(" down"))
    print(f"bob leads {span(led - began)} after the leak began.")
    if alice.process.poll() is not None or holds(appliance, "scheduler")[0]["state"] != "released":
        raise Failure("alice did not step down in time")
    alice.end()
    bob.end()


def hold_shards(appliance: Appliance) -> list[Program]:
    holders = [appliance.spawn(f"shard{i}", *appliance.command(), "lock", f"shard/{i}", "--term", "10s")
               for i in range(12)]
    for holder in holders:
        holder.line_with("token")
    return holders


def shards(appliance: Appliance) -> dict[tuple[str, int], int]:
    """The node of each name and token."""
    locks = appliance.ask("holders", prefix="shard/", scope="cluster")["locks"]
    return {(lock["key"], holder["token"]): lock["node"] for lock in locks for holder in lock["holders"]}


def push_clock(appliance: Appliance) -> None:
    """A clock is pushed off, its peers find it, and its slots are handed over"""
    owned = appliance.slots()[3]
    print("ptp4l at node 3 restarts with a calibration that is wrong by 50 ms. It reports no error.")
    began = time.monotonic()
    appliance.start_ptp4l(3, 50_000_000)

    def is_covered() -> bool:
        return "holds both" in appliance.ask("clock", 3)["evidence"].get("contradiction", "")

    def is_false() -> bool:
        return any(clock["node"] == 3 and clock["verdict"] == "false" for clock in appliance.ask("clocks")["clocks"])
    until("a node to find the clock", lambda: is_covered() or is_false())
    found = time.monotonic()
    until("node 3 to give up its slots", lambda: is_covered() or appliance.slots()[3] == 0)
    if is_covered():
        print("This host's time daemon contradicts that ptp4l, so node 3 widens its bound by itself.")
    else:
        print(f"node 1 finds it {span(found - began)} after that restart. "
              f"Its {owned} slots are handed over {span(time.monotonic() - found)} later.")
    typed(appliance, "status", only=r"warning|cluster|node \d| +remedy")
    typed(appliance, "cluster", "--clocks", only="node")
    began = time.monotonic()
    appliance.start_ptp4l(3)
    appliance.settle()
    print(f"With the right calibration node 3 has its share again after {span(time.monotonic() - began)}.")


def kill_node(appliance: Appliance) -> None:
    """A node is killed, and no lock is lost"""
    holders = hold_shards(appliance)
    before = shards(appliance)
    victim = max((2, 3), key=list(before.values()).count)
    moved = [name for (name, _), node in before.items() if node == victim]
    time.sleep(1)  # until the other nodes have copied these holds into their history
    print(f"alice holds {len(before)} locks, {len(moved)} of them at node {victim}. kill -9 node {victim}.")
    killed = time.monotonic()
    appliance.nodes[victim].end(signal.SIGKILL)
    until("a failover", lambda: appliance.slots()[victim] == 0)
    taken = time.monotonic()
    until("all locks to be reclaimed", lambda: shards(appliance).keys() == before.keys())
    print(f"The others have its slots after {span(taken - killed)}, "
          f"and all locks under their old tokens after {span(time.monotonic() - killed)}.")
    typed(appliance, "history", moved[0], only="(?!gap until)")
    appliance.start_node(victim)
    appliance.settle()
    lost = sum(holder.end(signal.SIGINT) != 0 for holder in holders)
    print(f"Node {victim} is back. Locks lost: {lost} of {len(holders)}.")
    if lost:
        raise Failure("a holder has lost its lock")


def ask_prometheus(appliance: Appliance) -> None:
    """Prometheus has watched"""
    def value(query: str) -> float:
        return sum(float(each["value"][1]) for each in appliance.prometheus(f"query?query={query}")["result"])

    until("Prometheus to scrape all nodes", lambda: value("up") == len(appliance.nodes), 0.5)
    rules = sum(len(group["rules"]) for group in appliance.prometheus("rules")["groups"])
    print(f"It scrapes {value('up'):.0f} nodes with {rules} rules. It has seen "
          f"{value('driftlock_cluster_slots_taken_over_total'):.0f} slots taken over, and "
          f"{value('driftlock_probe_datagrams_total'):.0f} datagrams counted by the eBPF probes.")
