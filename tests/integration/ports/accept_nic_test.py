"""`driftlock accept-nic` on veth: its report, the causes that it names, and the state that it leaves."""

import json
import os
import pathlib
import re
import signal

from network_site import NODE4, NODE6, USER4, add_both, fails, run_cases, sh
from netns import Process

NIC_AT = "0000:af:00.0"
# One card in a stand-in for /sys, and a pool of huge pages.
MACHINE = """mount -t tmpfs none /sys/bus; mkdir -p /sys/bus/pci/devices/{at}; cd /sys/bus/pci/devices/{at}
    echo 0x8086 >vendor; echo {device} >device; ln -s ../{driver} driver; ln -s ../7 iommu_group
    mkdir -p /lib/firmware; mount -t tmpfs none /lib/firmware
    mount -t tmpfs none /sys/kernel/mm; mkdir -p /sys/kernel/mm/hugepages/hugepages-2048kB
    echo {pages} >/sys/kernel/mm/hugepages/hugepages-2048kB/free_hugepages; exec "$@" """


def machine(driver="vfio-pci", device="0x1889", pages=0):
    return ["unshare", "--mount", "sh", "-ec", MACHINE.format(at=NIC_AT, driver=driver, device=device, pages=pages),
            "sh"]


class Trial:
    """The peer is the user's namespace, unless the arguments name another."""

    def __init__(self, network, nic, *arguments, address=NODE4, prefix=()):
        self.file = network.site.folder / "report.txt"
        self.temporary = network.site.folder / "temporary"
        self.temporary.mkdir(exist_ok=True)
        program = pathlib.Path(network.driftlock).resolve()
        if not any(word.startswith("--peer") for word in arguments):
            arguments += ("--peer-machine", f"ip netns exec {network.user.name}")
        self.process = network.enter_context(Process(
            [*prefix, program, "accept-nic", nic, "--address", address, "--report", self.file, "--set",
             "port.idle_sleep_us=100", "--duration", "300ms", *arguments],
            network.node, {"PATH": f"{program.parent}:{os.environ['PATH']}", "TMPDIR": str(self.temporary)}))

    def report(self, *codes):
        assert self.process.wait(120) in codes, self.process.output
        assert not list(self.temporary.iterdir())
        return self.file.read_text()


def has(report, *patterns):
    for pattern in patterns:
        assert re.search(pattern, report, re.MULTILINE), (pattern, report)


def state_of(network, interface):
    return sh(network.node, f"ip -d link show {interface}; ip -4 address; ip -4 route; ethtool -l {interface}; "
                            f"ethtool -k {interface}; tc qdisc show dev {interface}")


def case_second_machine(network):
    veth = network.join(queues=4)
    add_both(network.node, veth.left, 20)
    before = state_of(network, veth.left)
    for address in (NODE4, NODE6):
        report = Trial(network, veth.left, "--set", "port.lcores=2", address=address).report(1)
        has(report, r"\A\S+ is accepted with warnings", r"driver veth .* receive queues 4",
            r"^warning +timestamping +.* in software only", r"^good +queues +.* by 2 lcores",
            r"^good +ping +round trip: median \d", r"^note +stamps +requests have tsc stamps",
            r"^good +locks +1 client: [1-9]\d* pairs", r"^good +locks +16 clients: [1-9]\d* pairs",
            r"^good +restored", r"^The node's log:", r"info ended")
        assert not re.search("[0-9a-f]{64}", report), "a report is for others to read"
        assert state_of(network, veth.left) == before
    print(report)


def case_second_port(network):
    veth = network.wire(network.node, network.node)
    has(Trial(network, veth.left, "--peer-port", veth.right).report(2), r"^error +peer", "no route")
    sh(network.node, f"ip address add {USER4}/24 dev {veth.right}")
    has(Trial(network, veth.left, "--peer-port", "lo").report(2), f"begins at {veth.right}")
    has(Trial(network, veth.left, "--peer-port", veth.right, address=USER4).report(2), "would stay in this machine")
    trial = Trial(network, veth.left, "--peer-port", veth.right, "--json")
    trial.report(1)
    figures = json.loads(trial.process.output)["figures"]
    assert figures["pings"]["count"] == 320 and [load["clients"] for load in figures["loads"]] == [1, 16], figures
    crossed = int(re.search(r"rx_queue_0_xdp_redirect: (\d+)", sh(network.node, f"ethtool -S {veth.left}"))[1])
    assert crossed >= 320 + 2 * sum(load["pairs"] for load in figures["loads"]), (crossed, figures)


def case_wrong_binding_and_missing_firmware(network):
    report = Trial(network, NIC_AT, prefix=machine(driver="iavf")).report(2)
    has(report, r"\A\S+ is not accepted", r"vendor 0x8086, device 0x1889.* bound to iavf",
        rf"^error +pci +{NIC_AT} is not bound to vfio-pci", f"driverctl set-override {NIC_AT} vfio-pci")
    assert "The node's log" not in report
    has(Trial(network, NIC_AT, prefix=machine(device="0x159b")).report(2), r"^error +pci .* firmware file .*ice\.pkg")


def case_too_few_huge_pages(network):
    veth = network.join()
    has(Trial(network, veth.left, prefix=machine(pages=5)).report(1),
        r"^warning +huge_pages +10 MiB free, 64 MiB wanted", "vm.nr_hugepages=32", r"^note +driver +no huge pages",
        r"^good +locks")


def case_the_driver_keeps_its_memory_beside_many_lcores(network):
    for lcores in (1, 7, 32):
        report = Trial(network, NIC_AT, "--set", f"port.lcores={lcores}", prefix=machine(driver="iavf")).report(2)
        buffers_mib = lcores * 4096 * 2432 / 2**20
        assert int(re.search(r"(\d+) MiB wanted", report)[1]) - buffers_mib >= 54, report


def case_other_causes(network):
    veth = network.join()
    has(Trial(network, "absent0").report(2), "there is no interface 'absent0'")
    has(Trial(network, veth.left, "--set", "port.lcores=2").report(2), "fewer receive queues than port.lcores")
    has(Trial(network, veth.left, prefix=["setpriv", "--bounding-set=-net_raw"]).report(2),
        "the node does not start", "lacks: CAP_NET_RAW")
    has(Trial(network, veth.left, "--peer-machine", "absent-launcher").report(2), "absent-launcher: not found")
    has(Trial(network, veth.left, "--timeout", "300ms", "--set", "port.vlan=7").report(2),
        "no datagram of the peer has reached the node", "client 1 of 16 gets no session")
    fails(network.command("accept-nic", veth.left, "--address", NODE4), "name one peer")
    fails(Trial(network, veth.left, "--set", "port.lcores=0").process, "port.lcores")


def case_an_interrupted_trial_restores_the_interface(network):
    """The launcher changes the interface as a driver may, while the node runs."""
    veth = network.join()
    before = state_of(network, veth.left)
    changed = network.site.folder / "changed"
    os.mkfifo(changed)
    launcher = f"sh -c 'ip link set {veth.left} mtu 1400 promisc on; echo >{changed}; exec sleep 100' --"
    trial = Trial(network, veth.left, "--peer-machine", launcher)
    trial.process.wait_for("the node serves")
    changed.read_text()
    assert "xdp" in state_of(network, veth.left)
    trial.process.send_signal(signal.SIGTERM)
    report = trial.report(128 + signal.SIGTERM)
    has(report, "was interrupted", "had changed, and are restored", "info ended")
    assert "of the peer has reached" not in report, report
    assert state_of(network, veth.left) == before


if __name__ == "__main__":
    run_cases(globals())
