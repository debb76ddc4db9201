"""An answer is whole, or says that it may not be: after a restart, and for long names.

usage: whole_answers_test.py DRIFTLOCKD DRIFTLOCK
"""

import concurrent.futures
import signal
import threading

from harness import until
from service import Service, driftlock, run_cases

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
    for words in ("list", "members/"), ("value", "members/1"):
        code, said = service.command(1, "--timeout", "500ms", *words)
        assert code != 0 and "free" not in said, said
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


if __name__ == "__main__":
    run_cases(globals())
