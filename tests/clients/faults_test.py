"""A client against real nodes: its own tests over a lossy path, then restarts, failovers and new keys.

usage: CLIENT=go|rust|node|java WORK=DIR [GOFLAGS=-race] faults_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import contextlib
import functools
import itertools
import os
import pathlib
import re
import signal
import sys
from collections.abc import Iterator

import runtimes
from netns import Talker
from harness import until
from service import NEXT_KEY, Service, driftlock, key_entry, run_cases
from toolchains import call, cargo, go

CLIENT = os.environ["CLIENT"]
IS_GO = CLIENT == "go"
IS_RUNTIME = CLIENT in ("node", "java")
WORK = pathlib.Path(os.environ["WORK"])
NAMES = [f"lock {number} " + "x" * 3 * number for number in range(30)]
LONG_TERM = {"lease__term_default_ms": 20_000}


@functools.cache
def holder_program() -> list[object]:
    if IS_RUNTIME:
        return runtimes.holder(WORK, CLIENT)
    if IS_GO:
        own = WORK / f"holder{'_race' * ('-race' in os.environ.get('GOFLAGS', ''))}"  # tests run beside each other
        go(WORK, "build", "-o", own, "./examples/holder")
        return [own]
    cargo(WORK, "build", "--example", "holder")
    return [WORK / "rust/debug/examples/holder"]


def point_at(service: Service, servers: str = "127.0.0.1:4780") -> None:
    os.environ.update(DRIFTLOCK_SERVER=servers, DRIFTLOCK_KEY_FILE=str(service.folder / "client"),
                      GORACE="halt_on_error=1",
                      ADMIN_COMMAND=f"{os.path.abspath(sys.argv[2])} --admin {service.folder}/n1.sock")


@contextlib.contextmanager
def lossy() -> Iterator[None]:
    call("nft", "add table inet lossy; add chain inet lossy in { type filter hook input priority 0; };"
         "add rule inet lossy in meta l4proto udp numgen random mod 10 0 counter drop")
    yield
    assert re.search(r"packets [1-9]", call("nft", "list table inet lossy")), "nothing was lost"
    call("nft", "delete table inet lossy")


def start_holder(service: Service, names: list[str]) -> Talker:
    return service.enter_context(Talker([*holder_program(), *names]))


def ask(holder: Talker, line: str = "") -> int:
    holder.forget()
    holder.say(line)
    return int(holder.wait_for(r"(?:held|released) (\d+)", timeout_s=90)[1])


def tokens_in_sessions(service: Service, server: str = "127.0.0.1:4780") -> set[int]:
    """Empty while the node cannot say: a holder with a long term may take seconds to notice a restart."""
    with service.client(server) as client, contextlib.suppress(driftlock.Refused, driftlock.NodeSilent):
        return {lock.token for lock in client.held() if lock.session_id}
    return set()


def case_own_tests(service: Service) -> None:
    service.start(namespaces__rules=runtimes.OWN_TESTS_RULES)
    point_at(service)
    with lossy():
        if IS_GO:
            print(go(WORK, "test", "-vet=off", "-count=1", "-timeout=200s", "-tags", "node"))
        else:
            print(runtimes.own_tests(WORK, CLIENT) if IS_RUNTIME else cargo(WORK, "test"))


def case_groups_over_three_nodes(service: Service) -> None:
    service.start_etcd()
    service.three_nodes(namespaces__rules=runtimes.OWN_TESTS_RULES)
    point_at(service)
    if IS_GO:
        print(go(WORK, "test", "-vet=off", "-count=1", "-timeout=200s", "-tags", "node", "-run", "Transfers|Watch"))
    elif IS_RUNTIME:
        print(runtimes.own_tests(WORK, CLIENT))
    else:
        assert "1 passed" in cargo(WORK, "test", "transfers")


def case_restart_with_a_new_key(service: Service) -> None:
    for name in ("keys", "client"):
        service.write(name, key_entry(encrypt=True, service="payments"))
    service.start(port__address="::1", **LONG_TERM)
    point_at(service, "[::1]:4780")
    with lossy():
        holder = start_holder(service, NAMES)
        assert ask(holder) == len(NAMES)
        tokens = tokens_in_sessions(service, "[::1]:4780")
        assert len(tokens) == len(NAMES)
        service.kill()
        for name in ("keys", "client"):
            service.write(name, key_entry(key=NEXT_KEY, encrypt=True, service="payments"))
        service.start()
        until("all locks are reclaimed", lambda: tokens_in_sessions(service, "[::1]:4780") == tokens)
        assert ask(holder, "unlock") == len(NAMES)


def case_only_the_node_asks_for_encryption(service: Service) -> None:
    service.start(auth__encrypt=True, **LONG_TERM)
    point_at(service)
    with lossy():
        holder = start_holder(service, NAMES)
        assert ask(holder) == len(NAMES)
        assert ask(holder, "unlock") == len(NAMES)


def case_a_script_appends_encrypt_to_a_new_key(service: Service) -> None:
    for name in ("keys", "client"):
        service.write(name, key_entry(encrypt=True) + "encrypt = true\n")
    service.start(**LONG_TERM)
    point_at(service)
    holder = start_holder(service, NAMES)
    assert ask(holder) == len(NAMES) == len(tokens_in_sessions(service))
    assert ask(holder, "unlock") == len(NAMES)


def case_thousands_of_locks_over_a_lossy_restart(service: Service) -> None:
    names = [f"{number}" for number in range(3000)]
    service.start(**LONG_TERM)
    point_at(service)
    holder = start_holder(service, names)
    assert ask(holder) == len(names)
    with lossy():
        service.restart()
        until("all locks are reclaimed", lambda: service.ask(1, "status")["locks"] == len(names))
    assert ask(holder, "unlock") == len(names)


def case_lost_locks(service: Service) -> None:
    service.start(lease__term_default_ms=3000)
    point_at(service)
    holder = start_holder(service, ["revoked", "expired"])
    assert ask(holder) == 2
    service.ask(1, "force-release", "--now", "revoked")
    until("the holder hears of it", lambda: ask(holder) == 1)
    holder.send_signal(signal.SIGSTOP)
    successor = start_holder(service, ["expired"])
    assert ask(successor) == 1
    holder.send_signal(signal.SIGCONT)
    assert ask(holder, "unlock") == 0
    service.kill()
    until("the lease ends without a node", lambda: ask(successor) == 0)


def case_two_lcores_renew_what_was_reclaimed(service: Service) -> None:
    term_ms = 6000
    service.start(port__lcores=2, lease__term_default_ms=term_ms)
    point_at(service)
    holder = start_holder(service, NAMES)
    assert ask(holder) == len(NAMES)
    service.restart()
    client = service.client()
    until("all locks are reclaimed", lambda: len(tokens_in_sessions(service)) == len(NAMES))
    later_ns = max(lock.lease_end_ns for lock in client.held()) + term_ms * 1_000_000
    until("the first leases are over", lambda: min(lock.lease_end_ns for lock in client.held()) > later_ns)
    assert ask(holder, "unlock") == len(NAMES)


def case_cluster(service: Service) -> None:
    service.start_etcd()
    service.three_nodes(**LONG_TERM)
    point_at(service, "127.0.0.9:4780,127.0.0.3:4780")  # one that is absent, one that will be
    holder = start_holder(service, NAMES)
    assert ask(holder) == len(NAMES)
    tokens, waiter = tokens_in_sessions(service), start_holder(service, NAMES)
    assert len(tokens) == len(NAMES)
    for fault in (lambda: (service.restart(2), service.settled()), lambda: service.fail_over(3)):
        fault()
        with service.client("127.0.0.1:4780,127.0.0.2:4780") as client:
            until("all locks are reclaimed", lambda: tokens == {
                each.token for name in NAMES for each in client.query(name).claimants if each.session_id} - {0})
        assert ask(holder) == len(NAMES)
    assert ask(holder, "unlock") == len(NAMES)
    assert ask(waiter) == len(NAMES)


def case_a_waiter_outlives_the_only_node_that_it_was_given(service: Service) -> None:
    """Its first answer is "queued", and no renewal is due for minutes."""
    service.start_etcd()
    service.three_nodes(lease__term_default_ms=600_000, lease__term_max_ms=600_000)
    name = next(name for i in itertools.count() if service.ask(1, "cluster", "where", name := f"k{i}")["node"] == 3)
    point_at(service, "127.0.0.3:4780")
    holder = start_holder(service, [name])
    assert ask(holder) == 1
    waiter = start_holder(service, [name])
    until("both have a spare session", lambda: sum(service.site(n).ask("status")["sessions"] for n in (1, 2)) >= 2)
    service.fail_over(3)
    assert ask(holder, "unlock") == 1
    assert ask(waiter) == 1


def case_a_failover_waits_for_no_lease(service: Service) -> None:
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=2000, lease__term_default_ms=600_000, lease__term_max_ms=600_000)
    until("it has standbys", lambda: service.ask(1, "cluster")["standbys"] == 2)
    first = next(name for i in itertools.count() if service.ask(1, "cluster", "where", name := f"k{i}")["node"] == 1)
    fresh, *names = (driftlock.name_beside(f"lock {i}", first) for i in range(251))  # more than are listed by name
    point_at(service)
    holder = start_holder(service, names)
    assert ask(holder) == len(names)
    service.kill(1)
    service.client("127.0.0.2:4780").lock(fresh, wait=60).release()
    assert ask(holder, "unlock") == len(names)


if __name__ == "__main__":
    run_cases(globals())
