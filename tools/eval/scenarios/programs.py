"""Real programs under `driftlock lead`, with the defaults of node and agent.

Each healthy program has two equal candidates, and runs a third time without the agent. Each failing program runs twice:
alone, to see when it fails, and with a healthy candidate behind it."""

import json
import os
import pathlib
import random
import shutil
import subprocess
import sys
import time
from typing import Any

import catalogue
from limits import UNIFIED, Group
from stage import Stage

WORKLOADS = pathlib.Path(__file__).parent / "workloads"
ALERT_AFTER_S = 15  # `for` of the alert DriftlockClientSuspect
WARNING_MIN_S = 5
IDLE = catalogue.Program("", "exec sleep 9999")


class Candidate:
    """One `driftlock lead` in control groups of its own. Its findings are those with its name."""

    def __init__(self, stage: Stage, server: str, lock: str, name: str, program: catalogue.Program,
                 environment: dict[str, str]) -> None:
        self.name = name
        self.named_s = self.failed_s = self.longest_suspicion_s = 0.0
        self.cause = ""
        self._suspect_from_s = 0.0
        self._stage = stage
        folder = stage.folder / name
        folder.mkdir()
        stage.callback(shutil.rmtree, folder)
        self._log = stage.folder / f"{name}.log"
        groups = self._limit(program)
        mount = f"mount -t tmpfs -o size={program.disk} none {folder} && " if program.disk else ""
        variables = environment | {"MEMORY_GROUP": str(groups[0].path), "LOCK": lock}
        settings = [f"{key}={value}" for key, value in variables.items()]
        command = ["env", *settings, "unshare", "--mount", "sh", "-c", mount + f'cd {folder} && exec "$@" 2>&1', "-",
                   *(word for group in groups for word in group.prefix()),
                   "sh", "-c", program.before + ' >/dev/null 2>&1; exec "$@"', "-", environment["DRIFTLOCK"],
                   "--server", server, "--key-file", stage.keys, "--description", name, "lead", lock, "--",
                   "sh", "-c", "rm -f s piece-*; " + program.script]
        with open(self._log, "wb") as log:
            self._process = stage.start("clients", command, log.fileno())

    def _limit(self, program: catalogue.Program) -> list[Group]:
        """The first group limits memory. In version 2, it is the only one."""
        def group_for(controller: str, parent: Group | None = None) -> Group:
            made = Group(controller, self.name, parent)
            self._stage.callback(made.kill_and_remove)
            return made

        parent = group_for("memory") if program.parent_memory else None
        if parent:
            parent.limit_memory(program.parent_memory)
        groups = [group_for("memory", parent)]
        groups[0].limit_memory(program.memory)
        if program.quota:
            groups += [] if UNIFIED else [group_for("cpu")]
            groups[-1].limit_processor(program.quota)
        if program.tasks:
            groups += [] if UNIFIED else [group_for("pids")]
            groups[-1].limit_tasks(program.tasks)
        return groups

    def count(self, words: str) -> int:
        return self._log.read_text(errors="replace").count(words)

    def observe(self, findings: list[dict[str, Any]], now_s: float) -> None:
        own = [each for each in findings if each["suspect"] and each["program"].endswith(": " + self.name)]
        if not self.failed_s and (self._process.poll() is not None or self.count("hangs")):
            self.failed_s = now_s
        self._suspect_from_s = (self._suspect_from_s or now_s) if own else 0.0
        if own and now_s - self._suspect_from_s >= self.longest_suspicion_s:
            self.longest_suspicion_s, self.cause = now_s - self._suspect_from_s, own[0]["cause"]
        if not self.named_s and any("forecast" in each or each["cause"] in ("progress", "stopped") for each in own):
            self.named_s = now_s


def prepare(stage: Stage) -> dict[str, str]:
    """Compiles the workloads. Returns the variables that the catalogue's scripts use."""
    subprocess.run(["javac", "-encoding", "UTF-8", "-d", stage.folder, WORKLOADS / "Heap.java",
                    *WORKLOADS.parents[2].glob("java/src/main/java/driftlock/*.java")], check=True)
    subprocess.run(["go", "build", "-o", stage.folder / "heap", WORKLOADS / "heap.go"], check=True,
                   env={**os.environ, "GOCACHE": str(stage.folder / "go")})
    return {"GROW": f"{sys.executable} -S {WORKLOADS}/grow.py", "FEED": f"{sys.executable} -S {WORKLOADS}/feed.py",
            "JAVA_HEAP": f"-Ddriftlock.native={stage.build}/tools/portable -cp {stage.folder} Heap",
            "NODE_HEAP": f"{WORKLOADS}/heap.js",
            "GO_HEAP": str(stage.folder / "heap"), "DRIFTLOCK": str(stage.build / "tools/driftlock/driftlock")}


