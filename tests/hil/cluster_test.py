"""The whole appliance in three guests: etcd and the grandmaster on the first, a node on each, all on PHCs
that ptp4l disciplines. Clients of two guests contend for one lock; a machine dies, and the others take its
locks over with their holders; the grandmaster goes, and comes back. Prints what was seen.

usage: cluster_test.py FOLDER PROGRAM...
"""

import re
import sys
import time

import image
from guest_clocks import (CONFIG, EPOCH_S, MASTER_PHC, PHC, clock, follow, follow_phc, lead, set_grandmaster, start,
                          start_node, wait_for_state)
from lab import Lab, need_qemu

SESSIONS, LOCKS = 6, 10
TURNS = 15
SERVERS = "10.0.0.1:4780,10.0.0.2:4780,10.0.0.3:4780"
# Emulated machines stall for seconds, so all terms are long. Nodes serve without etcd only if grace_ms is above
# ownership_ms.
CLUSTER = """[port]
address = "10.0.0.{number}"
[lease]
term_default_ms = 40000
[gossip]
address = "10.0.0.{number}:4781"
interval_ms = 1000
client_error_us = 200000
[cluster]
coordinator = "etcd"
node_id = {number}
key_file = "/tmp/cluster.key"
etcd_endpoints = "http://10.0.0.1:2379"
etcd_timeout_ms = 5000
ownership_ms = 10000
grace_ms = 30000
silence_ms = 5000
"""


def start_etcd(guest):
    """A failover needs etcd's answers within a lease. So etcd gets the processor first, and the clients that hold
    locks and the test's questions run in another guest."""
    start(guest, "sh -c 'renice -n -5 -p $$; exec etcd --data-dir /tmp/etcd --listen-client-urls http://10.0.0.1:2379 "
          "--advertise-client-urls http://10.0.0.1:2379'", "etcd.log")
    deadline = time.monotonic() + 400
    while "ready to serve client requests" not in guest.run("cat /tmp/etcd.log"):
        ended = "yes" in guest.run("pidof etcd >/dev/null || echo yes")
        assert not ended and time.monotonic() < deadline, guest.run("tail /tmp/etcd.log")
        time.sleep(0.5)


def config_of(number):
    config = CONFIG.replace(PHC, MASTER_PHC) if number == 1 else CONFIG
    # Four samples a second would take a quarter of a guest's processor time.
    config = config.replace("interval_ms = 250\nholdover_after_ms = 2000\n", "interval_ms = 1000\n")
    return config + CLUSTER.format(number=number)


def wait_balanced(guest, count, timeout_s=600):
    """Until each of `count` nodes owns its share of the slots."""
    deadline = time.monotonic() + timeout_s
    while True:
        told = guest.run("driftlock --json --admin /tmp/admin cluster")
        slots = [int(owned) for owned in re.findall(r'"slots":(\d+)', told) if int(owned) > 0]
        if len(slots) == count and max(slots) - min(slots) <= 1 and sum(slots) == 1024:
            return
        assert time.monotonic() < deadline, f"not balanced: {told}\n{guest.run('tail -n 20 /tmp/node.log')}"
        time.sleep(1)


class Storm:
    """cluster_storm: sessions that hold locks all over the cluster, to be asked about them."""

    def __init__(self, guest):
        self._guest = guest
        start(guest, f"sh -c 'touch /tmp/tell; tail -f /tmp/tell | cluster_storm {SERVERS} /tmp/me.key "
              f"{SESSIONS} {LOCKS} 40000'", "storm.log")
        self._wait(r"holding (\d+)")

    def _wait(self, pattern, timeout_s=400):
        deadline = time.monotonic() + timeout_s
        while True:
            said = self._guest.run("cat /tmp/storm.log")
            found = re.findall(pattern, said)
            if found:
                return found
            assert time.monotonic() < deadline, f"no {pattern}: {said[-2000:]}"
            time.sleep(0.5)

    def check(self, when):
        """All of the locks are held still, each once."""
        self._guest.run("echo >/tmp/storm.log; echo check >>/tmp/tell")
        count, lost, double = map(int, self._wait(r"checked (\d+) lost (\d+) double (\d+)")[0])
        assert (count, lost, double) == (SESSIONS * LOCKS, 0, 0), self._guest.run("cat /tmp/storm.log")
        print(f"{when}: {count} locks held, none lost, none held twice", flush=True)


def contend(guests):
    """Clients of several guests, one lock, and a witness in memory that all of them have."""
    for guest in guests:
        start(guest, f"sh -c 'for i in $(seq {TURNS}); do driftlock --server {SERVERS} --key-file /tmp/me.key "
              "--timeout 120s run shared --wait 120s -- witness alone /dev/shared || echo failed; done; echo ended'",
              "turns.log")
    total = 0
    for guest in guests:
        deadline = time.monotonic() + 600
        while "ended" not in (said := guest.run("cat /tmp/turns.log")):
            assert time.monotonic() < deadline, said
            time.sleep(0.5)
        assert said.count("alone") == TURNS and "failed" not in said, said
        total += TURNS
    print(f"{len(guests)} guests contended: {total} turns, each alone", flush=True)


def scenario(first, second, third):
    guests = [first, second, third]
    set_grandmaster(first)
    grandmaster = lead(first)
    follow(second)
    follow(third)
    follow_phc(first, MASTER_PHC)
    follow_phc(second)
    follow_phc(third)
    start_etcd(first)
    keys = [first.run("driftlock keygen --name me 2>/dev/null"), "c3" * 32]
    for number, guest in enumerate(guests, 1):
        guest.write("/tmp/me.key", keys[0])
        guest.write("/tmp/cluster.key", keys[1])
        start_node(guest, config_of(number))
    for guest in guests:
        wait_for_state(guest, "SYNC")
    wait_balanced(second, 3)
    print("three nodes share the slots, each SYNC", flush=True)
    contend([second, third])
    storm = Storm(second)
    storm.check("three nodes")
    third.stop()
    wait_balanced(second, 2)
    storm.check("the third machine died")
    first.run(f"kill {grandmaster}")
    wait_for_state(second, "HOLDOVER")
    storm.check("no grandmaster, HOLDOVER")
    contend([first, second])
    lead(first)
    for guest in (first, second):
        wait_for_state(guest, "SYNC")
        assert clock(guest)["estimate_ns"] > EPOCH_S * 1e9
    storm.check("grandmaster back, SYNC")


def main():
    need_qemu()
    folder, *programs = sys.argv[1:]
    begun = time.monotonic()
    kernel, initramfs = image.build(folder, *programs)
    with Lab(f"{folder}/cluster", kernel, initramfs) as lab:
        guests = [lab.start(f"node{number}", f"10.0.0.{number}/24") for number in (1, 2, 3)]
        for guest in guests:
            guest.wait_until_up()
        print(f"three guests are up after {time.monotonic() - begun:.0f} s", flush=True)
        scenario(*guests)
    print(f"all of it took {time.monotonic() - begun:.0f} s")


if __name__ == "__main__":
    main()
