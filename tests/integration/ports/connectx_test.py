"""A node on a stand-in for a ConnectX, whose MTU is the kernel's too. SHARED_MTU_LIBRARY names the stand-in."""

import os

from network_site import NODE4, SERVERS, add_both, run_cases, sh

CARD = """mount -t tmpfs none /sys/bus; mkdir -p /sys/bus/pci/devices/0000:af:00.0
    ln -s ../mlx5_core /sys/bus/pci/devices/0000:af:00.0/driver; exec "$@" """


def case_the_kernel_keeps_its_mtu_and_addresses(network):
    veth = network.join(mtu=9000)
    veth.full_checksums()
    add_both(network.node, veth.left, 1)
    card = ["unshare", "--mount", "sh", "-ec", CARD, "sh", "env", f"SHARED_MTU_NIC={veth.left}",
            f"LD_PRELOAD={os.environ['SHARED_MTU_LIBRARY']}", "ASAN_OPTIONS=verify_asan_link_order=0"]
    # The card would keep the node's datagrams from the kernel, which must not refuse them.
    network.python("""
        import signal, socket
        sink = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        sink.bind(("0.0.0.0", 4780))
        print("ready")
        signal.pause()
    """, namespace=network.node).wait_for("ready")

    def state(mtu):
        sh(network.user, f"ping -c1 -W10 -M do -s {mtu - 28} {NODE4}")
        return sh(network.node, f"cat /sys/class/net/{veth.left}/mtu; ip -4 address; ip -4 route")

    for mtu in (9000, 1500, 1400):
        sh(network.node, f"ip link set {veth.left} mtu {mtu}")
        before = state(mtu)
        daemon = network.start("port.kind=dpdk", "port.device=0000:af:00.0", f"port.address={NODE4}",
                               "port.huge_pages=false", prefix=card)
        network.ping(SERVERS[0])
        assert state(mtu) == before
        assert daemon.stop() == 0, daemon.output
        assert state(mtu) == before


if __name__ == "__main__":
    run_cases(globals())
