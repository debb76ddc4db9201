#!/usr/bin/env python3
"""A node of several lcores, each with a UDP port, an engine and tables of its own: clients that know one
port find the others, and what a node promises holds across them.

usage: lcores_test.py CASE DRIFTLOCKD DRIFTLOCK CLUSTER_STORM LOCK_STORM

All of it in network namespaces of the test's own.
"""

import json
import shutil
import sys
import tempfile

from netns import Namespace, Process, VethPair, need_namespaces, run
from harness import Site, fetch, metric, until

TWO = "[clock]\nsource = \"simulated\"\n[port]\nlcores = 2\n"
READY = "^driftlockd ready: address=127.0.0.1:4780"


def lcores_of(answer):
    """Keys by the lcore that has them."""
    found = {}
    for lock in answer["locks"]:
        found.setdefault(lock["lcore"], []).append(lock["key"])
    return found


def detach(site, key, *more):
    ended, said = site.run_client("--json", "lock", key, "--detach", "--term", "60s", "--try", *more)
    return ended, said


def case_locks(site):
    """The command, which knows one port, takes and gives back locks of both lcores."""
    site.configure(TWO + "[namespaces]\nrules = \"5: locks_max=1\"\n")
    with site.daemon() as daemon:
        daemon.wait_for(READY)
        status = site.ask("status")
        assert [each["address"] for each in status["lcores"]] == ["127.0.0.1:4780", "127.0.0.1:4781"]
        assert status["locks_max"] == 2 * 65536 and status["ready"], status
        ended, said = site.run_client("status")
        assert ended == 0 and "lcore 1   127.0.0.1:4781" in said, said
        keys = [f"key{i}" for i in range(8)]
        for key in keys:
            ended, said = detach(site, key)
            assert ended == 0, said
            ended, said = site.run_client("--json", "lock", key, "--try")
            assert ended != 0 and "busy" in said, said
        held = lcores_of(site.ask("holders"))
        assert sorted(held) == [0, 1] and sorted(held[0] + held[1]) == keys, held
        assert site.ask("status")["locks"] == len(keys)
        for key in keys:
            ended, said = site.run_client("unlock", key)
            assert ended == 0, said
        assert site.ask("holders")["locks"] == []

        # What a namespace may have is counted at each lcore.
        answers = [detach(site, f"key{i}", "--namespace", "5") for i in range(12)]
        taken = [said for ended, said in answers if ended == 0]
        refused = [said for ended, said in answers if ended != 0]
        assert len(taken) == 2 and all("quota" in said for said in refused), answers
        assert len({json.loads(said)["token"] >> 40 for said in taken}) == 2, "one epoch for two lcores"
        text = fetch(site, "http://127.0.0.1:9478/metrics")
        for lcore in (0, 1):
            assert f'driftlock_lcore_locks{{lcore="{lcore}"}} 1' in text, text
        assert daemon.stop() == 0, daemon.output


def case_deadlock(site):
    """Two clients that wait for each other at different lcores, where neither lcore sees a circle."""
    site.configure(TWO)
    with site.daemon() as daemon:
        daemon.wait_for(READY)
        with site.crossed_clients() as crossed:
            crossed.wait_for("^crossed")
            seen = until("both wait", lambda: (
                now := site.ask("holders", waiting=True)) and len(now["locks"]) == 2 and now)
            assert sorted(lcores_of(seen)) == [0, 1], "these keys are to lie at different lcores"
            (circle,) = seen["deadlocks"]
            assert sorted(wait["key"] for wait in circle) == ["left", "right"], circle
        assert daemon.stop() == 0, daemon.output


def case_storm(site):
    """Many clients at both lcores; none holds what another has."""
    site.configure(TWO)
    with site.daemon() as daemon:
        daemon.wait_for(READY)
        with Process([site.lock_storm, "127.0.0.1:4780", site.keys, 20, 5000, 40, 1],
                     site.namespace) as storm:
            assert storm.wait(timeout_s=240) == 0, storm.output
        served = [each["datagrams"] for each in site.ask("status")["lcores"]]
        assert min(served) > 1000, served
        assert daemon.stop() == 0, daemon.output


def case_restart(site):
    """Killed and started again with as many lcores, with one, and with two again: every lock is taken up
    where its slot is by then, none is lost and none held twice."""
    for before, after in ((2, 2), (2, 1), (1, 2)):
        site.configure("[clock]\nsource = \"simulated\"\n")
        site.kill_under_storm(40, 20, ("--set", f"port.lcores={before}"), ("--set", f"port.lcores={after}"))
        shutil.rmtree(site.folder / "state")  # or the next would wait for leases of this one
        (site.folder / "admin.sock.past").unlink()


def case_af_xdp(site):
    on_own_interface(site, "net_af_xdp0")


def case_af_packet(site):
    on_own_interface(site, "net_af_packet0")


def on_own_interface(site, driver):
    """An interface of two queues. Nothing there steers by port, so that datagrams come to the wrong lcore and
    hop to their own."""
    with Namespace("user") as user, VethPair(site.namespace, None, user, "10.99.2.2/24", queues=2) as veth:
        configure_device(site, f"{driver},iface={veth.left}")
        with site.daemon() as daemon:
            daemon.wait_for_device("^driftlockd ready: address=10.99.2.1:4780", driver)
            hops = storm_over_device(site, user)
            assert sum(hops) > 0, hops
            assert daemon.stop() == 0, daemon.output
        assert "xdp" not in run(["ip", "link", "show", veth.left], site.namespace)


def case_tap(site):
    """One device with as many queues as lcores."""
    configure_device(site, "net_tap0,iface=drifttap")
    with site.daemon() as daemon:
        daemon.wait_for("^driftlockd ready: address=10.99.2.1:4780")
        for command in ("addr add 10.99.2.2/24 dev drifttap", "link set drifttap up"):
            run(["ip", *command.split()], site.namespace)
        storm_over_device(site, site.namespace)
        assert daemon.stop() == 0, daemon.output


def configure_device(site, device):
    site.server = "10.99.2.1:4780"
    site.configure(TWO + "kind = \"dpdk\"\naddress = \"10.99.2.1\"\nidle_sleep_us = 100\n"
                   f"device = \"{device}\"\n")


def storm_over_device(site, user):
    """Both lcores serve, and nothing is lost between them; returns how many datagrams hopped to each."""
    with Process([site.lock_storm, site.server, site.keys, 20, 5000, 40, 1], user) as storm:
        assert storm.wait(timeout_s=240) == 0, storm.output
    text = fetch(site, "http://127.0.0.1:9478/metrics")
    taken = [metric(text, f'driftlock_lcore_datagrams_total{{lcore="{i}"}}') for i in (0, 1)]
    hops = [metric(text, f'driftlock_lcore_hops_total{{lcore="{i}"}}') for i in (0, 1)]
    print(f"datagrams by lcore {taken}, of which hopped {hops}")
    assert min(taken) > 1000, text
    assert metric(text, "driftlock_port_hop_drops_total") == 0, text
    return hops


def main():
    need_namespaces()
    case, driftlockd, driftlock, cluster_storm, lock_storm = sys.argv[1:]
    with tempfile.TemporaryDirectory(prefix="driftlock-lcores-") as folder, Namespace("lcores") as namespace:
        site = Site(folder, namespace, driftlockd, driftlock, cluster_storm)
        site.lock_storm, site.keys = lock_storm, site.folder / "keys.toml"
        globals()["case_" + case](site)


if __name__ == "__main__":
    main()
