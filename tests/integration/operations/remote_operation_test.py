"""An operator runs a cluster from a machine of their own. No node has an admin socket."""

import contextlib
import json
import pathlib
import socket
import subprocess
import sys
import threading

from harness import until
from netns import Namespace, run
from service import driftlock, run_cases

DAEMON, COMMAND = (pathlib.Path(each).resolve() for each in sys.argv[1:3])
SERVERS = "10.79.0.1:4780,10.79.0.2:4780,10.79.0.3:4780"
OPTIONS = ("admin.socket=", "clock.trust_unsynchronized=true", "clock.assumed_error_ns=1000000",
           "limits.locks_max=10000", "limits.claims_max=10000", "limits.sessions_max=1000",
           "cluster.rebalance_after_ms=300", "lease.term_default_ms=15000")


class Operator:
    """The nodes are in the test's network namespace, and the operator is in another."""

    def __init__(self, service, nodes=3):
        self.service, self.folder = service, service.folder / "made"
        self.desk = service.enter_context(Namespace("desk"))
        run(["ip", "link", "add", "nodes", "up", "type", "veth", "peer", "name", "eth0", "netns", self.desk.name])
        service.callback(run, ["ip", "link", "delete", "nodes"])
        for host in 1, 2, 3, 4:
            run(["ip", "address", "add", f"10.79.0.{host}/24", "dev", "nodes"])
        run(["ip", "address", "add", "10.79.0.100/24", "dev", "eth0"], self.desk)
        run(["ip", "link", "set", "eth0", "up"], self.desk)
        service.start_etcd()
        run([COMMAND, "cluster", "init", *(f"10.79.0.{number + 1}" for number in range(nodes)), "--in-place",
             "--etcd", service.etcd_url, "-o", self.folder, *(f"--set={each}" for each in OPTIONS)])
        for number in range(1, nodes + 1):
            self.start(number)
        self.settle()

    def start(self, number, folder=None):
        config = (folder or self.folder) / f"node{number}/driftlockd.toml"
        self.service.nodes[number] = self.service.spawn([DAEMON, "--config", config])
        self.service.nodes[number].wait_for("driftlockd ready")

    def settle(self):
        for number in self.service.nodes:
            until("all nodes are known",
                  lambda at=number: len(self.ask("cluster", at=at)["nodes"]) == len(self.service.nodes))
            self.ask("cluster", "settled", "--wait", "80s", at=number)

    def call(self, *words, key=None, at=None, timeout="20s"):
        return subprocess.run(
            ["ip", "netns", "exec", self.desk.name, COMMAND, "--config", self.folder / "operator/client.toml",
             "--timeout", timeout, *(["--key-file", self.service.folder / key] if key else []),
             *(["--admin", f"tls://10.79.0.{at}"] if at else []), *map(str, words)],
            capture_output=True, text=True, timeout=120, cwd=self.service.folder)

    def ask(self, *words, **how):
        ended = self.call("--json", *words, **how)
        assert ended.returncode == 0, ended
        return json.loads(ended.stdout.splitlines()[0])

    def add_key(self, name, *rights):
        ended = self.call("key", "add", name, *rights)
        assert ended.returncode == 0, ended
        self.service.write(name, ended.stdout)
        return ended

    def slots(self):
        return {each["node"]: each["slots"] for each in self.ask("cluster")["nodes"]}

    def check_keys(self, number):
        for key, timeout, code in ("stays", "30s", 0), ("billing", "1s", 3):
            ended = self.call("--server", f"10.79.0.{number}", "ping", "-c", 1, key=key, timeout=timeout)
            assert ended.returncode == code, ended


def case_every_task_and_no_lock_lost(service):
    operator = Operator(service)
    assert not list(service.folder.rglob("*.sock"))
    holder, rival = (service.client(SERVERS, key="made/client/client.key") for _ in range(2))
    locks = [holder.lock(f"lock {number}", wait=60) for number in range(60)]

    def check_locks():
        assert all(each.still_held() for each in locks)
        listed = until("all are listed", lambda: len(found := rival.list_locks("lock ")) == len(locks) and found)
        assert {each.token for each in listed} == {each.token for each in locks}

    assert operator.ask("namespace", "set", 7, "name=billing", "locks_max=500")["in_effect_at"] == [1, 2, 3]
    assert "in effect at nodes 1, 2, 3" in operator.add_key("billing", "--write", "billing").stderr
    operator.add_key("stays")
    for name in "abcdef":
        assert operator.call("-n", 7, "run", name, "--", "true", key="billing").returncode == 0
    assert operator.call("run", "a", "--", "true", key="billing").returncode == 125

    service.kill(3)
    revoked = operator.ask("key", "revoke", "billing")
    assert revoked["in_effect_at"] == [1, 2] and [each["node"] for each in revoked["not_yet_at"]] == [3], revoked
    until("its slots have new owners", lambda: not operator.slots().get(3))
    operator.start(3)
    operator.settle()
    for number in 1, 2, 3:
        operator.check_keys(number)
    check_locks()

    operator.ask("cluster", "drain", 2)
    until("it is drained", lambda: operator.slots()[2] == 0)
    operator.ask("cluster", "undrain", 2)
    operator.settle()

    assert operator.ask("cluster", "rotate-key")["nodes"] == [1, 2, 3]
    check_locks()
    service.stop(3)

    def is_refused_as_stopped():  # until etcd has told the others, the node merely does not answer
        ended = operator.call("cluster", "rotate-key")
        assert ended.returncode != 0 and "not rotated: node 3" in ended.stderr, ended
        return "node 3 is stopped" in ended.stderr
    until("the others know that it is stopped", is_refused_as_stopped)
    rotated = operator.folder / "node3/state/cluster-keys"
    hidden = rotated.rename(service.folder / "hidden")
    operator.start(3)
    service.nodes[3].wait_for("this node does not join.*cluster-keys")
    service.kill(3)
    hidden.rename(rotated)
    operator.start(3)

    assert "runs at" in operator.call("cluster", "add", "10.79.0.1").stderr
    assert operator.ask("cluster", "add", "10.79.0.4", "--in-place")["node"] == 4
    assert "add a further node with --id 5" in operator.call("cluster", "add", "10.79.0.5").stderr
    operator.start(4, service.folder / "cluster-node4")
    operator.settle()
    operator.check_keys(4)
    assert operator.slots()[4] > 200
    assert operator.ask("cluster", "rotate-key", at=4)["nodes"] == [1, 2, 3, 4]

    service.kill(1)  # its holders reclaim with tickets from before the rotation
    until("its slots have new owners", lambda: not operator.slots().get(1))
    operator.ask("cluster", "remove", 1)
    operator.settle()
    check_locks()
    for each in locks:
        with contextlib.suppress(driftlock.Busy):
            rival.lock(each.key)
            raise AssertionError(f"{each.key} has two holders")
    assert not {"settings_differ", "cluster_key", "peer_port"} & {
        each["cause"] for each in operator.ask("status")["problems"]}
    assert [each["verdict"] for each in operator.ask("cluster", "--clocks")["clocks"]].count("used") >= 3
    service.nodes[2].wait_for(r"event=order .*remove.* by=.key operator \(id 2\) from 10.79.0.100")


