"""Addresses as they are: both families, several for one node or name, and ones that change under held locks."""

import pathlib
import shutil
import time

from netns import add_address
from network_site import BOTH, NODE4, NODE6, SERVERS, USER4, USER6, add_both, fails, run_cases, sh, succeeds
from harness import fetch, until

TERM_S = 4
HOLDER = """
    import sys, driftlock
    client = driftlock.Client(sys.argv[1], term=int(sys.argv[2]))
    lock = client.lock("python " + sys.argv[1], wait=30)
    print("locked")
    for _ in sys.stdin:
        client.lock("another", wait=30).release()
        print("held", lock.still_held() and client.query(lock.key).token == lock.token)
"""
MANY_LOCKS = """
    import sys, driftlock
    with driftlock.Client(sys.argv[1]) as client:
        locks = [client.lock(f"lock {i}", wait=30) for i in range(20)]
        print(*{client.query(lock.key).address.rpartition(":")[0] for lock in locks})
"""


class Holders:
    """The command, which is the C++ library, and Python hold a lock by each of these servers."""

    def __init__(self, network, *servers, term_s=TERM_S):
        self._term_s = term_s
        self._commands = [network.command("--server", each, "lock", f"command {each}", "--term", f"{term_s}s")
                          for each in servers]
        self._programs = [network.python(HOLDER, each, str(term_s)) for each in servers]
        for each in self._commands + self._programs:
            each.wait_for("locked")

    def outlast_a_lease(self):
        time.sleep(self._term_s + 0.5)
        for each in self._programs:
            each.forget()
            each.say("check")
            assert each.wait_for(r"held (\w+)").group(1) == "True"
        assert all(each.running() for each in self._commands), [each.output for each in self._commands]


def hosts_file(network):
    """What `ip netns exec` shows the user's programs as /etc/hosts. They have no name server."""
    folder = pathlib.Path("/etc/netns") / network.user.name
    folder.mkdir(parents=True)
    network.callback(shutil.rmtree, folder)
    (folder / "nsswitch.conf").write_text("hosts: files\n")
    (folder / "host.conf").write_text("multi on\n")
    return folder / "hosts"


def case_clients_keep_to_their_family(network):
    add_both(network.node, network.join().left, 1)
    network.start(f"port.address={BOTH}", "port.lcores=2", "metrics.address=[::1]:9478")
    for server, own in zip(SERVERS, (USER4, f"[{USER6}]")):
        assert succeeds(network.python(MANY_LOCKS, server)).split() == [own]
        for i in range(4):
            succeeds(network.command("--server", server, "lock", f"key{i}", "--detach", "--term", "60s"))
        locks = network.site.ask("holders")["locks"]
        assert {lock["lcore"] for lock in locks} == {0, 1}, locks
        assert all(lock["holders"][0]["address"].startswith(own) for lock in locks), locks
        for i in range(4):
            succeeds(network.command("unlock", f"key{i}"))
    assert "driftlock_ready 1" in fetch(network.site, "http://[::1]:9478/metrics")


def case_answers_come_from_the_address_asked(network):
    veth = network.join()
    for host in (1, 7):
        add_both(network.node, veth.left, host)
    add_address(network.node, veth.left, "fe80::1/64")
    network.start("port.address=::")
    for server in (*SERVERS, "10.99.5.7", "fd00:99:5::7", "[fd00:99:5::7]", f"[fe80::1%{veth.right}]:4780"):
        network.ping(server)
        succeeds(network.python(MANY_LOCKS, server))
    for wrong in ("[fd00::1", "[fd00::1]:0", "[node]:4780", "fd00::1::2"):
        fails(network.command("--server", wrong, "ping"), wrong)
        fails(network.python(MANY_LOCKS, wrong), "WrongArgument")


def case_client_gets_another_address(network):
    veth = network.join()
    add_both(network.node, veth.left, 1)
    network.start(f"port.address={BOTH}")
    holders = Holders(network, *SERVERS)
    sh(network.user, f"ip address flush dev {veth.right} scope global")
    add_both(network.user, veth.right, 3)
    holders.outlast_a_lease()


def case_name_has_several_addresses_and_moves(network):
    veth = network.join()
    add_address(network.node, veth.left, f"{NODE4}/24")
    hosts = hosts_file(network)
    hosts.write_text(f"10.99.5.3 locks\n{NODE4} locks\n")  # nobody has the first
    network.start("port.address=::")
    holders = Holders(network, "locks")
    add_address(network.node, veth.left, f"{NODE6}/64")
    hosts.write_text(f"{NODE6} locks\n")
    sh(network.node, f"ip address delete {NODE4}/24 dev {veth.left}")
    holders.outlast_a_lease()


def case_node_of_two_lcores_restarts_elsewhere(network):
    veth = network.join()
    for host in (1, 7):
        add_both(network.node, veth.left, host)
    hosts = hosts_file(network)
    hosts.write_text(f"{NODE4} locks\n")
    first = network.start(f"port.address={NODE4}", "port.lcores=2")
    holders = Holders(network, "locks")
    hosts.write_text("10.99.5.7 locks\n")
    first.stop()
    network.start("port.address=10.99.5.7", "port.lcores=2")
    holders.outlast_a_lease()


def case_nat_rebinds(network):
    router = network.namespace("nat")
    outside, inside = network.wire(network.node, router), network.wire(router, network.user)
    add_both(network.node, outside.left, 1)
    add_both(router, outside.right, 2)
    add_both(router, inside.left, 1, net=6)
    add_both(network.user, inside.right, 2, net=6)
    sh(network.user, "ip route add default via 10.99.6.1")
    # It forgets a mapping before the next renewal, and takes another port for the next.
    sh(router, """nft 'table ip t { chain c { type nat hook postrouting priority 100; snat to 10.99.5.2 random; }; }'
        sysctl -qw net.ipv4.ip_forward=1 net.netfilter.nf_conntrack_udp_timeout=1 \\
            net.netfilter.nf_conntrack_udp_timeout_stream=1""")
    network.start(f"port.address={NODE4}", "predict.mode=shadow")  # requests to renew would keep the mapping alive
    holders = Holders(network, SERVERS[0], term_s=8)

    def seen():
        return {lock["holders"][0]["address"] for lock in network.site.ask("holders")["locks"]}
    first = seen()
    holders.outlast_a_lease()
    until("both come from other ports", lambda: not seen() & first)


if __name__ == "__main__":
    run_cases(globals())
