#!/usr/bin/env python3
"""Has the simulator find the deliberate bugs. usage: find_mutations.py DRIFTLOCK_SIM_MUTANTS [--one-node | NAME...]

By default those of a cluster, each with the faults that cluster_mutations.py names for it. A seed counts only if it
passes without the bug. Some are left to a unit test, in the program test_mutants beside the simulator.
Python 3, standard library only.
"""
import os
import pathlib
import re
import subprocess
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parent / "simulator"))
from cluster_mutations import CLUSTER_MUTATIONS, SEARCHES, UNIT_TESTS  # noqa: E402
from job_mutations import JOB_MUTATIONS  # noqa: E402
from mutations import MUTATIONS  # noqa: E402
from rank_mutations import RANK_MUTATIONS  # noqa: E402

OF_ONE_NODE = {name: "--predict act --advances" for name, _, _ in MUTATIONS} | {
    "advance-lapsed-and-kept": "--advances --faults reorder,loss --often 5",
    "clock-set-meanwhile-ignored": "--faults node-crash,source-step --often 3 --kept-locks",
    "timed-out-release-forgotten": "--faults partition,oneway --often 3 --resume",
    "stamp-believed": "--faults partition,oneway --often 3 --early-stamps",
    "former-bound-as-narrow": "--faults node-crash,node-suspect,client-pause --often 6",
    "former-lease-outlasts-the-reclaim": "--faults node-crash,node-suspect,client-pause --often 6",
    "torn-copy-believed": "--faults node-crash,client-pause --often 3",
    "fallback-unrecorded": "--faults node-crash,client-pause,disk-stall --often 6",
    "reboot-trusts-clock": "--faults node-crash,client-pause --often 4 --wrong-reboots",
    "fallback-unread": "--faults node-crash,client-pause,disk-stall --often 6",
    "namespaces-unlisted": "--confine",
    "former-roster-not-carried": "--faults node-crash,client-pause --often 10",
    "horizon-unread": "--faults node-crash,client-pause --often 6",
    "fallback-end-ignored": "--faults node-crash,client-pause,disk-stall --often 6",
} | dict.fromkeys(("later-trace-ignored", "unknown-past-not-waited-out"),
                  "--faults client-pause --often 3 --lose-state")
OF_ONE_NODE |= {name: "--run" for name, _, _ in JOB_MUTATIONS}
OF_ONE_NODE |= {name: "--ranks --faults loss --keys 1 --clients 8" for name, _, _ in RANK_MUTATIONS}
USUAL_SEARCH = "--nodes 3"
SEEDS_MAX = 3000


def fails_its_test(simulator: str, name: str) -> bool:
    command = [pathlib.Path(simulator).with_name("test_mutants"), f"--gtest_filter={UNIT_TESTS[name]}"]
    sound, mutant = (subprocess.run(command, env=os.environ | {"MUTATION": each}, capture_output=True, check=False)
                     for each in ("", name))
    assert b"Running 0 tests" not in sound.stdout, f"test_mutants lacks {UNIT_TESTS[name]}"
    caught = sound.returncode == 0 and (b"[  FAILED  ]" in mutant.stdout or b"invariant broken" in mutant.stderr)
    print(f"{'caught' if caught else 'MISSED'} {name:<28} by {UNIT_TESTS[name]}", flush=True)
    return caught


def is_found(simulator: str, name: str) -> bool:
    if name in UNIT_TESTS:
        return fails_its_test(simulator, name)
    search = (OF_ONE_NODE | SEARCHES).get(name, USUAL_SEARCH)
    command = [simulator, "--mutations", "--mutation", name, "--seeds", str(SEEDS_MAX), "-j", "2", *search.split()]
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    tripped = re.search(r"invariant broken.*\naborted by seed (\d+)", done.stderr)
    said = f"caught {name} by seed {tripped[1]}: {done.stderr}" if tripped else done.stdout + done.stderr
    print(f"{said.partition(chr(10))[0]} [{search}]", flush=True)
    caught = re.match(r"caught \S+ +by seed (\d+)", said)
    if caught is None:
        return False
    sound = subprocess.run([simulator, "--seed", caught[1], *search.split()], capture_output=True, text=True,
                           check=False)
    if sound.returncode != 0:
        print(f"but without it, too: {sound.stdout}", flush=True)
    return sound.returncode == 0


def main() -> int:
    simulator, *names = sys.argv[1:]
    if names == ["--one-node"]:
        names = list(OF_ONE_NODE)
    elif not names:
        names = [name for name, _, _ in CLUSTER_MUTATIONS]
    found = sum(is_found(simulator, name) for name in names)
    print(f"{found} of {len(names)} mutations caught")
    return 0 if found == len(names) else 1


if __name__ == "__main__":
    sys.exit(main())
