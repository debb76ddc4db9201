"""What programs report about themselves, in every client that is shipped, and what the agent sees of other limits than
memory. What the nodes have found and learned survives a drain and a failover.

usage: WORK=DIR reports_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import os
import signal
import sys
import time

from agent_test import LONG_TERM, command, count, findings, group, point_at, start_actors, state
from harness import until
from service import run_cases
from toolchains import TOP

GROW = TOP / "tools/eval/scenarios/workloads/grow.py"
# Fills a pool nearly to its limit, at a pace that does not depend on how busy the machine is.
FILLS = """
import driftlock, time
print("leads", flush=True)
began = time.monotonic()
while True:
    driftlock.report_usage("pool", min(80 + (time.monotonic() - began) / 2, 99.5), 100)
    time.sleep(0.1)
"""


def found(service, cause, number=1):
    clients = service.ask(number, "clients")["clients"]
    return [each for client in clients for each in client.get("findings", []) if each["cause"] == cause]


def lead(service, lock, *words, before=()):
    return command(service, "lead", lock, "--", *words, before=before)


def owner_of(service, lock):
    return service.ask(next(iter(service.nodes)), "cluster", "where", lock)["node"]


def case_each_client(service):
    service.start(**LONG_TERM)
    point_at(service)
    service.start_agent()
    holders = start_actors(service)
    waiters = {name: command(service, "lock", name) for name in holders}
    until("all are watched", lambda: count(service, "driftlock_sessions_with_agent") == 2 * len(holders))
    forecasts, began = {}, time.monotonic()

    def all_have_a_forecast():
        for holder in holders.values():
            state(holder, f"usage {0.95 + (time.monotonic() - began) / 3000}")
        forecasts.update({each["locks"][0]: each["forecast"] for each in found(service, "reported")})
        return len(forecasts) == len(holders)
    until(lambda: findings(service), all_have_a_forecast)
    assert {(each["resource"], each["limit"]) for each in forecasts.values()} == {("heap", 1)}, forecasts
    for holder in holders.values():
        state(holder, "progress")
    until(lambda: findings(service), lambda: len(found(service, "progress")) == len(holders))
    for name, holder in holders.items():
        until(f"{name} is asked to step down", lambda its=holder: state(its).asked)
        assert "locked" not in waiters[name].output


def case_command(service):
    service.start(**LONG_TERM)
    assert service.command(1, "report", "progress")[0] == 3
    job = ("run", "job", "--", "sh", "-ec")
    code, said = service.command(1, *job, '"$0" report progress; echo goes on', sys.argv[2])
    assert code == 0 and "no agent" in said and "goes on" in said, said
    service.start_agent()
    for words, why in [(["progress"], "only within"), (["heap", "1"], "NAME USED LIMIT"), (["heap", "1G", "2"], "1G"),
                       (["heap", "1", "0"], "above 0"), (["progress", "--within", "1ms"], "from 1 s")]:
        code, said = service.command(1, "report", *words)
        assert code == 2 and why in said, said
    code, said = service.command(1, *job, 'until [ -z "$("$0" report a 1 2 2>&1)" ]; do :; done; sleep 1;'
                                 'for name in a b c d e; do "$0" report $name 1 2; done', sys.argv[2])
    assert code == 2 and "4 resources at most" in said, said


def case_limits_of_the_kernel(service):
    service.start(**LONG_TERM)
    service.start_agent()
    tasks, disk = group(service, "pids"), service.folder / "disk"
    tasks.limit_tasks(200)
    disk.mkdir()
    on_disk = ["unshare", "--mount", "sh", "-c", f'mount -t tmpfs -o size=32m none {disk}; cd {disk}; exec "$@"', "-"]
    limits = {"descriptors": (1000, ()), "threads": (200, tasks.prefix()), "address_space": (1 << 30, ()),
              "disk": (32 << 20, on_disk)}
    leaders = [lead(service, kind, "sh", "-c", '"$@" || exit', "-", sys.executable, GROW, kind, limit, 1.2, 40,
                    "--start", 0.5, before=before) for kind, (limit, before) in limits.items()]
    named = {}

    def all_have_failed():
        # A finding outlasts the lock of a failed program by a moment.
        named.update({each["cause"]: each["locks"] for each in findings(service)
                      if "forecast" in each and each["locks"]})
        return not any(each.running() for each in leaders)
    until("all have failed", all_have_failed, timeout_s=120)
    assert named == {kind: [kind] for kind in limits}, (named, [each.output for each in leaders])
    until("their forecasts are scored", lambda: sum(
        service.ask(1, "predict")["forecasts"][each] for each in ("within", "earlier", "later")) >= len(limits))


def case_stopped_command(service):
    service.start(**LONG_TERM)
    service.start_agent()
    leader = lead(service, "job", "sh", "-c", "sh -c 'echo pid $$; exec sleep 600'; true")
    os.kill(int(leader.wait_for(r"pid (\d+)")[1]), signal.SIGSTOP)
    lead(service, "job", "sh", "-c", "echo leads; exec sleep 600").wait_for("leads", 60)
    leader.wait_for("waits for the lock again")


def case_memory_of_runs_survives_a_failover(service):
    service.start_etcd()
    service.three_nodes(**LONG_TERM)
    service.start_agent()
    program = ["env", f"PYTHONPATH={TOP}/tools/python", sys.executable, "-c", FILLS]
    # With a session at another node, that node would remember the run too, but not that it has stepped down.
    first = service.spawn(service.command_line(owner_of(service, "job"), "lead", "job", "--", *program))
    first.wait_for("leads")
    second = lead(service, "job", *program)
    second.wait_for("leads", 60)
    until("all nodes know of the step-down", lambda: all(
        service.ask(number, "predict")["runs_remembered"] for number in service.nodes))
    service.fail_over(owner_of(service, "job"))
    number = next(iter(service.nodes))
    until(lambda: found(service, "reported", number), lambda: any(
        "backs off" in each["done"] and not each["suspect"] for each in found(service, "reported", number)))
    assert "stepping down" not in second.output


def case_hung_holder_is_named_after_a_drain(service):
    service.start_etcd()
    service.three_nodes(predict__long_wait_ms=4000, **LONG_TERM)
    service.start_agent()
    script = 'for _ in 1 2 3; do "$0" report progress --within 1s; sleep 0.5; done; exec sleep 600'
    command(service, "run", "job", "--", "sh", "-c", "echo runs;" + script, sys.argv[2]).wait_for("runs")
    command(service, "lock", "job")
    held_ms = 0
    for _ in range(2):
        owner = owner_of(service, "job")

        def causes(at=owner):
            clients = service.ask(at, "clients", "--local")["clients"]
            return {each["cause"]: each for client in clients for each in client.get("findings", [])}
        hang = until(causes, lambda: causes().get("long_wait"))
        assert hang["for_ms"] > held_ms, "its age is not counted from the move"
        until(causes, lambda: "progress" in causes())
        held_ms = until(causes, lambda: (age_ms := causes()["long_wait"]["for_ms"]) > hang["for_ms"] + 1000 and age_ms)
        service.ask(owner, "cluster", "drain")
        until("the lock has moved", lambda former=owner: owner_of(service, "job") != former)


if __name__ == "__main__":
    run_cases(globals())
