"""During an incident every node answers for the whole cluster, and all outputs judge its health alike."""

import itertools
import signal
import socket

from harness import key_entry, until
from netns import run
from service import run_cases


def name_at(service, node):
    return next(name for i in itertools.count() if service.ask(1, "cluster", "where", name := f"k{i}")["node"] == node)


def said(service, number, *words):
    return service.command(number, *words)[1]


def web(number, path):
    return run(["curl", "-si", f"http://127.0.0.{number}:9478/{path}"])


def causes(service, number):
    return [(each["node"], each["cause"]) for each in service.ask(number, "status")["problems"]]


def case_any_node_answers(service):
    service.write("keys", key_entry(name="backup"))
    service.start_etcd()
    service.three_nodes(cluster__ownership_ms=2000)
    client = service.client(term=30)
    far = name_at(service, 3)
    names = sorted([far, "long" * 256, *(f"job/{i}" for i in range(400))])
    held = {name: client.lock(name, wait=30) for name in names}

    def keys(number, *words):
        return sorted(lock["key"] for lock in service.ask(number, "holders", "--limit", 300, *words)["locks"])

    for number in service.nodes:
        assert sorted(keys(number) + keys(number, "--skip", 300)) == names
        assert keys(number, "long" * 256) == ["long" * 256] and keys(number, "--search", "b/399") == ["job/399"]
        assert said(service, number, "holders", "other") == "other is free\n"
        listed, = service.ask(number, "clients")["clients"]
        assert (listed["name"], listed["holding"]) == ("backup", 402)
    for option, word in (("--client", "backup"), ("--client", 1),
                         ("--host", socket.gethostname()), ("--host", "127.0.0.1")):
        assert keys(1, far, option, word) == [far] and service.ask(1, "clients", option, word)["clients"]
        assert "no such lock" in said(service, 1, "holders", far, option, "nobody")
        assert not service.ask(1, "clients", option, "nobody")["clients"]
    assert "locks 402" in said(service, 1, "top", "--once", "--interval", "10ms")
    assert {lock["node"] for lock in service.site(2).ask("holders")["locks"]} == {2}, "without a scope, as ever"
    for wait in "0", "10ms":
        assert "incident_test" in said(service, 1, "run", far, "--wait", wait, "--", "true")

    service.ask(1, "force-release", "--now", far)
    service.nodes[3].wait_for(r"event=order .*uid 0 .* at node 1")
    until("the holder is told", lambda: not held[far].still_held())

    # Nobody reclaims this lock, so its holder is unknown before and after the failover.
    service.ask(1, "lock", far, "--detach", "--as-lease", "--term", "60s")
    service.nodes[3].send_signal(signal.SIGSTOP)

    def is_taken_over():
        answer = said(service, 1, "holders", far)
        assert answer.startswith("unknown: "), answer
        return "reclaimed" in answer

    assert "unknown" in said(service, 1, "force-release", far)
    until("a failover", is_taken_over)
    assert "node 3" in service.ask(1, "clients")["incomplete"]
    for words in ["status"], ["top", "--once", "--interval", "10ms"]:
        shown = said(service, 2, *words)
        assert "2 of 3 nodes ready" in shown and shown.count("node 3 (n3) is silent") == 1, shown


def case_one_judgement_of_health(service):
    """No node has a [gossip] section."""
    service.start_etcd()
    service.three_nodes(clock__source="simulated")
    until("three clocks have a weight",
          lambda: sum(clock["weight"] > 0 for clock in service.ask(1, "cluster", "--clocks")["clocks"]) == 3)
    assert abs(sum(clock["weight"] for clock in service.ask(1, "cluster", "--clocks")["clocks"]) - 1) < 1e-6
    assert ":4781" not in run(["ss", "-Huln"])
    until("good health", lambda: "health    good" in said(service, 3, "status"))
    doctor = said(service, 3, "doctor", "--node-config", "/nowhere")
    assert "runs and grants locks" in doctor and "\n0 errors" in doctor, doctor

    service.site(3).ask("rehearse", offset_ns=50_000_000)
    until("it has no slots", lambda: service.ask(3, "cluster")["nodes"][0]["slots"] == 0)
    problem = service.ask(3, "status")["problems"][0]
    assert (problem["cause"], problem["level"]) == ("clock_off", "error"), problem
    for number in 1, 3:
        for shown in (service.doctor(number, "node")[1], said(service, number, "status"),
                      said(service, number, "cluster"), web(number, "api/state"), web(3, "readyz")):
            assert " ms ahead of the other clocks" in shown and problem["remedy"] in shown, shown
        assert 'driftlock_problem{cause="clock_off"' in web(number, "metrics")
    assert " 503 " in web(3, "readyz") and "driftlock_ready 0" in web(3, "metrics")
    assert service.doctor(3, "node")[0] == 2
    assert " 200 " in web(1, "readyz") and service.doctor(1, "node")[0] == 1

    service.site(3).ask("rehearse", offset_ns=0)
    service.ask(2, "cluster", "drain")
    until(lambda: causes(service, 1), lambda: causes(service, 1) == [(2, "drained")])


def case_gossip_is_encrypted_node_by_node(service):
    service.start_etcd()
    service.start(1)
    service.start(2, cluster__encrypt=False, gossip__address="127.0.0.2:4781")
    for number in service.nodes:
        until("both clocks are heard", lambda at=number: service.ask(at, "cluster", "--clocks")["voters"] == 2)
    seen = {1: [], 2: []}
    with socket.socket(socket.AF_INET, socket.SOCK_RAW, socket.IPPROTO_UDP) as loopback:
        loopback.settimeout(60)
        for packet in (loopback.recv(2000) for _ in range(500)):
            if packet[28:34] == b"DLK1\x01\x04":
                seen[packet[15]].append(packet[28 + 56:])
    # Gossip in clear has small numbers in wide fields.
    assert {node: {bytes(6) in body for body in bodies} for node, bodies in seen.items()} == {1: {False}, 2: {True}}


def case_hidden_locks_cannot_be_searched(service):
    service.start(metrics__show_locks=False)
    with service.client().lock("secret", wait=30):
        assert "show_locks" in (answer := web(1, "api/search?q=sec")) and "secret" not in answer


if __name__ == "__main__":
    run_cases(globals())
