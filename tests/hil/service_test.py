"""The service as it is installed: a guest boots Debian with systemd, installs the packages, and serves as its own
user over each kind of port. The host has 200 clients, each with an address of its own, and stays logged in by ssh
over the same NIC.

usage: service_test.py FOLDER TOP BUILD DRIFTLOCK IGB_LATCH
"""

import collections
import contextlib
import json
import os
import re
import shutil
import sys

import debian_guest
from guest_clocks import start
from lab import Lab, need_qemu
from netns import Namespace, Talker, need_namespaces, run
from harness import until

KERNEL, NODE, NODE6 = "10.0.0.1", "10.0.0.11", "fd00::11"
VIRTUAL = "0000:01:10.0"
CLIENTS = 200
CONFIG = """auth.keys_file = "/etc/driftlock/keys.toml"
clock.trust_unsynchronized = true
[port]
idle_sleep_us = 500
"""
DRIVEN = f'kind = "dpdk"\naddress = "{NODE}, {NODE6}"\n'


def stamps_in(pings):
    """How many answers had which kind of stamp."""
    return collections.Counter(json.loads(line).get("stamp_source") for line in pings.splitlines())


class Appliance:
    def __init__(self, guest, wire, folder, driftlock):
        self.guest, self.wire, self._folder = guest, wire, folder
        self._client = f"{driftlock} --json --key-file {folder}/client.key --timeout 20s"

    def must(self, command):
        return debian_guest.must(self.guest, command)

    def journal(self):
        return debian_guest.journal(self.guest)

    def install(self):
        self.must(f"""cd /tmp; tar xf /dev/vdb; mkdir -p ~root/.ssh; cp login.pub ~root/.ssh/authorized_keys
            udevadm settle; echo 0 >/sys/class/net/eth0/device/sriov_drivers_autoprobe
            ip address add {KERNEL}/16 dev eth0; ip link set eth0 up; dpkg -i driftlock_*.deb driftlockd_*.deb""")
        with open(os.open(f"{self._folder}/client.key", os.O_WRONLY | os.O_CREAT, 0o600), "w") as file:
            file.write(self.must("cat /etc/driftlock/client.key"))

    def configure(self, port, *checks):
        self.must("systemctl stop driftlockd")
        self.guest.write("/etc/driftlock/driftlockd.toml", CONFIG + port)
        for check in checks:
            self.must(f"driftlock setup --apply --only {check}")

    def serve(self, port, *checks):
        self.configure(port, *checks)
        assert self.must("systemctl start driftlockd; ps -o user:20= -C driftlockd").split() == ["driftlock"]

    def login(self):
        return Talker(["ssh", "-F", "none", "-i", f"{self._folder}/login", "-o", "StrictHostKeyChecking=no", "-o",
                       "UserKnownHostsFile=/dev/null", f"root@{KERNEL}", "cat"], self.wire)

    def ping(self, server, count=1):
        return stamps_in(run(["sh", "-ec", f"{self._client} --server {server} ping --count {count}"], self.wire))

    def crowd(self, what, server, login):
        self.must("ip neigh flush all")
        said = run(["sh", "-c", f"""ip neigh flush all; for i in $(seq {CLIENTS}); do
            ip route replace {server} dev node src 10.0.1.$i; {self._client} --server {server} ping --count 1 || break
            done"""], self.wire, timeout_s=900)
        stamps = stamps_in(said)
        assert None not in stamps and stamps.total() == CLIENTS, said[-500:] + self.journal()
        with self.login() as fresh:
            for each in (login, fresh):
                each.say(what)
                each.wait_for(re.escape(what), timeout_s=120)
        print(f"{what}: {stamps.total()} of {CLIENTS} answered, stamps {dict(stamps)}; ssh goes on", flush=True)


def with_the_agent(node):
    """As the packages leave them, with control groups of version 2, and a holder that is another user."""
    node.serve("")
    node.must("""systemctl is-active driftlock-agent; install -m 600 -o nobody /etc/driftlock/client.key /run/job.key
        systemd-run --unit job --uid nobody driftlock --key-file /run/job.key --timeout 60s lock job --term 60s""")
    until("it holds", lambda: "process" in node.guest.run("driftlock holders job"), 120)
    node.must("systemctl freeze job")
    until("it is named", lambda: "is frozen" in node.guest.run("driftlock --json clients"), 120)
    node.must("kill -KILL $(systemctl show -P MainPID job)")
    until("its death is witnessed", lambda: "died" in node.guest.run("driftlock history job"), 120)
    print("the installed agent reports a frozen holder, and its death", flush=True)


