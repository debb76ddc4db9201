"""`driftlock take-back` and `force-release`: the next holder starts only after the former one has stopped.

usage: take_back_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import signal

from harness import until
from service import run_cases


def case_job_gets_its_grace(service):
    service.start_etcd()
    service.three_nodes()
    log = service.folder / "log"
    slow = f"trap 'sleep 1; echo first ends >>{log}; exit' TERM; echo runs; while :; do sleep 0.05; done"
    first = service.spawn(service.command_line(1, "run", "job", "--grace", "20s", "--", "sh", "-c", slow))
    first.wait_for("runs")
    second = service.spawn(service.command_line(1, "run", "job", "--", "sh", "-c", f"echo second begins >>{log}"))
    until("the second waits", lambda: service.ask(1, "holders", "job")["locks"][0]["waiters"])
    other = next(number for number in service.nodes if number != service.ask(1, "cluster", "where", "job")["node"])
    assert service.ask(other, "take-back", "job")["released"] == 1
    assert (first.wait(), second.wait()) == (123, 0) and "an operator has taken job back" in first.output
    assert log.read_text() == "first ends\nsecond begins\n"


def case_holder_that_goes_on_loses_only_that_lock(service):
    service.start(lease__term_default_ms=1000)
    client = service.client()
    taken, other = client.lock("taken"), client.lock("other")
    order = service.spawn(service.command_line(1, "take-back", "taken", "--grace", "1s"))
    service.client().lock("taken", wait=60)
    assert not taken.still_held() and other.still_held()
    assert order.wait() == 0, order.output


def case_holder_that_has_ignored_a_request_to_yield_obeys(service):
    service.start()
    job = service.spawn(service.command_line(1, "run", "job", "--", "sh", "-c", "echo runs; sleep 600"))
    job.wait_for("runs")
    asking = "--priority 5 --ask-to-yield --wait 300ms -- true".split()
    assert service.command(1, "run", "job", *asking)[0] == 124
    service.ask(1, "take-back", "job")
    assert job.wait() == 123, job.output


def case_operator_allows_less_than_the_grace(service):
    service.start()
    options, job = "--term 1s --resume-within 1m --grace 1h".split(), "trap '' TERM; echo runs; sleep 600"
    first = service.spawn(service.command_line(1, "run", "job", *options, "--", "sh", "-c", job))
    first.wait_for("runs")
    service.ask(1, "take-back", "job")
    assert first.wait() == 123 and "before the command's grace is over" in first.output, first.output


def case_order_outlasts_a_restart(service):
    service.start(lease__term_default_ms=3000)
    taken = service.client().lock("taken")
    order = service.spawn(service.command_line(1, "take-back", "taken"))
    until("the holder is told", taken.should_step_down)
    service.restart(lease__term_default_ms=3000)
    assert order.wait() == 0 and not taken.still_held(), order.output


def case_command_lock_lets_go(service):
    service.start()
    holder = service.spawn(service.command_line(1, "lock", "job"))
    holder.wait_for("locked job")
    service.ask(1, "take-back", "job", "--grace", "1h")
    assert holder.wait() == 4 and "an operator has taken job back" in holder.output, holder.output


def case_force_release_stops_the_job_of_a_kept_lock(service):
    service.start()
    for words in ["job"], ["--prefix", "jo", "--yes"]:
        log = service.write("log", "")
        slow = f"trap 'sleep 0.5; echo first ends >>{log}; exit' TERM; echo runs; while :; do sleep 0.05; done"
        first = service.spawn(service.command_line(1, "run", "job", "--hold-min", "1h", "--", "sh", "-c", slow))
        first.wait_for("runs")
        second = service.spawn(service.command_line(1, "run", "job", "--", "sh", "-c", f"echo second begins >>{log}"))
        until("the second waits", lambda: service.ask(1, "holders", "job")["locks"][0]["waiters"])
        assert service.ask(1, "force-release", *words)["released"] == 1
        assert (first.wait(), second.wait()) == (123, 0)
        assert (service.folder / "log").read_text() == "first ends\nsecond begins\n"


def silent_holder(service, term):
    """Returns the end of its lease."""
    holder = service.spawn(service.command_line(1, "lock", "job", "--term", term, "--hold-min", "1h"))
    holder.wait_for("locked job")
    holder.send_signal(signal.SIGSTOP)
    return service.ask(1, "holders", "job")["locks"][0]["holders"][0]["lease_end_ns"]


def case_force_release_waits_for_the_lease_of_a_silent_holder(service):
    service.start()
    for crashes in False, True:
        end_ns = silent_holder(service, "3s")
        if crashes:
            service.kill()
            service.start()
        service.ask(1, "force-release", "job")
        assert service.ask(1, "clock")["earliest_ns"] > end_ns
        service.ask(1, "run", "job", "--wait", "30s", "--", "true")


def case_force_release_reaches_more_holds_than_a_node_lists_or_follows(service):
    service.start(lease__term_default_ms=1000, limits__sessions_max=100)
    client = service.client()
    held = [client.lock(f"many/{i}") for i in range(1500)]
    assert service.ask(1, "force-release", "--prefix", "many/", "--yes", "--grace", "1s")["released"] == len(held)
    assert not any(lock.still_held() for lock in held) and not service.ask(1, "holders")["locks"]
    for _ in range(450):
        with client.lock("read", mode="shared") as lock:
            lock.keep(3600)
    assert service.ask(1, "force-release", "read")["released"] == 450 and not service.ask(1, "holders")["locks"]


def case_force_release_now_does_not_wait(service):
    service.start(lease__term_max_ms=3_600_000)
    silent_holder(service, "1h")
    assert service.command(1, "force-release", "--now", "--grace", "5s", "job")[0] == 2
    assert service.ask(1, "force-release", "--now", "job")["released"] == 1
    assert service.grants()


def case_an_order_that_is_not_stored_fails(service):
    service.start()
    for name in "a", "b":
        service.ask(1, "lock", name, "--detach", "--term", "1h")
    for name in "kept", "settings":
        for path in service.folder.glob(f"n1/{name}*"):
            path.unlink()
        (service.folder / f"n1/{name}.new").mkdir()
    for words in (["force-release", "a"], ["force-release", "--prefix", "b", "--yes"], ["key", "add", "team"],
                  ["key", "revoke", "team"], ["namespace", "set", "7", "name=team"]):
        code, said = service.command(1, *words)
        assert code == 3 and ("not stored" in said or "disk lacks" in said), (words, said)


def case_nothing_to_take(service):
    service.start()
    for words in (("take-back", "--token", ""), ("take-back", "--token", "0"), ("force-release", "--token", ""),
                  ("take-back", "--grace", "forever")):
        assert service.command(1, *words, "free")[0] == 2, words
    code, said = service.command(1, "take-back", "free")
    assert code == 1 and "no holder" in said, said
    service.ask(1, "lock", "kept", "--detach", "--term", "1h")
    code, said = service.command(1, "take-back", "kept")
    assert code == 1 and "force-release" in said, said


if __name__ == "__main__":
    run_cases(globals())
