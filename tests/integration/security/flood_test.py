#!/usr/bin/env python3
"""Honest clients work while another host floods their node with opens, operations and garbage that nobody
has signed, from addresses that are not its own: none of it becomes a session, a lock, a profile or memory,
and no honest lock is lost. What the honest ones keep of their throughput is printed, not judged.

usage: flood_test.py DRIFTLOCKD LOCK_STORM FLOODER DRIFTLOCK (af_xdp | socket) [PAIRS [ROUNDS]]

The flood takes one processor. Where there are but two, that alone takes much from the honest: so they are
measured, by turns, alone ("quiet"), beside a flood that goes past the node ("beside") and under it ("flooded").
"""

import contextlib
import pathlib
import re
import statistics
import sys
import tempfile

from netns import Namespace, Process, VethPair, need_namespaces, run
from harness import Site, fetch, until

NODE = "10.99.4.1"
USER = "10.99.4.2"
ATTACKER = "10.99.4.3"
BYSTANDER = "10.99.4.4"
SPOOFED = ("10.99.4.16", "200")  # the first of so many
SESSIONS = 20
KEYS = 1000
METRICS = "http://127.0.0.1:9478/metrics"
# What a flood could make a node keep. The honest ones have nothing left when it is looked at.
STATE = ["driftlock_sessions", "driftlock_locks", "driftlock_holders", "driftlock_waiters"]
# Counters, code and tables that are first touched under load; a flood brings millions of datagrams.
MEMORY_GROWTH_MAX_KB = 4096


class Network:
    """A node, its users and an attacker at one switch."""

    def __init__(self, stack, kind):
        self.switch, self.node, self.user, self.attacker = (
            stack.enter_context(Namespace(role)) for role in ("switch", "node", "user", "attacker"))
        run(["ip", "link", "add", "bridge", "type", "bridge"], self.switch)
        run(["ip", "address", "add", f"{BYSTANDER}/24", "dev", "bridge"], self.switch)
        run(["ip", "link", "set", "bridge", "up"], self.switch)
        for namespace, address in [(self.user, USER), (self.attacker, ATTACKER),
                                   (self.node, NODE if kind == "socket" else None)]:
            pair = stack.enter_context(
                VethPair(self.switch, None, namespace, address and f"{address}/24"))
            run(["ip", "link", "set", pair.left, "master", "bridge"], self.switch)
        self.node_interface = pair.right


def configure(site, kind, interface):
    port = 'kind = "socket"' if kind == "socket" else (
        f'kind = "dpdk"\ndevice = "net_{kind}0,iface={interface}"')
    site.server = f"{NODE}:4780"
    # The history of the honest holds is small, so that it is full before the memory is measured.
    site.configure(f'[port]\n{port}\naddress = "{NODE}"\n[clock]\ntrust_unsynchronized = true\n'
                   '[history]\nholds_max = 100\n')


def figures(site):
    """All that the node counts: name with labels to value."""
    return {name: float(value) for name, value in
            re.findall(r"^(driftlock\S+) (\S+)$", fetch(site, METRICS), re.M)}


def resident_kb(process):
    status = pathlib.Path(f"/proc/{process.pid}/status").read_text()
    return int(re.search(r"VmRSS:\s+(\d+) kB", status).group(1))


class Flood:
    def __init__(self, site, network, flooder, holder):
        self._site, self._network, self._flooder, self._holder = site, network, flooder, holder

    def at(self, target):
        if target is None:
            return contextlib.nullcontext()
        return Process(["taskset", "--cpu-list", "1", self._flooder, target,
                        str(self._holder["client_id"]), str(self._holder["session_id"]), *SPOOFED],
                       self._network.attacker)


def storm(lock_storm, site, network, pairs, seed):
    """Honest work, in pairs a second. lock_storm fails where a lock is lost, or held by two."""
    said = run([lock_storm, site.server, str(site.folder / "keys.toml"), str(SESSIONS), pairs, str(KEYS),
                str(seed)], network.user, timeout_s=400)
    return float(re.search(r"pairs_per_second (\d+)", said).group(1))


