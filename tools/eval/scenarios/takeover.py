"""24 clients at each of several nodes, side by side: what prediction and fixed leases make of the same failures."""

import random
import signal
import statistics
import time
from collections import defaultdict

from faults import GROWING, KINDS
from stage import Event, Stage, tai_ns

# Name, term in seconds, settings.
NODES = [("act", 5, ["predict.mode=act"]),
         ("act, revoke=silent", 5, ["predict.mode=act", "namespaces.rules=0: policy=fence, revoke=silent"]),
         *((f"fixed {term} s", term, ["predict.mode=off"]) for term in (5, 2, 1))]
WARM_S, FAULT_S, REST_S = 15, 30, 12
PAUSE_MAX_S = 3.0  # of clients that ask for no term: what a fixed lease of 5 s always survives
PACE: list[object] = ["--think", 0.05, "--hold", 0.3, "--spread", 0.3, "--tell-holds"]


class Round:
    """At one node: six clients that fail, each with a partner at its lock; three pairs that pause; three pairs that
    ask for a term and pause for 80% of it. At the end a deploy kills all, and starts them again."""

    def __init__(self, stage: Stage, server: str, prefix: str, term_s: float, seed: int) -> None:
        self.stage, self.server, self.prefix, self.term_s = stage, server, prefix, term_s
        self.chance = random.Random(seed)
        self.faults = [kind(stage, server, f"{prefix}-{kind.kind}", self._arguments(kind.kind), FAULT_S)
                       for kind in GROWING]
        self.locks = {f"{prefix}-partner-{kind.kind}": kind.kind for kind in GROWING}
        self.locks |= {f"{prefix}-{role}-{i}": f"{role}-{i // 2}" for role in ("pauses", "asks") for i in range(6)}
        self.healthy = {name: stage.worker(server, name, self._arguments(lock)) for name, lock in self.locks.items()}
        self.changes = {name: (self.chance.uniform(3, 12), False) for name in self.healthy if "partner" not in name}
        self.deployed_ns = 0

    def _arguments(self, lock: str) -> list[object]:
        term = self.term_s if lock.startswith("asks") else 0
        return [*PACE, "--lock", lock, "--term", term, "--seed", self.chance.getrandbits(48)]

    def tick(self, elapsed_s: float, last: dict[str, str]) -> None:
        """`last`: what each client has told last. A fault ends while its client holds the lock, if it still can."""
        for name, (at_s, stopped) in self.changes.items():
            if elapsed_s >= at_s and (stopped or (last.get(name) == "granted" and elapsed_s < WARM_S + FAULT_S)):
                self.healthy[name].send_signal(signal.SIGCONT if stopped else signal.SIGSTOP)
                pause_s = 0.8 * self.term_s if "-asks-" in name else self.chance.uniform(1, PAUSE_MAX_S)
                self.changes[name] = elapsed_s + (self.chance.uniform(4, 12) if stopped else pause_s), not stopped
        for fault in self.faults:
            if fault.ended_ns or elapsed_s < WARM_S:
                continue
            if not fault.began_ns:
                fault.begin()
            fault.tick()
            if fault.is_due() and (last.get(fault.name) == "granted" or fault.part() > 1.3):
                fault.ended_ns = tai_ns()
                fault.end()

    def deploy(self) -> None:
        self.deployed_ns = tai_ns()
        for fault in self.faults:
            fault.process.kill()
            fault.free()
        for process in self.healthy.values():
            process.kill()
        for name, lock in [*self.locks.items(), *((f"{self.prefix}-{each.kind}", each.kind) for each in GROWING)]:
            self.stage.worker(self.server, f"{name}@{lock}", self._arguments(lock))

    def judge(self, events: list[Event], figures: dict[str, list[float]]) -> None:
        def grants(name: str) -> list[int]:
            return [event.at_ns for event in events if event.name == name and event.what == "granted"]

        for fault in self.faults:
            own = [event for event in events if event.name == fault.name and event.what == "granted"]
            session = [event.session for event in own if event.at_ns <= fault.ended_ns][-1]
            # A disk hangs at the next read.
            failed_ns = max([fault.ended_ns, *(event.at_ns for event in own if event.session == session)])
            later = [at for at in grants(f"{self.prefix}-partner-{fault.kind}") if at > failed_ns]
            figures[fault.kind].append((later[0] - failed_ns) / 1e9 if later else float("inf"))
        first: dict[str, int] = {}
        for event in events:
            if event.what == "granted" and event.name.startswith(self.prefix + "-") and "@" in event.name:
                first.setdefault(event.name.split("@")[1], event.at_ns)
        figures["deploy"] += [(at_ns - self.deployed_ns) / 1e9 for at_ns in first.values()]
        ends = {fault.name: fault.ended_ns for fault in self.faults} | dict.fromkeys(self.healthy, self.deployed_ns)
        lost = [event.name for event in events if event.what == "lost" and event.at_ns < ends.get(event.name, 0)]
        figures["of failing clients"].append(sum(name not in self.healthy for name in lost))
        figures["of healthy clients"].append(sum(name in self.healthy for name in lost))
        figures["in pauses of 80%"].append(sum("-asks-" in name for name in lost))
        figures["healthy clients harmed"].append(len(set(lost) & set(self.healthy)))


def play(stage: Stage, number: int, seed: int) -> list[Round]:
    rounds: list[Round] = []
    with stage.processes():
        try:
            for i, (_, term_s, settings) in enumerate(NODES):
                server = stage.node(i, f"lease.term_default_ms={term_s * 1000}", *settings)
                rounds.append(Round(stage, server, f"r{number}n{i}", term_s, seed))
            start_s, last, known = time.monotonic(), dict[str, str](), 0
            while (elapsed_s := time.monotonic() - start_s) < WARM_S + 1.3 * FAULT_S + REST_S:
                last |= {event.name: event.what for event in stage.read_events()[known:]}
                known = len(stage.events)
                for each in rounds:
                    each.tick(elapsed_s, last)
                time.sleep(0.01)
            for each in rounds:
                each.deploy()
            time.sleep(REST_S)
        finally:
            for fault in (fault for each in rounds for fault in each.faults):
                fault.free()
    return rounds


def compare(stage: Stage, count: int, seed: int) -> str:
    """A table: mean seconds from each kind of failure to the next grant, then sessions and locks lost before any."""
    figures: list[dict[str, list[float]]] = [defaultdict(list) for _ in NODES]
    for number in range(count):
        for each, own in zip(play(stage, number, seed + number), figures):
            each.judge(stage.read_events(), own)
    kinds = [kind.kind for kind in KINDS]
    rows = [["", *(name for name, _, _ in NODES)], ["---"] * (len(NODES) + 1)]
    for row in figures[0]:
        if row in kinds:
            rows.append([f"{row}: to the next grant, s", *(f"{statistics.mean(own[row]):.1f}" for own in figures)])
        else:
            title = row if "harmed" in row else f"wrong revocations {row}"
            rows.append([title, *(f"{sum(own[row]):.0f}" for own in figures)])
    return "\n".join(f"| {' | '.join(row)} |" for row in rows)
