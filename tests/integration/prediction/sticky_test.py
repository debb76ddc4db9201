"""Early grants by themselves, for Python with and without the library: at one node, and while locks move."""

import os
import threading

from harness import until
from service import run_cases


def used(service):
    return sum(service.ask(number, "status")["early_grants"]["used"] for number in service.nodes)


def turns(client, names, times):
    for _ in range(times):
        for name in names:
            client.lock(name, wait=20).release()


def acquires(service):
    return sum(service.ask(number, "status")["totals"]["grants"] for number in service.nodes)


def case_alone(service):
    service.start()
    worker, other = service.client(early_grants=True), service.client()
    assert worker.native == (os.environ["DRIFTLOCK_LIBRARY"] != "none")
    turns(worker, ["a", "b"], 3)
    before = acquires(service)
    turns(worker, ["a", "b"], 20)
    assert (acquires(service), used(service)) == (before, 40)
    other.lock("a").release()  # a try is not refused for what nobody uses
    with worker.lock("b") as lock:
        try:
            other.lock("b")
            raise AssertionError("two holders")
        except Exception as refusal:
            assert type(refusal).__name__ == "Busy", refusal
        assert lock.still_held()
    service.command(1, "predict", "shadow")
    until("no more are made", lambda: turns(worker, ["b"], 2) or service.ask(1, "status")["early_grants"]["out"] == 0)


def case_threads_exclude_each_other(service):
    service.start()
    client, inside, tokens = service.client(early_grants=True), threading.Lock(), []

    def work(times, between):
        for _ in range(times):
            with client.lock("a", wait=20) as lock:
                if inside.acquire(blocking=False):
                    tokens.append(lock.token)
                    os.sched_yield()
                    inside.release()
            threading.Event().wait(between)
    threads = [threading.Thread(target=work, args=each) for each in ((600, 0), (30, 0.01))]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert len(tokens) == 630 and tokens == sorted(set(tokens)) and used(service) > 0


def case_moves(service):
    service.start_etcd()
    service.three_nodes()
    worker, other = service.client(early_grants=True, term=60), service.client()
    names = [f"lock-{number}" for number in range(24)]
    turns(worker, names, 6)
    assert used(service) >= len(names)
    held = [worker.lock(name) for name in names[:12]]
    service.ask(1, "cluster", "drain")
    service.settled()
    turns(other, names[12:], 1)  # unused ones do not stay taken until the lease of a minute is over
    until("all holds are shown", lambda: all(other.query(lock.key).token == lock.token for lock in held))
    for lock in held:
        assert lock.still_held()
        lock.release()
    turns(other, names, 1)


if __name__ == "__main__":
    run_cases(globals())
