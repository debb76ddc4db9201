"""Real nodes, etcd and programs on the C library, under incidents drawn by a seed. No two programs may hold a lock at
once, tokens must rise, and no lock may be lost. etcd's own lock, with the same TTL, is measured beside them.

With --compare, each incident comes once with the safeguards and prediction, and once without. It fails if a healthy
program loses a lock, or waits long for a free one, only with them.

usage: chaos_test.py DRIFTLOCKD DRIFTLOCK SLOW_DISK_LIBRARY [--seconds S | --compare] [--seed N] [--incidents NAME,...]
"""
import argparse
import collections
import contextlib
import os
import random
import signal
import sys
import tempfile
import threading
import time
from typing import NamedTuple

from cluster_world import need_etcd
from incidents import BY_NAME, INCIDENTS, MISLEADING, ChaosCluster, Program
from netns import Process, run

TTL_S = 5
WAIT_MAX_S = 3  # for a free lock


class EtcdLocks:
    """One of etcd's locks is kept, and a free one is taken again and again."""

    def __init__(self, cluster):
        self.cluster, self.losses, self.waits = cluster, [], []
        self.ended = threading.Event()
        self.threads = [threading.Thread(target=each) for each in (self.keep, self.take_free)]

    def lock(self, *words):
        return ["etcdctl", "--endpoints", self.cluster.endpoints(), "lock", f"--ttl={TTL_S}", *words]

    def keep(self):
        while not self.ended.is_set():
            with Process(self.lock("kept"), self.cluster.hub) as holder:
                while holder.running() and not self.ended.wait(0.1):
                    pass
                if not holder.running() and "kept/" in holder.output:
                    self.losses.append(time.monotonic())

    def take_free(self):
        while not self.ended.wait(0.5):
            asked = time.monotonic()
            said = run(self.lock(f"free{asked}", "--", sys.executable, "-Sc", "import time; print(time.monotonic())"),
                       self.cluster.hub, check=False)
            granted = next((float(line) for line in said.splitlines() if line[:1].isdigit()), time.monotonic())
            self.waits.append((granted, granted - asked))

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.ended.set()
        for thread in self.threads:
            thread.join()


def violations(holds):
    """The locks that had two holders at once, or a token that did not rise."""
    by_key, found = collections.defaultdict(list), {}
    for hold in sorted(holds, key=lambda each: each["token"]):
        if hold["held_until"] > hold["granted"]:  # otherwise it was lost before its program looked
            by_key[hold["key"]].append(hold)
    for key, each in by_key.items():
        for before, after in zip(each, each[1:]):
            if after["granted"] < before["held_until"] or after["token"] == before["token"]:
                found[key] = f"{before} and {after}"
    return found


def wait_settled(cluster):
    for node in (1, 2, 3):
        run([cluster.arguments.driftlock, "--admin", f"{cluster.folder}/n{node}.sock", "cluster", "settled", "--wait",
             "90s"], timeout_s=100)


def inject(cluster, arguments):
    """Each kind of incident comes once before any comes again."""
    chance, episodes, names = random.Random(arguments.seed), [], []
    end = time.monotonic() + arguments.seconds
    while len(episodes) < len(arguments.incidents) if arguments.compare else time.monotonic() < end:
        names = names or chance.sample(arguments.incidents, len(arguments.incidents))
        name, node, began = names.pop(), chance.randint(1, 3), time.monotonic()
        print(f"{name} at node {node}", flush=True)
        BY_NAME[name](cluster, node, chance)
        healed = time.monotonic()
        wait_settled(cluster)
        # A node that has come back takes nothing over for cluster.grace_ms, so the next failure waits for that.
        time.sleep(max(0.5, healed + 5.5 - time.monotonic()))
        episodes.append((name, began, time.monotonic()))
    return episodes


class Harm(NamedTuple):
    lost: int
    wait_s: float  # the longest for a free lock

    def __str__(self):
        return f"{self.lost:>12}{1000 * self.wait_s:>11.0f} ms"


def harms(episodes, losses, waits):
    return [Harm(sum(began <= at < ended for at in losses),
                 max((wait for at, wait in waits if began <= at < ended), default=0)) for _, began, ended in episodes]


