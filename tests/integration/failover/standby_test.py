"""Whom the survivors of a node wait for. Leases are far longer than any wait here: a lock that is granted at all
has not waited for them."""

import itertools
import signal
import subprocess
import sys
import threading

from harness import until
from python_holder import PACKAGE
from service import driftlock, run_cases

SERVERS = "127.0.0.1:4780,127.0.0.2:4780,127.0.0.3:4780"
TERM_S, WAIT_S = 600, 30
HOLDER = f"""
import sys, time
sys.path.insert(0, {PACKAGE!r})
import driftlock
lock = driftlock.Client({SERVERS!r}, key_file=sys.argv[1], term={TERM_S}).lock(sys.argv[2], wait={WAIT_S})
print("holding", flush=True)
time.sleep(300)
"""


def cluster_with_standbys(service):
    """Names of locks at node 1."""
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=2000, lease__term_max_ms=TERM_S * 1000)
    until("it has standbys", lambda: service.ask(1, "cluster")["standbys"] == 2)
    first = next(name for i in itertools.count() if service.ask(1, "cluster", "where", name := f"k{i}")["node"] == 1)
    return (driftlock.name_beside(f"lock {i}", first) for i in itertools.count())


def is_refused(client, name):
    try:
        client.lock(name, wait=1).release()
    except driftlock.Refused:
        return True
    return False


def keep_locking(service, client, names):
    over = threading.Event()

    def work():
        while not over.wait(0.01):
            client.lock(next(names), wait=WAIT_S).release()
    thread = threading.Thread(target=work, daemon=True)
    thread.start()
    service.callback(thread.join, WAIT_S)
    service.callback(over.set)


def only_the_dead_holders_lock_waits(service, strike):
    """strike(NAME) gets the name of a lock in the slot that matters."""
    names = cluster_with_standbys(service)
    dead_name, kept_name = next(names), next(names)
    dead = service.spawn([sys.executable, "-c", HOLDER, service.folder / "client", dead_name])
    dead.wait_for("holding")
    busy = service.client(SERVERS, term=TERM_S)
    kept = busy.lock(kept_name, wait=WAIT_S)
    keep_locking(service, busy, itertools.cycle(list(itertools.islice(names, 20))))
    until("only the worker is busy", lambda: service.ask(1, "cluster")["sessions_busy"] == 1)
    dead.send_signal(signal.SIGKILL)
    strike(kept_name)
    stranger = service.client(f"127.0.0.{max(service.nodes)}:4780")
    stranger.lock(next(names), wait=WAIT_S).release()
    assert kept.still_held()
    assert is_refused(stranger, kept_name) and is_refused(stranger, dead_name)


def case_killed(service):
    only_the_dead_holders_lock_waits(service, lambda _: service.kill(1))


def case_frozen(service):
    only_the_dead_holders_lock_waits(service, lambda _: service.nodes[1].send_signal(signal.SIGSTOP))


def case_killed_and_started_at_once(service):
    def restart(_):
        service.kill(1)
        service.start(1)
    only_the_dead_holders_lock_waits(service, restart)


def case_the_successor_is_killed_too(service):
    def kill_two(name):
        service.kill(1)
        until("the slot is taken over", lambda: service.ask(2, "cluster", "where", name)["node"] != 1)
        successor = service.ask(2, "cluster", "where", name)["node"]
        until("the last node is its standby", lambda: service.ask(successor, "cluster")["standbys"] == 1)
        service.kill(successor)
    only_the_dead_holders_lock_waits(service, kill_two)


def case_a_client_that_closes_while_its_node_is_dead_is_not_waited_for(service):
    name = next(cluster_with_standbys(service))
    leaving = service.client(SERVERS, term=TERM_S)
    lock = leaving.lock(name, wait=WAIT_S)
    service.nodes[1].send_signal(signal.SIGSTOP)
    leaving.close()
    assert not lock.still_held()
    service.client("127.0.0.2:4780").lock(name, wait=WAIT_S).release()


def case_an_idle_client_is_asked_by_its_second_node(service):
    names = cluster_with_standbys(service)
    idle = service.client(SERVERS, term=TERM_S)
    kept = [idle.lock(name, wait=WAIT_S) for name in itertools.islice(names, 250)]  # more than are listed by name
    service.kill(1)
    service.client("127.0.0.2:4780").lock(next(names), wait=WAIT_S).release()
    assert all(lock.still_held() for lock in kept)


def case_a_dead_holder_is_waited_for_by_its_own_lease(service):
    names = cluster_with_standbys(service)
    service.client(SERVERS, term=TERM_S).lock(next(names), wait=WAIT_S).release()
    name = next(names)
    subprocess.run(service.command_line(1, "lock", name, "--detach", "--as-lease", "--term", "3s"), check=True,
                   env={"XDG_RUNTIME_DIR": str(service.folder)})
    service.kill(1)
    service.client("127.0.0.2:4780").lock(name, wait=WAIT_S).release()


if __name__ == "__main__":
    run_cases(globals())
