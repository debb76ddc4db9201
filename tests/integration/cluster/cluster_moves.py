"""Planned changes of a cluster under load: a rolling restart, another key for all nodes, a node that comes and one that goes, slots
moved by hand, a node whose clock goes wrong, and an outage of all of etcd. Sessions
hold locks all the while, and workers take and release others.

usage: cluster_moves.py DRIFTLOCKD DRIFTLOCK CLUSTER_STORM [--sessions N] [--locks N] [--term-ms N]
                        [--ownership-ms N] [--workers N] [--steps a,b,...]
"""

import json
import signal
import subprocess
import tempfile
import time

from harness import until
from cluster_world import GRACE_S, NODES, Cluster, argument_parser, need_etcd

STEPS = ("rolling", "rekey", "move", "grow", "skew", "etcd_gone")


def owned(cluster, asked):
    told = json.loads(cluster.ask(asked, "cluster"))
    return {node["node"]: node["slots"] for node in told["nodes"]}


def rolling(cluster, _):
    """Each node is restarted as its operator would, one after the other."""
    for number in range(1, NODES + 1):
        printed = cluster.stop_node(number)
        assert "with their holders" in printed, printed
        cluster.start_node(number)
        cluster.wait_balanced(range(1, NODES + 1))


def rekey(cluster, _):
    """The nodes' key is changed, with both known at every node meanwhile (docs/security.md)."""
    former, latter = "c3" * 32, "7e" * 32
    for lines in ([former, latter], [latter, former], [latter]):
        with open(f"{cluster.folder}/cluster.key", "w", encoding="utf-8") as file:
            file.write("\n".join(lines) + "\n")
        rolling(cluster, None)


def move(cluster, _):
    """Node 1 is drained and filled again, and one of its slots moved, by the command."""
    cluster.ask(1, "cluster", "drain")
    until(cluster.story, lambda: owned(cluster, 2).get(1, 0) == 0)
    table = json.loads(cluster.ask(2, "cluster", "epochs"))["ranges"]
    assert all(entry["node"] in (2, 3) and entry["epoch"] > 0 for entry in table), table
    cluster.ask(1, "cluster", "undrain")
    cluster.wait_balanced(range(1, NODES + 1))
    given = next(entry for entry in json.loads(cluster.ask(1, "cluster", "slots"))["ranges"]
                 if entry["node"] == 1)
    cluster.ask(1, "cluster", "move", str(given["first"]), "3")
    cluster.nodes[1].wait_for("handed over 1 slots to node 3")
    cluster.wait_balanced(range(1, NODES + 1))


def grow(cluster, _):
    """A fourth node comes and gets its share; then it goes for good."""
    cluster.start_node(4)
    cluster.wait_balanced(range(1, NODES + 2))
    printed = cluster.stop_node(4)
    assert "with their holders" in printed, printed
    cluster.wait_balanced(range(1, NODES + 1))
    until(cluster.story, lambda: 4 not in owned(cluster, 1))


def skew(cluster, _):
    """Node 2's time source is 50 ms off and does not know: the node finds out from the others, gives all
    that it owns away, and comes back once the source is right again."""
    cluster.rehearse(2, offset_ns=50_000_000)
    cluster.nodes[2].wait_for("clock adjustment.*stage=outside", timeout_s=60)
    until(cluster.story, lambda: owned(cluster, 1).get(2, 0) == 0)
    cluster.nodes[2].wait_for("with their holders")
    cluster.rehearse(2, offset_ns=0)
    cluster.wait_balanced(range(1, NODES + 1))


def locked(cluster, timeout):
    """A person takes a lock; how that ended."""
    return subprocess.run(
        ["ip", "netns", "exec", cluster.hub.name, cluster.arguments.driftlock, "--server",
         cluster.servers(), "--key-file", f"{cluster.folder}/keys.toml", "--timeout", timeout, "run",
         "late", "--", "true"], capture_output=True, text=True, timeout=60, check=False)


def etcd_gone(cluster, storm):
    """All of etcd stops, and the nodes serve on. If a node then stalls for longer than the grace period, all
    nodes stop and say so. They serve again when etcd is back."""
    for process in cluster.etcd.values():
        process.send_signal(signal.SIGSTOP)
    time.sleep(GRACE_S + 1)
    served = locked(cluster, "20s")
    assert served.returncode == 0, served
    cluster.nodes[NODES].send_signal(signal.SIGSTOP)
    time.sleep(2 * GRACE_S)
    cluster.nodes[NODES].send_signal(signal.SIGCONT)
    for number, node in cluster.nodes.items():
        until("it has stopped serving", lambda at=number: not json.loads(cluster.ask(at, "cluster"))["serving"])
        node.wait_for("nothing is served until")
    refused = locked(cluster, "2s")
    assert refused.returncode != 0 and "not_ready" in refused.stderr, refused
    for process in cluster.etcd.values():
        process.send_signal(signal.SIGCONT)
    for node in cluster.nodes.values():
        node.wait_for("renewed again", timeout_s=60)
        assert node.running()
    again = locked(cluster, "20s")
    assert again.returncode == 0, again


def main():
    parser = argument_parser()
    parser.add_argument("--workers", type=int, default=8)
    parser.add_argument("--steps", default=",".join(STEPS))
    arguments = parser.parse_args()
    steps = arguments.steps.split(",")
    assert set(steps) <= set(STEPS), f"steps are: {', '.join(STEPS)}"
    need_etcd()
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder, Cluster(
            arguments, folder, 1, {"clock.source": "simulated"}) as cluster:
        cluster.wait_balanced(range(1, NODES + 1))
        time.sleep(GRACE_S)
        with cluster.storm(arguments.workers) as storm:
            try:
                for step in steps:
                    storm.forget()
                    storm.say("rest")
                    storm.wait_for("worked")
                    began = time.monotonic()
                    globals()[step](cluster, storm)
                    took_s = time.monotonic() - began
                    storm.forget()
                    storm.say("rest")
                    worked = storm.wait_for(r"worked .*most.*slowest \d+").string.strip()
                    if step == "etcd_gone":
                        print(f"{step}: {took_s:.1f} s", flush=True)
                        continue
                    count, lost, double = storm.checked()
                    print(f"{step}: {took_s:.1f} s, {count} locks held, {lost} lost, {double} double; "
                          f"workers: {worked}", flush=True)
                    assert lost == 0 and double == 0, step
                    assert " failed 0 " in worked, worked
            except AssertionError:
                print(cluster.story(), storm.output, flush=True)
                raise


if __name__ == "__main__":
    main()
