"""What keeps a job of `run` within reach, and what keeps it alive, without further options.

usage: job_safety_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import pathlib
import re
import shlex
import shutil
import signal
import subprocess
import sys
import time

from harness import until
from service import Service, run_cases

DOCS = pathlib.Path(__file__).resolve().parents[3] / "docs"
NOBODY = 65534


def case_a_job_out_of_reach_cannot_change_its_user(service: Service) -> None:
    service.start()
    service.folder.chmod(0o755)
    program = pathlib.Path(shutil.copy(sys.argv[2], service.folder / "driftlock"))
    program.chmod(0o755)
    shutil.chown(service.folder / "client", NOBODY)

    def may_gain_privileges(before: list[str], *options: str) -> bool:
        words = service.command_line(1, "run", "job", *options, "--", "grep", "NoNewPrivs", "/proc/self/status")
        return subprocess.check_output([*before, program, *words[1:]], cwd="/", text=True).split()[1] == "0"
    as_nobody = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"]
    assert not may_gain_privileges(as_nobody)
    assert may_gain_privileges(as_nobody, "--allow-setuid")
    assert may_gain_privileges([]), "root can kill any process"


def case_no_run_within_a_run_that_resumes(service: Service) -> None:
    service.start()
    resumes = ["--resume-within", "30s"]

    def nest(outer: list[str], inner: list[str]) -> tuple[int, str]:
        step = shlex.join(service.command_line(1, "run", "inner", *inner, "--", "echo", "it works"))
        return service.command(1, "run", "outer", *outer, "--", "sh", "-c", f"{step}; exit $?")
    for inner in [], resumes:
        code, said = nest(resumes, inner)
        assert code == 125 and "--resume-within" in said and "it works" not in said, said
    assert nest([], resumes) == (0, "it works\n")


def case_an_outage_during_a_shutdown_only_freezes_the_job(service: Service) -> None:
    node = service.start()
    saved = service.folder / "may end"
    server = f"trap 'echo saving; until [ -e \"{saved}\" ]; do sleep 0.05; done; echo saved; exit' TERM; " \
             "echo serves; while :; do sleep 0.05; done"
    leader = service.spawn(service.command_line(1, "lead", "job", "--term", "500ms", "--resume-within", "5m", "--grace",
                                                "5m", "--", "sh", "-c", 'sh -c "$0"; echo over', server))
    leader.wait_for("serves")
    leader.send_signal(signal.SIGTERM)
    leader.wait_for("saving")
    node.send_signal(signal.SIGSTOP)
    leader.wait_for("suspended job")
    time.sleep(1)  # the lease ends
    node.send_signal(signal.SIGCONT)
    leader.wait_for("resumed job")
    saved.touch()
    leader.wait_for("saved")


def case_a_wait_outlasts_the_name_server(service: Service) -> None:
    service.start()
    hosts = pathlib.Path(service.write("hosts", "127.0.0.1 localhost\n"))
    switch = service.write("nsswitch.conf", "hosts: files\n")
    private = ["unshare", "--mount", "sh", "-c",
               f'mount --bind {hosts} /etc/hosts && mount --bind {switch} /etc/nsswitch.conf && exec "$@"', "sh",
               sys.argv[2], "--server", "locks.example:4780", "--key-file", service.folder / "client", "run", "job"]
    hasty, stopped, patient = (service.spawn([*private, "--wait", wait, "--", "echo", "it works"])
                               for wait in ("2s", "5m", "5m"))
    assert hasty.wait() == 125 and "locks.example" in hasty.output, hasty.output
    stopped.send_signal(signal.SIGTERM)
    assert stopped.wait() == 128 + signal.SIGTERM, stopped.output
    with hosts.open("a") as file:
        file.write("127.0.0.1 locks.example\n")
    assert patient.wait() == 0 and "it works" in patient.output, patient.output


def case_the_crontab_line_of_the_manual_outlasts_an_outage(service: Service) -> None:
    node = service.start()
    (line,) = re.findall(r"^0 3 \* \* \* driftlock (.*) \./export\.sh$", (DOCS / "kept-locks.md").read_text(), re.M)
    over = service.folder / "over"
    job = service.spawn(service.command_line(1, *line.split(), "sh", "-c",
                                             f"echo begins; until [ -e {over} ]; do sleep 0.1; done"))
    job.wait_for("begins")
    usual = service.spawn(service.command_line(1, "run", "other", "--", "sh", "-c", "echo begins; exec sleep 300"))
    usual.wait_for("begins")
    node.send_signal(signal.SIGSTOP)
    until("a job with the default term is stopped", lambda: "stopping the command" in usual.output)
    time.sleep(3)
    node.send_signal(signal.SIGCONT)
    over.touch()
    assert job.wait() == 0, job.output


def case_a_usual_job_outlasts_half_its_term(service: Service) -> None:
    """The outage begins just before a renewal is due. The job needs the last 3 s of its term of 12 s to stop."""
    node = service.start(predict__mode="shadow")
    job = service.spawn(service.command_line(1, "run", "job", "--term", "12s", "--grace", "3s", "--", "sh", "-c",
                                             "echo begins; sleep 11"))
    job.wait_for("begins")
    time.sleep(3.3)
    node.send_signal(signal.SIGSTOP)
    time.sleep(6.2)
    node.send_signal(signal.SIGCONT)
    assert job.wait() == 0, job.output


def case_a_watch_calls_no_held_lock_free_after_a_crash(service: Service) -> None:
    service.start()
    holder = service.spawn(service.command_line(1, "lock", "job", "--term", "60s"))
    holder.wait_for("locked")
    holder.send_signal(signal.SIGSTOP)
    service.kill()
    service.start()
    code, said = service.command(1, "--json", "watch", "job", "--once")
    assert code == 3 and '"known":false' in said, said
    holder.send_signal(signal.SIGCONT)
    until("it is reclaimed", lambda: "is held" in service.command(1, "watch", "job", "--once")[1])


if __name__ == "__main__":
    run_cases(globals())
