"""Locks on several nodes: where they are, which are busiest, deadlocks over two nodes, groups."""

import concurrent.futures
import itertools
import signal
import urllib.request
import sys
import time

from harness import until
from netns import run
from service import driftlock, run_cases


def names_at_two_nodes(service, **changes):
    service.start_etcd()
    service.three_nodes(**changes)
    return [next(name for i in itertools.count() if service.ask(3, "cluster", "where", name := f"k{i}")["node"] == node)
            for node in (1, 2)]


def case_deadlock(service):
    names = names_at_two_nodes(service)
    clients = service.client(), service.client()
    held = [client.lock(name, wait=10) for client, name in zip(clients, names, strict=True)]
    assert [each["key"] for each in service.ask(2, "holders", "--local")["locks"]] == names[1:]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for client, name in zip(clients, reversed(names), strict=True):
            pool.submit(lambda asker=client, wanted=name: asker.lock(wanted, wait=40).release())
        cycle, = until("the third node knows", lambda: service.ask(3, "holders", "--waiting")["deadlocks"])
        assert sorted((each["node"], each["key"]) for each in cycle) == [(1, names[0]), (2, names[1])]
        assert {each["key"] for each in service.ask(3, "cluster", "busiest")["locks"]} == set(names)
        metrics = "http://127.0.0.3:9478/metrics"
        until("a metric", lambda: b"cluster_deadlocks 1" in urllib.request.urlopen(metrics).read())
        service.nodes[1].wait_for("deadlock")
        for lock in held:
            lock.release()
    until("it is over", lambda: not service.ask(3, "cluster", "busiest")["locks"])


def case_waiters_hear_of_their_deadlock(service):
    names = names_at_two_nodes(service)
    clients = service.client(), service.client()
    held = [client.lock(name, wait=10) for client, name in zip(clients, names, strict=True)]
    with concurrent.futures.ThreadPoolExecutor() as pool:
        waits = [pool.submit(client.lock, name, wait=8) for client, name in zip(clients, reversed(names), strict=True)]
        assert all(isinstance(wait.exception(), driftlock.Deadlock) for wait in waits), waits
    assert all(lock.still_held() for lock in held)


def case_closing_ends_a_wait_for_a_node_that_is_away(service):
    service.start()
    client = service.client()
    service.kill()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        wait = pool.submit(client.lock, "job", wait=60)
        until("it waits", wait.running)
        client.close()
        service.start()
        assert isinstance(wait.exception(), driftlock.DriftlockError), wait


def case_group(service):
    first, second = names_at_two_nodes(service)
    client = service.client()
    rival = service.client()
    with client.lock_all({second: "shared", first: "exclusive"}, wait=10) as group:
        assert [lock.key for lock in group] == [second, first]
        assert [rival.query(lock.key).token for lock in group] == [lock.token for lock in group]
        rival.lock(second, mode="shared").release()
    early, late = sorted([first, second])
    with rival.lock(late, wait=10), concurrent.futures.ThreadPoolExecutor() as pool:
        for wait, refusal in (0, driftlock.Busy), (1.5, driftlock.WaitTimeout):
            assert isinstance(pool.submit(client.lock_all, [late, early], wait=wait).exception(), refusal)
            assert rival.query(early).holders == 0
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with rival.lock(late, wait=10):  # it takes the two in the other order
            waiting = pool.submit(client.lock_all, [early, late], wait=60)
            until("the group has its first lock", lambda: rival.query(early).holders)
            rival.lock(early, wait=60).release()
        waiting.result().release()
    client.lock_all([first, driftlock.name_beside(second, first)], wait=10).release()


def case_a_group_waits_through_a_long_move(service):
    service.start()
    client, moves = service.client(), [driftlock.Refused("b", driftlock.wire.Status.MOVING)]

    def take(name, _mode, wait):
        if name == "b" and moves:
            time.sleep(wait)
            raise moves.pop()
        return client.lock(name, wait=wait, reentrant=False)
    with driftlock.split_group.take_in_order(take, dict.fromkeys("ab"), False, time.monotonic() + 120) as group:
        assert [lock.still_held() for lock in group] == [True, True] and not moves


def case_a_detached_lock_has_its_term_or_fails(service):
    first, second = names_at_two_nodes(service, cluster__grace_ms=30_000)
    before = service.ask(1, "clock")["earliest_ns"]
    taken = service.ask(1, "lock", first, "--detach", "--as-lease", "--term", "20s")
    lock, = service.ask(1, "holders", first)["locks"]
    assert lock["holders"][0]["lease_end_ns"] >= taken["lease_end_ns"] >= before + 20_000_000_000, (taken, lock)
    # Without etcd, a horizon rises by more than cluster.grace_ms only after half of that time.
    service.etcd.send_signal(signal.SIGSTOP)
    code, said = service.command(2, "--timeout", "1s", "lock", second, "--detach", "--as-lease", "--term", "60s")
    service.etcd.send_signal(signal.SIGCONT)
    assert code != 0 and not list(service.folder.glob(f"driftlock*/0-{second.encode().hex()}.json")), said


