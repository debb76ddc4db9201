"""Three nodes over a real etcd of three members while one thing after the other fails: what becomes of
the locks that sessions hold, and how long it takes.

usage: cluster_test.py DRIFTLOCKD DRIFTLOCK CLUSTER_STORM [--sessions N] [--locks N] [--term-ms N]
                       [--ownership-ms N] [--cases a,b,...] [--beside] [--busy] [--dying N]

Without options a small one, as CI runs it. The table of docs/measurements.md, beside etcd's own locks:

    sudo tests/integration/failover/cluster_test.py build/src/node/driftlockd build/tools/driftlock/driftlock
        build/tests/integration/cluster_storm --sessions 1000 --locks 50 --beside --cases all
"""

import contextlib
import json
import signal
import sys
import tempfile
import time

from cluster_world import (CLIENT_NET, ETCD_NET, GRACE_S, NODES, Cluster, address, argument_parser,
                           need_etcd, now_ns)
from netns import Process, run
from harness import until
from python_holder import PACKAGE

CASES = ("killed", "frozen", "no_etcd", "no_clients", "leader_killed", "etcd_stopped")
OWNER_FAILS = CASES[:4]
LABELS = {
    "killed": "owner killed",
    "frozen": "owner frozen",
    "no_etcd": "owner cut off from etcd",
    "no_clients": "owner cut off from clients",
    "leader_killed": "etcd's leader killed",
    "etcd_stopped": "all of etcd stopped, 1.5 s",
}

DYING = f"""
import itertools, sys, time
sys.path.insert(0, {PACKAGE!r})
import driftlock
clients = [driftlock.Client(sys.argv[1], key_file=sys.argv[2]) for _ in range(int(sys.argv[3]))]
locks = [client.lock(f"dying {{n}}/{{i}}", wait=30) for n, client in enumerate(clients) for i in range(50)]
print("holding", flush=True)
time.sleep(300)
"""


@contextlib.contextmanager
def dying_clients(cluster, victim):
    """Their process, and one of their locks at the victim."""
    with Process([sys.executable, "-c", DYING, cluster.servers(), f"{cluster.folder}/keys.toml",
                  cluster.arguments.dying], cluster.hub) as process:
        process.wait_for("holding", timeout_s=60)
        until("they are quiet", lambda: busy_sessions(cluster, victim) == 0)
        yield process, next(name for i in range(50) if json.loads(
            cluster.ask(victim, "cluster", "where", name := f"dying 0/{i}"))["node"] == victim)


def busy_sessions(cluster, node):
    return json.loads(cluster.ask(node, "cluster"))["sessions_busy"]


def strike_node(cluster, case, victim):
    node = cluster.nodes[victim]
    at = now_ns()
    if case == "killed":
        node.send_signal(signal.SIGKILL)

        def undo():
            node.wait()
            cluster.start_node(victim)
        return at, undo
    if case == "frozen":
        node.send_signal(signal.SIGSTOP)
        return at, lambda: node.send_signal(signal.SIGCONT)
    net = ETCD_NET if case == "no_etcd" else CLIENT_NET
    cluster.cut(victim, net, False)
    return at, lambda: cluster.cut(victim, net, True)


def strike_etcd(cluster, case):
    if case == "leader_killed":
        leader = cluster.leader()
        at = now_ns()
        cluster.etcd[leader].send_signal(signal.SIGKILL)

        def undo():
            cluster.etcd[leader].wait()
            cluster.start_etcd(leader)
        return at, undo
    at = now_ns()
    for process in cluster.etcd.values():
        process.send_signal(signal.SIGSTOP)

    def undo():
        for process in cluster.etcd.values():
            process.send_signal(signal.SIGCONT)
    return at, undo


