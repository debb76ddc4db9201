#!/usr/bin/env python3
"""driftlock beside other lock services on this machine, in one run: the latency of an acquire with one
client that does one thing at a time, and pairs of acquire and release a second with as much at once as
each takes. The services take turns, each started afresh for its turn, in a network namespace of their own.

usage: peers.py DRIFTLOCKD BENCH_PAIRS [--peers redis,memcached,etcd,zookeeper] [--rounds N]
                [--pipeline-rounds N] [--seconds S] [--json FILE]
"""

import argparse
import contextlib
import json
import pathlib
import re
import shutil
import statistics
import subprocess
import sys
import tempfile

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tests/integration/support"))

from harness import Site, etcd, key_entry  # noqa: E402
from netns import Namespace, Process, VethPair, need_namespaces, run, skip  # noqa: E402
from program_uses import NEIGHBOURS, PIPELINES, USES, print_uses  # noqa: E402

NODE = "10.99.3.1"  # over AF_XDP; the benchmark's client has an address of its own there
MAC = "02:00:00:00:00:01"
PORT = "7000"


class Peer:
    """A service from a Debian package, on loopback. Nothing of it outlives its turn."""

    def __init__(self, name, command, version, ready, pressures, asked=""):
        self.name = name
        self.command = command
        self.version = version
        self.pressures = pressures  # (connections, batch), of which the best counts
        self._ready = ready  # what it prints; None: it answers at its port
        self._asked = asked  # there

    def installed(self):
        return shutil.which(self.command[0]) is not None and all(
            pathlib.Path(part).exists() for part in self.command if part.endswith(".jar"))

    def configuration(self):
        said = subprocess.run(self.version, capture_output=True, text=True, check=False)
        version = re.search(r"\d+\.\d+\.\d+", said.stdout + said.stderr)
        return f"{version.group(0) if version else '?'}: {' '.join(self.command)}"

    @contextlib.contextmanager
    def running(self, space, folder):
        command = [part.replace("FOLDER", folder) for part in self.command]
        with Process(command, space) as server:
            if self._ready is not None:
                server.wait_for(self._ready)
            else:
                wait_for_port(space, self._asked)
            yield [self.name, PORT]


# In memory and without a disk to wait for, which none of them is faster with.
PEERS = [
    Peer("redis",
         ["redis-server", "--port", PORT, "--bind", "127.0.0.1", "--save", "", "--appendonly", "no",
          "--dir", "FOLDER"],
         ["redis-server", "--version"], "Ready to accept connections",
         [(2, 64), (4, 64), (4, 256)]),
    Peer("memcached",
         ["memcached", "--user=nobody", "--listen=127.0.0.1", f"--port={PORT}", "--threads=1"],
         ["memcached", "--version"], None,
         [(2, 64), (4, 64), (4, 256)]),
    Peer("etcd",
         etcd("FOLDER/etcd", f"http://127.0.0.1:{PORT}").command,
         ["etcd", "--version"], "ready to serve client requests",
         [(4, 32), (16, 32)]),
    Peer("zookeeper",
         ["java", "-Dzookeeper.forceSync=no", "-Dzookeeper.admin.enableServer=false", "-cp",
          "/usr/share/java/zookeeper.jar", "org.apache.zookeeper.server.ZooKeeperServerMain", PORT,
          "FOLDER/zookeeper"],
         ["dpkg-query", "--show", "zookeeper"], None,
         [(4, 32), (16, 32)], asked="srvr"),
]
# A Java run time comes with it: measured where it is installed, and not by tools/test.
DEFAULT = "redis,memcached,etcd"


WAIT_FOR_PORT = """
import socket, sys, time
def serves(port, asked):
    with socket.socket() as connection:
        if connection.connect_ex(("127.0.0.1", int(port))):
            return False
        connection.sendall(asked.encode())
        return not asked or b"version" in connection.recv(100)
while not serves(*sys.argv[1:]):
    time.sleep(0.01)
"""


def wait_for_port(space, asked):
    run([sys.executable, "-c", WAIT_FOR_PORT, PORT, asked], space)


class Node:
    """A driftlockd, with all that it does by default, over a kernel socket or a device of DPDK's: AF_XDP
    on a veth pair, or memif, which is memory shared with a client on the same machine. The client is the
    benchmark's own, which costs little; or the C++ library, which does all that a program wants of it."""

    TRANSPORTS = {"memif": "memif", "af_xdp": "AF_XDP", "socket": "kernel socket",
                  "library": "C++ library", "asleep": "node sleeping"}

    def __init__(self, program, kind):
        self.name = f"driftlock, {self.TRANSPORTS[kind]}"
        # A datagram has 14 operations; the library's sessions have up to 255 under way.
        self._by_library = kind in ("library", "asleep")
        self.pressures = [(1, 240)] if self._by_library else [(5, 12), (8, 14), (32, 14)]
        self._program = program
        self._kind = kind

    def configuration(self):
        return "[port] " + ", ".join(self._port(("VETH", "VETH"), "FOLDER")[0])

    def _port(self, interfaces, folder):
        """The node's settings, and what the client says of the other end."""
        if self._kind == "socket":
            return ['kind = "socket"', "cpu = 1"], []
        if self._kind == "library":  # as Redis, where the scheduler puts it
            return ['kind = "socket"'], ["--library"]
        if self._kind == "asleep":
            return ['kind = "socket"', "poll_while_busy = false"], ["--library"]
        if self._kind == "memif":
            shared = f"id=0,socket={folder}/memif,socket-abstract=no"
            devices = [f"net_memif0,role=server,mac={MAC},{shared}", f"net_memif1,role=client,{shared}"]
        else:
            devices = [f"net_af_xdp{i},iface={interface}" for i, interface in enumerate(interfaces)]
        return (['kind = "dpdk"', f'device = "{devices[0]}"', f'address = "{NODE}"', "cpu = 1"],
                ["--node", NODE, "--mac", MAC, "--device", devices[1]])

    @contextlib.contextmanager
    def running(self, space, folder):
        site = Site(folder, space, self._program)
        site.keys.write_text(key_entry(name="bench", encrypt=self._by_library))
        with VethPair(space, None, space, None) as veth:
            run(["ip", "link", "set", veth.left, "address", MAC], space)
            settings, client = self._port((veth.left, veth.right), folder)
            site.configure("\n".join(["clock.trust_unsynchronized = true", "[port]", *settings]))
            with site.daemon() as server:
                server.wait_for("ready")
                yield ["driftlock", "--key-file", str(site.keys), *client]


