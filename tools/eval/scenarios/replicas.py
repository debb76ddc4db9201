"""Fleets of equal replicas without limits. In most fleets, one replica develops a fault."""

import math
import pathlib
import random
import signal
import statistics
import subprocess
import sys
import time

import tables
from stage import Stage, tai_ns

REPLICA = pathlib.Path(__file__).parent / "workloads/replica.py"
FAULTS = ["memory", "descriptors", "threads", "processor", "slow"]
HEALTHY_S = 90  # before the first fault


def session_of(stage: Stage, lock: str) -> int:
    """It is known only while the replica holds its lock."""
    while True:
        for each in stage.ask(0, "holders", prefix=lock)["locks"]:
            if each["holders"]:
                return int(each["holders"][0]["session_id"])
        time.sleep(0.005)


def record(stage: Stage, each: int, size: int, length_s: float, seed: int) -> None:
    """`each` fleets have each fault, and as many have only a batch. Leaves `samples` and `faults.txt`."""
    chance, lines = random.Random(seed), []
    with stage.processes():
        server = stage.node(0, f"predict.recording={stage.folder / 'samples'}")
        stage.agent()
        environment = ["env", f"PYTHONPATH={pathlib.Path(__file__).parents[2] / 'python'}",
                       f"DRIFTLOCK_LIBRARY={stage.build / 'hw/libdriftlock.so'}", f"DRIFTLOCK_SERVER={server}",
                       f"DRIFTLOCK_KEY_FILE={stage.keys}"]
        faulty: list[tuple[float, str, int, subprocess.Popen[bytes]]] = []
        began_s = time.monotonic()
        for fleet, fault in enumerate([*FAULTS, "batch"] * each):
            for number in range(size):
                lock = f"fleet-{fleet}-{number}."
                process = stage.start("clients", [*environment, sys.executable, REPLICA, f"fleet-{fleet}", lock, fault,
                                                  chance.getrandbits(32)], subprocess.DEVNULL)
                time.sleep(0.1)
            faulty.append((time.monotonic() + HEALTHY_S + chance.uniform(0, 30), fault, session_of(stage, lock),
                           process))
        for at_s, fault, session, process in sorted(faulty):
            time.sleep(max(at_s - time.monotonic(), 0))
            lines.append(f"{session} {tai_ns()} {fault} sudden\n")
            process.send_signal(signal.SIGUSR1)
        time.sleep(max(began_s + length_s - time.monotonic(), 0))
    (stage.folder / "faults.txt").write_text("".join(lines))


def report(program: pathlib.Path, folder: pathlib.Path) -> str:
    def row(title: str, line: tables.Line) -> str:
        def cell(fault: str) -> str:
            named = [-each for each in tables.warnings_of(line, [fault]) if each != -math.inf]
            count = f"{len(named)} of {len(tables.warnings_of(line, [fault]))}"
            return f"{count}, {statistics.median(named):.0f} s" if named else count
        return f"| {title} | {sum((line['false_alarms'] or {}).values())} | {' | '.join(map(cell, FAULTS))} |"

    titles = {"trend": "sum", "forest": "forest", "svm": "SVM"}
    curves = {title: tables.replay(program, folder, "--detector", name) for name, title in titles.items()}
    rows = [f"| | false alarms | {' | '.join(FAULTS)} |", "|---" * (2 + len(FAULTS)) + "|"]
    rows += [row(f"{title}, lowest threshold", tables.at_one_a_day(lines)) for title, lines in curves.items()]
    rows += [row(f"{title}, default threshold", lines[0]) for title, lines in curves.items()]
    default, kinds = tables.replay(program, folder, "--detector", "auto")[0], ["healthy", "batch", *FAULTS]
    rows += ["", f"| clients, by default | {' | '.join(kinds)} |", "|---" * (1 + len(kinds)) + "|"]
    rows += [f"| {told} | {' | '.join(str(len(default[told].get(kind, []))) for kind in kinds)} |"
             for told in ("reported", "alerted")]
    return (f"{24 * curves['sum'][0]['client_days']:.1f} healthy client-hours. Faults that were named, and the median "
            "time from the beginning of the fault.\n\n" + "\n".join(rows))
