"""The rollouts of docs/moving.md, with the page's own code: processes of neighbouring steps exclude each other.

usage: moving_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""

import importlib.util
import itertools
import os
import pathlib
import re
import shutil
import sys
import time

from harness import until
from netns import Talker, skip
from service import Service, run_cases

TOP = pathlib.Path(__file__).resolve().parents[3]
PAGE = (TOP / "docs/moving.md").read_text()
PROGRAM, *JOB_LOCKS = re.findall(r"```python\n(.*?)```", PAGE, re.S)
CRON_LINES = re.findall(r"^0 3 \* \* \* (.*)$", PAGE, re.M)
OLD, BOTH, NEW = range(3)
NEIGHBOURS = [pair for pair in itertools.product((OLD, BOTH, NEW), repeat=2) if set(pair) != {OLD, NEW}]

# One job, which lasts until a line arrives.
ONE_JOB = """
print("asking", flush=True)
run_job([lambda: print("working", flush=True), input])
"""
# Jobs until the input ends. All processes append to one file, so the order of its lines needs no clock.
MANY_JOBS = """
import os, random, select, sys, time
journal = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND)
def piece():
    os.write(journal, b"begin %d\\n" % os.getpid())
    time.sleep(0.02)
    os.write(journal, b"end %d\\n" % os.getpid())
while not select.select([sys.stdin], [], [], random.uniform(0, 0.1))[0]:
    run_job([piece])
"""


def start_services(service: Service) -> None:
    """Both listen at their default addresses, in the test's own network namespace."""
    service.start()
    service.spawn(["redis-server", "--bind", "127.0.0.1", "--save", "", "--dir", service.folder]).wait_for(
        "Ready to accept connections")


def start(service: Service, command: list[object]) -> Talker:
    return service.own(Talker(command, environment={
        "PYTHONPATH": str(TOP / "tools/python"), "DRIFTLOCK_SERVER": "127.0.0.1:4780", "DRIFTLOCK_NAMESPACE": "0",
        "DRIFTLOCK_KEY_FILE": str(service.folder / "client"), "DRIFTLOCK_AGENT": "none",
        "PATH": f"{os.path.dirname(sys.argv[2])}:{os.environ['PATH']}"}))


def start_step(service: Service, step: int, jobs: str = ONE_JOB, *arguments: object) -> Talker:
    return start(service, [sys.executable, "-c", PROGRAM + JOB_LOCKS[step] + jobs, *arguments])


def finish(process: Talker) -> None:
    process.say("")
    assert process.wait() == 0, process.output


def case_neighbouring_steps_wait_for_each_other(service: Service) -> None:
    start_services(service)
    for first, second in NEIGHBOURS:
        holder = start_step(service, first)
        holder.wait_for("working")
        waiter = start_step(service, second)
        waiter.wait_for("asking")
        time.sleep(0.5)
        assert "working" not in waiter.output, (first, second)
        finish(holder)
        waiter.wait_for("working")
        finish(waiter)


def case_the_first_and_the_last_step_do_overlap(service: Service) -> None:
    start_services(service)
    for step in OLD, NEW:
        start_step(service, step).wait_for("working")


def case_a_lock_that_is_lost_during_the_wait_for_redis_stops_the_work(service: Service) -> None:
    start_services(service)
    old = start_step(service, OLD)
    old.wait_for("working")
    both = start_step(service, BOTH)
    until("it has driftlock's lock", lambda: service.ask(1, "holders")["locks"])
    service.ask(1, "force-release", "nightly")
    finish(old)
    assert both.wait() != 0 and "the lock is lost" in both.output and "\nworking" not in both.output, both.output


def case_a_rollout_and_its_rollback_have_no_overlap(service: Service) -> None:
    start_services(service)
    journal = pathlib.Path(service.write("journal", ""))
    processes = [start_step(service, OLD, MANY_JOBS, journal) for _ in range(3)]
    for step, place in itertools.product((BOTH, NEW, BOTH, OLD), range(len(processes))):
        finish(processes[place])
        processes[place] = start_step(service, step, MANY_JOBS, journal)
        known = len(journal.read_text())
        until(lambda: [each.output for each in processes],
              lambda: all(journal.read_text().count(f"end {each.pid}\n", known) >= 5 for each in processes))
    for each in processes:
        finish(each)
    lines = journal.read_text().splitlines()
    for begin, end in zip(lines[::2], lines[1::2], strict=True):
        assert begin.startswith("begin ") and end == begin.replace("begin", "end"), (begin, end)
    print(f"{len(lines) // 2} jobs, and no overlap")


def case_neighbouring_lines_of_a_crontab_exclude_each_other(service: Service) -> None:
    service.start()
    until("the node grants locks", service.grants)
    os.chmod(service.write("export.sh", "#!/bin/sh\necho working\nread -r _\n"), 0o700)

    def start_line(step: int) -> Talker:
        line = CRON_LINES[step].replace("/run/lock/", f"{service.folder}/")
        return start(service, ["env", "-C", service.folder, "sh", "-c", f"exec {line}"])

    for first, second in NEIGHBOURS:
        holder = start_line(first)
        holder.wait_for("working")
        late = start_line(second)
        assert late.wait() == (1 if OLD in (first, second) else 124) and "working" not in late.output, late.output
        finish(holder)


if __name__ == "__main__":
    if not shutil.which("redis-server") or not importlib.util.find_spec("redis"):
        skip("needs the packages redis-server and python3-redis")
    run_cases(globals())
