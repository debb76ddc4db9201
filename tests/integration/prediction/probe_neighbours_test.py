"""The probe on a lossy path, beside other programs, and after it was killed."""

import json
import signal

from network_site import BOTH, SERVERS, USER6, add_both, fails, run_cases, sh, succeeds
from harness import until

PAIRS = """
    import sys, driftlock
    with driftlock.Client(sys.argv[1]) as client:
        for _ in range(20):
            client.lock("job", wait=30).release()
"""


def watched(network):
    veth = network.join()
    add_both(network.node, veth.left, 1)
    network.start(f"port.address={BOTH}")
    return veth.right


def watch(network, interface):
    probe = network.command("--json", "probe", "--interface", interface, "--watch-only", "--interval", "200ms")
    probe.wait_for('"clients"')
    return probe


def clients_seen(probe):
    return [client for line in probe.output.splitlines() if line.startswith("{")
            for client in json.loads(line).get("clients", [])]


def total(probe, name):
    return sum(client[name] for client in clients_seen(probe))


def all_see_traffic(network, *probes, server=SERVERS[0]):
    before = [total(probe, "replies") for probe in probes]
    succeeds(network.python(PAIRS, server))
    until("each has seen it", lambda: all(total(probe, "replies") >= seen + 40 for probe, seen in zip(probes, before)))


def case_repeats_and_losses_over_ipv6(network):
    probe = watch(network, watched(network))
    # The first sending of each eighth acquire is lost.
    sh(network.node, """nft 'table inet t { chain c { type filter hook input priority 0;
        udp dport 4780 @th,448,8 3 numgen inc mod 8 0 drop; }; }'""")
    all_see_traffic(network, probe, server=SERVERS[1])
    assert total(probe, "repeats") >= total(probe, "losses") >= 3, probe.output
    assert all(each["client"].startswith(f"[{USER6}]:") and each["node"] == SERVERS[1] for each in clients_seen(probe))


def case_beside_other_probes_and_filters(network):
    interface = watched(network)
    first, second = watch(network, interface), watch(network, interface)
    all_see_traffic(network, first, second)
    first.stop()
    all_see_traffic(network, second)
    sh(network.user, f"tc qdisc delete dev {interface} clsact")
    lines = len(second.output.splitlines())
    until("it has noticed", lambda: len(second.output.splitlines()) > lines + 1)
    all_see_traffic(network, second)
    third = watch(network, interface)
    sh(network.user, f"""tc qdisc replace dev {interface} clsact
        tc filter add dev {interface} ingress pref 50000 protocol ip u32 match u32 0 0 flowid 1:1""")
    all_see_traffic(network, second, third)
    assert second.stop() == third.stop() == 0
    left = sh(network.user, f"tc filter show dev {interface} ingress")
    assert "u32" in left and "bpf" not in left, left


def case_what_a_killed_probe_leaves(network):
    interface = watched(network)
    for mend in (lambda: succeeds(network.command("setup", "--only", "bpf", "--apply")),
                 lambda: watch(network, interface).stop()):
        probe = watch(network, interface)
        assert "killed" not in succeeds(network.command("doctor", "--only", "bpf"))
        probe.send_signal(signal.SIGKILL)
        probe.wait()
        fails(network.command("doctor", "--only", "bpf"), "was killed", interface)
        mend()
        assert not sh(network.user, f"tc filter show dev {interface} ingress; tc filter show dev {interface} egress")


if __name__ == "__main__":
    run_cases(globals())
