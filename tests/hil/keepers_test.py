"""Nodes on kernel clocks as people have them: one guest each for systemd-timesyncd, chronyd, ntpd, phc2sys and a
ptp4l boundary clock two steps from the grandmaster. The host's clock is the truth, and is served by NTP and PTP.
Each guest's clock is pushed, cut off from its source and brought back, while the host holds every published bound
against the truth. No node is told who keeps its clock.

usage: keepers_test.py FOLDER DRIFTLOCKD DRIFTLOCK WITNESS PROGRAM...      KEEPERS=a,b chooses some
"""

import concurrent.futures
import contextlib
import os
import sys
import tempfile
import time

import image
from guest_clocks import PHC, SEGMENT, clock, latch, start, start_node, wait_for, wait_for_state
from lab import Lab, need_qemu
from netns import Namespace, Process, need_namespaces, run
from truth import Truth

HOST = "10.0.0.100"
TAI_NS = 37_000_000_000
PUSH_S = 0.15  # more than is assumed of a keeper that states nothing, less than any of them steps at once
CUT_OFF_S = 40
NODE = f"""clock.segment = "{SEGMENT}"
auth.keys_file = "/tmp/me.key"
node.new_service = true
node.state_directory = "/tmp/state"
admin.socket = "/tmp/admin"
predict.mode = "off"
"""
PTP = "ptp4l -2 -m --tx_timestamp_timeout=2000 --announceReceiptTimeout=5 --logAnnounceInterval=0"
ACCOUNTS = """printf '%s\\n' root:x:0:0::/: systemd-timesync:x:99:99::/: >/etc/passwd
echo 'ntp 123/udp' >/etc/services; chmod 755 /; mkdir -p /etc/systemd /run/systemd/timesync /var/lib/systemd"""
# What prepares each keeper, and its programs.
KEEPERS = {
    "timesyncd": (f"printf '[Time]\\nNTP={HOST}\\nFallbackNTP=\\nPollIntervalMinSec=16\\nPollIntervalMaxSec=16\\n"
                  "ConnectionRetrySec=1\\n' >/etc/systemd/timesyncd.conf", ["systemd-timesyncd"]),
    "chronyd": ("true", [f"chronyd -d -u root 'server {HOST} iburst minpoll 1 maxpoll 1' 'makestep 0.01 3' rtcsync"]),
    "ntpd": (f"printf 'server {HOST} iburst minpoll 2 maxpoll 2\\ntinker stepout 10\\nrestrict 127.0.0.1\\n"
             "restrict source\\ndriftfile /tmp/drift\\n' >/etc/ntp.conf; echo 0.0 >/tmp/drift",
             ["ntpd -n -G -g -c /etc/ntp.conf"]),
    "phc2sys": ("true", [f"{PTP} -H -i eth0 -p {PHC} -s --pi_proportional_const=0.1 --pi_integral_const=0.005",
                         f"phc2sys -s {PHC} -c CLOCK_REALTIME -O 0 -w -m"]),
    "ptp4l": ("ip link add down0 type veth; ip link set down0 up; ip link set veth0 up",
              [f"{PTP} -S -i down0 -i eth0 --pi_proportional_const=0.3 --pi_integral_const=0.03"]),
}


class HostTruth(Truth):
    def __init__(self, witness, memory, recording, node):
        self._leader, self._recording = [witness, "lead", memory], recording
        super().__init__(None, node)

    def _record(self):
        self._recording.wait_for(r"\d")

    def _recorded(self):
        rows = [map(int, line.split()) for line in self._recording.output.splitlines()]
        return [(before, after, utc_ns + TAI_NS) for before, after, utc_ns in rows]

    def _exchange(self):
        with Process(self._leader):
            least, most, ns_per_tick = self._node.run("witness follow /dev/shared 2000").split()
        self._ns_per_tick = float(ns_per_tick)
        return int(least), int(most)