def healthy_table(trials: dict[str, list[Candidate]]) -> str:
    rows = ["| healthy program | serves | without the agent | step-downs | longest suspicion, s |", "|---" * 5 + "|"]
    serve = alert = stopped_twice = 0
    for name, (first, second, alone) in trials.items():
        serves = first.count("serves") + second.count("serves") > 0 and not (first.failed_s or second.failed_s)
        stops = first.count("stepping down") + second.count("stepping down")
        worst = max(first, second, key=lambda each: each.longest_suspicion_s)
        serve, stopped_twice = serve + serves, stopped_twice + (stops > 1)
        alert += worst.longest_suspicion_s >= ALERT_AFTER_S
        rows.append(f"| {name} | {'yes' if serves else 'no'} | "
                    f"{'yes' if alone.count('serves') and not alone.failed_s else 'no'} | {stops} | "
                    f"{worst.longest_suspicion_s:.0f}{f' (`{worst.cause}`)' if worst.cause else ''} |")
    return "\n".join([*rows, "", f"Of {len(trials)} healthy programs, {serve} serve, {alert} alert, "
                                 f"and {stopped_twice} are stopped more than once."])


def failing_table(trials: dict[str, list[Candidate]]) -> str:
    rows = ["| failing program | named before it fails, s | with a candidate, it steps down |", "|---" * 3 + "|"]
    named = stepped_down = 0
    for name, (alone, leader, _) in trials.items():
        warning_s = alone.failed_s - alone.named_s if alone.named_s and alone.failed_s else None
        steps_down = leader.count("stepping down") > 0
        named, stepped_down = named + ((warning_s or 0) >= WARNING_MIN_S), stepped_down + steps_down
        cell = "it did not fail" if not alone.failed_s else "never" if warning_s is None else f"{warning_s:.0f}"
        rows.append(f"| {name} | {cell} | {'yes' if steps_down else 'no'} |")
    return "\n".join([*rows, "", f"Of {len(trials)} failing programs, {named} are named {WARNING_MIN_S} s or more "
                                 f"before they fail, and {stepped_down} step down."])


def plan(seed: int) -> list[tuple[catalogue.Program, str, list[tuple[str, catalogue.Program, bool]]]]:
    """For each program: its kind, and each candidate's lock, program, and whether it has the agent."""
    chance = random.Random(seed)
    trials = [(each, "healthy", [("pair", each, True), ("pair", each, True), ("alone", each, False)])
              for each in catalogue.healthy(chance)]
    trials += [(each, "failing", [("alone", each, True), ("pair", each, True), ("pair", IDLE, True)])
               for each in catalogue.failing(chance)]
    chance.shuffle(trials)
    return trials


def run(stage: Stage, length_s: float, seed: int) -> str:
    """Candidates start one after the other, and the run ends `length_s` after the last."""
    environment = prepare(stage)
    trials: dict[str, dict[str, list[Candidate]]] = {"healthy": {}, "failing": {}}
    waiting = [(program.name, kind, f"{lock}-{number}", f"c{number}-{place}", its, has_agent)
               for number, (program, kind, candidates) in enumerate(plan(seed))
               for place, (lock, its, has_agent) in enumerate(candidates)]
    started: list[Candidate] = []
    with stage.processes(), open(stage.folder / "findings.jsonl", "w", encoding="utf-8") as told:
        server = stage.node(0, f"predict.recording={stage.folder / 'samples'}")
        stage.agent()
        environment |= {"DRIFTLOCK_SERVER": server, "DRIFTLOCK_KEY_FILE": str(stage.keys)}
        due_s = time.monotonic()
        while (now_s := time.monotonic()) < due_s + length_s:
            if waiting and now_s >= due_s:
                name, kind, lock, label, program, has_agent = waiting.pop(0)
                variables = environment if has_agent else environment | {"DRIFTLOCK_AGENT": "none"}
                started.append(Candidate(stage, server, lock, label, program, variables))
                trials[kind].setdefault(name, []).append(started[-1])
                due_s = now_s + 1.4
            findings = stage.findings(0)
            told.writelines(json.dumps({"at_s": now_s, **each}) + "\n" for each in findings)
            for candidate in started:
                candidate.observe(findings, now_s)
            time.sleep(0.5)
        forecasts = stage.ask(0, "predict")["forecasts"]
    order = [each.name for each in catalogue.healthy(random.Random()) + catalogue.failing(random.Random())]
    healthy, failing = ({name: trials[kind][name] for name in order if name in trials[kind]} for kind in trials)
    came_true = forecasts["within"] + forecasts["earlier"] + forecasts["later"]
    return (f"{healthy_table(healthy)}\n\n{failing_table(failing)}\n\n"
            f"The node scored {came_true + forecasts['refuted']} forecasts, and {came_true} came true; by their "
            f"probabilities, {forecasts['expected']:.0f} should have. Of those failures, {forecasts['within']} came "
            f"within the forecast's 80% interval, {forecasts['earlier']} before it, and {forecasts['later']} "
            "after it.\n"
            + "\n".join(f"Of {each['scored']} forecasts with a mean of {each['expected'] / each['scored']:.0%}, "
                        f"{each['came_true'] / each['scored']:.0%} came true."
                        for each in forecasts["quarters"] if each["scored"]))
