#!/usr/bin/env python3
"""How long clients wait for a lock over real UDP, with grants in advance and without: two client processes take
turns on it, now and then a third that nobody expects. The node's `driftlock predict act|off` changes between blocks of
turns, so that both are seen in one run.

usage: advance_latency.py DRIFTLOCKD DRIFTLOCK TURN_CLIENT [--turns N] [--strangers SHARE]
"""

import argparse
import random
import statistics
import tempfile
import time

from advance_test import LATER, TurnClient, learn
from netns import Namespace, need_namespaces
from harness import Site

BLOCK = 100  # turns between two changes


def timed_turn(client):
    time.sleep(LATER)
    told = client.ask("turn", r"^turn (asked|local) (\d+) (\d+)")
    return told.group(1), int(told.group(3))


def block(clients, stranger, share, chance):
    """(how, microseconds) of each turn; how: local, asked or, who was not expected, stranger."""
    seen = []
    for turn in range(BLOCK):
        if chance.random() < share:
            seen.append(("stranger", timed_turn(stranger)[1]))
        else:
            seen.append(timed_turn(clients[turn % 2]))
    return seen


def show(name, took_us):
    if not took_us:
        return
    ranked = sorted(took_us)
    low, high = ranked[len(ranked) // 2], ranked[len(ranked) * 99 // 100]
    print(f"{name}: turns={len(ranked)} mean_us={statistics.fmean(ranked):.1f} p50_us={low} p99_us={high}")


def measure(site, clients, stranger, options):
    chance = random.Random(1)
    seen = {"act": [], "off": []}
    for _ in range(options.turns // BLOCK):
        for mode in seen:
            code, said = site.run_client("predict", mode)
            assert code == 0, said
            block(clients, stranger, 0.0, chance)  # what was granted before the change is over
            seen[mode] += block(clients, stranger, options.strangers, chance)
    for mode, turns in seen.items():
        show(mode, [took_us for _, took_us in turns])
        for how in ("local", "asked", "stranger"):
            show(f"  {how}", [took_us for kind, took_us in turns if kind == how])


def main():
    parser = argparse.ArgumentParser(usage=__doc__)
    parser.add_argument("programs", nargs=3)
    parser.add_argument("--turns", type=int, default=2000)
    parser.add_argument("--strangers", type=float, default=0.02)
    options = parser.parse_args()
    driftlockd, driftlock, turn_client = options.programs
    need_namespaces()
    with tempfile.TemporaryDirectory(prefix="dl") as folder, Namespace("node") as namespace:
        site = Site(folder, namespace, driftlockd, driftlock)
        site.configure("[clock]\nsource = \"simulated\"\n[predict]\nmode = \"act\"\ncontention = true\n"
                       "advance_namespaces = \"0\"\n")

        def client():
            return TurnClient([turn_client, site.server, site.folder / "keys.toml", "turns"], namespace)

        with site.daemon() as daemon:
            daemon.wait_for("^driftlockd ready")
            with client() as a, client() as b, client() as stranger:
                learn([a, b])
                measure(site, [a, b], stranger, options)
            assert daemon.stop() == 0, daemon.output


if __name__ == "__main__":
    main()
