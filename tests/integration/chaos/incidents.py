"""The cluster of the chaos test, at default settings, and the incidents that it must survive without losing a lock."""
import contextlib
import json
import pathlib
import signal
import sys
import time

from cluster_world import CLIENT_NET, ETCD_NET, PEER_NET, Cluster, address
from netns import Process, Talker, run

SLOW_PATHS = pathlib.Path(__file__).with_name("slow_paths.py")
LONG_S = 7  # longer than a lease
MEMBERS = [address(ETCD_NET, 100 + member) for member in (1, 2, 3)]
PROGRAM = pathlib.Path(__file__).with_name("program.py")


class Program(Talker):
    def __init__(self, cluster, *words, before=(), script=PROGRAM.name):
        super().__init__([*before, sys.executable, PROGRAM.with_name(script), cluster.servers(),
                          f"{cluster.folder}/keys.toml", *words],
                         cluster.hub, {"PYTHONPATH": str(PROGRAM.resolve().parents[3] / "tools/python")})

    def holds(self):
        self._process.stdin.close()
        assert (status := self.wait()) == 0, f"exit status {status}: {self.output[-2000:]}"
        return [json.loads(line) for line in self.output.splitlines() if line.startswith("{")]


class ChaosCluster(Cluster):
    """Nodes reach etcd through a relay, and sync their disks through `slow_disk`."""

    def __init__(self, arguments, folder, settings):
        super().__init__(arguments, folder, settings={
            "cluster.grace_ms": 5000, "cluster.rebalance_after_ms": 2000, "cluster.drain_ms": 5000, **settings})
        self.programs = []  # the healthy ones
        self.delay_file = pathlib.Path(folder, "store_delay")
        self.delay_file.write_text("0")
        self.relay = Process([sys.executable, SLOW_PATHS, "store", self.delay_file, *MEMBERS], self.hub)

    def write_keys(self):
        super().write_keys()
        self.relay.__enter__().wait_for("relaying")  # etcd runs by now, and no node does

    def __exit__(self, *exception):
        self.relay.stop()
        super().__exit__(*exception)

    def endpoints(self):
        return ",".join(f"http://{member}:2479" for member in MEMBERS)

    def environment(self, number):
        return {"LD_PRELOAD": self.arguments.slow_disk, "SLOW_DISK_FLAG": f"{self.folder}/slow_disk_{number}"}

    @contextlib.contextmanager
    def slow_store(self, seconds):
        self.delay_file.write_text(str(seconds))
        yield
        self.delay_file.write_text("0")

    @contextlib.contextmanager
    def slow_link(self, node, net, seconds):
        link = self.links[node, net]
        link.full_checksums()
        with Process([sys.executable, SLOW_PATHS, "link", f"br{net}", link.right, seconds], self.hub) as relay:
            relay.wait_for("relaying")
            yield

    @contextlib.contextmanager
    def dead(self, node):
        self.nodes[node].send_signal(signal.SIGKILL)
        self.nodes.pop(node).wait()
        yield
        self.start_node(node)

    def drop(self, node, rule):
        namespace = self.namespaces[node - 1]
        run(["nft", f"table ip chaos {{ chain out {{ type filter hook output priority 0; {rule} drop; }}; }}"],
            namespace)
        time.sleep(LONG_S)
        run(["nft", "delete table ip chaos"], namespace)


def kill(cluster, node, _):
    with cluster.dead(node):
        time.sleep(2)


def restart(cluster, node, _):
    cluster.stop_node(node)
    cluster.start_node(node)


def pause(cluster, node, chance):
    cluster.nodes[node].send_signal(signal.SIGSTOP)
    time.sleep(chance.choice([0.1, 0.3, 1]))
    cluster.nodes[node].send_signal(signal.SIGCONT)


def slow_store_and_pause(cluster, node, chance):
    with cluster.slow_store(chance.choice([0.25, 0.7, 1.5])):
        time.sleep(1)
        pause(cluster, node, chance)
        time.sleep(LONG_S - 1)


def slow_store_and_kill(cluster, node, chance):
    with cluster.slow_store(chance.choice([0.13, 0.4])):
        time.sleep(1)
        with cluster.dead(node):
            time.sleep(LONG_S - 2)