def measure(bench, service, space, pressure, seconds):
    """`pressure`: connections and batch, or one of USES."""
    with tempfile.TemporaryDirectory(dir="/dev/shm") as folder, \
            service.running(space, folder) as arguments:
        command = pressure.command(bench, seconds, arguments) if pressure in USES else [
            bench, "--connections", str(pressure[0]), "--batch", str(pressure[1]), "--seconds", str(seconds), *arguments]
        said = run(command, space, timeout_s=120)
    return json.loads(next(line for line in said.splitlines() if line.startswith("{")))


def measurements_of(service, pipelines_only):
    uses = [use for use in USES if use.service == service.name and use not in NEIGHBOURS]
    if not pipelines_only:
        return [(1, 1), *service.pressures, *uses]
    return service.pressures if service.name in ("redis", "memcached") else [use for use in uses if use in PIPELINES]


def run_rounds(bench, services, rounds, seconds, pipeline_rounds=0):
    """The median over the rounds of each figure; of several ways to press it, the one with most pairs."""
    found = {service.name: {} for service in services}
    with Namespace("bench") as space:
        for number in range(max(rounds, pipeline_rounds)):
            turns = [(service, use) for use in NEIGHBOURS for service in services if use.service == service.name]
            turns += [(service, pressure) for service in services
                      for pressure in measurements_of(service, pipelines_only=number >= rounds)]
            for service, pressure in turns:
                found[service.name].setdefault(pressure, []).append(measure(bench, service, space, pressure, seconds))
    lines = []
    for service in services:
        medians = {pressure: {key: statistics.median(one[key] for one in results)
                              for key in results[0]}
                   for pressure, results in found[service.name].items()}
        best = max(service.pressures, key=lambda pressure: medians[pressure]["pairs_per_second"])
        names = {(1, 1): service.name, best: f"{service.name}, saturated", **{use: use.name for use in USES}}
        lines.append({"service": service.name, "configuration": service.configuration(),
                      "one_at_a_time": medians[1, 1],
                      "programs": {use.name: medians[use] for use in USES if use in medians},
                      "rounds": {name: found[service.name][each] for each, name in names.items() if each in medians},
                      "saturated": {"connections": best[0], "batch": best[1], **medians[best]}})
    return lines


def print_table(lines):
    for line in lines:
        print(f"{line['service']:<26} {line['configuration']}")
    print(f"\n{'':<26} {'acquire, one at a time':>30} {'pairs/s':>10} {'pairs/s, saturated':>20}")
    for line in lines:
        alone, full = line["one_at_a_time"], line["saturated"]
        latency = f"p50 {alone['acquire_p50_us']:.1f} us, p99 {alone['acquire_p99_us']:.1f} us"
        print(f"{line['service']:<26} {latency:>30} {alone['pairs_per_second']:>10,.0f} "
              f"{full['pairs_per_second']:>20,.0f}  ({full['connections']} x {full['batch']})")
    print(flush=True)


def print_ratios(lines):
    nodes = [line for line in lines if line["service"].startswith("driftlock")]
    for node in nodes:
        for peer in lines:
            if peer in nodes:
                continue
            latency = (peer["one_at_a_time"]["acquire_p50_us"]
                       / node["one_at_a_time"]["acquire_p50_us"])
            rate = node["saturated"]["pairs_per_second"] / peer["saturated"]["pairs_per_second"]
            print(f"{node['service']} / {peer['service']}: acquire {latency:.1f} times as quick, "
                  f"{rate:.1f} times the pairs at saturation")


def main():
    known = {peer.name: peer for peer in PEERS}
    parser = argparse.ArgumentParser(description=__doc__.split("\n\n", maxsplit=1)[0])
    parser.add_argument("driftlockd")
    parser.add_argument("bench_pairs")
    parser.add_argument("--peers", default=DEFAULT, help=f"of {','.join(known)}")
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--pipeline-rounds", type=int, default=0,
                        help="rounds for the pipelines and for the library beside Redis, if more than --rounds")
    parser.add_argument("--seconds", type=float, default=1.0, help="of each measurement")
    parser.add_argument("--json", help="file to write the results to")
    options = parser.parse_args()
    names = [name for name in options.peers.split(",") if name]
    for name in names:
        if name not in known:
            parser.error(f"no peer {name}: there are {', '.join(known)}")
    need_namespaces()
    missing = [name for name in names if not known[name].installed()]
    if missing:
        skip(f"not installed: {', '.join(missing)} (apt-get install; tools/install has all but zookeeper)")
    services = [Node(options.driftlockd, kind) for kind in Node.TRANSPORTS]
    services += [known[name] for name in names]
    lines = run_rounds(options.bench_pairs, services, options.rounds, options.seconds, options.pipeline_rounds)
    print_table(lines)
    print_ratios(lines)
    print_uses(lines)
    if options.json:
        pathlib.Path(options.json).write_text(json.dumps(lines, indent=2) + "\n")


if __name__ == "__main__":
    main()
