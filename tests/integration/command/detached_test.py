"""Several jobs of one user that take one lock with `lock --detach` on one host.

usage: detached_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import concurrent.futures
import shlex

from harness import until
from netns import Talker
from service import Service, run_cases


class Script:
    """A shell that runs one command at a time, so that all of them have the same parent."""

    def __init__(self, service: Service) -> None:
        self._service, self._count = service, 0
        self.shell = service.own(Talker(["sh"], None, service.site(1).environment))

    def begin(self, *words: str) -> None:
        self._count += 1
        self.shell.say(f'{shlex.join(self._service.command_line(1, *words))}; echo "command {self._count} gave $?"')

    def end(self) -> int:
        return int(self.shell.wait_for(rf"command {self._count} gave (\d+)", timeout_s=60)[1])

    def call(self, *words: str) -> int:
        self.begin(*words)
        return self.end()


def run_out(service: Service, script: Script) -> None:
    assert script.call("lock", "job", "--detach", "--term", "200ms") == 0
    until("the lock is free", service.grants)


def case_a_term_must_be_given(service: Service) -> None:
    service.start()
    for more in [], ["--as-lease"]:
        code, said = service.command(1, "lock", "job", "--detach", *more)
        assert code == 2 and "--term" in said, said
    assert service.grants()


def case_the_second_job_waits(service: Service) -> None:
    service.start()
    for more in [], ["--as-lease"], ["--permits-max", "1"]:
        first, second = Script(service), Script(service)
        words = ["lock", "job", "--detach", "--term", "1m", "--wait", "50s", *more]
        assert first.call(*words) == 0
        second.begin(*words)
        until("the second waits", lambda: service.ask(1, "holders", "job")["locks"][0]["waiters"])
        assert first.call("unlock", "job") == 0 and second.end() == 0 and not service.grants()
        assert second.call("unlock", "job") == 0 and service.grants()


def case_a_name_stands_for_one_shared_hold(service: Service) -> None:
    service.start()
    first, second = Script(service), Script(service)
    words = ["lock", "job", "--detach", "--shared", "--term", "1h"]
    assert (first.call(*words), second.call(*words)) == (0, 2) and "DRIFTLOCK_DETACHED" in second.shell.output
    assert first.call("unlock", "job") == 0 and service.grants()


def case_a_late_job_leaves_the_next_hold_alone(service: Service) -> None:
    service.start()
    late, second, third = Script(service), Script(service), Script(service)
    run_out(service, late)
    assert second.call("lock", "job", "--detach", "--term", "1h") == 0
    assert late.call("keep", "job", "--term", "2h") == 1
    assert second.call("keep", "job", "--term", "2h") == 0 and second.call("unlock", "job") == 0
    assert third.call("lock", "job", "--detach", "--term", "1h") == 0
    assert late.call("unlock", "job") == 1 and "another job" in late.shell.output and not service.grants()
    assert third.call("unlock", "job") == 0 and service.grants()


def case_a_repeated_unlock_leaves_the_next_hold_alone(service: Service) -> None:
    service.start()
    first, second = Script(service), Script(service)
    for one, other in (first, second), (second, first):
        assert one.call("lock", "job", "--detach", "--term", "1h") == 0 and one.call("unlock", "job") == 0
        assert other.call("lock", "job", "--detach", "--term", "1h") == 0
        assert one.call("unlock", "job") == 1 and not service.grants()
        assert other.call("unlock", "job") == 0 and service.grants()


def case_threads_of_one_program_are_several_jobs(service: Service) -> None:
    service.start()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        pool.submit(service.ask, 1, "lock", "job", "--detach", "--term", "200ms").result()
        service.ask(1, "lock", "job", "--detach", "--term", "1h", "--wait", "50s")
        code, said = pool.submit(service.command, 1, "unlock", "job").result()
    assert code == 1 and "stays held" in said and not service.grants(), said
    assert service.command(1, "unlock", "--handle", said.split()[-1])[0] == 0 and service.grants()


def case_a_job_may_take_its_lock_again(service: Service) -> None:
    service.start()
    script = Script(service)
    run_out(service, script)
    assert script.call("lock", "job", "--detach", "--term", "1h") == 0
    assert script.call("unlock", "job") == 0 and service.grants()


def case_a_command_of_either_job_is_refused_once(service: Service) -> None:
    """Each command has a shell of its own, as over ssh."""
    service.start()
    run_out(service, Script(service))
    assert Script(service).call("lock", "job", "--detach", "--term", "3s") == 0
    unknown = Script(service)
    assert unknown.call("unlock", "job") == 1 and "--handle" in unknown.shell.output
    assert Script(service).call("lock", "job", "--detach", "--term", "1h", "--wait", "50s") == 0
    assert Script(service).call("unlock", "job") == 0 and service.grants()


if __name__ == "__main__":
    run_cases(globals())
