#!/usr/bin/python3
"""What a blocking program waits for: an acquire, and the hand-over of a contended lock. Medians, in microseconds.

usage: [ROUNDS=9] turns.py DRIFTLOCKD DRIFTLOCK [single] [cluster]
"""

import os
import statistics
from typing import Any

from markdown_tables import table
from services import PORTS, encrypt_sessions, start_peers, support, turns

CALM = "acquire, 100 a second"
IN_HEADLINE = "acquire, in a loop", "hand-over, 8 processes"  # for one node
LOADS = {CALM: "acquire 10000", "acquire, in a loop": "acquire 0",
         **{f"hand-over, {count} processes": f"pass {count}" for count in (2, 8, 64)}}


def compare(title: str, services: list[str], loads: dict[str, str]) -> None:
    rows = []
    for load, words in loads.items():
        # A calm round has only 50 samples, and each depends on how quickly an idle processor wakes.
        count = int(os.environ.get("ROUNDS", "9")) * (5 if load == CALM else 1)
        rounds = [[float(support.run([*turns(name), str(number), *words.split()])) for name in services]
                  for number in range(count)]
        medians = [statistics.median(each) for each in zip(*rounds, strict=True)]
        rows.append([load, *(f"{each:,.1f}" for each in medians), f"{medians[0] / min(medians[1:]):.2f}"])
    print(table([title, *services, "ratio to the best peer"], rows))


def case_single(service: Any) -> None:
    encrypt_sessions(service)
    service.start()
    start_peers(service)
    compare("one node, us", ["driftlock", *PORTS], {load: LOADS[load] for load in LOADS if load not in IN_HEADLINE})


def case_cluster(service: Any) -> None:
    encrypt_sessions(service)
    service.start_etcd_members({number: f"127.0.0.{number}" for number in (1, 2, 3)})
    service.three_nodes()
    compare("three nodes, us", ["driftlock", "etcd"], LOADS)
    rounds = [[float(support.run([*turns("driftlock"), name, *LOADS[CALM].split()])) for name in ("new", "1")]
              for _ in range(int(os.environ.get("ROUNDS", "9")))]
    new, repeated = (statistics.median(each) for each in zip(*rounds, strict=True))
    print("", table(["three nodes, us", "new names", "one name", "ratio"],
                    [[f"a client's first 50 of: {CALM}", f"{new:,.1f}", f"{repeated:,.1f}", f"{new / repeated:.2f}"]]),
          sep="\n")


if __name__ == "__main__":
    support.run_cases(globals())
