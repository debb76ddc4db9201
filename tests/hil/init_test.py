"""The files of `driftlock cluster init`, installed by their script, for each --ptp mode beside each time daemon.
One Debian guest has two NICs with a PHC each, and uses the second. In each row the node must grant a lock, and its
bound must contain the truth from its start until after the kernel's clock was pushed.

The host's clock counts as TAI here, because a grandmaster with software time stamps can send no other time. The NTP
server is therefore 37 s behind the host.

usage: init_test.py FOLDER TOP BUILD WITNESS IGB_LATCH      ROWS=hardware/chronyd,measure/none chooses some
"""

import contextlib
import os
import shutil
import sys
import tempfile
import time

import debian_guest
import image
from debian_guest import must
from guest_clocks import SEGMENT, clock, start, wait_for
from harness import etcd, until
from host_time import CHRONYD, HOST, INSTALL, PUSH_S, TIMESYNCD, HostTruth, make_lan, ntp_server, time_server
from lab import Guest, Lab, need_qemu
from netns import Namespace, Process, need_namespaces, run

NODE = "10.0.0.1"
ETCD = f"http://{HOST}:2379"
PUSHED_S = 12
# The command of each daemon, and what it logs once it has a server.
DAEMONS = {"none": None,
           "timesyncd": (f"env SYSTEMD_LOG_TARGET=console {TIMESYNCD}", "Contacted time server"),
           "chronyd": (CHRONYD, "Selected source"),
           "deaf_chronyd": (f"{CHRONYD} 'cmdport 0' 'bindcmdaddress /'", "Selected source")}
ROWS = [f"{mode}/{daemon}" for daemon in ("none", "timesyncd", "chronyd")
        for mode in ("hardware", "measure", "software")] + ["hardware/deaf_chronyd"]
# Why the kernel's clock is no fallback for the PHC beside each daemon.
NO_FALLBACK = {"timesyncd": "", "chronyd": "", "deaf_chronyd": "it may be a copy of the PTP clock"}
# The witness reads the segment. An emulated machine needs more time for each sample and each renewal.
SETTINGS = (f"--set clock.segment={SEGMENT} --set clock.interval_ms=500 --set cluster.ownership_ms=10000 "
            "--set cluster.etcd_timeout_ms=5000")
# QEMU's PHC jumps if its frequency changes. It already has the host's rate, so ptp4l need only step it.
UNIT_FOR_QEMU = "/etc/systemd/system/driftlock-ptp4l@.service.d"
STEP_ONLY = "[Service]\nExecStart=\nExecStart=/usr/sbin/ptp4l -f /etc/driftlock/ptp4l.conf -i %I --max_frequency=1"
GRANDMASTER = ("SET GRANDMASTER_SETTINGS_NP clockClass 6 clockAccuracy 0x21 offsetScaledLogVariance 0xffff "
               "currentUtcOffset 37 leap61 0 leap59 0 currentUtcOffsetValid 1 ptpTimescale 1 timeTraceable 1 "
               "frequencyTraceable 1 timeSource 0x20")


class Rack:
    """The guest, and on the host etcd, TAI by PTP, and UTC by NTP."""

    def __init__(self, stack, name):
        need_qemu()
        need_namespaces()
        lab, top, build, self._witness, igb_latch = map(os.path.abspath, sys.argv[1:])
        keepers = image.unpack_keepers(lab)
        linuxptp = [shutil.which(each) for each in ("ptp4l", "pmc", "phc_ctl")]  # the distribution's version
        kernel, initramfs, drives = debian_guest.prepare(
            lab, top, build, [self._witness, igb_latch, *keepers, *linuxptp])
        self._stack, self._memory, self.grandmasters = stack, f"{lab}/{name}/shared", []
        self.wire = stack.enter_context(Namespace(name))
        self.folder = stack.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm"))
        self._serve(keepers[0])
        self.add_grandmaster()
        self._recording = stack.enter_context(Process([self._witness, "time"]))
        self.guest = stack.enter_context(Lab(f"{lab}/{name}", kernel, initramfs)).start(
            "node", NODE, wire=self.wire, boot=debian_guest.BOOT,
            more=[*Guest._nic(2, "52:54:00:d1:0d:01", None, "second"), *drives])
        self.guest.wait_until_up()
        must(self.guest, f"{INSTALL}; mkdir {UNIT_FOR_QEMU}")
        bring_up(self.guest)
        assert (phc_of(self.guest, "eth0"), phc_of(self.guest, "eth1")) == ("/dev/ptp0", "/dev/ptp1")

    def _serve(self, chronyd):
        make_lan(self.wire, ["node", "second"])
        store = self._stack.enter_context(etcd(f"{self.folder}/etcd", ETCD, namespace=self.wire))
        store.wait_for("ready to serve client requests", 120)
        tai = ntp_server(chronyd, f"{self.folder}/tai.pid", "local stratum 1", "port 1123")
        utc = ntp_server(chronyd, f"{self.folder}/utc.pid",
                         "server 127.0.0.1 port 1123 offset -37 iburst minpoll 0 maxpoll 0")
        _, ntp = (self._stack.enter_context(time_server(command, self.wire)) for command in (tai, utc))
        ntp.wait_for("Selected source", 120)

    def add_grandmaster(self):
        """Returns its identity."""
        identity, socket = f"020000.fffe.00000{len(self.grandmasters) + 1}", f"{self.folder}/ptp4l"
        self.grandmasters.append(self._stack.enter_context(time_server(
            ["ptp4l", "-2", "-S", "-m", "-i", "low0", "--free_running=1", "--tx_timestamp_timeout=2000",
             f"--clockIdentity={identity}", f"--uds_address={socket}"], self.wire)))
        self.grandmasters[-1].wait_for("assuming the grand master role", 120)
        until("the grandmaster says that its time is TAI", lambda: "RESPONSE" in run(
            ["pmc", "-u", "-b", "0", "-s", socket, "-i", f"{self.folder}/pmc", GRANDMASTER], self.wire))
        return identity

    def start_truth(self):
        return HostTruth(self._witness, self._memory, self._recording, self.guest, tai_ns=0)


