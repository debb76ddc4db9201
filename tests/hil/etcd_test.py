"""The unit driftlock-etcd under systemd, beside the distribution's own etcd service. A Debian guest is node 1, and is
installed by its script. Nodes 2 and 3 run on the host.

usage: etcd_test.py FOLDER TOP BUILD DRIFTLOCK IGB_LATCH
"""

import contextlib
import os
import sys
import tempfile

import debian_guest
from debian_guest import must
from harness import until
from lab import Guest, Lab, need_qemu
from netns import Namespace, Process, need_namespaces, run

# An emulated machine needs more time for each renewal.
SETTINGS = ["--set=clock.trust_unsynchronized=true", "--set=clock.assumed_error_ns=1000000000",
            "--set=clock.lost_half_width_ns=2000000000",
            "--set=cluster.ownership_ms=10000", "--set=cluster.etcd_timeout_ms=5000"]


def wait_until_whole(guest: Guest, what: str) -> None:
    doctor = "driftlock doctor --only etcd"
    until(lambda: f"{what}\n" + guest.run(f"{doctor}; journalctl -u driftlock-etcd -n 100 | cut -c -400"),
          lambda: guest.run(f"sleep 2; {doctor}").count(":4790 is healthy") == 3, 300)


def check_units(guest: Guest) -> None:
    must(guest, "systemctl start etcd || { journalctl -u etcd -n 20; false; }")
    other = must(guest, "systemctl is-active etcd; systemctl show -P MainPID etcd")
    must(guest, "cd /tmp; tar xf node1.tar; node1/install")
    wait_until_whole(guest, "etcd has three members")
    print(must(guest, """driftlock --timeout 300s run job --wait 300s --term 60s -- printenv DRIFTLOCK_TOKEN
        systemctl is-enabled driftlock-etcd; ps -o user:20=,unit= -C etcd"""), flush=True)
    until("the node has listed the members", lambda: "10.0.0.3" in guest.run("cat /var/lib/driftlock-etcd/endpoints"))
    must(guest, "systemctl kill -s KILL driftlock-etcd")
    wait_until_whole(guest, "systemd has restarted the member")
    must(guest, "systemctl stop driftlock-etcd; rm -r /var/lib/driftlock-etcd/data; systemctl start driftlock-etcd")
    wait_until_whole(guest, "the member has joined without its data")
    must(guest, "dpkg --purge driftlockd; test ! -e /var/lib/driftlock-etcd")
    assert must(guest, "systemctl is-active etcd; pgrep -x etcd") == other
    print("the member returned after a kill and after the loss of its data; the other etcd ran on", flush=True)


def main() -> None:
    need_qemu()
    need_namespaces()
    lab, top, build, command = map(os.path.abspath, sys.argv[1:5])
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm"))
        for words in (["-o", f"{folder}/guest"], ["-o", f"{folder}/host", "--in-place"]):
            run([command, "cluster", "init", "10.0.0.1", "10.0.0.2", "10.0.0.3", *SETTINGS, *words])
        run(["bash", "-ec", """cd "$0"; apt-get download etcd-server; tar cf node1.tar -C guest node1
            for n in 2 3; do cp guest/node1/{keys.toml,cluster.key,etcd-authority.pem} host/node$n; done
            mv etcd-server*.deb etcd.deb""", folder], timeout_s=600)
        kernel, initramfs, drives = debian_guest.prepare(lab, top, build, [f"{folder}/node1.tar", f"{folder}/etcd.deb"])
        wire = stack.enter_context(Namespace("etcd"))
        run(["sh", "-ec", """ip tuntap add node mode tap; ip link set node up
            for n in 2 3; do ip address add 10.0.0.$n/24 dev node; done"""], wire)
        guest = stack.enter_context(Lab(f"{lab}/etcd", kernel, initramfs)).start(
            "node", "10.0.0.1", wire=wire, more=["-m", "1536", *drives], boot=debian_guest.BOOT)
        guest.wait_until_up()
        must(guest, """cd /tmp; tar xf /dev/vdb; udevadm settle; ip address add 10.0.0.1/24 dev eth0
            ip link set eth0 up; echo 127.0.0.1 localhost >>/etc/hosts
            dpkg -i driftlock_*.deb driftlockd_*.deb etcd.deb""")
        for config in (f"{folder}/host/node{number}/driftlockd.toml" for number in (2, 3)):
            stack.enter_context(Process([command, "cluster", "etcd", "--node-config", config], wire))
            stack.enter_context(Process([f"{build}/src/node/driftlockd", "--config", config], wire))
        check_units(guest)


if __name__ == "__main__":
    main()
