"""The appliance as `cluster init --dpdk --ptp hardware` installs it, on one igb that carries PTP and locks. The node is
restarted, the NIC's driver is reloaded, and the grandmaster changes: without NTP, and beside chronyd. The bound must
contain the truth at every check, and a client on another host must get a lock again.

usage: incidents_test.py FOLDER TOP BUILD WITNESS IGB_LATCH
"""

import contextlib
import os
import sys
import time

import debian_guest
import init_test
from debian_guest import must
from harness import until
from init_test import NODE
from netns import run

PHC_SERVES = r"driftlock --admin /tmp/admin clock 2>&1 | grep serving"


def wait_for_ptp(guest, grandmaster=""):
    until("the node serves by PTP", lambda: "ptp4l" in guest.run(f"sleep 1; {PHC_SERVES}") and grandmaster in guest.run(
        "driftlock --json --admin /tmp/admin clock"), 400)


def is_granted(rack, key_file):
    command = [f"{sys.argv[3]}/tools/driftlock/driftlock", "--server", f"{NODE}:4780", "--key-file", key_file,
               "--timeout", "1s", "run", f"job{time.monotonic_ns()}", "--wait", "1s", "--", "echo", "granted"]
    return "granted" in run(command, rack.wire, check=False).splitlines()


def restart_node(rack):
    must(rack.guest, "systemctl restart driftlockd")


def reload_driver(rack):
    must(rack.guest, "pkill igb_latch; rmmod igb; modprobe igb; udevadm settle")
    init_test.bring_up(rack.guest)
    must(rack.guest, "systemctl start driftlock-ptp4l@eth1")


def change_grandmaster(rack):
    rack.grandmasters[-1].stop()
    return rack.add_grandmaster()


def try_incidents(rack, daemon):
    guest, key_file = rack.guest, f"{rack.folder}/client.key"
    init_test.install(guest, "hardware", more="--dpdk --set port.idle_sleep_us=1000")
    with open(os.open(key_file, os.O_WRONLY | os.O_CREAT | os.O_TRUNC, 0o600), "w", encoding="utf-8") as file:
        file.write(guest.fetch("/tmp/cluster/client/client.key"))
    truth = rack.start_truth()
    wait_for_ptp(guest)
    until("the first lock", lambda: is_granted(rack, key_file), 400)
    for incident in (restart_node, reload_driver, change_grandmaster):
        began = time.monotonic()
        grandmaster = incident(rack) or ""
        over = time.monotonic()
        until("a lock", lambda: is_granted(rack, key_file), 400)
        granted = time.monotonic()
        wait_for_ptp(guest, grandmaster)
        print(f"NTP by {daemon}, {incident.__name__}: took {over - began:.0f} s; a lock {granted - over:.1f} s later, "
              f"PTP {time.monotonic() - over:.0f} s later", flush=True)
    until("the last lock", lambda: is_granted(rack, key_file), 400)
    truth.finish()
    checks, lost, _ = truth.check()
    print(f"NTP by {daemon}: the truth was inside at all of {checks} checks ({lost} more: LOST)", flush=True)


def main():
    with contextlib.ExitStack() as stack:
        rack = init_test.Rack(stack, "incidents")
        # A reset of the NIC sets the PHC to the kernel's clock, which on a real machine is 37 s behind TAI. The guest
        # starts near TAI, and an offset below ptp4l's step_threshold would stay: the emulated PHC cannot be slewed.
        must(rack.guest, "phc_ctl -- CLOCK_REALTIME adj -37")
        for daemon in ("none", "chronyd"):
            with init_test.beside(rack.guest, daemon):
                try:
                    try_incidents(rack, daemon)
                except AssertionError:
                    print(debian_guest.journal(rack.guest), flush=True)
                    raise


if __name__ == "__main__":
    main()