def serve_time(stack, wire, folder, chronyd, names):
    """NTP, and PTP from a grandmaster through a boundary clock. None of them may set the host's clock."""
    run(["sh", "-ec", f"""ip link add lan up type bridge; ip address add {HOST}/24 dev lan
        ip link add top0 up type veth peer name top1; ip link set top1 up
        ip link add low0 up type veth peer name low1; ip link set low1 up master lan
        for tap in {' '.join(names)}; do
          ip tuntap add $tap mode tap; ip link set $tap up master lan; bridge link set dev $tap isolated on
        done"""], wire)
    ptp4l = [*PTP.split(), "-S", "--free_running=1"]
    for command in ([chronyd, "-d", "-x", "-u", "root", "local stratum 1", "allow", "cmdport 0", "bindcmdaddress /",
                     f"pidfile {folder}/chronyd.pid"],
                    [*ptp4l, "-i", "top0", f"--uds_address={folder}/top", "--priority1=10", "--clockClass=6",
                     "--clockAccuracy=0x21"],
                    [*ptp4l, "-i", "top1", "-i", "low0", f"--uds_address={folder}/low", "--priority1=20"]):
        stack.enter_context(Process(["setpriv", "--bounding-set=-sys_time", *command], wire))


def start_keeper(guest):
    preparation, programs = KEEPERS[guest.name]
    guest.run(f"{ACCOUNTS}; {preparation}; umask 077; driftlock keygen --name me >/tmp/me.key")
    if guest.name == "phc2sys":
        latch(guest, "sync")
    for program in programs:
        start(guest, program, program.split()[0] + ".log")
    start_node(guest, NODE)


def scenario(guest, wire):
    """The node's clock after each step."""
    def kept(now):  # but for timesyncd each is asked, or its ptp4l
        asked = guest.name == "timesyncd" or now["source"].startswith("system by")
        return now["state"] == "SYNC" and guest.name in str(now) and asked
    seen = {"kept": wait_for(guest, kept, "keeper")}
    guest.run(f"phc_ctl CLOCK_REALTIME adj {PUSH_S}")
    time.sleep(10)
    seen["pushed"] = clock(guest)
    time.sleep(20)
    wait_for_state(guest, "SYNC")
    run(["ip", "link", "set", guest.name, "nomaster"], wire)
    time.sleep(CUT_OFF_S)
    # timesyncd may poll once in half an hour: its silence shows only in the bound.
    seen["cut off"] = clock(guest) if guest.name == "timesyncd" else wait_for(
        guest, lambda now: now["state"] in ("HOLDOVER", "LOST"), "holdover")
    run(["sh", "-ec", "ip link set $0 master lan; bridge link set dev $0 isolated on", guest.name], wire)
    time.sleep(20)
    seen["back"] = wait_for_state(guest, "SYNC")
    return seen


def judge(guest, truth, played):
    """Whether the bound has held."""
    try:
        widths = ", ".join(f"{step} {now['state']} {now.get('half_width_ns', 0) / 1e6:.3f}"
                           for step, now in played.result().items())
        print(f"{guest.name}: half width, ms: {widths}", flush=True)
        truth.finish()
        checks, lost, room_ns = truth.check()
    except AssertionError as trouble:
        print(f"{guest.name}: FAILED: {trouble}", flush=True)
        return False
    print(f"{guest.name}: the truth was inside at all of {checks} checks ({lost} more: LOST), "
          f"{room_ns / 1e3:.1f} us from a limit at the nearest", flush=True)
    guest.stop()
    return True


def main():
    need_qemu()
    need_namespaces()
    folder, *programs = map(os.path.abspath, sys.argv[1:])
    witness = programs[2]
    names = os.environ.get("KEEPERS", ",".join(KEEPERS)).split(",")
    keepers = image.unpack_keepers(folder)
    kernel, initramfs = image.build(folder, *programs, *keepers)
    with contextlib.ExitStack() as stack:
        wire = stack.enter_context(Namespace("time"))
        serve_time(stack, wire, stack.enter_context(tempfile.TemporaryDirectory()), keepers[0], names)
        recording = stack.enter_context(Process([witness, "time"]))
        lab = stack.enter_context(Lab(f"{folder}/kept", kernel, initramfs))
        pool = stack.enter_context(concurrent.futures.ThreadPoolExecutor(len(names)))
        runs = []
        for number, name in enumerate(names, 1):
            guest = lab.start(name, f"10.0.0.{number}/24", wire=wire)
            guest.wait_until_up()
            start_keeper(guest)
            truth = HostTruth(witness, f"{folder}/kept/shared", recording, guest)
            runs.append((guest, truth, pool.submit(scenario, guest, wire)))
        assert all([judge(*each) for each in runs])


if __name__ == "__main__":
    main()
