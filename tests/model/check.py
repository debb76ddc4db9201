#!/usr/bin/env python3
"""Checks the models of slot ownership with Spin. usage: check.py [--variants | --all] [MODEL...]

Each model must hold as it is. Each guard that docs/ownership.md says is needed is left out in turn, and
Spin must then find how two nodes come to serve one slot, or whatever else it kept from happening.
--variants: only the larger variants of the usual runs.
--all: also what takes minutes and gigabytes. Exit status 77 where Spin is not installed.
Python 3, standard library only.
"""
import argparse
import concurrent.futures
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from typing import NamedTuple

HERE = pathlib.Path(__file__).resolve().parent
MEMORY_MIB = 2500
DEPTH = 8_000_000
HASH_BITS = 25
JOBS_MAX = 2  # each may take MEMORY_MIB


class Run(NamedTuple):
    model: str
    defines: str = ""
    holds: bool = True


RUNS = [
    Run("leases"),
    Run("leases", "GRACE_A=3 GRACE_B=2"),
    Run("leases", "QUIET=2 GRACE_A=2"),
    Run("leases", "LEAD=1"),
    Run("leases", "LOST_CLOCKS GRACE_A=2 GRACE_B=2"),
    Run("leases", "DEATHS GRACE_A=2 GRACE_B=2"),
    *(Run("leases", guard, False) for guard in (
        "NO_CARRY_END", "NO_SAME_MAP", "NO_LEAVING_OUT", "NO_RECORD_CONDITION", "NO_MAP_CONDITION",
        "NO_RECORD", "NO_PROMISE", "NO_SETTLING", "NO_STANDING", "NO_OPEN_SWAP")),
    Run("vouching"),
    *(Run("vouching", guard, False) for guard in (
        "NO_LAPSE", "NO_MAJORITY", "NO_STATEMENT", "NO_SINCE", "NO_VOUCHED_HORIZON", "NO_DISK", "NO_OWN_LEASE",
        "NO_OWN_HORIZON")),
    Run("moves"),
    *(Run("moves", guard, False) for guard in ("NO_MEMORY", "NO_CALLING_OFF", "NO_CAP")),
    Run("holders"),
    *(Run("holders", guard, False) for guard in (
        "NO_STOPPING", "NO_ARRIVAL", "NO_RENEWAL_CAP", "NO_HOLDING_BACK", "NO_DETACHING")),
    Run("standby"),
    *(Run("standby", guard, False) for guard in (
        "NO_CONFIRMATION", "NO_WRITTEN_RECORD", "NO_RECORD_CHECK", "NO_FRESH_RECORD", "NO_LOCKS_LISTED",
        "NO_TERM_LISTED", "NO_ABANDONING")),
    Run("succession"),
    *(Run("succession", guard, False) for guard in (
        "NO_EARLIER_ROSTER", "NO_ANY_TERM", "NO_NEW_WORD", "NO_UNCHANGED_ROSTER", "NO_LISTED_RESUME")),
    Run("givers"),
    *(Run("givers", guard, False) for guard in ("NO_EARLIER_COPY", "NO_AWAITED_FROM", "NO_STAND_IN")),
    Run("cut_off"),
    *(Run("cut_off", guard, False) for guard in ("NO_RECORDED_LIMIT", "NO_ASKED_RECORD", "NO_OWN_COPY")),
    Run("leaving"),
    *(Run("leaving", guard, False)
      for guard in ("NO_DRAINING", "NO_MAP_BINDING", "NO_INCARNATION_BINDING", "NO_READ_OF_RECORD")),
    Run("one_id"),
    *(Run("one_id", guard, False) for guard in ("NO_WAIT", "NO_IDENTITY")),
    Run("one_id", "NO_NEWS"),
    Run("put_back"),
    *(Run("put_back", guard, False) for guard in ("NO_WAITING", "NO_EPOCHS_SEEN")),
    Run("unheard"),
    *(Run("unheard", guard, False) for guard in ("NO_GAP", "NO_TERM")),
    Run("agent"),
    *(Run("agent", guard, False) for guard in ("NO_PIDFD", "NO_DRAINING", "NO_DELAY", "NO_LIFE")),
    Run("restores"),
    *(Run("restores", guard, False) for guard in ("NO_HEARING", "NO_ACCEPTANCE")),
    Run("resuming"),
    *(Run("resuming", guard, False) for guard in (
        "NO_STORED_END", "NO_PROOF", "NO_LOADING", "NO_DEADLINE", "NO_DOUBT", "NO_GAP", "NO_SESSION_ORDER",
        "NO_FORCED_WAIT")),
    Run("retiring"),
    *(Run("retiring", guard, False) for guard in ("NO_RETIRING", "NO_OPEN_SWAP", "NO_START", "NO_GAP")),
    Run("steps"),
    *(Run("steps", guard, False) for guard in (
        "NO_STEADY_TIME", "NO_BEHIND", "NO_AHEAD", "NO_DURATION", "NO_STEPS_ON_DISK")),
    Run("reboots"),
    *(Run("reboots", guard, False) for guard in ("NO_LEAD", "NO_LISTENING", "NO_DATING_ANEW")),
    Run("two_stores"),
    *(Run("two_stores", guard, False) for guard in ("NO_RENEWALS", "NO_MEMORY")),
    Run("survivor"),
    *(Run("survivor", guard, False) for guard in ("NO_SPARING", "NO_UNANSWERED")),
    Run("tokens"),
    *(Run("tokens", guard, False) for guard in ("NO_EPOCH_OF_DAY", "NO_LANES", "NO_STORED_END", "NO_PACE")),
]
VARIANTS = [
    Run("leases", "GRACE_A=2 GRACE_B=4"),
    Run("leases", "LOST_CLOCKS"),
    Run("leases", "DEATHS GRACE_A=2"),
    # Not needed while all clocks are exact; docs/ownership.md says why it stays.
    Run("leases", "NO_WRITTEN"),
]
LONG_RUNS = [
    Run("leases", "DEATHS"),
    Run("leases", "DEATHS LOST_CLOCKS"),
    Run("leases", "DEATHS GRACE_A=4 GRACE_B=3"),
    Run("standby", "VERSIONS=4 RENEWALS=2"),
]


