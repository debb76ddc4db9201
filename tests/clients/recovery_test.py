"""A restart and a failover with many locks, readers of one lock, waiters or kept locks, and with ten times as many.
No holder may lose a lock. It prints the processor time of the nodes and the programs until all is back.

usage: SCALE_C=PROGRAM [COUNT=10000] recovery_test.py DRIFTLOCKD DRIFTLOCK [restart] [failover]
"""

import os
import time
import urllib.request

from harness import metric, until
from netns import Talker
from service import Service, processor_seconds, run_cases

COUNT = int(os.environ.get("COUNT", "10000"))
KINDS = os.environ.get("KINDS", "hold read wait keep").split()
WAITS_OF_A_PROGRAM = 10_000
READERS_MAX = 65_535
TERM_S = 5


def program(service: Service, *arguments):
    return service.own(Talker([os.environ["SCALE_C"], *arguments], None, {
        "DRIFTLOCK_SERVER": ",".join(f"127.0.0.{number}" for number in service.nodes),
        "DRIFTLOCK_KEY_FILE": str(service.folder / "client")}))


def held_by(holder):
    holder.forget()
    holder.say("")
    return int(holder.wait_for(r"held (\d+)", timeout_s=300)[1])


def await_claims(service: Service, count):
    def claims():
        time.sleep(0.1)
        pages = [urllib.request.urlopen(f"http://127.0.0.{number}:9478/metrics").read().decode()
                 for number in service.nodes]
        return sum(metric(page, "driftlock_holders") + metric(page, "driftlock_waiters") for page in pages)
    until(lambda: f"{claims()} of {count} holds and waits", lambda: claims() == count, 300)


def fill(service: Service, kind, count):
    """Returns the programs that hold locks, with their counts, and the programs that wait."""
    holders, waiters = {program(service, "hold", 100, "healthy"): 100}, []
    if kind == "wait":
        client = service.client(",".join(f"127.0.0.{number}" for number in service.nodes))
        service.enter_context(client.lock("job", wait=30))
        each = min(count, WAITS_OF_A_PROGRAM)
        waiters = [program(service, kind, each) for _ in range(count // each)]
    elif kind == "keep":
        keeper = program(service, kind, count)
        assert keeper.wait(600) == 0, keeper.output
    else:
        holders[program(service, kind, count)] = count
    return holders, waiters


def measure(service: Service, is_cluster, kind, count):
    if is_cluster:
        service.start_etcd()
    for number in range(1, 4 if is_cluster else 2):
        del service.site(number).settings["cluster.ownership_ms"]
        service.start(number, limits__locks_max=150_000, limits__claims_max=150_000, limits__kept_max=150_000)
    if is_cluster:
        service.settled()
    holders, waiters = fill(service, kind, count)
    claims = count + 100 + (kind == "wait")
    await_claims(service, claims)
    time.sleep(TERM_S)
    victim = service.ask(1, "cluster", "where", "job" if kind == "wait" else "tenant/0")["node"] if is_cluster else 1

    def spent():
        return service.processor_seconds() + sum(map(processor_seconds, [*holders, *waiters]))

    before_s = spent()
    service.kill(victim) if is_cluster else service.restart()
    await_claims(service, claims)
    spent_s = spent() - before_s
    time.sleep(TERM_S)
    assert {holder: held_by(holder) for holder in holders} == holders and all(each.running() for each in waiters)
    return spent_s


def compare(is_cluster):
    for kind in KINDS:
        spent_s = []
        few = min(COUNT, READERS_MAX // 10) if kind == "read" else COUNT
        for count in few, 10 * few:
            with Service() as service:
                spent_s.append(measure(service, is_cluster, kind, count))
        print(f"{kind}: {spent_s[0]:.2f} s for {few}, and {spent_s[1]:.2f} s for ten times as many: "
              f"{spent_s[1] / spent_s[0]:.1f} times as much", flush=True)


def case_restart(_) -> None:
    compare(is_cluster=False)


def case_failover(_) -> None:
    compare(is_cluster=True)


if __name__ == "__main__":
    run_cases(globals())
