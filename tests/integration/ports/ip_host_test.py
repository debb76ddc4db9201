"""A node that does IP itself is a good host, as a kernel at the other end of the wire sees it."""

from netns import Process
from network_site import NODE4, NODE6, SERVERS, add_both, driven, fails, run_cases, sh, succeeds
from harness import until

LARGEST_REQUESTS = """
    import sys, driftlock
    with driftlock.Client(sys.argv[1]) as client:
        names = [f"{i:02}" * 32 for i in range(16)]
        group, long = client.lock_all(names, wait=30), client.lock("n" * 1024)
        assert len(client.held()) == 17 and all(client.query(name).holders == 1 for name in names)
"""


def case_ping_wrong_port_and_small_mtu(network):
    veth = network.join(mtu=1280)
    for driver in ("net_af_xdp0", "net_af_packet0"):
        daemon = network.start(*driven(veth.left, driver))
        sh(network.user, f"ip neigh flush all; ping -c1 -W10 {NODE4}; ping -c1 -W10 {NODE6}")
        wrong = [server.replace("4780", "4790") for server in SERVERS]
        refused = [network.command("--server", each, "--timeout", "1s", "ping") for each in wrong]
        refused.append(network.python("import sys, driftlock; driftlock.Client(sys.argv[1], patience=1)", wrong[1]))
        for server in SERVERS:
            succeeds(network.python(LARGEST_REQUESTS, server))
            succeeds(network.command("--server", server, "holders", "--mine"))
        for each in refused:
            fails(each, "refused")
        assert daemon.stop() == 0 and "conflict" not in daemon.output, daemon.output


def case_announces_itself_and_names_a_rival(network):
    veth = network.join()
    former = "02:00:00:00:00:99"
    for address in (NODE4, NODE6):
        sh(network.user, f"ip neigh add {address} lladdr {former} dev {veth.right} nud stale")
    daemon = network.start(*driven(veth.left))
    own = sh(network.node, f"cat /sys/class/net/{veth.left}/address").strip()
    until("both entries are new", lambda: all(own in sh(network.user, f"ip neigh show {each}")
                                              for each in (NODE4, NODE6)))
    daemon.stop()
    add_both(network.user, veth.right, 1)
    daemon = network.start(*driven(veth.left))
    rival = sh(network.user, f"cat /sys/class/net/{veth.right}/address").strip()
    for address in (NODE4, NODE6):
        daemon.wait_for(f"address conflict.*{address}.*{rival}")
    assert network.metric("driftlock_port_address_conflicts_total") >= 2


def case_answers_leave_by_the_gateway(network):
    """Requests come by a router whose MAC address takes nothing back."""
    router = network.namespace("router")
    lan, far = network.wire(network.node, router), network.wire(router, network.user)
    sh(router, f"""sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv4.conf.all.arp_ignore=1
        sysctl -qw net.ipv4.conf.all.rp_filter=0 net.ipv4.conf.default.rp_filter=0
        ip link add gateway link {lan.right} up type macvlan
        nft 'table inet t {{ chain c {{ type filter hook forward priority 0; iif {lan.right} drop; }}; }}'""")
    add_both(router, lan.right, 3)
    add_both(router, "gateway", 4)
    add_both(router, far.left, 1, net=6)
    add_both(network.user, far.right, 2, net=6)
    sh(network.user, "ip route add default via 10.99.6.1; ip route add default via fd00:99:6::1")
    daemon = network.start(*driven(lan.left))
    for each in [network.command("--server", server, "--timeout", "1s", "ping") for server in SERVERS]:
        fails(each, "no answer")
    daemon.stop()
    network.start(*driven(lan.left), "port.gateway=10.99.5.4,fd00:99:5::4")
    for server in SERVERS:
        network.ping(server)
    sh(network.user, f"ping -c1 -W10 {NODE4}; ping -c1 -W10 {NODE6}")


def case_mirror_shows_both_ways_with_their_dscp(network):
    daemon = network.start(*driven(network.join().left), "port.dscp=46")
    sh(network.node, "ip link add driftlock-cap up type veth peer name driftlock-end; ip link set driftlock-end up")
    daemon.wait_for("the mirror gets a copy")
    with Process(["tcpdump", "--immediate-mode", "-lnvv", "-i", "driftlock-cap", "udp"], network.node) as dump:
        dump.wait_for("listening")
        for server in SERVERS:
            network.ping(server)
        for seen in (f"> {NODE4}.4780", "tos 0xb8", f"{NODE4}.4780 >.*sum ok", f"class 0xb8.*{NODE6}.4780 >.*sum ok"):
            dump.wait_for(seen)
    sh(network.node, "ip link delete driftlock-cap")
    daemon.wait_for("the mirror is off")


def case_vlan_with_and_without_its_tag(network):
    """ARP as a NIC delivers it that strips tags, and as one that does not: the answer has the tag."""
    veth = network.join()
    network.start(*driven(veth.left, address=NODE4), "port.vlan=7")
    with Process(["tcpdump", "--immediate-mode", "-lne", "-i", veth.right], network.user) as dump:
        dump.wait_for("listening")
        for sender, tag in (("01", "81000008"), ("02", "81000007"), ("03", "")):
            mac = "0200000000" + sender
            frame = f"ffffffffffff {mac} {tag} 0806 0001080006040001 {mac} 0a630502 000000000000 0a630501"
            succeeds(network.python("""
                import socket, sys
                socket.socket(socket.AF_PACKET, socket.SOCK_RAW).sendto(bytes.fromhex(sys.argv[2]), (sys.argv[1], 0))
            """, veth.right, frame))
        for sender in ("02", "03"):
            dump.wait_for(f"> 02:00:00:00:00:{sender}.*vlan 7.*Reply {NODE4}")
        assert "> 02:00:00:00:00:01" not in dump.output, dump.output


if __name__ == "__main__":
    run_cases(globals())