def our_harms(episodes, holds):
    return harms(episodes, [hold["held_until"] for hold in holds if hold["is_lost"]],
                 [(hold["granted"], hold["granted"] - hold["asked"]) for hold in holds if hold["kind"] == "free"])


def print_table(episodes, ours, other, theirs):
    print(f"{'incident':<24}{'locks lost':>12}{'longest wait':>14}{other + ': lost':>12}{'longest wait':>14}")
    for (name, *_), our, their in zip(episodes, ours, theirs, strict=True):
        print(f"{name:<24}{our}{their}")


def run_cluster(arguments, settings, beside=contextlib.nullcontext):
    """Returns the episodes, the holds, what ran beside them, and the nodes' logs."""
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder, contextlib.ExitStack() as stack:
        cluster = stack.enter_context(ChaosCluster(arguments, folder, settings))
        wait_settled(cluster)
        # The check must find this one: a program that is stopped for longer than its lease, and ignores that.
        cheat = stack.enter_context(Program(cluster, "cheat", "cheat"))
        cheat.wait_for("started")
        cheat.send_signal(signal.SIGSTOP)
        stack.callback(cheat.send_signal, signal.SIGCONT)
        cluster.programs = [stack.enter_context(Program(cluster, name)) for name in "abc"]
        cluster.programs[0].wait_for('"cheated"')
        time.sleep(3)
        try:
            with beside(cluster) as peer:
                episodes = inject(cluster, arguments)
        except AssertionError:
            print(cluster.story(), flush=True)
            raise
        cheat.send_signal(signal.SIGCONT)
        return episodes, [hold for each in (cheat, *cluster.programs) for hold in each.holds()], peer, cluster.story()


def check_exclusion(holds):
    found = violations(holds)
    assert found.pop("cheated", None), "the check has missed the program that cheats"
    assert not found, found


def survive(arguments):
    episodes, holds, etcd, story = run_cluster(arguments, {}, EtcdLocks)
    print_table(episodes, our_harms(episodes, holds), "etcd", harms(episodes, etcd.losses, etcd.waits))
    check_exclusion(holds)
    kept = [hold for hold in holds if hold["kind"] == "kept"]
    lost = [hold for hold in holds if hold["is_lost"]]
    print(f"{len(holds)} holds, {len(kept)} of them kept throughout, {len(lost)} lost")
    assert kept and not lost, f"{lost[:3]}\n{story}"


def compare(arguments):
    """Without the safeguards a wrong clock may give a lock two holders, so exclusion is checked only with them."""
    clock = {"clock.source": "simulated"}
    episodes, holds, _, story = run_cluster(arguments, clock | {"predict.mode": "act"})
    check_exclusion(holds)
    guarded = our_harms(episodes, holds)
    bare = our_harms(*run_cluster(arguments, clock | {"predict.mode": "off", "cluster.safeguards": "false"})[:2])
    print_table(episodes, guarded, "off", bare)
    harmed = [name for (name, *_), on, off in zip(episodes, guarded, bare)
              if on.lost > 0 == off.lost or on.wait_s > WAIT_MAX_S >= off.wait_s]
    assert not harmed, f"{harmed}\n{story}"


def parse_arguments(description, **defaults):
    parser = argparse.ArgumentParser(description=description)
    for name in ("driftlockd", "driftlock", "slow_disk"):
        parser.add_argument(name, type=os.path.abspath)
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--compare", action="store_true")
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 31))
    parser.add_argument("--incidents", type=lambda text: text.split(","))
    parser.set_defaults(sessions=20, locks=20, term_ms=1000 * TTL_S, ownership_ms=200, **defaults)
    arguments = parser.parse_args()
    arguments.incidents = arguments.incidents or list(MISLEADING if arguments.compare else INCIDENTS)
    need_etcd()
    print(f"seed {arguments.seed}", flush=True)
    return arguments


def main():
    arguments = parse_arguments(__doc__, lcores=1)
    (compare if arguments.compare else survive)(arguments)


if __name__ == "__main__":
    main()
