"""`driftlock accept-nic` on the emulated igb, in a guest with two ports. One is the peer of the other: of a virtual
function beside its PHC, and of a whole port with the wrong driver, with too few huge pages, and as it should be.
The reports stay in the lab's folder.

usage: accept_nic_test.py FOLDER PROGRAM...
"""

import re
import sys

import image
from dpdk_test import VIRTUAL, WHOLE, give_to_dpdk
from lab import Lab, need_qemu

PAGES = "/sys/kernel/mm/hugepages/hugepages-2048kB"


def accept(node, name, codes, *patterns, trial=f"{WHOLE} --address 10.0.0.11 --peer-port eth0"):
    said = node.run(f"driftlock accept-nic {trial} --report /tmp/{name}.txt "
                    "--timeout 30s --set port.idle_sleep_us=100 --set port.idle_after_us=1000; echo exit $?",
                    timeout_s=600)
    report = node.fetch(f"/tmp/{name}.txt")
    print(report, flush=True)
    assert int(said.split()[-1]) in codes, said
    for pattern in patterns:
        assert re.search(pattern, report, re.MULTILINE), pattern


def state_of(node):
    return node.run(f"readlink /sys/bus/pci/devices/{WHOLE}/driver; cat {PAGES}/nr_hugepages {PAGES}/free_hugepages; "
                    "ip link; ip -4 address; ip route; pidof driftlockd; ls -d /tmp/driftlock-*")


def main():
    need_qemu()
    folder, *programs = sys.argv[1:]
    kernel, initramfs = image.build(folder, *programs)
    with Lab(f"{folder}/accept_nic", kernel, initramfs) as lab:
        node = lab.start("node", "10.0.0.1/24", dpdk=True)
        node.wait_until_up()
        for module in image.VFIO_MODULES:
            node.run(f"insmod /modules/{module.split('/')[-1]}.ko")
        node.run(f"echo {WHOLE} >/sys/bus/pci/drivers/igb/bind")
        accept(node, "wrong-binding", [2], "is not accepted", "bound to igb", r"^error +pci .* is not bound to vfio")
        node.run(f"echo 32 >{PAGES}/nr_hugepages; echo 1 >/sys/class/net/eth0/device/sriov_numvfs; "
                 "ip addr add 10.0.1.1/24 dev eth1; ip link set eth1 up")
        give_to_dpdk(node, VIRTUAL)
        # An emulated guest may be late enough for a warning about repeated requests, or slow reads of the PHC.
        accept(node, "virtual-function", [0, 1], "port.stamps_phc=/dev/ptp0", "200 reads of .*ptp0", r"^good +locks",
               trial=f"{VIRTUAL} --address 10.0.1.11 --peer-port eth1")
        node.run(f"echo {WHOLE} >/sys/bus/pci/drivers/igb/unbind; echo 4 >{PAGES}/nr_hugepages")
        give_to_dpdk(node, WHOLE)
        accept(node, "few-pages", [1], r"^warning +huge_pages +8 MiB free, 64 MiB wanted")
        node.run(f"echo 32 >{PAGES}/nr_hugepages")
        before = state_of(node)
        accept(node, "ready", [0, 1], r"^good +pci", r"^good +huge_pages", r"^good +queues", r"^note +stamps",
               r"^good +locks +1 client: [1-9]", r"^good +locks +16 clients: [1-9]", "info ended")
        assert state_of(node) == before, before


if __name__ == "__main__":
    main()
