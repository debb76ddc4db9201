"""Who leads next: a named standby, a preferred leader, and the successor of a leader whose check fails.

usage: [SWITCHES=100] succession_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""

import os
import pathlib
import random
import signal
import socket
import statistics
import time

from harness import fetch, metric, until
from netns import Process, run
from service import run_cases


class Election:
    def __init__(self, service, node=1):
        self.service, self.node, self.log = service, node, service.folder / "log"
        self.log.write_text("")

    def stand(self, name, *options):
        note = f"echo $1 {name} $EPOCHREALTIME >>{self.log}"
        job = f"note() {{ {note}; }}; trap 'note ends; exit' TERM; note begins; while :; do sleep 600 & wait; done"
        count = len(self.claimants())
        candidate = self.service.spawn(self.service.command_line(
            self.node, "lead", "db", "--description", name, *options, "--", "bash", "-c", job))
        until(f"{name} stands", lambda: len(self.claimants()) > count)
        return candidate

    def claimants(self):
        locks = self.service.ask(self.node, "holders", "db")["locks"]
        return [each for lock in locks for each in lock["holders"] + lock.get("queue", [])]

    def lines(self):
        return [line.split() for line in self.log.read_text().splitlines()]

    def leaders(self):
        return "".join(name for verb, name, _ in self.lines() if verb == "begins")

    def await_leaders(self, names):
        until(lambda: f"{names}, not {self.leaders()}", lambda: len(self.leaders()) >= len(names))
        assert self.leaders() == names

    def switch_to(self, name):
        return self.service.command(self.node, "take-back", "db", "--to", name)

    def reasons(self):
        return [hold.get("reason") for hold in self.service.ask(self.node, "history", "db")["holds"]]


def case_only_the_named_standby_starts_through_the_death_of_their_node(service):
    service.start_etcd()
    service.three_nodes()
    owner = service.ask(1, "cluster", "where", "db")["node"]
    election, wanted, count = Election(service, owner % 3 + 1), "a", int(os.environ.get("SWITCHES", "10"))
    for name, priority in zip("abc", (0, 0, 9), strict=True):
        election.stand(name, "--priority", priority, "--term", "20s")
    for number in range(count):
        if number == count // 2:
            service.fail_over(owner)
        until("all stand", lambda: len(election.claimants()) == 3)
        wanted += random.choice("abc".replace(wanted[-1], ""))
        code, said = election.switch_to(wanted[-1])
        assert code == 0, said
        election.await_leaders(wanted)
    lines = election.lines()
    assert [line[0] for line in lines] == ["begins", "ends"] * count + ["begins"]
    gaps_ms = [1000 * (float(begin[2]) - float(end[2])) for end, begin in zip(lines[1::2], lines[2::2], strict=True)]
    print(f"{count} switch-overs: a median of {statistics.median(gaps_ms):.1f} ms between two jobs")


def case_holder_stays_unless_the_candidate_can_follow(service):
    service.start()
    election = Election(service)
    *_, frozen, stopped = (election.stand(name, "--term", "30s") for name in "abcd")
    for child in pathlib.Path(f"/proc/{frozen.pid}/task/{frozen.pid}/children").read_text().split():
        os.kill(int(child), signal.SIGSTOP)
    stopped.send_signal(signal.SIGSTOP)
    until("a stopped candidate leaves", lambda: all(each["text"] != "d" for each in election.claimants()))
    for name, why in ("nobody", "does not wait"), ("a", "holds it"), ("c", "cannot be next"), ("", "not wait"):
        code, said = election.switch_to(name)
        assert code != 0 and "stays with its holder" in said and why in said, said
    assert len(election.lines()) == 1


def case_queue_goes_on_if_the_candidate_dies_during_the_switch(service):
    service.start()
    holder, election = service.client().lock("db"), Election(service)
    _, chosen = election.stand("b"), election.stand("c")
    order = service.spawn(service.command_line(1, "take-back", "db", "--to", "c", "--grace", "1m"))
    until("the holder is told", holder.should_step_down)
    chosen.send_signal(signal.SIGKILL)
    until("its wait ends", lambda: len(election.claimants()) == 2)
    holder.release()
    election.await_leaders("b")
    assert order.wait() != 0 and "has not got it" in order.output, order.output


def case_preferred_leader_returns(service):
    service.start()
    election = Election(service)
    election.stand("b")
    for leaders in "ba", "baba":
        preferred = election.stand("a", "--priority", "10", "--ask-to-yield")
        election.await_leaders(leaders)
        until("the other stands by", lambda: len(election.claimants()) == 2)
        preferred.stop()
        election.await_leaders(leaders + "b")
    assert election.reasons().count("asked_to_yield") == 2


def case_hung_leader_is_replaced_only_by_a_waiting_candidate(service):
    service.start()
    election, folder = Election(service), service.folder
    hang = f"timeout 600 tail -f {folder}/checks"
    check = f"echo $DRIFTLOCK_TOKEN >>{folder}/checks; [ ! -e {folder}/hangs ] || {hang}; true"
    election.stand("a", "--check", check)
    standby = election.stand("b")
    until("it is checked", (folder / "checks").exists)
    time.sleep(1)
    service.write("hangs", "")
    hung_at = time.time()
    election.await_leaders("ab")
    print(f"replaced after {float(election.lines()[-1][2]) - hung_at:.1f} s")
    until("the history names the cause", lambda: "check_failed" in election.reasons())
    until("no check is left", lambda: not run(["pgrep", "-f", f"^tail -f {folder}"], check=False))
    (folder / "hangs").unlink()
    standby.stop()
    election.await_leaders("aba")
    for more in 2, 6:
        count = len((folder / "checks").read_text().split()) + more
        until("it is checked on", lambda count=count: len((folder / "checks").read_text().split()) > count)
        service.write("hangs", "")
    assert election.lines()[-1][:2] == ["begins", "a"]


def case_leader_stays_if_its_check_fails_once_or_it_is_starting(service):
    service.start()
    election, checks = Election(service), service.folder / "checks"
    election.stand("a", "--check", f"echo >>{checks}; n=$(wc -l <{checks}); [ $n -gt 4 ] && [ $n != 7 ]")
    election.stand("b")
    until("eleven checks", lambda: checks.exists() and len(checks.read_text()) > 10)
    assert len(election.lines()) == 1


def case_standby_shows_that_it_is_ready(service):
    ready, path = service.folder / "ready", str(service.folder / "notify")
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as systemd:
        systemd.bind(path)
        service.start()
        service.ask(1, "lock", "db", "--detach", "--term", "1h")
        service.stop()
        standby = service.own(Process(service.command_line(
            1, "--timeout", "200ms", "lead", "db", "--notify", "--ready-file", ready, "--", "true"), None,
            {"NOTIFY_SOCKET": path}))
        standby.wait_for("trying again")
        assert not ready.exists()
        service.start()
        systemd.settimeout(60)
        assert systemd.recv(100) == b"READY=1"
    until("the file is there", ready.exists)

    def leaderless():
        return metric(fetch(service.site(1), "http://127.0.0.1:9478/metrics"), "driftlock_elections_leaderless")

    until("nobody leads", leaderless)
    service.kill()
    until("the file is gone", lambda: not ready.exists())
    service.start()
    until("the file is back", ready.exists)
    standby.stop()
    assert not ready.exists()
    until("nobody waits", lambda: not leaderless())


if __name__ == "__main__":
    run_cases(globals())