def check_nothing_kept(site, server, before, resident_before_kb):
    """Once the honest sessions are closed the node has what it had before the flood: one holder."""
    until(f"nothing but {before}",
          lambda: {name: figures(site)[name] for name in STATE} ==
          {name: before[name] for name in STATE})
    # Profiles of closed sessions are given back at the predictor's next step.
    until("no profile but the holder's",
          lambda: figures(site)["driftlock_profiles"] <= 1)
    status = site.ask("status")
    assert (status["sessions"], status["locks"], status["waiters"]) == (1, 1, 0), status
    grown_kb = resident_kb(server) - resident_before_kb
    print(f"resident memory: {grown_kb:+} kB since before the flood")
    assert grown_kb <= MEMORY_GROWTH_MAX_KB, grown_kb


def rejected(site):
    return {re.search('"(.*)"', name).group(1): int(value) for name, value in figures(site).items()
            if name.startswith("driftlock_datagrams_rejected_total") and value > 0}


def measure(site, network, programs, flood, pairs, rounds):
    targets = {"quiet": None, "beside": BYSTANDER, "flooded": NODE}
    rates = {name: [] for name in targets}
    for turn in range(rounds):
        for name, target in targets.items():
            with flood.at(target) as flooding:
                if flooding:
                    flooding.wait_for("^flooding")
                rates[name].append(storm(programs["lock_storm"], site, network, pairs, turn))
                if flooding:
                    assert flooding.running(), flooding.output
                    flooding.stop()
                    print(f"{name}: {flooding.wait_for('^sent').string.strip()}")
    return {name: statistics.median(values) for name, values in rates.items()}


def main():
    driftlockd, lock_storm, flooder, driftlock, kind = sys.argv[1:6]
    pairs = sys.argv[6] if len(sys.argv) > 6 else "20000"
    rounds = int(sys.argv[7]) if len(sys.argv) > 7 else 1
    need_namespaces()
    with contextlib.ExitStack() as stack:
        directory = stack.enter_context(tempfile.TemporaryDirectory())
        network = Network(stack, kind)
        site = Site(directory, network.node, driftlockd, driftlock)
        configure(site, kind, network.node_interface)
        server = stack.enter_context(site.daemon())
        server.wait_for_device("^driftlockd ready", kind)
        site.namespace = network.user  # its clients; the admin socket is a file
        holder_process = stack.enter_context(site.client("lock", "kept"))
        holder_process.wait_for("held|token")
        holder = site.ask("holders")["locks"][0]["holders"][0]
        site.namespace = network.node
        storm(lock_storm, site, network, pairs, 99)  # touches what honest work touches
        until("only the holder", lambda: figures(site)["driftlock_sessions"] == 1)
        until("only its profile", lambda: figures(site)["driftlock_profiles"] <= 1)
        before, resident_before_kb = figures(site), resident_kb(server)

        rates = measure(site, network, {"lock_storm": lock_storm},
                        Flood(site, network, flooder, holder), pairs, rounds)
        print("pairs a second:", " ".join(f"{name} {rate:.0f}" for name, rate in rates.items()))
        print(f"goodput kept under the flood: {rates['flooded'] / rates['beside']:.2f} of that beside it, "
              f"{rates['flooded'] / rates['quiet']:.2f} of that without any")
        print("refused:", rejected(site))
        after = figures(site)
        for name in ["driftlock_port_receive_drops_total", "driftlock_errors_sent_total",
                     "driftlock_port_send_drops_total"]:
            print(f"{name}: {after[name] - before[name]:.0f}")

        check_nothing_kept(site, server, before, resident_before_kb)
        kept = site.ask("holders")["locks"][0]
        assert kept["key"] == "kept" and kept["holders"][0]["token"] == holder["token"], kept
        assert holder_process.running(), holder_process.output
        assert server.stop() == 0, server.output


if __name__ == "__main__":
    main()
