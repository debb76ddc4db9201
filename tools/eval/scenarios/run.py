#!/usr/bin/env python3
"""Real processes that fail, beside healthy ones. docs/prediction-measurements.md has the figures.

programs: Redis, memcached, sort, a JVM, Node, Go and others under `lead`: who is named, and who is stopped.
leaders:  three replicas of a scheduler, one with a fault: failed jobs with prediction, without it, and with etcd.
replicas: fleets with one odd replica: the sum, the forest and the SVM at equal false alarms.
warnings: a large fleet of clients that die in seven ways: how long before their failure they are named.
takeover: prediction against fixed leases: time to the next grant, and wrong revocations.

Needs root, and `tools/install scenarios`. All traffic stays in network namespaces of its own.
"""

import argparse
import os
import pathlib
import shutil
import signal
import sys

import fleet
import leaders
import programs
import replicas
import tables
import takeover
from stage import Stage

MINUTES = {"programs": 10, "leaders": 5, "replicas": 5, "warnings": 25, "takeover": 4}


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=[*MINUTES, "replay"], help="`replay` is `warnings --replay`")
    parser.add_argument("build", type=pathlib.Path, help="a build with -Dstudies=true")
    parser.add_argument("folder", type=pathlib.Path, help="for records and results, on a disk")
    parser.add_argument("--replay", action="store_true", help="replicas, warnings: use the recording that is in FOLDER")
    parser.add_argument("--clients", type=int, default=1800, help="warnings: healthy ones [%(default)s]")
    parser.add_argument("--each", type=int, help="faults of each kind [replicas: 2, warnings: 12]")
    parser.add_argument("--fleet", type=int, default=10, help="replicas: in each fleet [%(default)s]")
    parser.add_argument("--minutes", type=float, help="4 at least [programs: 10, warnings: 25, others: 5]")
    parser.add_argument("--rounds", type=int, default=4, help="takeover: of 80 s each [%(default)s]")
    parser.add_argument("--seed", type=int, default=1)
    given = parser.parse_args()
    if given.what == "replay":
        given.what, given.replay = "warnings", True
    given.minutes = MINUTES[given.what] if given.minutes is None else given.minutes
    given.each = (2 if given.what == "replicas" else 12) if given.each is None else given.each
    if given.minutes < 4 or min(given.clients, given.each, given.fleet, given.rounds) < 1:
        parser.error("--minutes is 4 at least; --clients, --each, --fleet and --rounds are 1 at least")
    if not (given.build / "tools/eval/driftlock-eval").exists():
        parser.error(f"{given.build} has no tools/eval/driftlock-eval: build it with -Dstudies=true")
    if given.replay:
        if given.what not in ("replicas", "warnings") or not (given.folder / "faults.txt").exists():
            parser.error(f"{given.folder} has no recording: `replicas` and `warnings` make one")
        return given
    if os.geteuid() != 0:
        parser.error("network namespaces and control groups need root")
    if given.what == "programs" and not (given.build / "tools/portable/libdriftlock_jni.so").exists():
        parser.error(f"the JVM client is not built: run `ninja -C {given.build} portable`")
    workloads = {"programs": ["redis-server", "memcached", "javac", "node", "go"], "leaders": ["etcd", "etcdctl"]}
    for program in ["ip", "nft", *workloads.get(given.what, [])]:
        if not shutil.which(program):
            parser.error(f"{program} is not installed: `tools/install scenarios` does that")
    return given


def main() -> None:
    given = parse()
    build, folder, length_s = given.build.resolve(), given.folder.resolve(), 60 * given.minutes
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    if not given.replay:
        with Stage(build, folder) as stage:
            stage.set_up()
            if given.what == "takeover":
                return print(takeover.compare(stage, given.rounds, given.seed))
            if given.what == "leaders":
                return print(leaders.run(stage, length_s))
            if given.what == "programs":
                return print(programs.run(stage, length_s, given.seed))
            if given.what == "replicas":
                replicas.record(stage, given.each, given.fleet, length_s, given.seed)
            else:
                fleet.record(stage, given.clients, given.each, length_s, given.seed)
    report = replicas.report if given.what == "replicas" else tables.report
    print(report(build / "tools/eval/driftlock-eval", folder))


if __name__ == "__main__":
    main()
