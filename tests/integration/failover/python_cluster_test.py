"""The Python client in a real cluster: locks are held on, under the same tokens, while slots move, nodes restart
and one is killed.

usage: python_cluster_test.py DRIFTLOCKD DRIFTLOCK CLUSTER_STORM
"""

import os
import signal
import sys
import tempfile

from cluster_world import NODES, Cluster, argument_parser, need_etcd
from netns import Talker
from python_holder import HOLDER, LOCKS, PACKAGE, check


def main():
    need_etcd()
    arguments = argument_parser(term_ms=30_000, ownership_ms=1000).parse_args()
    os.environ["PYTHONPATH"] = PACKAGE
    with tempfile.TemporaryDirectory() as folder, Cluster(arguments, folder) as cluster:
        everybody = range(1, NODES + 1)
        cluster.wait_balanced(everybody)
        # Terms that outlive a takeover which waits for a slow etcd.
        with Talker([sys.executable, "-c", HOLDER, cluster.servers(), f"{folder}/keys.toml", LOCKS],
                    cluster.hub) as holder:
            holder.wait_for(rf"holding {LOCKS}", timeout_s=60)
            check(cluster, holder, "three nodes")
            cluster.ask(1, "cluster", "drain")
            cluster.wait_balanced([2, 3])
            check(cluster, holder, "node 1 drained")
            cluster.ask(1, "cluster", "undrain")
            cluster.wait_balanced(everybody)
            cluster.stop_node(2)
            cluster.start_node(2)
            cluster.wait_balanced(everybody)
            check(cluster, holder, "node 2 restarted")
            cluster.nodes[3].send_signal(signal.SIGKILL)
            cluster.wait_balanced([1, 2])
            check(cluster, holder, "node 3 killed")


if __name__ == "__main__":
    main()