def over_af_xdp(node, login):
    def by_queue():
        return [int(count) for count in re.findall(r"rx_queue_\d+_packets: (\d+)", node.must("ethtool -S eth0"))]
    node.serve(DRIVEN + 'device = "net_af_xdp0,iface=eth0"', "huge_pages")
    before = by_queue()
    node.crowd("AF_XDP on igb", NODE, login)
    received = [now - then for now, then in zip(by_queue(), before)]
    print(f"  packets by receive queue: {received}", flush=True)
    assert len(received) >= 2 and min(received) > CLIENTS, received  # ARP and ssh are fewer
    node.ping(NODE6)


def over_vfio(node, login):
    node.must("systemctl stop driftlockd; echo 1 >/sys/class/net/eth0/device/sriov_numvfs")
    node.serve(DRIVEN + f'device = "{VIRTUAL}"', "pci", "huge_pages")
    node.crowd("igbvf by vfio", NODE, login)
    node.ping(NODE6)
    node.must("systemctl stop driftlockd; echo 0 >/sys/class/net/eth0/device/sriov_numvfs")


def over_socket(node, login):
    """The 82576 stamps PTP alone. igb_latch has it take IPv4 for that, where the second byte says version 2."""
    node.serve(f'address = "{KERNEL}"', "phc")
    run(["nft", "table ip t { chain c { type filter hook output priority 0; udp dport 4780 ip ecn set ect0; }; }"],
        node.wire)
    latch = start(node.guest, "/tmp/igb_latch /sys/class/net/eth0/device/resource0 ipv4", "latch.log")
    node.crowd("kernel socket", KERNEL, login)
    # The one latch goes to the first packet of a burst: of a single ping that is its session's open.
    stamps = node.ping(KERNEL, count=10)
    print(f"  pings far apart: stamps {dict(stamps)}", flush=True)
    assert stamps["hardware"] > 0, node.journal()
    node.must(f"kill {latch}")


def over_a_bond_that_comes_late(node):
    node.configure(DRIVEN + 'device = "net_af_packet0,iface=bond7"')
    node.guest.run("systemctl start driftlockd")
    until("it was started more than ten times", timeout_s=300,
          check=lambda: int(node.must("sleep 2; systemctl show -P NRestarts driftlockd")) > 10)
    for _ in range(2):  # and once more, after it has gone
        node.must("""ip link delete bond7 || true; ip link add bond7 up type bond mode active-backup
            ip link set eth0 down; ip link set eth0 master bond7""")
        until("it serves", lambda: "bytes from" in run(["ping", "-c1", NODE], node.wire, check=False), 300)
        node.ping(NODE)
    print("af_packet on a bond that comes late, and is made again: answered", flush=True)


def main():
    need_qemu()
    need_namespaces()
    lab_folder, top, build, driftlock, igb_latch = map(os.path.abspath, sys.argv[1:])
    folder = f"{lab_folder}/service"
    shutil.rmtree(folder, ignore_errors=True)
    os.makedirs(folder)
    run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", f"{folder}/login"])
    kernel, initramfs, drives = debian_guest.prepare(lab_folder, top, build, [igb_latch, f"{folder}/login.pub"])
    with contextlib.ExitStack() as stack:
        wire = stack.enter_context(Namespace("service"))
        run(["sh", "-ec", f"""ip tuntap add node mode tap; ip link set node up
            ip address add fd00::2/64 dev node nodad
            for i in $(seq {CLIENTS}); do ip address add 10.0.1.$i/16 dev node; done"""], wire)
        guest = stack.enter_context(Lab(folder, kernel, initramfs)).start(
            "node", KERNEL, dpdk=True, wire=wire, more=["-smp", "2", "-m", "1536", *drives], boot=debian_guest.BOOT)
        guest.wait_until_up()
        node = Appliance(guest, wire, folder, driftlock)
        node.install()
        with_the_agent(node)
        with node.login() as login:
            for over in (over_af_xdp, over_socket, over_vfio):
                over(node, login)
        over_a_bond_that_comes_late(node)


if __name__ == "__main__":
    main()
