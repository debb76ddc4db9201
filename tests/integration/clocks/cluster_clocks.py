#!/usr/bin/env python3
"""Three nodes in three namespaces, whose clocks are rehearsed; one is pushed by 1 ms, 100 us, 10 us, or
runs away by 50 ppm. It is found by the others and by itself, goes through the stages of adjustment and
back; and at no look of a thousand a second was the truth outside what any node published, so that no
lease was judged by a false time. Prints how long each step took; asserts on none of these times.

usage: cluster_clocks.py DRIFTLOCKD DRIFTLOCK CLOCK_TRUTH
"""

import calendar
import re
import sys
import tempfile
import time
from contextlib import ExitStack

from harness import Site, until
from netns import Namespace, Process, curl, need_namespaces, run

NODES = (1, 2, 3)
PUSHED = 3
PUSHES = {"1 ms": {"offset_ns": 1_000_000}, "100 us": {"offset_ns": -100_000},
          "10 us": {"offset_ns": 10_000}, "50 ppm": {"drift_ppb": 50_000.0}}


def make_sites(folder, driftlockd, driftlock, namespace):
    sites = {node: Site(folder, namespace[node], driftlockd, driftlock, name=f"node-{node}") for node in NODES}
    for node, site in sites.items():
        site.settings |= {
            "port.address": f"10.97.0.{node}", "metrics.address": f"10.97.0.{node}:9478",
            "clock.source": "simulated", "clock.interval_ms": 20, "clock.segment": f"{folder}/clock{node}",
            # One oscillator counts for all three nodes, and it is a good one.
            "clock.worst_case_drift_ppb": 1000, "clock.tolerance_ppb": 100000,
            "gossip.address": f"10.97.0.{node}:4781", "gossip.node_id": node, "gossip.key_file": site.keys,
            "gossip.peers": ",".join(f"{other}@10.97.0.{other}:4781" for other in NODES if other != node),
            "gossip.interval_ms": 100, "gossip.exchanges": 8}
        site.configure()
    return sites


def join_by_bridge(stack, hub, namespaces):
    run(["ip", "link", "add", "br0", "type", "bridge"], hub)
    run(["ip", "link", "set", "br0", "up"], hub)
    for node, namespace in namespaces.items():
        run(["ip", "link", "add", "eth0", "netns", namespace.name, "type", "veth", "peer", "name",
             f"port{node}", "netns", hub.name])
        run(["ip", "address", "add", f"10.97.0.{node}/24", "dev", "eth0"], namespace)
        run(["ip", "link", "set", "eth0", "up"], namespace)
        run(["ip", "link", "set", f"port{node}", "master", "br0", "up"], hub)


def stage_times(daemon, since):
    """Seconds from the push to each stage, by the daemon's own log."""
    found = {}
    for line in daemon.output[since:].splitlines():
        match = re.match(r"(\S+) .*clock adjustment.* stage=(\S+)", line)
        if match:
            found.setdefault(match.group(2), match.group(1))
    return found


def seconds_of(stamp):
    match = re.match(r"(\d+-\d+-\d+T\d+:\d+:\d+)(\.\d+)?", stamp)
    base = time.strptime(match.group(1) + " UTC", "%Y-%m-%dT%H:%M:%S %Z")
    return calendar.timegm(base) + float(match.group(2) or 0)


def push(cluster, daemons, name, fault):
    mark = len(daemons[PUSHED].output)
    peers_mark = {node: len(daemons[node].output) for node in NODES if node != PUSHED}
    pushed_at = time.time()
    cluster[PUSHED].ask("rehearse", **fault)
    until(f"{name}: the pushed node is outside",
          lambda: cluster[PUSHED].ask("clocks")["stage"] in ("outside", "handing-over"))
    until(f"{name}: a peer has seen it", lambda: any(
        "a peer's clock is off" in daemons[node].output[at:] for node, at in peers_mark.items()))
    # An offset of about a round trip may be known to the peers by the pushed node's word alone.
    if name != "10 us":
        until(f"{name}: a peer has measured it", lambda: any(
            "found=here" in daemons[node].output[at:] for node, at in peers_mark.items()))
    # Where the third has been silent for a moment, two contradict each other and neither can know who is
    # wrong: both widen their margins, and the honest one is normal again while the fault goes on. It never
    # gives anything up.
    for node, at in peers_mark.items():
        until(f"{name}: node {node} is normal", lambda node=node: cluster[node].ask("clocks")["stage"] == "normal")
        gave_up = re.search(r"stage=(withdrawn|handing-over|outside)", daemons[node].output[at:])
        assert not gave_up, (name, node, daemons[node].output[-2000:])
    shown = cluster[PUSHED].call("cluster", "--clocks")
    cluster[PUSHED].ask("rehearse", offset_ns=0, drift_ppb=0.0)
    until(f"{name}: it is back", lambda: cluster[PUSHED].ask("clocks")["stage"] == "normal")
    times = {stage: seconds_of(stamp) - pushed_at
             for stage, stamp in stage_times(daemons[PUSHED], mark).items()}
    print(f"{name:>7}: suspect after {times['suspect']:.2f} s, withdrawn {times['withdrawn']:.2f} s, "
          f"handing over {times['handing-over']:.2f} s, outside {times.get('outside', -1):.2f} s",
          flush=True)
    return shown


def main():
    driftlockd, driftlock, clock_truth = sys.argv[1:]
    need_namespaces()
    with ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory())
        hub = stack.enter_context(Namespace("hub"))
        namespaces = {node: stack.enter_context(Namespace(f"n{node}")) for node in NODES}
        join_by_bridge(stack, hub, namespaces)
        cluster = make_sites(folder, driftlockd, driftlock, namespaces)
        daemons = {node: stack.enter_context(cluster[node].daemon()) for node in NODES}
        for daemon in daemons.values():
            daemon.wait_for("^driftlockd ready")
        for node in NODES:
            cluster[node].ask("rehearse", max_error_ns=1000)
        until("all three hear each other", lambda: all(
            cluster[node].ask("clocks").get("voters") == 3 for node in NODES))
        time.sleep(3)
        floor = cluster[1].ask("clocks")
        print(f"before: fused half width {floor['fused_half_width_ns']} ns, worst closure "
              f"{floor['worst_closure_ns']} ns, round trips "
              f"{[c['round_trip_ns'] for c in floor['clocks'] if not c['self']]} ns", flush=True)
        with Process([clock_truth, *[f"{folder}/clock{node}" for node in NODES]]) as truth:
            truth.wait_for("watching")
            for name, fault in PUSHES.items():
                shown = push(cluster, daemons, name, fault)
            print(shown)
            code = truth.stop()
            print(truth.output, flush=True)
        assert code == 0, "the truth was outside what a node published"
        scraped = curl(f"http://10.97.0.{PUSHED}:9478/metrics", namespaces[PUSHED])
        entered = dict(re.findall(r'adjustment_entered_total\{stage="([a-z-]+)"\} (\d+)', scraped))
        assert int(entered["suspect"]) >= len(PUSHES), entered
        print("entered:", entered)
        for node, daemon in daemons.items():
            assert daemon.stop() == 0, daemon.output


if __name__ == "__main__":
    main()
