"""A cluster of an earlier release is upgraded node by node, each node getting an IPv6 address too, while clients of
both versions hold locks and take turns at others. Then one node is killed.

usage: upgrade_test.py DRIFTLOCKD DRIFTLOCK CLUSTER_STORM --source TOP --release COMMIT --folder FOLDER

That release is built in FOLDER, from the history of TOP, unless it is there.
"""

import contextlib
import os
import signal
import sys
import tempfile
import time

from cluster_world import CLIENT_NET, GRACE_S, NODES, Cluster, address, argument_parser, need_etcd
from harness import until
from netns import Talker, add_address, run
from python_holder import HOLDER, LOCKS, PACKAGE, check

PROGRAMS = "src/node/driftlockd", "tests/integration/cluster_storm"


def build_release(source, release, folder, targets=PROGRAMS, compilers=()):
    if not os.path.exists(f"{folder}/build/build.ninja"):
        os.makedirs(folder, exist_ok=True)
        run(["sh", "-ec", 'git -C "$0" archive "$1" | tar -x -C "$2"', source, release, folder])
        run(["env", *compilers, "meson", "setup", "--buildtype=plain", "-Dwerror=false", f"{folder}/build", folder],
            timeout_s=600)
    run(["ninja", "-C", f"{folder}/build", *targets], timeout_s=3000)
    return [f"{folder}/build/{name}" for name in targets]


def restart_as(cluster, number, driftlockd):
    cluster.stop_node(number)
    cluster.arguments.driftlockd = driftlockd
    add_address(cluster.namespaces[number - 1], cluster.links[number, CLIENT_NET].left, f"fd00:77::{number}/64")
    cluster.settings = {"port.address": f"{address(CLIENT_NET, number)},fd00:77::{number}", "gossip.address": ""}
    cluster.start_node(number)
    cluster.wait_balanced(range(1, NODES + 1))


def check_all(cluster, storm, holders, when):
    count, lost, double = storm.checked()
    print(f"{when}: C++: {count} locks, {lost} lost, {double} held twice", flush=True)
    assert count > 0 and lost == double == 0, cluster.story() + storm.output
    for version, holder in holders.items():
        check(cluster, holder, f"{when}: {version} Python")


def check_answers(cluster):
    """Node 1 compares its clock with those of both releases, and lists the locks of every node."""
    site = cluster.sites[1]
    until("all clocks are heard", lambda: site.ask("clocks")["voters"] == NODES)
    until("all nodes answer", lambda: not site.ask("holders", scope="cluster").get("incomplete"))


def upgrade(arguments, old_node, new_node):
    arguments.driftlockd = old_node
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder, contextlib.ExitStack() as stack:
        cluster = stack.enter_context(Cluster(arguments, folder))
        cluster.wait_balanced(range(1, NODES + 1))
        time.sleep(GRACE_S)
        storm, holders = stack.enter_context(cluster.storm(workers=4)), {}
        for version, package in (("old", f"{arguments.folder}/tools/python"), ("new", PACKAGE)):
            program = [sys.executable, "-c", HOLDER.replace('"lock ', f'"{version} ')]
            holders[version] = stack.enter_context(Talker([*program, cluster.servers(), f"{folder}/keys.toml", LOCKS],
                                                          cluster.hub, {"PYTHONPATH": package}))
            holders[version].wait_for("holding", timeout_s=60)
        for number in range(1, NODES + 1):
            restart_as(cluster, number, new_node)
            check_all(cluster, storm, holders, f"node {number} upgraded")
            check_answers(cluster)
        time.sleep(GRACE_S)
        cluster.nodes[3].send_signal(signal.SIGKILL)
        cluster.wait_balanced([1, 2])
        check_all(cluster, storm, holders, "node 3 killed")


def main():
    need_etcd()
    parser = argument_parser(term_ms=10_000)
    parser.add_argument("--source", required=True)
    parser.add_argument("--release", required=True)
    parser.add_argument("--folder", required=True)
    arguments = parser.parse_args()
    old_node, old_storm = build_release(arguments.source, arguments.release, arguments.folder)
    new_node = arguments.driftlockd
    for version, arguments.storm in (("old", old_storm), ("new", arguments.storm)):
        print(f"with the {version} C++ client", flush=True)
        upgrade(arguments, old_node, new_node)


if __name__ == "__main__":
    main()
