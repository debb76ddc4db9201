"""The incidents of chaos_test.py at nodes with two lcores, while all features are in use: kept locks, values, scheduled
jobs, a semaphore, groups, changes of keys, and a greedy second tenant. Each job must run exactly once. A wait of over
a second for a free lock needs a rule of docs/failures.md.

usage: together_test.py DRIFTLOCKD DRIFTLOCK SLOW_DISK_LIBRARY [--seconds S] [--seed N] [--incidents NAME,...]
"""
import collections
import contextlib
import itertools
import pathlib
import subprocess
import threading
from typing import NamedTuple

from chaos_test import check_exclusion, parse_arguments, run_cluster
from incidents import INCIDENTS, Program
from netns import Process

PERMITS = 2
LIMITS = {"limits.kept_max": 2048, "limits.locks_max": 8192, "limits.claims_max": 8192}


class Rule(NamedTuple):
    limit_s: float
    text: str


UNREACHABLE = Rule(3, "a node gives its slots away after clients have not heard it for a second")
PLAIN_RULES = {
    "mute": UNREACHABLE,
    "slow_then_mute": UNREACHABLE,
    "cut_off": UNREACHABLE,
    "crossing_moves": Rule(2, "changes of the map take turns at etcd, and a new owner first reads the kept locks"),
    "slow_store_and_pause": Rule(2, "the node pauses for a second, and a slow etcd lets nobody take over sooner"),
    "slow_store_and_kill": Rule(4, "a failover takes an ownership lease and four round trips to a slow etcd")}
RULES = {"free": PLAIN_RULES, "free and kept": PLAIN_RULES | {
    "cut_off": Rule(7, "a node without etcd stores nothing, and is replaced after cluster.grace_ms"),
    "crossing_moves": Rule(3, "the same, and a write that is repeated for each new map"),
    "kill_leader": Rule(5, "etcd stores nothing until it has elected a leader"),
    "slow_store_and_pause": Rule(6, "a slow etcd stores the batch before, and then this one"),
    "slow_store_and_kill": Rule(6, "the failover, and then two batches at a slow etcd")}}


class Features(contextlib.ExitStack):
    def __init__(self, cluster):
        super().__init__()
        self.cluster, self.folder, self.ended = cluster, pathlib.Path(cluster.folder), threading.Event()
        self.tenants, self.hosts, self.holds = [], [], []
        self.runs = collections.Counter()
        self.should_work = {}  # by the name of a key whose last change was confirmed
        self.threads = [threading.Thread(target=each) for each in (self.start_jobs, self.change_keys)]

    def order(self, node, *words):
        return subprocess.run([self.cluster.arguments.driftlock, "--admin", self.folder / f"n{node}.sock", *words],
                              capture_output=True, text=True, timeout=60, check=False)

    def command(self, key, *words):
        return self.enter_context(Process([self.cluster.arguments.driftlock, "--server", self.cluster.servers(),
                                           "--key-file", self.folder / key, *words], self.cluster.hub))

    def add_key(self, node, name, *rights):
        added = self.order(node, "key", "add", name, *rights)
        (self.folder / name).write_text(added.stdout)
        return added.returncode == 0

    def start_jobs(self):
        """Three jobs with a period of 30 s each, on three hosts."""
        for turn in itertools.count():
            self.runs[str(turn)] = 0
            self.hosts += [self.command("keys.toml", "run", f"job/{turn % 3}", "--wait", "20s", "--hold-min", "25s",
                                        "--", "sh", "-c", f"echo {turn} >>{self.folder}/runs") for _ in range(3)]
            if self.ended.wait(10):
                return

    def change_keys(self):
        for number in itertools.count():
            name = f"team{number}"
            is_added = self.add_key(number % 3 + 1, name)
            if self.ended.wait(7):
                return
            if is_added and (number % 2 or self.order((number + 1) % 3 + 1, "key", "revoke", name).returncode == 0):
                self.should_work[name] = number % 2 == 1

    def __enter__(self):
        assert self.add_key(1, "greedy", "--write", "7")
        self.tenants = [self.enter_context(Program(self.cluster, *words, script="tenant.py"))
                        for words in (["d"], ["e"], ["greedy", self.folder / "greedy"])]
        self.tenants[-1].wait_for("refused: .*full", 300)
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, kind, *more):
        self.ended.set()
        try:
            for thread in self.threads:
                thread.join()
            if kind is None:
                self.finish()
        finally:
            super().__exit__(kind, *more)

    def finish(self):
        self.holds = [hold for each in self.tenants for hold in each.holds()]
        for name, should_work in self.should_work.items():
            tried = self.command(name, "--timeout", "1s", "run", name, "--wait", "1s", "--", "true")
            assert (tried.wait() == 0) == should_work, f"{name}: {tried.output}"
        for host in self.hosts:
            host.wait()
        self.runs.update((self.folder / "runs").read_text().split())


def most_at_once(holds):
    changes = sorted([(hold["granted"], 1) for hold in holds] + [(hold["held_until"], -1) for hold in holds])
    return max(itertools.accumulate(step for _, step in changes))


def unexplained_waits(episodes, holds):
    """Prints the longest wait of each kind in each incident, if it is above a second."""
    found = []
    for (name, began, ended), (kind, rules) in itertools.product(episodes, RULES.items()):
        wait_s, key, asked = max(((hold["granted"] - hold["asked"], hold["key"], hold["asked"]) for hold in holds
                                  if hold["kind"] == kind and began <= hold["granted"] < ended), default=(0, "", 0))
        if wait_s <= 1:
            continue
        rule = rules.get(name, Rule(1, "no rule"))
        print(f"{name:<22}{kind:<14}{wait_s:4.1f} s of {rule.limit_s:4.1f}: {rule.text}")
        if wait_s > rule.limit_s:
            found.append(f"{name}: {key}, asked {asked - began:.2f} s after the incident began")
    return found


def main():
    arguments = parse_arguments(__doc__, lcores=2, incidents=[*INCIDENTS, "rotate_key"])
    episodes, holds, features, story = run_cluster(arguments, LIMITS, Features)
    holds += features.holds
    unexplained = unexplained_waits(episodes, holds)
    kinds = collections.Counter(hold["kind"] for hold in holds)
    failed = [line for each in features.tenants for line in each.output.splitlines() if line.startswith("failed")]
    print(*failed, f"{len(features.runs)} jobs, {len(features.should_work)} keys, holds: {dict(kinds)}", sep="\n")
    assert all(kinds[kind] for kind in ("group", "stored", "free and kept"))
    check_exclusion([hold for hold in holds if hold["kind"] != "permit"])
    assert most_at_once([hold for hold in holds if hold["kind"] == "permit"]) == PERMITS
    assert set(features.runs.values()) == {1}, features.runs
    lost = [hold for hold in holds if hold["is_lost"]]
    assert not lost and not unexplained, f"{lost[:3]} {unexplained}\n{story}"
    # Calls without a wait may fail while etcd is away, but never because of the other tenant.
    assert all("keep_with_value" in line and "full" not in line for line in failed)


if __name__ == "__main__":
    main()
