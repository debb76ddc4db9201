"""etcd is emptied while nodes are down: tokens rise, or the node refuses to serve."""

import signal

from harness import until
from service import run_cases


def token(service, number):
    code, said = service.command(number, "--timeout", "30s", "run", "job", "--wait", "40s", "--",
                                 "printenv", "DRIFTLOCK_TOKEN")
    assert code == 0, said
    return int(said.split()[-1])


def empty_etcd(service):
    service.etcdctl("del", "--prefix", "/driftlock/")


def start_cluster(service):
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=1500, lease__term_default_ms=2000)
    for number in service.nodes:
        voters = service.folder / f"n{number}/voters"
        until("the voters are on disk", lambda: voters.exists() and voters.read_text().count("\n") == 3)


def expect_refusal(service):
    service.start(3).wait_for("waits for a majority of its cluster. Silent nodes: 1, 2.")
    assert not service.grants(3)
    assert "cluster remove" in service.ask(3, "status")["not_ready_because"]


def case_emptied_twice(service):
    start_cluster(service)
    first = token(service, 1)
    service.kill(3)
    empty_etcd(service)
    until("node 1 joins again", lambda: service.nodes[1].output.count("joined as node") == 2)
    second = token(service, 1)
    service.kill(1)
    service.kill(2)
    empty_etcd(service)
    expect_refusal(service)
    service.start(2)
    assert first < second < token(service, 3)


def case_an_empty_node_starts_during_the_recovery(service):
    """The holder's term is far above the default, and the holder does not reclaim its lock."""
    start_cluster(service)
    holder = service.spawn(service.command_line(1, "lock", "job", "--term", "60s"))
    holder.wait_for("locked")
    holder.send_signal(signal.SIGSTOP)
    for number in 1, 2, 3:
        service.kill(number)
    empty_etcd(service)
    service.start(4, node__new_service=False, lease__unknown_past_ms=0).wait_for("joined as node")
    assert service.command(4, "run", "job", "--wait", "12s", "--", "true")[0] == 124


def case_two_nodes_are_gone_for_good(service):
    start_cluster(service)
    before = token(service, 1)
    for number in (1, 2, 3):
        service.kill(number)
    empty_etcd(service)
    expect_refusal(service)
    for gone in (1, 2):
        service.ask(3, "cluster", "remove", gone)
    assert token(service, 3) > before


def case_directory_of_format_3(service):
    start_cluster(service)
    before = token(service, 1)
    service.kill(1)
    voters = service.folder / "n1/voters"
    listed = voters.read_text()
    voters.unlink()
    service.start(1)
    assert token(service, 1) > before
    until("the voters are learnt again", lambda: voters.exists() and voters.read_text() == listed)


def case_nodes_are_pointed_at_another_etcd(service):
    start_cluster(service)
    before, other = token(service, 1), "http://127.0.0.9:2379"
    service.start_etcd("--listen-peer-urls=http://127.0.0.9:2380", data="other", url=other)
    for number in (1, 2):
        service.restart(number, cluster__etcd_endpoints=other).wait_for("node 3 serves by another etcd")
        assert "cluster.etcd_endpoints" in service.ask(number, "status")["not_ready_because"]
    between = token(service, 3)
    assert not any("joined as node" in service.nodes[number].output for number in (1, 2))
    service.restart(3, cluster__etcd_endpoints=other)
    assert before < between < token(service, 1)


if __name__ == "__main__":
    run_cases(globals())
