"""Real nodes, etcd and programs on the C library, under incidents drawn by a seed. No two programs may hold a lock at
once, tokens must rise, and no lock may be lost. etcd's own lock, with the same TTL, is measured beside them.

usage: chaos_test.py DRIFTLOCKD DRIFTLOCK SLOW_DISK_LIBRARY [--seconds S] [--seed N] [--incidents NAME,...]
"""
import argparse
import collections
import contextlib
import json
import os
import pathlib
import random
import signal
import sys
import tempfile
import threading
import time

from cluster_world import need_etcd
from incidents import INCIDENTS, ChaosCluster
from netns import Process, Talker, run

HERE = pathlib.Path(__file__).resolve().parent
TTL_S = 5


class Program(Talker):
    def __init__(self, cluster, *words):
        super().__init__([sys.executable, HERE / "program.py", cluster.servers(), f"{cluster.folder}/keys.toml",
                          *words], cluster.hub, {"PYTHONPATH": str(HERE.parents[2] / "tools/python")})

    def holds(self):
        self._process.stdin.close()
        assert self.wait() == 0, self.output[-2000:]
        return [json.loads(line) for line in self.output.splitlines() if line.startswith("{")]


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
    while time.monotonic() < end:
        names = names or chance.sample(arguments.incidents, len(arguments.incidents))
        name, node, began = names.pop(), chance.randint(1, 3), time.monotonic()
        print(f"{name} at node {node}", flush=True)
        INCIDENTS[name](cluster, node, chance)
        healed = time.monotonic()
        wait_settled(cluster)
        # A node that has come back takes nothing over for cluster.grace_ms, so the next failure waits for that.
        time.sleep(max(0.5, healed + 5.5 - time.monotonic()))
        episodes.append((name, began, time.monotonic()))
    return episodes


def print_table(episodes, holds, etcd):
    print(f"{'incident':<22}{'locks lost':>11}{'longest wait':>14}{'etcd: lost':>12}{'longest wait':>14}")
    free = [(hold["granted"], hold["granted"] - hold["asked"]) for hold in holds if hold["kind"] == "free"]
    lost = [hold["held_until"] for hold in holds if hold["is_lost"]]
    for name, began, ended in episodes:
        ours, theirs = (1000 * max((wait for at, wait in each if began <= at < ended), default=0)
                        for each in (free, etcd.waits))
        our_losses, their_losses = (sum(began <= at < ended for at in each) for each in (lost, etcd.losses))
        print(f"{name:<22}{our_losses:>11}{ours:>11.0f} ms{their_losses:>12}{theirs:>11.0f} ms")


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    for name in ("driftlockd", "driftlock", "slow_disk"):
        parser.add_argument(name, type=os.path.abspath)
    parser.add_argument("--seconds", type=float, default=60)
    parser.add_argument("--seed", type=int, default=random.randrange(1 << 31))
    parser.add_argument("--incidents", type=lambda text: text.split(","), default=list(INCIDENTS))
    parser.set_defaults(sessions=20, locks=20, term_ms=1000 * TTL_S, ownership_ms=200, lcores=1)
    arguments = parser.parse_args()
    need_etcd()
    print(f"seed {arguments.seed}", flush=True)
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder, contextlib.ExitStack() as stack:
        cluster = stack.enter_context(ChaosCluster(arguments, folder))
        wait_settled(cluster)
        # The check must find this one: a program that is stopped for longer than its lease, and ignores that.
        cheat = stack.enter_context(Program(cluster, "cheat", "cheat"))
        cheat.wait_for("started")
        cheat.send_signal(signal.SIGSTOP)
        stack.callback(cheat.send_signal, signal.SIGCONT)
        programs = [stack.enter_context(Program(cluster, name)) for name in "abc"]
        programs[0].wait_for('"cheated"')
        time.sleep(3)
        with EtcdLocks(cluster) as etcd:
            episodes = inject(cluster, arguments)
        cheat.send_signal(signal.SIGCONT)
        holds = [hold for program in (cheat, *programs) for hold in program.holds()]
        print_table(episodes, holds, etcd)
        found = violations(holds)
        assert found.pop("cheated", None), "the check has missed the program that cheats"
        assert not found, found
        kept = [hold for hold in holds if hold["kind"] == "kept"]
        lost = [hold for hold in holds if hold["is_lost"]]
        print(f"{len(holds)} holds, {len(kept)} of them kept throughout, {len(lost)} lost")
        assert kept and not lost, f"{lost[:3]}\n{cluster.story()}"


if __name__ == "__main__":
    main()
