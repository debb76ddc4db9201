#!/usr/bin/python3
"""The time from a holder's death to the next grant, and what the agent costs. Needs a build with tests.

usage: [ROUNDS=100] deaths.py DRIFTLOCKD DRIFTLOCK [deaths] [agent]

The waiter is a C program. The kernel's trace point gives the time of an out-of-memory kill. Leases last 5 s.
"""

import contextlib
import importlib
import itertools
import os
import pathlib
import re
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable
from typing import Any

from markdown_tables import table
from services import Command, build, encrypt_sessions, start_peers, support, turns

actor = importlib.import_module("actors").actor
Talker = importlib.import_module("netns").Talker
Group = importlib.import_module("limits").Group
Rows = dict[str, tuple[Command, Command]]  # holder and waiter; NAME stands for the lock
Kill = Callable[[int], int]  # takes a pid, and returns the time of the kill
PSYCOPG = """import sys, psycopg2
connection = psycopg2.connect(host="127.0.0.1", user="postgres")
connection.cursor().execute("SELECT pg_advisory_lock(%s)", sys.argv[1:])
input("granted\\n")"""
TRACE = 'mount -t tracefs none /sys/kernel/tracing; exec bpftrace -B line -e "$0"'
NAMES = itertools.count(1)


def kill_by_signal(pid: int) -> int:
    now_ns = time.clock_gettime_ns(time.CLOCK_BOOTTIME)
    os.kill(pid, signal.SIGKILL)
    return now_ns


def memory_killer(service: Any) -> Kill:
    group = Group("memory", "deaths")
    service.callback(group.remove)
    group.limit_memory(4 << 20)
    tracer = service.spawn(["unshare", "--mount", "sh", "-c", TRACE, r"""interval:s:1 { printf("ready\n"); }
                            tracepoint:oom:mark_victim { printf("victim %d %llu\n", pid, nsecs); }"""])
    tracer.wait_for("ready")

    def kill(pid: int) -> int:
        pathlib.Path(f"/proc/{pid}/oom_score_adj").write_text("1000")
        group.enter(pid)
        with subprocess.Popen([*group.prefix(), "dd", "if=/dev/zero", "of=/dev/null", "bs=64M", "count=1"]) as hog:
            return int(tracer.wait_for(rf"victim (?:{hog.pid}|{pid}) (\d+)")[1])
    return kill


def begin_trial(stack: Any, commands: tuple[Command, Command], kill: Kill) -> Callable[[], float]:
    """Returns a function that waits for the result, in milliseconds."""
    name = next(NAMES)
    holder, waiter = (Talker([name if word == "NAME" else word for word in each]) for each in commands)
    stack.enter_context(holder).wait_for("granted")
    stack.enter_context(waiter).wait_for("asks")
    time.sleep(0.01)
    killed_ns = kill(holder.pid)

    def result() -> float:
        granted_ns = int(waiter.wait_for(r"granted (\d+)")[1])
        assert granted_ns > killed_ns and holder.wait() == -signal.SIGKILL
        waiter.say("")
        waiter.wait()
        return (granted_ns - killed_ns) / 1e6
    return result


def measure(rows: Rows, kill: Kill, at_once: int) -> dict[str, list[float]]:
    found: dict[str, list[float]] = {name: [] for name in rows}
    rounds = int(os.environ.get("ROUNDS", "100"))
    for done, (name, commands) in itertools.product(range(0, rounds, at_once), rows.items()):
        with contextlib.ExitStack() as processes:
            trials = [begin_trial(processes, commands, kill) for _ in range(min(at_once, rounds - done))]
            found[name] += [result() for result in trials]
    return found


def holding(service: str, lease_s: int = 60) -> Command:
    return [*turns(service), "NAME", "hold", lease_s]


def case_deaths(service: Any) -> None:
    encrypt_sessions(service)
    service.start(4, log__level="error")
    del service.nodes[4]  # it stands alone
    start_peers(service)
    service.three_nodes(log__level="error")
    service.start_agent()
    quick: Rows = {"PostgreSQL, c": (holding("postgresql"), holding("postgresql")),
                   "PostgreSQL, python": ([sys.executable, "-c", PSYCOPG, "NAME"], holding("postgresql"))}
    for (size, node), language in itertools.product([("1 node", 4), ("3 nodes", 1)], ["c", "python", "go"]):
        at = ["env", f"DRIFTLOCK_SERVER=127.0.0.{node}"]
        holder = [*at, *actor(build() / "tests/clients", language), "NAME", 0]
        quick[f"driftlock, {size}, {language}"] = holder, [*at, *holding("driftlock")]
    slow: Rows = {"driftlock, no agent": (["env", "DRIFTLOCK_AGENT=none", *holding("driftlock")], holding("driftlock")),
                  "etcd": (holding("etcd", 5), holding("etcd")), "Redis": (holding("redis"), holding("redis"))}
    columns = [measure(quick, kill, 1) | measure(slow, kill, 100) for kill in (kill_by_signal, memory_killer(service))]
    cells = {name: [f"{ms:,.1f}" for each in columns for ms in (statistics.median(each[name]), max(each[name]))]
             for name in columns[0]}
    for name in "PostgreSQL, c", "driftlock, 1 node, c", "etcd", "Redis":
        cells[name][0] = "in the README"  # headline.py measures these
    print(table(["holder; ms", "kill -9, median", "worst", "out of memory, median", "worst"],
                [[name, *row] for name, row in cells.items()]))


def case_agent(service: Any) -> None:
    processes, seconds = 1000, 10
    encrypt_sessions(service)
    service.start(limits__sessions_max=2 * processes)
    agent = service.start_agent()
    script = rf'trap "kill \$(jobs -p)" TERM; for n in $(seq {processes}); do "$0" $n 0 <&0 & done; wait'
    holders = service.enter_context(Talker(["bash", "-c", script, *actor(build() / "tests/clients", "c")]))
    support.until(lambda: holders.output[-2000:], lambda: holders.output.count("granted") == processes)
    time.sleep(2)
    before = support.processor_seconds(agent)
    time.sleep(seconds)
    share = (support.processor_seconds(agent) - before) / seconds
    resident = re.findall(r"VmRSS:\s*(\d+)", pathlib.Path(f"/proc/{agent.pid}/status").read_text())[0]
    print(table(["the agent's cost", "share of a processor", "resident memory"],
                [[f"{processes:,} processes", f"{share:.1%}", f"{int(resident) / 1024:.1f} MiB"]]))


if __name__ == "__main__":
    support.run_cases(globals())
