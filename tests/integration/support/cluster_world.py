"""A cluster for the integration tests: three nodes over a real etcd of three members, in network
namespaces, and the clients' storm that holds locks there (cluster_storm.cpp)."""

import argparse
import os
import re
import shutil
import signal
import time

from harness import Site, etcd_member, until
from netns import Namespace, Talker, VethPair, add_address, need_namespaces, run, skip

NODES = 3
CLIENT_NET, ETCD_NET, PEER_NET = 1, 2, 3
GRACE_S = 3  # also how long newcomers take over nothing
IPV6 = os.environ.get("CLUSTER_FAMILY") == "ipv6"  # then no network has IPv4
PREFIX = "/64" if IPV6 else "/24"


def address(net, host):
    return f"[fd00:77:{net}::{host}]" if IPV6 else f"10.77.{net}.{host}"


class Cluster:
    """Hub namespace with bridges, etcd and clients; a namespace for each node, which has three
    networks: to clients, to etcd, to the other nodes. `spare` nodes have theirs, but do not run.
    `settings` go to every node's configuration."""

    def __init__(self, arguments, folder, spare=0, settings=None):
        self.arguments = arguments
        self.settings = settings or {}
        self.folder = folder
        self.hub = Namespace("hub")
        self.namespaces = [Namespace(f"n{i}") for i in range(1, NODES + spare + 1)]
        self.links = {}
        self.etcd = {}
        self.nodes = {}
        self.sites = {}

    def __enter__(self):
        self.hub.__enter__()
        for net in (CLIENT_NET, ETCD_NET, PEER_NET):
            run(["ip", "link", "add", f"br{net}", "type", "bridge"], self.hub)
            add_address(self.hub, f"br{net}", address(net, 100) + PREFIX)
            run(["ip", "link", "set", f"br{net}", "up"], self.hub)
        for number, namespace in enumerate(self.namespaces, 1):
            namespace.__enter__()
            for net in (CLIENT_NET, ETCD_NET, PEER_NET):
                pair = VethPair(namespace, address(net, number) + PREFIX, self.hub, None)
                pair.__enter__()
                run(["ip", "link", "set", pair.right, "master", f"br{net}"], self.hub)
                self.links[number, net] = pair
        for member in (1, 2, 3):
            add_address(self.hub, f"br{ETCD_NET}", address(ETCD_NET, 100 + member) + PREFIX)
            self.start_etcd(member)
        for process in self.etcd.values():
            process.wait_for("ready to serve client requests")
        self.write_keys()
        for number in range(1, NODES + 1):
            self.start_node(number)
        return self

    def __exit__(self, *exception):
        for process in [*self.nodes.values(), *self.etcd.values()]:
            if process.running():
                process.send_signal(signal.SIGCONT)
                process.send_signal(signal.SIGKILL)
            process.__exit__()
        for namespace in self.namespaces:
            namespace.__exit__()
        self.hub.__exit__()

    def start_etcd(self, member):
        hosts = {i: address(ETCD_NET, 100 + i) for i in (1, 2, 3)}
        self.etcd[member] = etcd_member(self.folder, hosts, member, self.hub).__enter__()

    def endpoints(self):
        return ",".join(f"http://{address(ETCD_NET, 100 + i)}:2379" for i in (1, 2, 3))

    def environment(self, _number):
        return {}

    def write_keys(self):
        os.umask(0o077)
        with open(f"{self.folder}/keys.toml", "w", encoding="utf-8") as file:
            file.write('[[client]]\nid = 1\nname = "storm"\nkey = "' + "5a" * 32 + '"\n')
        with open(f"{self.folder}/cluster.key", "w", encoding="utf-8") as file:
            file.write("c3" * 32 + "\n")

    def start_node(self, number):
        locks = self.arguments.sessions * self.arguments.locks * 2 + 1000
        settings = {
            "port.address": address(CLIENT_NET, number),
            "port.udp_port": 4780,
            "port.lcores": self.arguments.lcores,
            "metrics.address": "",
            "clock.trust_unsynchronized": "true",
            "clock.assumed_error_ns": 1_000_000,
            "predict.mode": "off",
            "limits.sessions_max": self.arguments.sessions * 2 + 200,
            "limits.locks_max": locks,
            "limits.claims_max": locks,
            "lease.term_default_ms": self.arguments.term_ms,
            "cluster.coordinator": "etcd",
            "cluster.node_id": number,
            "cluster.peer_address": address(PEER_NET, number),
            "cluster.key_file": f"{self.folder}/cluster.key",
            "cluster.etcd_endpoints": self.endpoints(),
            "cluster.ownership_ms": self.arguments.ownership_ms,
            "cluster.grace_ms": GRACE_S * 1000,
            "cluster.rebalance_after_ms": 500,
            "cluster.drain_ms": 1000,
            "gossip.address": f"{address(PEER_NET, number)}:4781",
            **self.settings,
        }
        os.makedirs(f"{self.folder}/n{number}", exist_ok=True)
        open(f"{self.folder}/n{number}/new", "wb").close()
        site = self.sites[number] = Site(self.folder, self.namespaces[number - 1], self.arguments.driftlockd,
                                         self.arguments.driftlock, name=f"n{number}")
        del site.settings["node.new_service"], site.settings["metrics.show_locks"]  # the first release knows neither
        site.configure()
        options = [word for name, value in settings.items() for word in ("--set", f"{name}={value}")]
        self.nodes[number] = site.daemon(*options, environment=self.environment(number))
        self.nodes[number].__enter__()
        self.nodes[number].wait_for("driftlockd ready")

    def stop_node(self, number):
        """As its operator would; returns what it printed."""
        process = self.nodes.pop(number)
        code = process.stop(timeout_s=30)
        assert code == 0, f"node {number} ended with {code}\n{process.output}"
        return process.output

    def ask(self, number, *question):
        return self.sites[number].call("--json", *question)

    def rehearse(self, number, **what):
        """What the node's clock is to suffer; its source is the simulated one."""
        return self.sites[number].ask("rehearse", **what)

    def servers(self):
        return ",".join(f"{address(CLIENT_NET, n)}:4780" for n in (1, 2, 3))

    def storm(self, workers=0):
        """The clients; entered, they hold their locks."""
        return Storm(self, workers)

    def cut(self, number, net, up):
        run(["ip", "link", "set", self.links[number, net].right, "up" if up else "down"], self.hub)

    def leader(self):
        for member, process in self.etcd.items():
            if not process.running():
                continue
            told = run(["etcdctl", "--endpoints", f"http://{address(ETCD_NET, 100 + member)}:2379",
                        "endpoint", "status", "-w", "json"], self.hub, check=False)
            match = re.search(r'"member_id":(\d+).*"leader":(\d+)', told)
            if match and match.group(1) == match.group(2):
                return member
        raise AssertionError("etcd has no leader")

    def wait_balanced(self, numbers, timeout_s=60):
        """Until every one of the nodes owns its share."""
        lcores = self.arguments.lcores
        want = 1024 // (len(numbers) * lcores) * lcores

        def is_balanced():
            told = self.ask(numbers[0], "cluster")
            slots = {int(n): int(c) for n, c in re.findall(r'"node":(\d+)[^{}]*?"slots":(\d+)', told)}
            return all(want <= slots.get(n, 0) <= want + lcores for n in numbers)

        until(lambda: f"balanced over {numbers}: {self.story()}", is_balanced, timeout_s)

    def story(self):
        return "\n".join(f"--- node {number}\n{process.output}"
                         for number, process in self.nodes.items())


