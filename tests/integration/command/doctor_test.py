#!/usr/bin/env python3
"""`driftlock doctor` and `driftlock setup` on set-ups broken on purpose, in a namespace of their own.
usage: doctor_test.py DRIFTLOCK"""
import json
import os
import pathlib
import socket
import subprocess
import sys
import tempfile
import time

from harness import etcd_member, until
from netns import Namespace, VethPair, need_namespaces, run

LEVELS = {"good": 0, "note": 0, "warning": 1, "error": 2}


class Host:
    def __init__(self, program, folder, namespace, interface):
        self.program = pathlib.Path(program).resolve()
        self.folder, self.namespace, self.interface = folder, namespace, interface
        self.before = []
        self.config = folder / "driftlockd.toml"
        self.keys = folder / "keys.toml"
        self.state = folder / "state"
        self.keys.write_text(subprocess.run([self.program, "keygen", "--write", "0"], check=True, text=True,
                                            capture_output=True).stdout)
        self.keys.chmod(0o600)
        self.state.mkdir(mode=0o700)
        self.configure()

    def configure(self, more=""):
        self.config.write_text(f"""
[node]
state_directory = "{self.state}"
[auth]
keys_file = "{self.keys}"
[admin]
socket = "{self.folder}/admin.sock"
[clock]
trust_unsynchronized = true
{more}
""")

    def call(self, command, *options, as_json=True):
        environment = {**os.environ, "PATH": f"{self.program.parent}:{os.environ['PATH']}"}
        return subprocess.run(
            ["ip", "netns", "exec", self.namespace.name, *self.before, self.program,
             *(["--json"] if as_json else []), command, "--node-config", self.config,
             "--interface", self.interface, *options],
            capture_output=True, text=True, env=environment, check=False)

    def findings(self, check, *options):
        """What doctor has found at one check, and that it makes sense."""
        ended = self.call("doctor", "--only", check, *options)
        said = json.loads(ended.stdout)
        assert said["exit"] == ended.returncode, ended
        worst = max([LEVELS[finding["level"]] for finding in said["findings"]], default=0)
        assert ended.returncode == worst, ended
        for finding in said["findings"]:
            assert finding["check"] == check and finding["what"], finding
            if LEVELS[finding["level"]] > 0:
                assert finding["why"] and finding["mend"], finding
        return said["findings"]

    def finds(self, check, level, part, *options):
        found = self.findings(check, *options)
        for finding in found:
            if finding["level"] == level and part in finding["what"]:
                return finding
        raise AssertionError(f"{check}: no {level} with {part!r}: {found}")

    def mends(self, check, level, part):
        """Finds it, shows what it would do, does it, and finds nothing any more."""
        finding = self.finds(check, level, part)
        shown = self.call("setup", "--only", check, as_json=False)
        assert shown.returncode == 1 and "nothing was changed" in shown.stdout, shown
        for command in finding["mend"]:
            assert command in shown.stdout, (command, shown)
        self.finds(check, level, part)  # showing changed nothing
        done = self.call("setup", "--only", check, "--apply")
        assert done.returncode == 0 and json.loads(done.stdout)["failed"] == 0, done
        # A link that has come up has its carrier a moment later.
        deadline = time.monotonic() + 10
        while any(LEVELS[left["level"]] > 0 for left in self.findings(check)):
            assert time.monotonic() < deadline, self.findings(check)
            time.sleep(0.1)
        again = self.call("setup", "--only", check, as_json=False)
        assert again.returncode == 0 and "nothing to do" in again.stdout, again


def check_dpdk_driver(host):
    host.configure(f'[port]\nkind = "dpdk"\naddress = "10.99.4.9"\ndevice = "net_af_xdp0,iface={host.interface}"')
    host.finds("dpdk_driver", "good", "librte_net_af_xdp")
    host.before = ["unshare", "--mount", "sh", "-ec", 'mount -t tmpfs none /usr/lib/*/dpdk; exec "$@"', "sh"]
    assert "port.kind" in host.finds("dpdk_driver", "error", "librte_net_af_xdp.so is not in")["mend"][1]
    host.before = []
    host.configure()


def check_selinux(host):
    log = host.folder / "audit.log"
    host.before = ["unshare", "--mount", "sh", "-ec", """mount -t tmpfs none /sys/fs; mount -t tmpfs none /var/log
        mkdir /sys/fs/selinux /var/log/audit; echo 1 >/sys/fs/selinux/enforce; cp $0 /var/log/audit; exec "$@" """, log]

    def denial(program="ptp4l", age_s=0, permissive=0):
        return (f'type=AVC msg=audit({time.time() - age_s:.3f}:7): avc:  denied  {{ sendto }} for  pid=9 '
                f'comm="{program}" path=0041 scontext=system_u:system_r:{program}_t:s0 '
                f'tcontext=system_u:system_r:unconfined_service_t:s0 tclass=unix_dgram_socket permissive={permissive}\n')
    log.write_text(denial("exim") + denial(age_s=3600) + denial(permissive=1) + "avc:  denied driftlock audit(")
    host.finds("selinux", "good", "nothing")
    log.write_text(denial() * 2)
    [found] = host.findings("selinux")
    assert "(allow ptp4l_t unconfined_service_t (unix_dgram_socket ( sendto )))" in found["mend"][0], found
    host.before = []


