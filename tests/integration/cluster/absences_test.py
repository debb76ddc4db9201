"""etcd or a node is absent: the others serve on, and the operator sees who counts and what a stop would cost."""

import signal
import time

from harness import until
from service import run_cases

GRACE_S = 6


def causes(service, number):
    return {(each["node"], each["cause"]) for each in service.ask(number, "status")["problems"]}


def outlast_grace(service):
    """Waits until each node has a lease that etcd's last confirmation could not have given it."""
    ends_ns = service.ask(1, "clock")["latest_ns"] + 2 * GRACE_S * 1_000_000_000
    for number in service.nodes:
        until("it serves on", lambda at=number: service.ask(at, "cluster").get("serve_until_ns", 0) > ends_ns)


def case_etcd_is_away(service):
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=GRACE_S * 1000)
    client = service.client(term=10)
    held = [client.lock(f"old/{i}", wait=30) for i in range(20)]
    service.etcd.send_signal(signal.SIGSTOP)
    outlast_grace(service)
    service.ask(1, "cluster", "drain")
    held += [client.lock(f"new/{i}", wait=30) for i in range(20)]
    before_ns = service.ask(1, "clock")["earliest_ns"]
    taken = service.ask(1, "lock", "long", "--detach", "--as-lease", "--term", "60s")
    assert taken["lease_end_ns"] >= before_ns + 60_000_000_000
    service.ask(1, "unlock", "long")
    assert (1, "etcd") in causes(service, 1)
    service.ask(1, "cluster", "undrain")
    service.etcd.send_signal(signal.SIGCONT)
    service.settled()
    time.sleep(GRACE_S)  # until then, nodes that have come back take nothing over
    service.fail_over(2)
    until("all locks are reclaimed", lambda: len(service.ask(1, "holders")["locks"]) == len(held))
    assert all(lock.still_held() for lock in held)


def case_two_of_three_serve_without_etcd(service):
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=GRACE_S * 1000)
    service.stop(3)
    service.settled()
    service.etcd.send_signal(signal.SIGKILL)
    outlast_grace(service)
    assert service.grants(1)


def case_without_etcd_only_the_dead_node_is_called_silent(service):
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=GRACE_S * 1000)
    service.etcd.send_signal(signal.SIGKILL)
    outlast_grace(service)
    service.kill(3)

    def states():
        return [line.split()[2] for line in service.command(1, "cluster")[1].splitlines()[1:4]]
    until(states, lambda: states() == ["waiting", "waiting", "silent"])
    assert {node for node, cause in causes(service, 1) if cause == "node_silent"} == {3}


def case_a_stopped_node_is_listed_until_one_command_removes_it(service):
    service.start_etcd()
    service.three_nodes()
    service.stop(3)
    for number in 1, 2:
        until("the stopped node is named", lambda at=number: (3, "node_stopped") in causes(service, at))
        assert "3      0  stopped" in service.command(number, "cluster")[1]
    assert "incomplete" not in service.ask(1, "cluster", "remove", 3)
    for number in 1, 2:
        until("it has no vote", lambda at=number: not service.ask(at, "cluster")["stopped"])
    service.nodes[2].wait_for(r"event=order .*remove.* at node 1")


def case_a_stop_that_would_lose_locks_says_so(service):
    service.start_etcd()
    service.three_nodes(limits__locks_max=200)
    client = service.client(term=30)
    held = [client.lock(f"job/{i}", wait=30) for i in range(150)]
    assert "no_room" not in {cause for _, cause in causes(service, 1)}
    held += [client.lock(f"job/{i}", wait=30) for i in range(150, 470)]
    until("a warning", lambda: (3, "no_room") in causes(service, 3))
    node = service.nodes[3]
    service.stop(3)
    assert "locks may be lost" in node.output


if __name__ == "__main__":
    run_cases(globals())