class Storm(Talker):
    """cluster_storm: sessions that hold locks, and workers that take and release some."""

    def __init__(self, cluster, workers):
        given = cluster.arguments
        super().__init__([given.storm, cluster.servers(), f"{cluster.folder}/keys.toml", given.sessions,
                          given.locks, given.term_ms, workers], cluster.hub)

    def __enter__(self):
        super().__enter__()
        self.wait_for(r"holding \d+", timeout_s=120)
        return self

    def __exit__(self, *exception):
        if self.running():
            self.send_signal(signal.SIGKILL)
        super().__exit__(*exception)

    def checked(self):
        """Asks every owner of every lock: (locks, lost, held twice)."""
        self.forget()
        self.say("check")
        match = self.wait_for(r"checked (\d+) lost (\d+) double (\d+)", timeout_s=120)
        return [int(number) for number in match.groups()]


def argument_parser(sessions=20, locks=20, term_ms=1000, ownership_ms=150):
    parser = argparse.ArgumentParser()
    parser.add_argument("driftlockd")
    parser.add_argument("driftlock")
    parser.add_argument("storm")
    parser.add_argument("--sessions", type=int, default=sessions)
    parser.add_argument("--locks", type=int, default=locks)
    parser.add_argument("--term-ms", type=int, default=term_ms)
    parser.add_argument("--ownership-ms", type=int, default=ownership_ms)
    parser.add_argument("--lcores", type=int, default=1, help="of each node")
    return parser


def need_etcd():
    need_namespaces()
    if shutil.which("etcd") is None or shutil.which("etcdctl") is None:
        skip("etcd is not installed (apt-get install etcd-server etcd-client)")


def now_ns():
    return time.clock_gettime_ns(time.CLOCK_MONOTONIC)
