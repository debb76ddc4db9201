"""A node on ports that it drives itself, by DPDK. Arguments as for operations/node_test.py."""

import json
import pathlib
import shutil
import signal
import sys

from netns import Namespace, Process, VethPair, run
from harness import fetch, metric, run_case, until


def case_dpdk(site):
    on_own_interface(site, False)


def case_woken(site):
    """An idle node that sleeps, and is woken by its device: the one driver here with receive interrupts."""
    site.configure("[clock]\nsource = \"simulated\"\n[port]\nkind = \"dpdk\"\naddress = \"10.99.2.1\"\n"
                   "device = \"net_tap0,iface=drifttap\"\nidle_sleep_us = 1000\nidle_after_us = 200\n")
    site.server = "10.99.2.1:4780"
    with site.daemon() as daemon:
        daemon.wait_for("^driftlockd ready: address=10.99.2.1:4780")
        for command in ("addr add 10.99.2.2/24 dev drifttap", "link set drifttap up"):
            run(["ip", *command.split()], site.namespace)
        for _ in range(20):
            run(["ip", "neigh", "flush", "dev", "drifttap"], site.namespace)  # the node must answer ARP
            ended, said = site.run_client("run", "key", "--wait", "30s", "--", "true")
            assert ended == 0, (said, daemon.output)
        assert "no receive interrupts" not in daemon.output, daemon.output
        assert daemon.stop() == 0, daemon.output


def case_steered(site):
    """The probe on the interface that AF_XDP drives: requests are counted, replies pass it by."""
    on_own_interface(site, True)


def on_own_interface(site, probed):
    """The daemon on an interface of its own, also after one that was killed there."""
    with Namespace("user") as user, VethPair(
            site.namespace, None, user, "10.99.2.2/24") as veth:
        site.configure("[clock]\nsource = \"simulated\"\n[port]\nkind = \"dpdk\"\n"
                       f"address = \"10.99.2.1\"\ndevice = \"net_af_xdp0,iface={veth.left}\"\n"
                       "idle_sleep_us = 100\n[lease]\nterm_default_ms = 1000\n"
                       "[predict]\ninterval_ms = 50\n" +
                       (f"[probe]\ninterface = \"{veth.left}\"\n" if probed else ""))
        site.server = "10.99.2.1:4780"
        for number, code in [(signal.SIGKILL, -signal.SIGKILL), (signal.SIGTERM, 0)]:
            with site.daemon() as daemon:
                daemon.wait_for_device("^driftlockd ready: address=10.99.2.1:4780", "af_xdp")
                ended, said = site.run_client("run", "key", "--wait", "30s", "--", "true",
                                              namespace=user)
                assert ended == 0, (said, daemon.output)
                ended, said = site.run_client("--json", "ping", "--count", "1",
                                              namespace=user)
                assert ended == 0 and json.loads(said)["stamp_source"] == "tsc", said
                assert site.ask("status")["port"]["kind"] == "dpdk"
                assert site.ask("holders")["locks"] == []
                text = fetch(site, "http://127.0.0.1:9478/metrics")
                assert 'driftlock_port_info{kind="dpdk",address="10.99.2.1:4780"' in text
                if probed:
                    check_steered(site)
                check_shared(site, user, veth)
                runtime = pathlib.Path(f"/var/run/dpdk/driftlock-{daemon.pid}")
                daemon.send_signal(number)
                assert daemon.wait() == code, daemon.output
                if number == signal.SIGKILL:
                    shutil.rmtree(runtime, ignore_errors=True)  # nobody else can
        assert "xdp" not in run(["ip", "link", "show", veth.left], site.namespace)
        assert not runtime.exists(), runtime


def check_shared(site, user, veth):
    """What is not the node's, such as a frame of PTP's, is left to the kernel."""
    listen = ("import socket; s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(0x88F7));"
              f"s.bind(('{veth.left}', 0x88F7)); s.settimeout(30); print('ready', flush=True);"
              "print(s.recv(2048)[14:].decode(), flush=True)")
    tell = ("import socket; s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW);"
            f"s.bind(('{veth.right}', 0)); s.send(bytes([1, 27, 25, 0, 0, 0]) + bytes(6) +"
            "b'\\x88\\xf7' + b'for ptp4l')")
    with Process([sys.executable, "-c", listen], site.namespace) as listener:
        listener.wait_for("ready")
        run([sys.executable, "-c", tell], user)
        listener.wait_for("for ptp4l")


def check_steered(site):
    seen = 'driftlock_probe_datagrams_total{kind="%s"'
    # The node reads the probe at intervals, and `run` alone sends enough requests.
    text = until("the requests of `run` and of `ping` are counted",
                 lambda: (found := fetch(site, "http://127.0.0.1:9478/metrics")) and
                 metric(found, seen % "request") >= 4 and metric(found, "driftlock_probe_clients ") >= 2 and found)
    assert metric(text, seen % "reply") == metric(text, seen % "unmatched") == 0, text
    assert metric(text, "driftlock_probe_evictions_total") == 0, text
    assert metric(text, "driftlock_probe_latency_seconds_count") >= 4, text  # from the stamps


if __name__ == "__main__":
    run_case(globals())