def check_nic(host):
    host.finds("nic", "good", "is up, driver veth")
    run(["ip", "link", "set", host.interface, "down"], host.namespace)
    host.mends("nic", "error", "is down")
    run(["ip", "link", "set", host.interface, "mtu", "1000"], host.namespace)
    host.mends("nic", "error", "MTU of 1000")
    host.interface, there = "gone", host.interface
    host.finds("nic", "error", "no interface 'gone'")
    host.interface = there
    host.finds("timestamping", "warning", "software only")
    host.finds("phc", "note", "no PTP clock")
    host.configure('source = "phc"\nphc_device = "/dev/ptp77"\n')
    host.finds("phc", "error", "/dev/ptp77 is not there")
    host.finds("time_sync", "error", "ptp4l does not run")
    tried = host.call("doctor", "--selftest")
    assert tried.returncode == 2 and "/dev/ptp77: no such device" in tried.stdout, tried
    host.configure()
    tried = host.call("doctor", "--selftest")
    assert tried.returncode == 0 and "no PTP clock to try" in tried.stdout, tried


def check_keys(host):
    host.finds("keys", "good", "its owner's alone")
    host.keys.chmod(0o644)
    host.mends("keys", "error", "can be read by others")
    assert host.keys.stat().st_mode & 0o777 == 0o600
    host.state.chmod(0o755)
    host.mends("keys", "error", "open to others")
    kept = host.keys.read_text()
    host.keys.write_text("[[client]]\nid = 1\nkey = \"short\"\n")
    host.finds("keys", "error", "key")
    host.keys.unlink()
    host.mends("keys", "error", "there is no")
    assert host.keys.read_text() != kept and host.keys.stat().st_mode & 0o777 == 0o600


def check_configuration(host):
    host.finds("configuration", "good", "is right")
    host.configure("[port]\nkind = \"sockets\"\nudp_prot = 4780\n")
    host.finds("configuration", "error", "udp_prot")
    assert "sockets" in host.finds("configuration", "error", "port.kind")["what"]
    host.configure()


