"""Replays a recording with all features and without each one, and prints a table."""

import json
import math
import pathlib
import statistics
import subprocess
from typing import Any

Line = dict[str, Any]  # of `driftlock-eval warnings`
HOST = ["memory", "throttled", "pressure", "run_queue", "stopped"]
FEATURES = ["silence", "pauses", "hold", "pace", "repeats", "probe_latency", "probe_unanswered", *HOST]
GRADUAL = ["memory", "pauses", "processor", "disk", "network"]
KINDS = [*GRADUAL, "loop", "deploy"]


def replay(program: pathlib.Path, folder: pathlib.Path, *arguments: str) -> list[Line]:
    command = [str(program), "warnings", str(folder / "samples"), "--faults", str(folder / "faults.txt"), *arguments]
    return [json.loads(line) for line in subprocess.check_output(command, text=True).splitlines()]


def warnings_of(line: Line, kinds: list[str]) -> list[float]:
    return [-math.inf if each is None else each
            for kind in kinds for each in line["kinds"].get(kind, {}).get("warning_s", [])]


def at_one_a_day(lines: list[Line]) -> Line:
    """The lowest threshold from which on there is one false alarm a client and day at most; else the highest."""
    chosen = lines[-1]
    for line in reversed(lines[1:]):
        if line["false_alarms_per_client_day"] > 1:
            break
        chosen = line
    return chosen


def row(title: str, line: Line) -> list[str]:
    def cell(kind: str) -> str:
        median = statistics.median(warnings_of(line, [kind]) or [-math.inf])
        return "never" if median == -math.inf else f"{median:.0f}"
    gradual = warnings_of(line, GRADUAL)
    return [title, f"{line['false_alarms_per_client_day']:.2f}",
            f"{sum(each > 0 for each in gradual)} of {len(gradual)}", *map(cell, KINDS)]


def named_after(line: Line, kind: str) -> str:
    found = line["kinds"].get(kind, {"fault_s": []})
    parts = [1 - warning / lasted for warning, lasted in zip(warnings_of(line, [kind]), found["fault_s"], strict=True)]
    return (f"With the defaults, {kind} faults are named after {statistics.median(parts or [math.nan]):.0%} of the "
            f"time from fault to failure (median); {sum(each <= 0.5 for each in parts)} of {len(parts)} within half.")


def report(program: pathlib.Path, folder: pathlib.Path) -> str:
    lines = replay(program, folder)
    default = replay(program, folder, "--detector", "auto")[0]
    lasted = [statistics.median(default["kinds"].get(kind, {}).get("fault_s", [0])) for kind in KINDS]
    rows = [["", "false alarms a client and day", "named before", *KINDS], ["---"] * (3 + len(KINDS)),
            ["from the fault to the failure, s", "", "", *(f"{each:.0f}" for each in lasted)],
            row("the node's defaults", default), row("trend", at_one_a_day(lines))]
    lacks = {f"`{each}`": {each} for each in FEATURES[1:]} | {"a probe": {"probe_latency", "probe_unanswered"},
                                                              "the host's signs": set(HOST),
                                                              "any feature but `silence`": set(FEATURES[1:])}
    for title, lacking in lacks.items():
        features = ",".join(set(FEATURES) - lacking)
        rows.append(row(f"trend without {title}", at_one_a_day(replay(program, folder, "--features", features))))
    return (f"{default['client_days']:.1f} healthy client-days. Median warning in seconds; negative: after the failure."
            "\n\n" + "\n".join(f"| {' | '.join(each)} |" for each in rows) + "\n\n" +
            "\n".join(named_after(default, kind) for kind in ("memory", "processor")))
