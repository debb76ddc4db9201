#!/usr/bin/env python3
"""Real client processes that die in seven ways, beside healthy ones. docs/prediction.md tells the figures.

warnings: records a fleet, and tells how long before their failure clients are named, at what false alarms.
replay:   the same table and plot from a recording that is in FOLDER already.
takeover: prediction against fixed leases: time to the next grant, and wrong revocations.
leaders:  how many failing leaders hand over in time, and how long nobody leads.

Needs root, nft and gnuplot. All traffic stays in network namespaces of its own.
"""

import argparse
import os
import pathlib
import shutil
import signal
import sys

import fleet
import leaders
import tables
import takeover
from stage import Stage


def parse() -> argparse.Namespace:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("what", choices=["warnings", "replay", "takeover", "leaders"])
    parser.add_argument("build", type=pathlib.Path, help="a build with -Dstudies=true")
    parser.add_argument("folder", type=pathlib.Path, help="for records and results, on a disk")
    parser.add_argument("--clients", type=int, default=1800, help="warnings: healthy ones [%(default)s]")
    parser.add_argument("--each", type=int, default=12, help="warnings, leaders: faults of each kind [%(default)s]")
    parser.add_argument("--minutes", type=float, default=25, help="warnings: 4 at least [%(default)s]")
    parser.add_argument("--rounds", type=int, default=4, help="takeover: of 80 s each [%(default)s]")
    parser.add_argument("--seed", type=int, default=1)
    arguments = parser.parse_args()
    if arguments.minutes < 4 or min(arguments.clients, arguments.each, arguments.rounds) < 1:
        parser.error("--minutes is 4 at least; --clients, --each and --rounds are 1 at least")
    if not (arguments.build / "tools/eval/driftlock-eval").exists():
        parser.error(f"{arguments.build} has no tools/eval/driftlock-eval: build it with -Dstudies=true")
    if arguments.what == "replay" and not (arguments.folder / "faults.txt").exists():
        parser.error(f"{arguments.folder} has no recording: `warnings` makes one")
    if arguments.what != "replay" and os.geteuid() != 0:
        parser.error("network namespaces and control groups need root")
    needed = {"warnings": ["ip", "nft", "gnuplot"], "replay": ["gnuplot"]}
    for program in needed.get(arguments.what, ["ip", "nft"]):
        if not shutil.which(program):
            parser.error(f"{program} is not installed: tools/install does that")
    return arguments


def main() -> None:
    arguments = parse()
    build, folder = arguments.build.resolve(), arguments.folder.resolve()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
    if arguments.what != "replay":
        with Stage(build, folder) as stage:
            stage.set_up()
            if arguments.what == "takeover":
                return print(takeover.compare(stage, arguments.rounds, arguments.seed))
            if arguments.what == "leaders":
                return print(leaders.hand_over(stage, arguments.each, arguments.seed))
            fleet.record(stage, arguments.clients, arguments.each, 60 * arguments.minutes, arguments.seed)
    print(tables.report(build / "tools/eval/driftlock-eval", folder))
    print(f"\nplot: {folder / 'warnings.svg'}")


if __name__ == "__main__":
    main()
