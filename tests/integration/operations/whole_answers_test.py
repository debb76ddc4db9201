"""An answer is whole, or says that it may not be: after a restart, for long names, in pages, and about waits.

usage: whole_answers_test.py DRIFTLOCKD DRIFTLOCK
"""

import concurrent.futures
import signal
import threading

from harness import until
from netns import run
from service import Service, driftlock, run_cases

SERVERS = "127.0.0.1:4780,127.0.0.2:4780,127.0.0.3:4780"
FOLDER = "a/folder/with/more/than/31/bytes/of/name/"


def crash_under_a_stopped_holder(service: Service, term: str):
    service.start()
    holder = service.spawn(service.command_line(1, "lock", "members/1", "--term", term))
    holder.wait_for("locked")
    holder.send_signal(signal.SIGSTOP)
    service.kill()
    service.start()
    return holder


def case_no_question_calls_an_unknown_lock_free(service: Service) -> None:
    holder = crash_under_a_stopped_holder(service, "60s")
    client = service.client(patience=0.5)
    for ask in client.query, client.list_locks:
        try:
            answer = ask("members/1")
        except driftlock.DriftlockError:
            continue
        raise AssertionError(answer)
    assert service.client().query("another").holders == 0
    for words in ("list", "members/"), ("value", "members/1"), ("holders", "--mine"):
        code, said = service.command(1, "--timeout", "500ms", *words)
        assert code != 0 and "free" not in said, said
    assert service.ask(1, "-n", "7", "list")["locks"] == []
    assert "incomplete" not in service.ask(1, "-n", "7", "holders") and "incomplete" in service.ask(1, "holders")
    assert "unknown" in service.command(1, "watch", "members/1", "--once")[1]
    holder.send_signal(signal.SIGKILL)


def case_a_question_waits_for_the_holder(service: Service) -> None:
    holder = crash_under_a_stopped_holder(service, "20s")
    threading.Timer(2, holder.send_signal, [signal.SIGCONT]).start()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        by_command = pool.submit(service.ask, 1, "--timeout", "60s", "list", "members/")
        assert [lock.name for lock in service.client(patience=60).list_locks("members/")] == ["members/1"]
        assert [lock["key"] for lock in by_command.result()["locks"]] == ["members/1"]


def case_long_names_that_the_node_has_forgotten(service: Service) -> None:
    service.start(limits__locks_max=512, limits__long_keys_max=512)  # room for 32 full names
    client = service.client()
    locks = [client.lock(f"{FOLDER}{number:040}", wait=30) for number in range(100)]
    other = client.lock("another/" + FOLDER * 2, wait=30)
    tokens = {lock.token for lock in locks}
    assert {lock.token for lock in client.list_locks(FOLDER)} == tokens
    assert {lock["token"] for lock in service.ask(1, "list", FOLDER)["locks"]} == tokens
    assert "more locks may have the prefix" in service.ask(1, "holders", "--prefix", FOLDER)["incomplete"]
    code, said = service.command(1, "force-release", "--prefix", FOLDER, "--now", "--yes")
    assert code == 1 and "more locks may have the prefix" in said, said
    assert service.command(1, "force-release", "--prefix", FOLDER[:20], "--now", "--yes")[0] == 0
    until("only the other lock is left", lambda: [lock.token for lock in client.list_locks("")] == [other.token])


def case_pages_have_every_lock_that_stays(service: Service) -> None:
    service.start()
    client = service.client()
    locks = [client.lock(f"job/{number}", wait=30) for number in range(35)]
    for _ in range(40):
        service.client().lock("job/read", mode="shared")
    found, skips = [], {}
    for _ in range(5):
        page = service.site(1).ask("holders", limit=10, skips=skips)
        assert "incomplete" not in page and all(len(each["holders"]) == each["holder_count"] for each in page["locks"])
        found, skips = found + [each["key"] for each in page["locks"]], page["skips"]
        next(lock for lock in locks if lock.still_held() and lock.key in found).release()
    assert not page["truncated"] and sorted(found) == sorted([lock.key for lock in locks] + ["job/read"])


def case_a_wait_that_fails_is_in_the_history(service: Service) -> None:
    service.start_etcd()
    service.three_nodes()
    service.client(SERVERS).lock("job", wait=60)
    assert service.command(1, "run", "job", "--try", "--", "true")[0] == 124
    assert service.command(1, "run", "job", "--wait", "400ms", "--", "true")[0] == 124
    owner = service.ask(1, "cluster", "where", "job")["node"]
    other = owner % 3 + 1
    for number in signal.SIGTERM, signal.SIGKILL:
        waiter = service.spawn(service.command_line(1, "lock", "job", "--term", "1s"))
        until("it waits", lambda: service.ask(1, "holders", "job")["locks"][0]["queue"])
        waiter.send_signal(number)
        until("it has left", lambda: not service.ask(1, "holders", "job")["locks"][0]["queue"])

    def check(answer):
        assert [hold["state"] for hold in answer["holds"]] == ["held"], answer
        timed_out, interrupted, killed = answer["failed_waits"]
        assert timed_out["reason"] == "timed_out" and timed_out["waited_us"] > 300_000, timed_out
        assert interrupted["reason"] in ("cancelled", "session_ended") and killed["reason"] == "session_ended", answer

    check(service.ask(other, "history", "job"))
    assert "in vain (timed out)" in service.command(1, "history", "job")[1]
    assert service.site(owner).ask("times")["times"][0]["waited"]["count"] >= 3
    service.restart(owner)
    until("the files are read", lambda: "loading" not in service.ask(owner, "history", "job"))
    assert len(service.ask(owner, "history", "job")["failed_waits"]) == 3


def case_a_run_that_has_lost_its_lease_does_not_end_as_released(service: Service) -> None:
    """The node renews the lease, but its answers do not arrive. So the release finds the lock still held."""
    service.start()
    job = service.spawn(service.command_line(1, "run", "job", "--term", "3s", "--", "sh", "-c", "echo runs; sleep 300"))
    job.wait_for("runs")
    run(["nft", "add table inet deaf; add chain inet deaf in { type filter hook input priority 0; };"
         "add rule inet deaf in udp sport 4780 drop"])
    assert job.wait() == 123, job.output
    run(["nft", "delete table inet deaf"])
    until("it has ended", lambda: "ended" in service.ask(1, "history", "job")["holds"][0])
    hold, = service.ask(1, "history", "job")["holds"]
    assert (hold["state"], hold.get("reason")) == ("expired", "given_up"), hold


if __name__ == "__main__":
    run_cases(globals())