def check_ports(host):
    host.finds("ports", "good", "free")
    program = ("import socket, sys; s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM);"
               "s.bind(('127.0.0.1', 4780)); print('bound', flush=True); sys.stdin.read()")
    with subprocess.Popen(["ip", "netns", "exec", host.namespace.name, sys.executable, "-c", program],
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as other:
        other.stdout.readline()
        host.finds("ports", "error", "127.0.0.1:4780 (port.udp_port) is taken")
        other.stdin.close()
    host.configure("[port]\naddress = \"203.0.113.9\"\n")
    host.finds("ports", "error", "no interface has the address 203.0.113.9")
    host.configure()


def check_polling(host):
    """A node that polls: what is proposed for the whole machine is shown, and not done here."""
    host.configure(f"[port]\nkind = \"dpdk\"\ndevice = \"net_af_xdp0,iface={host.interface}\"\n"
                   "address = \"10.99.4.1\"\ncpu = 999\nmemory_mib = 65536\n")
    host.finds("cpu", "error", "port.cpu is 999")
    pages = pathlib.Path("/proc/sys/vm/nr_hugepages").read_text()
    finding = host.finds("huge_pages", "warning", "65536 MiB wanted")
    assert "vm.nr_hugepages=32768" in finding["mend"][-1], finding
    shown = host.call("setup", "--only", "huge_pages", "--dry-run", as_json=False)
    assert shown.returncode == 1 and finding["mend"][-1] in shown.stdout, shown
    assert pathlib.Path("/proc/sys/vm/nr_hugepages").read_text() == pages
    host.configure(f"[port]\nkind = \"dpdk\"\ndevice = \"net_af_xdp0,iface={host.interface}\"\n"
                   "address = \"10.99.4.1\"\ncpu = 0\n")
    isolated = pathlib.Path("/sys/devices/system/cpu/isolated").read_text().strip()
    if not isolated:
        host.finds("cpu", "warning", "shared with other programs")
        host.finds("irq_affinity", "warning", "may arrive at processor 0")
    host.finds("bpf", "good" if os.path.exists("/sys/kernel/btf/vmlinux") else "error", "BTF")
    host.configure()


TWO_SOCKETS = """nodes=/sys/devices/system/node nic=/sys/bus/pci/devices/0000:af:00.0
    mount -t tmpfs none $nodes; mount -t tmpfs none /sys/bus/pci/devices
    echo 0-1 >$nodes/has_memory; mkdir $nic; echo 1 >$nic/numa_node
    pages() {{
      mkdir -p $nodes/node$1/hugepages/hugepages-2048kB; cd $nodes/node$1/hugepages/hugepages-2048kB
      echo $2 >nr_hugepages; echo $2 >free_hugepages
    }}
    pages 0 {far}; pages 1 {near}
    for cpu in {cpus}; do mkdir $nodes/node1/cpu$cpu; done; exec "$@" """


def check_two_sockets(host):
    """The NIC is at the second socket. A stand-in for /sys gives that socket's processors and huge pages."""
    def machine(far=0, near=38, cpus="2 3"):
        host.before = ["unshare", "--mount", "sh", "-ec", TWO_SOCKETS.format(far=far, near=near, cpus=cpus), "sh"]

    host.configure('[port]\nkind = "dpdk"\ndevice = "0000:af:00.0"\naddress = "10.99.4.9"\nlcores = 2')
    machine()
    host.finds("huge_pages", "good", "76 MiB free on the NIC's NUMA node 1")
    machine(far=16, near=16)
    mend = host.finds("huge_pages", "warning", "32 MiB free on the NIC's NUMA node 1")["mend"][-1]
    assert mend == "echo 38 > /sys/devices/system/node/node1/hugepages/hugepages-2048kB/nr_hugepages", mend
    machine(cpus="4 5 6 12")
    assert "cpu = 5\\n" in host.finds("cpu", "warning", "is not set")["mend"][0]
    machine(cpus="1 3 5 7")
    host.finds("cpu", "note", "not numbered in a row")
    host.before = []
    host.configure()


PCI_CARD = """mount -t tmpfs none /sys/bus; mkdir -p /sys/bus/pci/devices/0000:af:00.0; cd /sys/bus/pci/devices/*
    echo {vendor} >vendor; echo {device} >device; ln -s ../{driver} driver; ln -s ../7 iommu_group
    mkdir -p /lib/firmware; mount -t tmpfs none /lib/firmware; mkdir -p /lib/firmware/intel/ice/ddp
    for file in {firmware}; do touch /lib/firmware/intel/ice/ddp/$file; done; exec "$@" """


def check_particular_nics(host):
    """A stand-in for /sys has one card."""
    def card(vendor, device, driver="vfio-pci", firmware=""):
        script = PCI_CARD.format(vendor=vendor, device=device, driver=driver, firmware=firmware)
        host.before = ["unshare", "--mount", "sh", "-ec", script, "sh"]
        return " ".join(finding["what"] for finding in host.findings("pci"))

    host.configure('[port]\nkind = "dpdk"\ndevice = "0000:af:00.0"\naddress = "10.99.4.9"')
    for driver in ("vfio-pci", "uio_pci_generic"):
        assert "ready" not in card("0x15b3", "0x101d", driver)
        assert host.finds("pci", "error", "is a ConnectX")["mend"][-1].endswith(" mlx5_core")
    assert "is a ConnectX" not in card("0x15b3", "0x101d", "mlx5_core")
    assert "ice/ddp/ice.pkg" in card("0x8086", "0x159b")
    assert "firmware" not in card("0x8086", "0x159b", firmware="ice.pkg.xz")
    assert "firmware" not in card("0x8086", "0x1889"), "a virtual function loads none"
    host.before = []
    host.configure()


def check_etcd(program, folder):
    """An etcd that is healthy, one without a majority, and none."""
    def finds(level, part):
        ended = run([program, "--json", "doctor", "--only", "etcd", "--etcd", "127.0.0.1:2379",
                     "--node-config", folder / "none.toml"], namespace, check=False)
        found = json.loads(ended)["findings"]
        return found[0]["level"] == level and part in found[0]["what"] + found[0]["why"]

    hosts = {1: "127.0.0.1", 2: "127.0.0.2"}
    with Namespace("etcd") as namespace:
        with etcd_member(folder, hosts, 1, namespace):
            with etcd_member(folder, hosts, 2, namespace):
                until("etcd is healthy", lambda: finds("good", "is healthy"))
            assert finds("error", "does not answer the node")
        assert finds("error", "connect")


def main():
    program = sys.argv[1]
    need_namespaces()
    with tempfile.TemporaryDirectory(prefix="dl") as name, Namespace("doctor") as namespace, \
            Namespace("peer") as peer, \
            VethPair(namespace, "10.99.4.1/24", peer, "10.99.4.2/24") as veth:
        host = Host(program, pathlib.Path(name), namespace, veth.left)
        check_configuration(host)
        check_nic(host)
        check_dpdk_driver(host)
        check_selinux(host)
        check_keys(host)
        check_ports(host)
        check_polling(host)
        check_two_sockets(host)
        check_particular_nics(host)
        check_etcd(program, pathlib.Path(name))
        whole = host.call("doctor", as_json=False)
        assert "errors," in whole.stdout and whole.returncode in (0, 1, 2), whole
        print(whole.stdout)
    print("ok")


if __name__ == "__main__":
    main()