def phc_of(guest, interface):
    return "/dev/" + must(guest, f"ls /sys/class/net/{interface}/device/ptp").strip()


def bring_up(guest):
    must(guest, f"ip link set eth1 up; ip address add {NODE}/24 dev eth1")
    until("a link", lambda: "state UP" in guest.run("ip link show eth1"), 300)
    start(guest, "igb_latch /sys/class/net/eth1/device/resource0 sync", "latch.log")


@contextlib.contextmanager
def beside(guest, daemon):
    """Stops the previous row's services and their slew, and runs a time daemon."""
    must(guest, "systemctl stop driftlockd driftlock-ptp4l@eth1; phc_ctl CLOCK_REALTIME freq 0")
    if DAEMONS[daemon] is None:
        yield
        return
    command, has_server = DAEMONS[daemon]
    pid = start(guest, command, "daemon.log")
    try:
        until(f"{daemon} has a server", lambda: has_server in guest.run("sleep 0.5; cat /tmp/daemon.log"), 300)
        yield
        must(guest, f"kill -0 {pid}")
    finally:
        guest.run(f"kill {pid}; while kill -0 {pid}; do sleep 0.1; done")


def install(guest, mode, node=NODE, more=""):
    guest.write(f"{UNIT_FOR_QEMU}/qemu.conf", STEP_ONLY if mode == "hardware" else "")
    must(guest, f"""cd /tmp; rm -rf cluster
        driftlock cluster init {node} --etcd {ETCD} --ptp {mode} --interface eth1 {SETTINGS} {more}
        cluster/node1/install
        for file in driftlockd.toml ptp4l.conf; do cmp cluster/node1/$file /etc/driftlock/$file; done""")


def wait_for_fallback(guest, trouble):
    wait_for(guest, lambda now: now["choices"][1].get("trouble", "") == trouble, f"second source with `{trouble}`")


def try_row(guest, mode, daemon, start_truth):
    with beside(guest, daemon):
        install(guest, mode)
        truth = start_truth()
        kept = wait_for(guest, lambda now: now["state"] == "SYNC" and "error_ns" in now["choices"][0] and
                        "ptp4l" in now["choices"][0]["name"], "ptp4l")
        assert ("phc:/dev/ptp1" in kept["choices"][0]["name"]) == (mode == "hardware"), kept
        if mode == "hardware" and daemon in NO_FALLBACK:
            wait_for_fallback(guest, NO_FALLBACK[daemon])
        must(guest, "driftlock --timeout 300s run job --wait 300s --term 60s -- true")
        must(guest, f"phc_ctl CLOCK_REALTIME adj {PUSH_S}")
        time.sleep(PUSHED_S)
        pushed = clock(guest)
        wait_for(guest, lambda now: now["state"] == "SYNC" and now["accepted"] > pushed["accepted"], "recovery")
        truth.finish()
    checks, lost, room_ns = truth.check()
    print(f"{mode} beside {daemon}: asked {kept['source']}; half width {kept['half_width_ns'] / 1e6:.3f} ms, "
          f"after the push {pushed['state']} {pushed.get('half_width_ns', 0) / 1e6:.3f} ms; the truth was inside at "
          f"all of {checks} checks ({lost} more: LOST), {room_ns / 1e3:.1f} us from a limit at the nearest", flush=True)


def try_wrong_phc(guest):
    reason = "ptp4l keeps /dev/ptp1, but the node reads /dev/ptp0"
    with beside(guest, "chronyd"):
        install(guest, "hardware", f"{NODE},phc=/dev/ptp0")
        until("ptp4l follows its master", lambda: "SLAVE" in guest.run("pmc -u -b 0 'GET PORT_DATA_SET'"), 300)
        must(guest, "driftlock --timeout 300s run job --wait 300s --term 60s -- true")
        time.sleep(15)  # longer than the eight Syncs that the right PHC needs
        now = wait_for(guest, lambda now: reason in now["choices"][0].get("trouble", ""), "reason")
        assert now["evidence"]["keeper"] == "chronyd", now
        must(guest, f"journalctl -u driftlockd -o cat | grep -qF '{reason}'")
    print(f"the wrong PHC: served by chronyd, {now['choices'][0]['trouble']}", flush=True)


def main():
    rows = os.environ.get("ROWS", ",".join(ROWS)).split(",")
    with contextlib.ExitStack() as stack:
        rack = Rack(stack, "init")
        guest, failed = rack.guest, []
        for row in rows:
            try:
                try_row(guest, *row.split("/"), rack.start_truth)
            except AssertionError as trouble:
                print(f"{row}: FAILED: {trouble}\n{debian_guest.journal(guest)}", flush=True)
                failed.append(row)
        try_wrong_phc(guest)
        assert not failed, failed


if __name__ == "__main__":
    main()