def check(run: Run, folder: pathlib.Path) -> tuple[str, str]:
    """What Spin says: holds, fails or why neither; and how many states it has seen."""
    shutil.copy(HERE / f"{run.model}.pml", folder)
    defines = [f"-D{name}" for name in run.defines.split()]
    level = "-O2" if run.holds else "-O0"  # a search that fails ends sooner than an optimizing compiler
    steps = [["spin", *defines, "-a", f"{run.model}.pml"],
             ["gcc", level, "-w", "-DSAFETY", "-DNOREDUCE", f"-DMEMLIM={MEMORY_MIB}", "-o", "pan", "pan.c"],
             ["./pan", f"-m{DEPTH}", f"-w{HASH_BITS}"]]
    said = ""
    for step in steps:
        done = subprocess.run(step, cwd=folder, capture_output=True, text=True, check=False)
        said = done.stdout + done.stderr
        if done.returncode != 0:
            return f"{step[0]} ends with {done.returncode}: {said[-300:]}", "?"
    states = re.search(r"^\s*(\S+) states, stored", said, re.MULTILINE)
    errors = re.search(r"errors: (\d+)", said)
    if errors is None or states is None:
        return f"no verdict: {said[-300:]}", "?"
    if errors.group(1) != "0":
        return "fails", states.group(1)
    whole = not re.search(r"not completed|too small|out of memory", said)
    return "holds" if whole else "not finished", states.group(1)


def check_apart(run: Run) -> tuple[str, str]:
    with tempfile.TemporaryDirectory() as folder:
        return check(run, pathlib.Path(folder))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("models", nargs="*")
    parser.add_argument("--all", action="store_true")
    parser.add_argument("--variants", action="store_true")
    parser.add_argument("--only", choices=("proofs", "guards"), help="the runs that must hold, or those that must fail")
    arguments = parser.parse_args()
    if shutil.which("spin") is None:
        print("spin is not installed: tools/install brings it")
        return 77
    wrong = 0
    chosen = RUNS + VARIANTS + LONG_RUNS if arguments.all else VARIANTS if arguments.variants else RUNS
    runs = [run for run in chosen if not arguments.models or run.model in arguments.models]
    runs = [run for run in runs if arguments.only in (None, "proofs" if run.holds else "guards")]
    pool = concurrent.futures.ThreadPoolExecutor(min(os.cpu_count() or 1, JOBS_MAX))
    for run, (verdict, states) in zip(runs, pool.map(check_apart, runs), strict=True):
        expected = "holds" if run.holds else "fails"
        wrong += verdict != expected
        remark = "" if verdict == expected else f"   EXPECTED: {expected}"
        print(f"{run.model:<9} {run.defines or 'as it is':<24} {verdict:<6} {states:>9} states{remark}", flush=True)
    print(f"{len(runs) - wrong} passed, {wrong} failed")
    return 1 if wrong or not runs else 0


if __name__ == "__main__":
    sys.exit(main())