def case_no_word_of_an_order_is_ignored(service):
    names_at_two_nodes(service)
    for words, code in (("drain 9", 1), ("undrain 9", 1), ("drain two", 2), ("drain 1 2", 2), ("nodes 2", 2),
                        ("remove 2x", 2), ("move 1-5x 2", 2), ("--clocks drain", 2)):
        assert service.command(1, "cluster", *words.split())[0] == code, words
    assert "error" in service.site(1).ask("cluster", action="drain", node=2)
    assert service.ask(1, "cluster", "drain", "1")["draining"]


def case_a_cluster_is_known_by_another_address(service):
    name, _ = names_at_two_nodes(service)
    run(["nft", "add table ip service; add chain ip service out { type nat hook output priority -100; };"
         "add rule ip service out ip daddr 127.0.0.9 udp dport 4780 dnat to 127.0.0.1"])
    try:
        script = f"sleep 1; {sys.argv[2]} --admin {service.folder}/n1.sock holders"
        said = run([sys.argv[2], "--server", "127.0.0.9:4780", "--key-file", service.folder / "client", "run", name,
                    "--", "sh", "-c", script])
        assert f"0:{name} " in said, said
        with service.client("127.0.0.9:4780").lock(name, wait=30) as lock:
            until("it is listed", lambda: service.ask(1, "holders", name)["locks"])
            assert lock.still_held()
    finally:
        run(["nft", "delete table ip service"])


def case_a_command_opens_at_the_owner_with_a_pass(service):
    def count(operation):
        metrics = urllib.request.urlopen("http://127.0.0.2:9478/metrics").read().decode()
        return sum(float(line.split()[-1]) for line in metrics.splitlines()
                   if line.startswith("driftlock_operations_total") and operation in line)

    _, name = names_at_two_nodes(service)
    assert service.command(1, "run", name, "--", "true")[0] == 0
    assert count('"release"') >= 1
    # A repeat of the open has the pass too.
    assert count('"cookie"') == 0


def case_a_long_list_comes_in_pages(service):
    names_at_two_nodes(service)
    client = service.client()
    held = [client.lock(f"k{number}", wait=30) for number in range(3600)]
    listed = service.ask(1, "holders", "--limit", "100000")
    assert sorted(lock["key"] for lock in listed["locks"]) == sorted(lock.key for lock in held)
    assert not listed["truncated"] and "skips" not in listed
    part = service.ask(2, "holders", "--skip", "3000", "--limit", "500")
    assert part["truncated"] and len(part["locks"]) == 500
    assert len(service.ask(3, "holders", "--local", "--limit", "1001")["locks"]) == 1001


def case_dead_holder_moves_with_its_own_lease(service):
    name, _ = names_at_two_nodes(service)
    service.client(term=60).lock(driftlock.name_beside("long", name), wait=10).release()
    end_ns = service.ask(1, "lock", name, "--detach", "--as-lease", "--term", "10s")["lease_end_ns"]
    slot = service.ask(1, "cluster", "where", name)["slot"]
    service.ask(1, "cluster", "drain")
    service.settled()
    owner = service.ask(1, "cluster", "where", name)
    assert owner["slot"] == slot and owner["node"] != 1
    lock, = service.ask(owner["node"], "holders")["locks"]
    assert end_ns <= lock["holders"][0]["lease_end_ns"] <= end_ns + 5_000_000_000, lock


def case_a_held_lock_is_free_at_no_node(service):
    service.start_etcd()
    service.three_nodes()
    with service.client().lock("deploy", wait=30) as lock:
        owner = service.ask(1, "cluster", "where", "deploy")["node"]
        for number in service.nodes:
            assert str(lock.token) in service.command(number, "holders", "deploy")[1]
            said = service.command(number, "holders", "deploy", "--local")[1]
            assert (str(lock.token) if number == owner else f"unknown: node {owner} serves") in said, said
    until("its owner says that it is free", lambda: "is free" in service.command(owner, "holders", "deploy")[1])


def case_a_dpdk_node_needs_a_peer_address(service):
    def check(**changes):
        return run([sys.argv[1], "--check-config", service.configure(1, **changes)], check=False)

    said = check(cluster__coordinator="etcd", port__kind="dpdk", port__device="net_null0", port__address="10.99.0.1")
    assert "cluster.peer_address must be set" in said, said
    assert "good" in check(cluster__peer_address="127.0.0.1")


if __name__ == "__main__":
    run_cases(globals())
