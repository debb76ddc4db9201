"""A whole service on the loopback of a network namespace that the test itself lives in: etcd, nodes, the command.
Tests that use it are called as: TEST DRIFTLOCKD DRIFTLOCK [CASE...]"""

import contextlib
import json
import os
import pathlib
import signal
import sys
import tempfile

from cluster_world import need_etcd
from netns import Process, run
from harness import Site, etcd, etcd_member, key_entry, postgresql, until

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "tools/python"))
import driftlock  # noqa: E402

NEXT_KEY, CLUSTER_KEY, NEXT_CLUSTER_KEY = (digits * 32 for digits in ("6b", "c3", "d4"))


def processor_seconds(process):
    fields = pathlib.Path(f"/proc/{process.pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def slow_log():
    """For Service.start(before=...): shows if a node logs something before its answers know of it."""
    return ["env", f"LD_PRELOAD={os.environ['SLOW_LOG']}"]


class Service(contextlib.ExitStack):
    def __init__(self):
        super().__init__()
        self.folder = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm")))
        self.nodes, self.sites, self.etcd, self._ended_s = {}, {}, None, 0
        self.etcd_url, self.credentials = "http://127.0.0.1:2379", []
        self.write("keys", key_entry())
        self.write("client", key_entry())
        self.write("cluster", CLUSTER_KEY)

    def write(self, name, text):
        (self.folder / "next").write_text(text)
        return str((self.folder / "next").rename(self.folder / name))

    def spawn(self, command):
        return self.own(Process(command))

    def own(self, process):
        self.enter_context(process)
        self.callback(lambda: process.running() and process.send_signal(signal.SIGKILL))
        return process

    def start_agent(self, *options, before=()):
        """Clients that start from now on find it."""
        os.environ["DRIFTLOCK_AGENT"] = str(self.folder / "agent/socket")
        agent = self.spawn([*before, sys.argv[2], "agent", *options])
        agent.wait_for("agent ready")
        return agent

    def start_etcd(self, *options, data="etcd", url=None):
        self.etcd = self.own(etcd(self.folder / data, url or self.etcd_url, *options))
        self.etcd.wait_for("ready to serve client requests")

    def start_etcd_members(self, hosts, namespaces=None):
        members = [self.own(etcd_member(self.folder, hosts, each, namespaces and namespaces[each])) for each in hosts]
        self.etcd = members[0]
        self.etcd.wait_for("ready to serve client requests")

    def start_postgresql(self, address="127.0.0.1", *options, namespace=None):
        self.enter_context(postgresql(address, *options, namespace=namespace))

    def etcdctl(self, *words):
        return run(["etcdctl", "--endpoints", self.etcd_url, *self.credentials, *words])

    def etcd_status(self):
        status = json.loads(self.etcdctl("endpoint", "status", "-w", "json"))[0]["Status"]
        return status["header"]["revision"], status["dbSize"]

    def site(self, number):
        if number in self.sites:
            return self.sites[number]
        site = self.sites[number] = Site(self.folder, name=f"n{number}")
        site.settings.update({
            "port.address": f"127.0.0.{number}", "auth.keys_file": f"{self.folder}/keys",
            "metrics.address": f"127.0.0.{number}:9478",
            "clock.trust_unsynchronized": True, "clock.assumed_error_ns": 1_000_000,
            "lease.unknown_past_ms": 5000,  # or each loss of state would take two minutes
            "limits.locks_max": 10_000, "limits.claims_max": 10_000, "limits.sessions_max": 1000,
            "cluster.coordinator": "etcd" if self.etcd else "standalone", "cluster.node_id": number,
            "cluster.key_file": f"{self.folder}/cluster", "cluster.etcd_endpoints": self.etcd_url,
            "cluster.ownership_ms": 600, "cluster.rebalance_after_ms": 300, "cluster.drain_ms": 1500})
        return site

    def configure(self, number, **changes):
        """section__key=value. Changes stay for the node's later starts. Returns its file."""
        site = self.site(number)
        site.settings |= {name.replace("__", "."): value for name, value in changes.items()}
        site.configure()
        return str(site.config)

    def start(self, number=1, before=(), **changes):
        self.configure(number, **changes)
        self.nodes[number] = self.own(self.site(number).daemon(prefix=before))
        self.nodes[number].wait_for("driftlockd ready")
        return self.nodes[number]

    def stop(self, number=1):
        node = self.nodes.pop(number)
        self._ended_s += processor_seconds(node)
        assert node.stop(timeout_s=30) == 0, node.output

    def kill(self, number=1):
        node = self.nodes.pop(number)
        self._ended_s += processor_seconds(node)
        node.send_signal(signal.SIGKILL)
        until("the node ends", lambda: not node.running())

    def restart(self, number=1, **changes):
        self.stop(number)
        return self.start(number, **changes)

    def processor_seconds(self):
        return self._ended_s + sum(map(processor_seconds, self.nodes.values()))

    def three_nodes(self, **changes):
        for number in (1, 2, 3):
            self.start(number, **changes)
        self.settled()

    def settled(self):
        for number in self.nodes:
            until("all nodes are known", lambda at=number: len(self.ask(at, "cluster")["nodes"]) == len(self.nodes))
        for number in reversed(self.nodes):
            self.ask(number, "cluster", "settled", "--wait", "40s")

    def fail_over(self, number):
        """Kills a node, and waits until the others own its slots."""
        self.kill(number)
        until("its slots have new owners", lambda: all(
            each["node"] != number for other in self.nodes for each in self.ask(other, "cluster")["ranges"]))

    def command_line(self, number, *words, key="client", socket=None):
        return [sys.argv[2], "--admin", f"{self.folder}/{socket or f'n{number}.sock'}", "--server",
                f"127.0.0.{number}:4780", "--key-file", f"{self.folder}/{key}", *map(str, words)]

    def command(self, number, *words, **where):
        """Its exit code, and what it printed."""
        return self.site(number).run_client(*self.command_line(number, *words, **where)[1:])

    def ask(self, number, *words):
        code, said = self.command(number, "--json", *words)
        assert code == 0, said
        return json.loads(said.splitlines()[0])

    def doctor(self, number, check):
        return self.command(number, "doctor", "--only", check, "--node-config", self.configure(number))

    def grants(self, number=1, **where):
        return self.command(number, "--timeout", "1s", "run", "job", "--wait", "1s", "--", "true", **where)[0] == 0

    def client(self, servers="127.0.0.1:4780", key="client", **options):
        return self.enter_context(driftlock.Client(servers, key_file=self.folder / key, **options))


def run_cases(cases):
    """Those named, or all functions case_*, each with a Service of its own."""
    need_etcd()
    if "IN_OWN_NETWORK" not in os.environ:
        os.execvpe("unshare", ["unshare", "--net", sys.executable, *sys.argv], {**os.environ, "IN_OWN_NETWORK": "1"})
    run(["ip", "link", "set", "lo", "up"])
    os.umask(0o077)
    sys.argv[1:3] = map(os.path.abspath, sys.argv[1:3])  # Meson's are relative, and a case may change the directory
    for name in sys.argv[3:] or [each.removeprefix("case_") for each in cases if each.startswith("case_")]:
        with Service() as service:
            try:
                cases[f"case_{name}"](service)
            except BaseException:
                for number, node in service.nodes.items():
                    print(f"--- node {number}\n{node.output[-2000:]}", flush=True)
                raise
        print(f"{name}: ok", flush=True)