def slow_disk(cluster, node, _):
    flag = pathlib.Path(cluster.environment(node)["SLOW_DISK_FLAG"])
    flag.touch()
    cluster.nodes[node].wait_for("hangs or fails")
    time.sleep(LONG_S - 2)
    flag.unlink()


def mute(cluster, node, _):
    cluster.drop(node, f"ip daddr {address(CLIENT_NET, 100)}")


def loss(cluster, node, _):
    cluster.drop(node, "numgen random mod 100 < 5")


def cut_off(cluster, node, chance):
    net = chance.choice([CLIENT_NET, ETCD_NET, PEER_NET])
    cluster.cut(node, net, False)
    time.sleep(LONG_S)
    cluster.cut(node, net, True)


def delay_and_reorder(cluster, node, chance):
    with cluster.slow_link(node, chance.choice([CLIENT_NET, PEER_NET]), 0.03):
        time.sleep(4)


def slow_then_mute(cluster, node, chance):
    """The programs report the node while they still hear it, and then its link fails."""
    with cluster.slow_link(node, CLIENT_NET, 0.03):
        time.sleep(4)
    mute(cluster, node, chance)


def kill_leader(cluster, *_):
    member = cluster.leader()
    cluster.etcd[member].send_signal(signal.SIGKILL)
    cluster.etcd[member].wait()
    time.sleep(3)
    cluster.start_etcd(member)


def crossing_moves(cluster, node, chance):
    for _ in range(4):
        first = chance.randrange(768)
        for each in (1, 2, 3):
            cluster.ask(each, "cluster", "move", f"{first}-{first + 255}", str((each + node % 2) % 3 + 1))
        time.sleep(0.3)


def rotate_key(cluster, node, _):
    run([cluster.arguments.driftlock, "--admin", f"{cluster.folder}/n{node}.sock", "cluster", "rotate-key"],
        timeout_s=100)


def store_down(cluster, *_):
    for member in cluster.etcd.values():
        member.send_signal(signal.SIGSTOP)
    time.sleep(2 * LONG_S)
    for member in cluster.etcd.values():
        member.send_signal(signal.SIGCONT)


def firewall_and_pause(cluster, node, chance):
    """A further program reaches one node only, and the healthy programs pause."""
    group, others = 4242, ", ".join(address(CLIENT_NET, each) for each in (1, 2, 3) if each != node)
    with Program(cluster, "walled", before=["setpriv", f"--regid={group}", "--clear-groups"]) as walled:
        walled.wait_for("started")
        time.sleep(1)
        rule = f"meta skgid {group} ip daddr {{ {others} }} drop"
        run(["nft", f"table ip chaos {{ chain out {{ type filter hook output priority 0; {rule}; }}; }}"], cluster.hub)
        time.sleep(3)
        for order, seconds in ((signal.SIGSTOP, chance.choice([0.3, 1, 2])), (signal.SIGCONT, 3)):
            for program in cluster.programs:
                program.send_signal(order)
            time.sleep(seconds)
        run(["nft", "delete table ip chaos"], cluster.hub)
        walled.holds()


def wrong_clock_and_restart(cluster, node, chance):
    cluster.rehearse(node, offset_ns=chance.choice([-1, 1]) * chance.choice([20, 300, 5000]) * 1_000_000)
    time.sleep(3)
    cluster.stop_node(node % 3 + 1)
    time.sleep(LONG_S)
    cluster.start_node(node % 3 + 1)
    cluster.rehearse(node, offset_ns=0)


def distance_and_kill(cluster, node, _):
    with contextlib.ExitStack() as relays:
        for each in (1, 2, 3):
            relays.enter_context(cluster.slow_link(each, CLIENT_NET, 0.08))
        kill(cluster, node, _)
        time.sleep(3)


INCIDENTS = {each.__name__: each for each in (
    kill, restart, pause, slow_store_and_pause, slow_store_and_kill, slow_disk, mute, loss, cut_off, delay_and_reorder,
    kill_leader, crossing_moves)}
# Incidents that may mislead a safeguard. The wrong clock needs clock.source = "simulated".
MISLEADING = {each.__name__: each for each in (
    store_down, firewall_and_pause, wrong_clock_and_restart, distance_and_kill, pause, loss)}
BY_NAME = INCIDENTS | MISLEADING | {"rotate_key": rotate_key, "slow_then_mute": slow_then_mute}
