"""Records a fleet of clients at one node: most are healthy, some of each kind of fault die."""

import math
import random
import shutil
import subprocess
import time

from faults import KINDS, Fault, Loop, Memory, between
from limits import Group
from stage import Stage, tai_ns

HEALTHY_LOSS = 0.002
DEPLOY_EVERY_S = 300
GONE_AFTER_S = 15  # its lease is over by then
LEARNING_S = 120  # before the first fault


def habits(chance: random.Random, number: int, think_max_s: float = 30, leads: bool = False) -> list[object]:
    """The habits of a client that takes a lock repeatedly. One in four shares it with its neighbour."""
    lock = f"shared-{number // 2}" if number // 2 % 4 == 0 else f"own-{number}"
    return ["--lock", lock, "--seed", chance.getrandbits(48),
            "--think", between(0.7, think_max_s, chance.random()),
            "--hold", 1e6 if leads else between(0.005, 0.5, chance.random()), "--spread", chance.uniform(0.2, 1.0),
            *(flag for flag in ("--bursts", "--nights", "--pauses") if chance.random() < 0.3)]


class Healthy:
    """One of eight is a leader, which holds one lock for good. One of five is deployed anew now and then.
    One of twenty has a memory limit and a heap that a collector empties. Another computes, under a quota."""

    def __init__(self, stage: Stage, server: str, clients: int, chance: random.Random) -> None:
        self._stage, self._server = stage, server
        self._arguments = [habits(chance, number, leads=number % 8 == 7) for number in range(clients)]
        self._groups: dict[int, Group] = {}
        for number in range(1, clients, 10):
            self._limit(number, "memory" if number % 20 == 1 else "cpu", chance)
        self._processes = [self._start(number) for number in range(clients)]
        self._deployed = 0

    def _limit(self, number: int, controller: str, chance: random.Random) -> None:
        group = self._groups[number] = Group(controller, f"healthy-{number}")
        self._stage.callback(group.remove)
        if controller == "memory":
            group.limit_memory(Memory.LIMIT)
            self._arguments[number] += ["--heap", round(chance.uniform(0.1, 0.7) * Memory.LIMIT)]
        else:
            group.limit_processor(between(0.1, 1, chance.random()))
            self._arguments[number] += ["--work", "cpu"]

    def _start(self, number: int) -> subprocess.Popen[bytes]:
        return self._stage.worker(self._server, f"healthy-{number}", self._arguments[number],
                                  self._groups[number].enter if number in self._groups else None)

    def deploy(self, elapsed_s: float) -> None:
        """Rolling: one client at most in each call."""
        group = math.ceil(len(self._processes) / 5)
        if self._deployed < group * int(elapsed_s / DEPLOY_EVERY_S):
            number = self._deployed % group * 5
            self._processes[number].terminate()
            self._processes[number] = self._start(number)
            self._deployed += 1


def plan_faults(stage: Stage, server: str, each: int, length_s: float, chance: random.Random) -> dict[Fault, float]:
    """The faults, each with the second at which it begins. Those of the deploy are killed together."""
    plan: dict[Fault, float] = {}
    for kind in KINDS:
        for _ in range(each):
            longest_s = min(180, (length_s - LEARNING_S) / 2)
            lasts_s = 0.001 if kind is Fault else 20 if kind is Loop else between(30, longest_s, chance.random())
            arguments = [word for word in habits(chance, 2, think_max_s=3) if word != "--nights"]
            name = f"{kind.kind}-{len(plan)}"
            arguments[1] = name
            fault = kind(stage, server, name, [*arguments, "--once"], lasts_s)
            plan[fault] = length_s / 2 if kind is Fault else chance.uniform(LEARNING_S, length_s - 1.2 * lasts_s - 15)
    return plan


def drive(plan: dict[Fault, float], elapsed_s: float) -> None:
    for fault, begins_s in plan.items():
        if elapsed_s < begins_s or fault.process.poll() is not None:
            continue
        if fault.ended_ns:
            if tai_ns() > fault.ended_ns + GONE_AFTER_S * 10**9:
                fault.process.kill()
                fault.free()
            continue
        if not fault.began_ns:
            fault.begin()
        fault.tick()
        if fault.is_due():
            fault.ended_ns = tai_ns()
            fault.end()


def record(stage: Stage, clients: int, each: int, length_s: float, seed: int) -> None:
    """Leaves `samples` and `faults.txt` in the stage's folder."""
    chance = random.Random(seed)
    plan: dict[Fault, float] = {}
    with stage.processes():
        server = stage.node(0, f"predict.recording={stage.memory / 'samples'}")
        stage.lose(0, HEALTHY_LOSS)
        stage.agent()
        try:
            healthy = Healthy(stage, server, clients, chance)
            plan = plan_faults(stage, server, each, length_s, chance)
            start_s = time.monotonic()
            while (elapsed_s := time.monotonic() - start_s) < length_s:
                drive(plan, elapsed_s)
                healthy.deploy(elapsed_s)
                time.sleep(0.02)
        finally:
            for fault in plan:
                fault.free()
    shutil.move(stage.memory / "samples", stage.folder / "samples")
    sessions = {event.name: event.session for event in reversed(stage.read_events()) if event.what == "opened"}
    lost = sum(event.what == "lost" and event.name.startswith("healthy") for event in stage.events)
    print(f"{lost} sessions of healthy clients were lost" + (": the host was overloaded" if lost else ""))
    (stage.folder / "faults.txt").write_text("".join(
        f"{sessions[fault.name]} {fault.began_ns} {fault.kind} {'sudden' if fault.sudden else 'gradual'}\n"
        for fault in plan if fault.began_ns))