def play(cluster, storm, case, victim):
    """One failure and its end; returns a row of the table."""
    storm.forget()
    owner, theirs = f"{address(CLIENT_NET, victim)}:4780", "-"
    with dying_clients(cluster, victim) if cluster.arguments.dying else contextlib.nullcontext() as dying:
        if cluster.arguments.busy:
            storm.say(f"stir {owner}")
            time.sleep(0.4)
        busy = busy_sessions(cluster, victim)
        if dying:
            dying[0].send_signal(signal.SIGKILL)
        at, undo = strike_node(cluster, case, victim) if case in OWNER_FAILS else strike_etcd(cluster, case)
        storm.say(f"strike {owner} {at}")
        fresh = storm.wait_for(r"fresh (-?\d+)", timeout_s=60).group(1)
        if dying:
            run([cluster.arguments.driftlock, "--server", f"{address(CLIENT_NET, victim % NODES + 1)}:4780",
                 "--key-file", f"{cluster.folder}/keys.toml", "run", dying[1], "--", "true"], cluster.hub)
            theirs = (now_ns() - at) // 1_000_000
    reclaimed = "none needed"
    if case in OWNER_FAILS:
        reclaimed = storm.wait_for(r"reclaimed (-?\d+) of", timeout_s=60).group(1)
    else:
        time.sleep(1.5)
        undo()  # to ask about every lock may take longer than the nodes can do without etcd
    count, lost, double = storm.checked()
    if lost or double:
        print(cluster.story(), storm.output, flush=True)
    if case in OWNER_FAILS:
        undo()
    cluster.wait_balanced(range(1, NODES + 1))
    time.sleep(GRACE_S)
    _, lost_then, double_then = storm.checked()
    return [LABELS[case], count, lost, double, f"{lost_then}/{double_then}", reclaimed, fresh, busy, theirs]


def etcd_holder_killed(cluster, ttl_s):
    """etcd's own lock: its holder is killed; how long until the next in line has it, ms."""
    base = ["etcdctl", "--endpoints", cluster.endpoints(), "lock", "--ttl", str(ttl_s), "beside"]
    with Process(base, cluster.hub) as holder:
        holder.wait_for("beside/")
        with Process(base, cluster.hub) as waiter:
            time.sleep(1)
            at = now_ns()
            holder.send_signal(signal.SIGKILL)
            waiter.wait_for("beside/", timeout_s=60)
            return (now_ns() - at) // 1_000_000


def etcd_leader_killed(cluster):
    """etcd's own lock: its leader is killed; how long until a fresh lock is granted, ms."""
    leader = cluster.leader()
    at = now_ns()
    cluster.etcd[leader].send_signal(signal.SIGKILL)
    endpoints = ",".join(e for n, e in enumerate(cluster.endpoints().split(","), 1) if n != leader)
    with Process(["etcdctl", "--endpoints", endpoints, "lock", "fresh", "true"], cluster.hub) as lock:
        assert lock.wait() == 0, lock.output
    took = (now_ns() - at) // 1_000_000
    cluster.etcd[leader].wait()
    cluster.start_etcd(leader)
    return took


def main():
    parser = argument_parser()
    parser.add_argument("--cases", default="killed,frozen,leader_killed")
    parser.add_argument("--beside", action="store_true", help="measure etcd's own locks as well")
    parser.add_argument("--busy", action="store_true", help="every session has just asked the node for a lock")
    parser.add_argument("--dying", type=int, default=0, help="clients with 50 locks each that die with the node")
    arguments = parser.parse_args()
    cases = CASES if arguments.cases == "all" else arguments.cases.split(",")
    assert set(cases) <= set(CASES), f"cases are: all, {', '.join(CASES)}"
    need_etcd()
    rows = []
    beside = ""
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder, Cluster(arguments, folder) as cluster:
        cluster.wait_balanced(range(1, NODES + 1))
        time.sleep(GRACE_S)
        with cluster.storm() as storm:
            try:
                for turn, case in enumerate(cases):
                    rows.append(play(cluster, storm, case, turn % NODES + 1))
                    print(rows[-1], flush=True)
            except AssertionError:
                print(cluster.story(), storm.output, flush=True)
                raise
        if arguments.beside:
            beside = (f"etcd's own lock: holder killed, TTL 1 s asked: {etcd_holder_killed(cluster, 1)} ms "
                      f"to the next in line; leader killed: {etcd_leader_killed(cluster)} ms to a fresh one")
    print(f"{arguments.sessions} sessions, {arguments.sessions * arguments.locks} locks, client leases "
          f"{arguments.term_ms} ms, ownership leases {arguments.ownership_ms} ms")
    print("| failure | locks | lost | double | lost/double after its end | reclaimed, ms | fresh, ms "
          "| busy sessions | a lock of the dead, ms |")
    print("|---|---|---|---|---|---|---|---|---|")
    for row in rows:
        print("| " + " | ".join(str(field) for field in row) + " |")
    print(beside)
    assert all(row[2] == 0 and row[3] == 0 and row[4] == "0/0" for row in rows), rows


if __name__ == "__main__":
    main()
