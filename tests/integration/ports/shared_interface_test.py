"""A node on an interface that it shares with the kernel: all queues, the kernel's own traffic, changes, losses."""

import os
import re
import signal

from network_site import NODE4, SERVERS, add_both, driven, fails, run_cases, sh, succeeds
from harness import until

UNIT_RIGHTS = "setpriv", "--bounding-set=-all,+net_admin,+net_raw,+bpf,+perfmon,+ipc_lock,+sys_nice,+dac_override"
CROWD = """
    import sys, driftlock
    for i in range(32):
        for server in sys.argv[1:]:
            with driftlock.Client(server) as client:
                client.lock(f"lock {i}", wait=30).release()
"""


def case_every_queue_without_sys_admin(network):
    veth = network.join(queues=5)
    for settings in (["port.lcores=1"], ["port.lcores=2", f"probe.interface={veth.left}"]):
        daemon = network.start(*driven(veth.left), *settings, prefix=UNIT_RIGHTS)
        succeeds(network.python(CROWD, *SERVERS))
        taken = re.findall(r"rx_queue_\d+_xdp_redirect: (\d+)", sh(network.node, f"ethtool -S {veth.left}"))
        assert len(taken) == 5 and "0" not in taken, taken
        assert daemon.stop() == 0 and "xdp" not in sh(network.node, f"ip link show {veth.left}"), daemon.output
    network.start(*driven(veth.left + ",start_queue=0")).wait_for("not every receive queue leads to the node")


def case_memory_is_linear_in_the_queues(network):
    """The kernel keeps a record of each buffer of a socket's pool, in memory that no process is charged for."""
    def kernel_mib():
        with open("/proc/meminfo") as file:
            return sum(int(line.split()[1]) for line in file if line.startswith(("VmallocUsed", "SUnreclaim"))) / 1024

    queues = 32
    veth, before = network.join(queues=queues), kernel_mib()
    network.start(*driven(veth.left))
    succeeds(network.python(CROWD, *SERVERS))
    assert kernel_mib() - before < 3 * queues


def case_kernel_keeps_its_traffic(network):
    """At an address of its own, and at the node's very address."""
    veth = network.join()
    veth.full_checksums()
    network.python("""
        import socket
        echo = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
        echo.bind(("::", 7))
        print("ready")
        for _ in range(4):
            echo.sendto(*echo.recvfrom(4000))
    """, namespace=network.node).wait_for("ready")
    for host in (20, 1):
        sh(network.node, f"ip address flush dev {veth.left} scope global")
        add_both(network.node, veth.left, host)
        daemon = network.start(*driven(veth.left))
        for side in (network.node, network.user):
            sh(side, "ip neigh flush all")
        sh(network.node, "ping -c1 -W10 10.99.5.2; ping -c1 -W10 fd00:99:5::2")
        succeeds(network.python("""
            import socket, sys
            asker = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
            asker.settimeout(10)
            for address in sys.argv[1:]:
                asker.sendto(bytes(3000), (address, 7))
                assert asker.recv(4000) == bytes(3000)
        """, f"::ffff:10.99.5.{host}", f"fd00:99:5::{host}"))
        for server in SERVERS:
            network.ping(server)
        assert daemon.stop() == 0, daemon.output


def case_dhcp_reaches_the_kernel(network):
    """A server sends its offer to the address that it offers, which the kernel does not have yet."""
    veth = network.join()
    network.start(*driven(veth.left))
    client = network.python("""
        import socket, sys
        tap = socket.socket(socket.AF_PACKET, socket.SOCK_DGRAM, socket.htons(3))
        tap.bind((sys.argv[1], 3))
        print("ready")
        while True:
            print(tap.recv(2000)[-9:])
    """, veth.left, namespace=network.node)
    client.wait_for("ready")
    for server in SERVERS:
        network.ping(server)
    succeeds(network.python("""
        import socket
        server = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
        server.sendto(b"offer for 4", ("::ffff:10.99.5.1", 68))
        server.sendto(b"offer for 6", ("fd00:99:5::1", 546))
    """))
    client.wait_for("for 4")
    client.wait_for("for 6")


def case_link_is_followed(network):
    veth = network.join()
    daemon = network.start(*driven(veth.left))
    sh(network.user, f"ip link set {veth.right} down")
    daemon.wait_for("the link is down")
    assert network.metric("driftlock_port_link_up") == network.metric("driftlock_ready ") == 0
    assert "link" in network.site.ask("status")["not_ready_because"]
    sh(network.user, f"ip link set {veth.right} up")
    daemon.wait_for("the link is up")
    network.ping(SERVERS[0])
    assert network.metric("driftlock_port_link_losses_total") == 1


def case_changed_interface_ends_the_node(network):
    veth = network.join(queues=2)
    sh(network.user, f"ethtool -L {veth.right} tx 1")
    sh(network.node, f"ethtool -L {veth.left} rx 1")
    for change, cause in ((f"ethtool -L {veth.left} rx 2", "another number of receive queues"),
                          (f"ip link set {veth.left} address 02:00:00:00:00:42", "another MAC address"),
                          (f"ip address add {NODE4}/24 dev {veth.left}", "the kernel has taken"),
                          (f"ip link delete {veth.left}", "was removed")):
        daemon = network.start(*driven(veth.left))
        network.ping(SERVERS[0])
        sh(network.node, change)
        fails(daemon, cause)


def case_one_message_for_each_cause(network):
    veth = network.join(mtu=9000)
    fails(network.launch(*driven("absent0")), "no interface 'absent0'")
    fails(network.launch("port.kind=dpdk", "port.device=ff:1f.7"), "no PCI device 0000:ff:1f.7")
    fails(network.launch(*driven(veth.left), prefix=["setpriv", "--bounding-set=-net_raw"]), "lacks: CAP_NET_RAW")
    assert not (network.site.folder / "state").exists(), "waiting for a port uses epochs up"
    fails(network.launch(*driven(veth.left), "port.lcores=2"), "has 1 receive queues", "ethtool -L")
    fails(network.launch(*driven(veth.left)), "MTU of 9000")
    other = network.wire(network.node, network.user)
    network.start(*driven(other.left), prefix=["taskset", "-c", max(os.sched_getaffinity(0))])
    fails(network.launch(*driven(other.left)), "is in use")


def case_every_loss_is_counted(network):
    veth = network.join()
    sent = 6000
    for driver in ("net_af_xdp0", "net_af_packet0"):
        daemon = network.start(*driven(veth.left, driver, NODE4))
        sh(network.user, f"ping -c1 -W10 {NODE4}")
        daemon.send_signal(signal.SIGSTOP)
        succeeds(network.python(f"""
            import socket, time
            out = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
            for i in range({sent}):
                out.sendto(bytes(160), ("{NODE4}", 4780))
                time.sleep(0 if i % 50 else 0.002)  # the wire itself is to lose none
        """))
        daemon.send_signal(signal.SIGCONT)
        lost = network.metric("driftlock_port_receive_drops_total")
        until("all are accounted for", lambda: lost + network.metric("driftlock_port_received_total") >= sent)
        assert 0 < lost < sent, lost
        daemon.stop()


if __name__ == "__main__":
    run_cases(globals())
