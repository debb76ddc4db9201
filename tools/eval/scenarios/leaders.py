"""Three replicas of a scheduler elect a leader, and the first leader has a fault. Counts what the jobs' users see:
with prediction, without it, and with etcd's election. All trials run at the same time."""

import itertools
import pathlib
import subprocess
import sys
import time

from limits import Group
from stage import NODE_ADDRESS, Stage

SCHEDULER = pathlib.Path(__file__).parent / "workloads/scheduler.py"
MEMORY_LIMIT = 256 << 20
FAULTS = {"leak": "leaks memory", "jump": "jumps to its memory limit", "descriptors": "leaks descriptors"}
ETCD_URL = f"http://{NODE_ADDRESS}:2379"
GAP_S = 0.5  # a longer time between two finished jobs is time without a working leader


class Trial:
    def __init__(self, stage: Stage, name: str, elector: list[object]) -> None:
        """`elector`: runs the command that follows it while its replica leads."""
        self._stage, self._name, self._elector = stage, name, elector
        self._log = stage.folder / f"{name}.log"
        self._log.write_bytes(b"")

    def start_replica(self, number: int, fault: str) -> None:
        group = Group("memory", f"{self._name}-{number}")
        self._stage.callback(group.kill_and_remove)
        group.limit_memory(MEMORY_LIMIT)
        with open(self._log, "ab") as log:
            self._stage.start("clients", [*group.prefix(), *self._elector, sys.executable, "-S", SCHEDULER, fault,
                                          MEMORY_LIMIT], log.fileno())

    def times_of(self, outcome: str) -> list[float]:
        lines = (line.split() for line in self._log.read_text().splitlines())
        return sorted(float(words[1]) for words in lines if words[0] == outcome)

    def cell(self, end_s: float) -> str:
        gaps = (later - earlier for earlier, later in itertools.pairwise([*self.times_of("done"), end_s]))
        return f"{len(self.times_of('failed'))} failed, {sum(gap for gap in gaps if gap > GAP_S):.1f} s"


def electors(stage: Stage, lock: str, servers: list[str]) -> list[list[object]]:
    command = stage.build / "tools/driftlock/driftlock"
    elect = f'etcdctl --endpoints {ETCD_URL} elect {lock} replica | (read -r _ && exec "$@")'
    return [*([command, "--server", server, "--key-file", stage.keys, "lead", lock, "--"] for server in servers),
            ["sh", "-c", elect, "-"]]


def run(stage: Stage, length_s: float) -> str:
    with stage.processes():
        servers = [stage.node(0), stage.node(1, "predict.mode=off")]
        stage.start("node", ["etcd", "--data-dir", stage.memory / "etcd", "--listen-client-urls", ETCD_URL,
                             "--advertise-client-urls", ETCD_URL, "--listen-peer-urls", f"http://{NODE_ADDRESS}:2380",
                             "--enable-grpc-gateway=false", "--logger=zap", "--log-level=error"], subprocess.DEVNULL)
        stage.agent()
        trials = {fault: [Trial(stage, f"{fault}{column}", elector)
                          for column, elector in enumerate(electors(stage, fault, servers))] for fault in FAULTS}
        for fault, row in trials.items():
            for trial in row:
                trial.start_replica(0, fault)
        give_up_s = time.monotonic() + 60
        for trial in itertools.chain(*trials.values()):
            while not trial.times_of("done"):
                if time.monotonic() > give_up_s:
                    raise SystemExit(f"a replica does not lead; see the logs in {stage.folder}")
                time.sleep(0.1)
            for number in 1, 2:
                trial.start_replica(number, "none")
        time.sleep(length_s)
        end_s = time.monotonic()
        rows = [f"| {FAULTS[fault]} | {' | '.join(trial.cell(end_s) for trial in row)} |"
                for fault, row in trials.items()]
    return "\n".join(["| the leader | with prediction | without | etcd's election |", "|---" * 4 + "|", *rows, "",
                      "Each cell has the failed jobs, and the time without a working leader."])
