"""Leaders under `driftlock lead` that leak or are starved, each with a healthy candidate behind it."""

import random
import statistics
import sys
import time

from faults import between
from limits import Group
from stage import Stage

MEMORY = 64 << 20
HEALTHY_S = 15
# Arguments: its name, and the bytes that it leaks in a second. It tells when it stops leading.
LEADER = f"""
import os, signal, sys, time
def tell(what):
    os.write(1, f"{{time.time_ns()}} {{sys.argv[1]}} {{what}} 0\\n".encode())
signal.signal(signal.SIGTERM, lambda *_: (tell("ends"), os._exit(0)))
tell("leads")
kept, fault_s = [], time.monotonic() + {HEALTHY_S}
while True:
    until_s = time.process_time() + 0.005
    while time.process_time() < until_s:
        pass
    if time.monotonic() > fault_s:
        kept.append(bytes([1]) * int(float(sys.argv[2]) / 4))
    time.sleep(0.25)
"""


class Election:
    def __init__(self, stage: Stage, server: str, kind: str, number: int, length_s: float) -> None:
        self.kind, self.name, self.length_s = kind, f"{kind}-{number}", length_s
        self._stage, self._group = stage, Group("memory" if kind == "memory" else "cpu", self.name)
        stage.callback(self._group.remove)
        if kind == "memory":
            self._group.limit_memory(MEMORY)
        lead = [stage.build / "tools/driftlock/driftlock", "--server", server, "--key-file", stage.keys, "lead",
                self.name, "--"]
        leak = MEMORY / length_s if kind == "memory" else 0
        self._leader = stage.start("clients", [*lead, sys.executable, "-S", "-c", LEADER, self.name, leak],
                                   stage.told.fileno(), self._group.enter)
        while not self.time_of("leads"):
            time.sleep(0.01)
        self._fault_s = time.monotonic() + HEALTHY_S
        stage.start("clients", [*lead, "sh", "-c", f"date '+%s%N {self.name} follows 0'; exec sleep 1000"],
                    stage.told.fileno())

    def time_of(self, what: str) -> int:
        return next((each.at_ns for each in self._stage.read_events() if each[1:3] == (self.name, what)), 0)

    def goes_on(self) -> bool:
        """Makes the fault grow. A starved leader has failed once it has a thousandth of a processor."""
        part = (time.monotonic() - self._fault_s) / self.length_s
        if self.time_of("follows") or part >= 1:
            return False
        if self.kind == "processor" and part > 0:
            self._group.limit_processor(between(0.2, 0.001, part))
        return True

    def gap_ms(self) -> float | None:
        """The time without a leader; None if the leader has not handed over in order, in time."""
        ends, follows = self.time_of("ends"), self.time_of("follows")
        failure = self.time_of("leads") + (HEALTHY_S + self.length_s) * 1e9
        return (follows - ends) / 1e6 if ends and follows and follows < failure else None


def hand_over(stage: Stage, each: int, seed: int) -> str:
    chance, kinds = random.Random(seed), ("memory", "processor")
    with stage.processes():
        server = stage.node(0)
        stage.agent()
        elections = [Election(stage, server, kind, number, between(30, 180, chance.random()))
                     for kind in kinds for number in range(each)]
        while sum(election.goes_on() for election in elections):
            time.sleep(1)
        rows = ["| fault | handed over before the failure | time without a leader, median | longest |",
                "| --- | --- | --- | --- |"]
        for kind in kinds:
            gaps = [gap for election in elections if election.kind == kind and (gap := election.gap_ms()) is not None]
            times = f"{statistics.median(gaps):.0f} ms | {max(gaps):.0f} ms" if gaps else " | "
            rows.append(f"| {kind} | {len(gaps)} of {each} | {times} |")
    return "\n".join(rows)
