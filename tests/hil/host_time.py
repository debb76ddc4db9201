"""The host's clock as the truth for guests that boot Debian: its time servers, and the guests' daemons that follow
them."""

import threading

from netns import Process, run
from truth import Truth

HOST = "10.0.0.100"
PUSH_S = 0.15  # more than is assumed of a keeper that states nothing, less than any of them steps at once
# The link comes up early: if ARP must be repeated, timesyncd sets the clock half a second wrong.
INSTALL = f"""cd /usr/local/bin; tar xf /dev/vdb; udevadm settle; ip link set eth0 up; ln -s $PWD/ptp4l /usr/sbin
dpkg -i driftlock_*.deb driftlockd_*.deb libdriftlock1_*.deb; ln -s /run/driftlock/admin.sock /tmp/admin
ln -s $(dirname $(grep -l 0x1110 /sys/bus/pci/devices/*/device))/resource2 /dev/shared
useradd -r systemd-timesync; echo 'ntp 123/udp' >>/etc/services; mkdir -p /run/systemd/timesync
printf '%s\\n' [Time] NTP={HOST} FallbackNTP= PollIntervalMinSec=16 PollIntervalMaxSec=16 ConnectionRetrySec=1 \\
>/etc/systemd/timesyncd.conf"""
TIMESYNCD = "systemd-timesyncd"
CHRONYD = f"chronyd -d -u root 'server {HOST} iburst minpoll 1 maxpoll 1' 'makestep 0.01 3' rtcsync"


class HostTruth(Truth):
    """The true TAI is the host's CLOCK_REALTIME plus `tai_ns`. `recording` runs `witness time`."""

    _shared_memory = threading.Lock()

    def __init__(self, witness, memory, recording, node, tai_ns):
        self._leader, self._recording, self._tai_ns = [witness, "lead", memory], recording, tai_ns
        super().__init__(None, node)

    def _record(self):
        self._recording.wait_for(r"\d")

    def _recorded(self):
        rows = [map(int, line.split()) for line in self._recording.output.splitlines()]
        return [(before, after, host_ns + self._tai_ns) for before, after, host_ns in rows]

    def _exchange(self):
        with self._shared_memory, Process(self._leader):
            least, most, ns_per_tick = self._node.run("witness follow /dev/shared 2000").split()
        self._ns_per_tick = float(ns_per_tick)
        return int(least), int(most)


def make_lan(wire, taps):
    """A bridge with the address HOST. Each TAP reaches the host and the interface low0, but no other TAP."""
    run(["sh", "-ec", f"""ip link add lan up type bridge; ip address add {HOST}/24 dev lan
        ip link add low0 up type veth peer name low1; ip link set low1 up master lan
        for tap in {' '.join(taps)}; do
          ip tuntap add $tap mode tap; ip link set $tap up master lan; bridge link set dev $tap isolated on
        done"""], wire)


def ntp_server(chronyd, pid_file, *directives):
    return [chronyd, "-d", "-x", "-u", "root", "allow", "cmdport 0", "bindcmdaddress /", f"pidfile {pid_file}",
            *directives]


def time_server(command, wire):
    """A process that cannot set the host's clock."""
    return Process(["setpriv", "--bounding-set=-sys_time", *command], wire)