def case_a_key_without_the_right_is_refused(service):
    operator = Operator(service, nodes=1)
    operator.add_key("program")
    operator.add_key("monitor", "--operate", "look")
    operator.add_key("former", "--operate", "act")
    operator.ask("key", "revoke", "former", key="former")
    assert "no other key may give orders" in operator.call("key", "revoke", "operator").stderr
    before = operator.ask("key", "list"), operator.ask("namespace", "list")
    orders = (["key", "add", "mine", "--operate", "act"], ["key", "set", "monitor", "--operate", "act"],
              ["key", "revoke", "first"], ["namespace", "set", 7, "policy=fence"], ["cluster", "drain", 1],
              ["cluster", "add", "10.79.0.4", "-o", service.folder / "added"], ["cluster", "remove", 2],
              ["cluster", "rotate-key"], ["force-release", "job"], ["log-level", "off"], ["predict", "off"])
    for key, code, cause in (("program", 1, "may not operate"), ("monitor", 1, "may look, but not act"),
                             ("former", 3, "does not accept this key"), ("client", 3, "does not accept this key")):
        for order in orders:
            ended = operator.call(*order, key=key)
            assert ended.returncode == code and cause in ended.stderr, ended
    assert before == (operator.ask("key", "list", key="monitor"), operator.ask("namespace", key="monitor"))
    assert operator.slots() == {1: 1024} and not (service.folder / "added").exists()
    for question in ["status"], ["clients"], ["cluster"], ["clock"], ["predict"]:
        assert [operator.call(*question, key=key).returncode for key in ("monitor", "program")] == [0, 1], question
    assert [operator.call("holders", key=key).returncode for key in ("monitor", "program")] == [0, 0]
    assert operator.call("run", "job", "--", "true", key="monitor").returncode == 125
    service.nodes[1].wait_for("event=operator_refused .*key program .*from 10.79.0.100")
    service.nodes[1].wait_for("event=looked .*key monitor")
    for order in ["cluster", "drain"], ["log-level", "off"]:
        ended = operator.call("--admin", "tls://10.79.0.1,10.79.0.2", *order)
        assert ended.returncode == 2 and "nothing was changed" in ended.stderr, ended
    assert "error" in json.loads(run(["curl", "-s", "http://10.79.0.1:9478/api/search?q=job"]))


def record(listener, recorded):
    """Passes one connection on to node 1, and records both directions."""
    def copy(source, sink, into):
        with contextlib.suppress(OSError):
            while data := source.recv(65536):
                into += data
                sink.sendall(data)
            sink.shutdown(socket.SHUT_WR)

    with listener.accept()[0] as operator, socket.create_connection(("10.79.0.1", 4780)) as node:
        answers = threading.Thread(target=copy, args=(node, operator, recorded[1]))
        answers.start()
        copy(operator, node, recorded[0])
        answers.join()


def case_a_recorded_order_is_neither_read_nor_replayed(service):
    operator = Operator(service, nodes=1)
    recorded = bytearray(), bytearray()
    with socket.create_server(("10.79.0.2", 4780)) as listener:
        recorder = threading.Thread(target=record, args=(listener, recorded))
        recorder.start()
        operator.ask("namespace", "set", 7, "name=recorded", at=2)
        recorder.join()
    assert all(each and b"recorded" not in each and b"namespace" not in each for each in recorded)
    operator.ask("namespace", "set", 7, "name=later")
    with socket.create_connection(("10.79.0.1", 4780), timeout=60) as replay, contextlib.suppress(ConnectionError):
        replay.sendall(recorded[0])
        while replay.recv(65536):
            pass
    service.nodes[1].wait_for("event=operator_refused .*key operator .*not proven")
    for _ in range(100):  # connections that say nothing keep nobody out
        service.enter_context(socket.create_connection(("10.79.0.1", 4780)))
    assert operator.ask("namespace", "list")["namespaces"][0]["namespace_name"] == "later"


def case_long_answers(service):
    operator = Operator(service, nodes=1)
    client = service.client(SERVERS, key="made/client/client.key")
    locks = [client.lock(f"lock {number}", wait=60) for number in range(500)]
    assert len(operator.ask("holders", "--limit", 10_000)["locks"]) == len(locks)


if __name__ == "__main__":
    run_cases(globals())
