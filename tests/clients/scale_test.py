"""One client with very many locks or waits, in each state machine that is shipped, under the default lease.

usage: WORK=DIR [WAITS=N] [CLIENTS="c go python"] scale_test.py DRIFTLOCKD DRIFTLOCK [CASE...]

The programs in scale/ take `hold COUNT` or `wait COUNT`. The first takes the locks, and answers each line of input with
`held N`. The second waits COUNT times for one lock, takes a free one after a line of input, and ends with `in order N`.
"""
import os
import pathlib
import sys
import time

from harness import until
from netns import Talker
from service import processor_seconds, run_cases
from toolchains import TOP, go

WORK = pathlib.Path(os.environ["WORK"])
WAITS = int(os.environ.get("WAITS", 10_000))
LOCKS = {"c": 200_000, "go": 200_000, "python": 50_000}
CLIENTS = os.environ.get("CLIENTS", " ".join(LOCKS)).split()
TERM_S = 5


def start(service, client, *arguments):
    command = [WORK / f"scale_{client}"]
    if client == "go":
        go(WORK, "build", "-o", *command, TOP / "tests/clients/scale/scale.go")
    elif client == "python":
        command = [sys.executable, TOP / "tests/clients/scale/scale.py"]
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
        assert held == LOCKS[client]


def case_restart(service):
    use_defaults(service, 1)
    service.start()
    for client in CLIENTS:
        hold_over(service, client, "a restart", lambda: (service.kill(), service.start()))


def case_failover(service):
    service.start_etcd()
    use_defaults(service, 1, 2, 3)
    service.three_nodes()
    for client in CLIENTS:
        hold_over(service, client, "a failover", lambda: service.kill(3))
        service.start(3)
        service.settled()


if __name__ == "__main__":
    run_cases(globals())
