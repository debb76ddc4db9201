"""One client with very many locks or waits, in each state machine that is shipped.

usage: WORK=DIR SCALE_C=PROGRAM [WAITS=N] [CLIENTS="c go python"] scale_test.py DRIFTLOCKD DRIFTLOCK [CASE...]

The programs in scale/ take `hold COUNT` or `wait COUNT`. The first takes the locks, and answers each line of input with
`held N`. The second waits COUNT times for one lock, takes a free one after a line of input, and ends with `in order N`.
After `hold COUNT`, the C program takes a prefix for its locks' names, and a term in nanoseconds. It also takes
`read COUNT`, for shared holds of one lock, and `keep COUNT`, which leaves kept locks and ends.
"""
import contextlib
import os
import pathlib
import sys
import time
import urllib.request

from harness import metric, until
from netns import Talker
from service import processor_seconds, run_cases
from toolchains import TOP, go

WORK = pathlib.Path(os.environ["WORK"])
WAITS = int(os.environ.get("WAITS", 10_000))
LOCKS = {"c": 200_000, "go": 200_000, "python": 50_000}
CLIENTS = os.environ.get("CLIENTS", " ".join(LOCKS)).split()
TERM_S = 5


def start(service, client, *arguments):
    command = {"c": [os.environ["SCALE_C"]], "go": [WORK / "scale_go"],
               "python": [sys.executable, TOP / "tests/clients/scale/scale.py"]}[client]
    if client == "go":
        go(WORK, "build", "-o", *command, TOP / "tests/clients/scale/scale.go")
    return Talker([*command, *arguments], None, {
        "DRIFTLOCK_SERVER": "127.0.0.1:4780", "DRIFTLOCK_KEY_FILE": str(service.folder / "client"),
        "DRIFTLOCK_LIBRARY": "none", "PYTHONPATH": str(TOP / "tools/python")})


def ask(program):
    program.forget()
    program.say("")
    return int(program.wait_for(r"(?:held|free) (\d+)", timeout_s=300)[1])


def use_defaults(service, *numbers):
    for settings in (service.site(number).settings for number in numbers):
        for name in ("limits.claims_max", "cluster.ownership_ms"):
            del settings[name]
        settings["limits.locks_max"] = 500_000


def case_waits(service):
    use_defaults(service, 1)
    service.start()
    for client in CLIENTS:
        first = service.client().lock("job", wait=30)
        with start(service, client, "wait", WAITS) as program:
            until("all stand in the node's queue", lambda: service.ask(1, "status")["waiters"] == WAITS)
            service.restart()
            until("all have come back", lambda: service.ask(1, "status")["waiters"] == WAITS)
            assert ask(program) == 1
            first.release()
            assert int(program.wait_for(r"in order (\d+)", timeout_s=300)[1]) == WAITS, program.output
        print(f"{client}: {WAITS} waits stood in the node's queue, and were served in order after a restart")


def hold_over(service, client, what, fault):
    with start(service, client, "hold", LOCKS[client]) as program:
        assert ask(program) == LOCKS[client]
        fault()
        time.sleep(TERM_S)
        before_s = processor_seconds(program)
        time.sleep(TERM_S)
        load, held = (processor_seconds(program) - before_s) / TERM_S, ask(program)
        print(f"{client}: {held} of {LOCKS[client]} locks held after {what}; idle at {load:.1%} of a processor")
        assert held == LOCKS[client] == sum(service.ask(number, "status")["locks"] for number in service.nodes)


def case_restart(service):
    use_defaults(service, 1)
    service.start()
    for client in CLIENTS:
        hold_over(service, client, "a restart", lambda: (service.kill(), service.start()))


def case_long_absence(service):
    service.start()
    client = service.client(term=30)
    locks = [client.lock(f"python/{i}", wait=30) for i in range(2000)]
    with start(service, "c", "hold", 2000, "c", 30 * 10**9) as program:
        assert ask(program) == 2000
        service.kill()
        time.sleep(10)  # until the horizon on disk no longer covers a whole term from now
        service.start()
        until("all are reclaimed", lambda: service.ask(1, "status")["locks"] == 4000)
        assert all(lock.still_held() and client.query(lock.key).token == lock.token for lock in locks)
        assert ask(program) == 2000
        program.end_input()
        assert program.wait() == 0, program.output


def case_failover(service):
    service.start_etcd()
    use_defaults(service, 1, 2, 3)
    service.three_nodes()
    for client in CLIENTS:
        hold_over(service, client, "a failover", lambda: service.kill(3))
        service.start(3)
        service.settled()


def move_locks(service, count, what):
    """The seconds until the other nodes have taken up all locks of node 3, and no node has been taken for dead."""
    def reclaims():
        pages = (urllib.request.urlopen(f"http://127.0.0.{number}:9478/metrics").read().decode() for number in (1, 2))
        return sum(metric(page, "driftlock_reclaims_total") for page in pages)

    def deaths():
        return sum(node.output.count("its slots have new owners") for node in service.nodes.values())

    with contextlib.ExitStack() as stack:
        programs = [stack.enter_context(start(service, "c", "hold", count // 4, f"{count}{what}{i}")) for i in range(4)]
        assert sum(map(ask, programs)) == count
        time.sleep(1)
        wanted, before = reclaims() + service.ask(3, "status")["locks"], deaths()
        began = time.monotonic()
        service.kill(3) if what == "kill" else service.ask(3, "cluster", "drain")
        while reclaims() < wanted and time.monotonic() < began + 4 * TERM_S:
            time.sleep(max(0.05, count / 4e6))  # each scrape takes processor time from the reclaims
        took_s = time.monotonic() - began
        time.sleep(TERM_S)
        held, dead = sum(map(ask, programs)), deaths() - before - (what == "kill")
        print(f"{what} with {count} locks: {took_s:.2f} s, {count - held} lost, {dead} running nodes taken for dead")
        assert (held, dead) == (count, 0)
    return took_s


def case_growth(service):
    service.start_etcd()
    use_defaults(service, 1, 2, 3)
    for number in (1, 2, 3):
        service.site(number).settings["limits.locks_max"] = 1_000_000
    service.three_nodes()
    for what in ("drain", "kill"):
        took_s = []
        for count in (100_000, 1_000_000):
            took_s.append(move_locks(service, count, what))
            service.start(3) if what == "kill" else service.ask(3, "cluster", "undrain")
            service.settled()
        print(f"{what}: ten times the locks take {took_s[1] / took_s[0]:.1f} times as long")


if __name__ == "__main__":
    run_cases(globals())
