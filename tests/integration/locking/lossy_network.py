#!/usr/bin/env python3
"""100,000 acquire/release pairs over 1,000 keys from 50 sessions, the clients in another namespace
than the node and a relay between them that drops, duplicates and reorders 1% each, both ways: no
lock is held twice, every operation is answered, nothing is left behind, and what the clients were told
is linearizable.

usage: lossy_network.py DRIFTLOCKD LOCK_STORM DRIFTLOCK_CHECK (af_xdp | af_packet | socket) [PAIRS [SEED]]
"""

import json
import pathlib
import re
import sys
import tempfile

from harness import Site, until
from netns import Namespace, VethPair, curl, need_namespaces, run
from relay import HARMS, relay

NODE = "10.99.2.1"
USER = "10.99.2.2"
UDP_PORT = 4780
METRICS = "127.0.0.1:9478"
SESSIONS = 50
KEYS = 1000
PER_CENT = "1"


def site_of(directory, namespace, kind, interface, driftlockd):
    site = Site(directory, namespace, driftlockd)
    site.settings |= {"port.address": NODE, "port.udp_port": UDP_PORT, "clock.trust_unsynchronized": True,
                      "metrics.address": METRICS}
    if kind != "socket":
        site.settings |= {"port.kind": "dpdk", "port.device": f"net_{kind}0,iface={interface}"}
    site.configure()
    return site


def fetch_metrics(namespace):
    return curl(f"http://{METRICS}/metrics", namespace)


def value_of(metrics, name):
    return float(re.search(rf"^{name}(?:{{[^}}]*}})? (\S+)$", metrics, re.M).group(1))


def wait_until_empty(namespace):
    """Sessions whose closing was lost end with their lease."""
    names = [f"driftlock_{what}" for what in ("sessions", "locks", "holders", "waiters")]
    until(lambda: fetch_metrics(namespace), lambda: not any(value_of(fetch_metrics(namespace), name) for name in names))
    return fetch_metrics(namespace)


def check_relay(output):
    """The network was as bad as it was meant to be."""
    for counts in json.loads(output.splitlines()[-1]):
        assert all(0.008 <= counts[harm] / sum(counts.values()) <= 0.012 for harm in HARMS), counts


def main():
    driftlockd, lock_storm, check, kind = sys.argv[1:5]
    pairs = sys.argv[5] if len(sys.argv) > 5 else "100000"
    seed = sys.argv[6] if len(sys.argv) > 6 else "20261124"
    need_namespaces()
    with tempfile.TemporaryDirectory() as directory, Namespace("node") as node, \
            Namespace("user") as user, VethPair(
                node, f"{NODE}/24" if kind == "socket" else None, user, f"{USER}/24") as veth:
        site = site_of(directory, node, kind, veth.left, driftlockd)
        with site.daemon() as server:
            server.wait_for_device("ready", kind)
            with relay(f"{NODE}:{UDP_PORT}", [PER_CENT] * 3, seed, user) as middle:
                history = str(pathlib.Path(directory) / "history.jsonl")
                print(run([lock_storm, middle.server, str(site.keys), str(SESSIONS), pairs,
                           str(KEYS), seed, history], user, timeout_s=400), flush=True)
                print(run([check, history]).replace(history, "history"), flush=True)
                metrics = wait_until_empty(node)
                assert middle.stop() == 0, middle.output
                print(middle.output)
                check_relay(middle.output)
            # What a release is off by, its clock's part and its holder's.
            assert value_of(metrics, "driftlock_release_clock_residual_seconds_count") > 0
            assert value_of(metrics, "driftlock_release_held_longer_seconds_count") > 0
            assert value_of(metrics, "driftlock_release_held_shorter_seconds_count") > 0
            for name in ("operations", "receive_stamps", "sessions_expired", "datagrams_received"):
                print(*re.findall(rf"^driftlock_{name}_total.* [1-9]\S*$", metrics, re.M), sep="\n")
            assert server.stop() == 0, server.output


if __name__ == "__main__":
    main()
