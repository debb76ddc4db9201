"""`run --resume-within` and the Python client, with real nodes. usage: resume_test.py DRIFTLOCKD DRIFTLOCK [CASE...]

A firewall rule cuts holders off. The scenarios of tests/clients cover the other languages."""
import contextlib
import os
import signal
import socket
import sys
import time

from harness import fetch, metric, until
from netns import run
from service import driftlock, run_cases

TERM = "1s"
PATIENT = {"lease__return_ms": 20_000}  # the machine may be busy
GROUP = 4782  # of the processes that can be cut off
WITHOUT_GROUPS = "unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /sys/fs/cgroup; exec "$@"', "sh"
# The writer is in a session of its own. It writes to a TCP connection.
JOB = ["setsid", "--fork", "--wait", "bash", "-c", """trap 'echo told >&3' TERM; exec 3>/dev/tcp/127.0.0.1/$0
       while :; do echo $DRIFTLOCK_TOKEN >&3; sleep 0.02; done"""]


@contextlib.contextmanager
def cut_off():
    """Drops the UDP datagrams of the holders."""
    run(["nft", f"table ip cut {{ chain out {{ type filter hook output priority 0; "
                f"meta l4proto udp meta skgid {GROUP} drop; }}; }}"])
    try:
        yield
    finally:
        run(["nft", "delete table ip cut"])


class Job:
    def __init__(self, service, *options, within="5m", before=()):
        listener = service.enter_context(socket.create_server(("127.0.0.1", 0)))
        listener.settimeout(60)
        self.process = service.spawn([*before, "setpriv", f"--regid={GROUP}", "--clear-groups", *service.command_line(
            1, "run", "job", "--term", TERM, "--resume-within", within, *options, "--", *JOB,
            listener.getsockname()[1])])
        self._resource = service.enter_context(listener.accept()[0])
        self.token = until("the job writes", self.writes)[0]
        time.sleep(1)  # its record is stored

    def writes(self):
        """Since the last call."""
        with contextlib.suppress(BlockingIOError, ConnectionResetError):
            return self._resource.recv(1 << 20, socket.MSG_DONTWAIT).decode().split()
        return []

    def is_suspended(self):
        return self.process.output.count("suspended") > self.process.output.count("resumed")

    def expect_frozen(self):
        until("it is frozen", self.is_suspended)
        time.sleep(0.5)
        self.writes()
        time.sleep(0.5)
        assert not self.writes()

    def expect_working(self):
        until(lambda: self.process.output, lambda: not self.is_suspended())  # `run` thaws the job before it says so
        self.writes()
        assert set(until(lambda: self.process.output, self.writes)) == {self.token}

    def expect_lost(self, status=123):
        assert self.process.wait() == status and not self.writes(), self.process.output


def outlast_a_cut(service, job):
    watcher = service.spawn(service.command_line(1, "watch", "job"))
    watcher.wait_for("is held")
    with cut_off():
        job.expect_frozen()
        for command in ("holders", "list"):
            until("it is listed", lambda words=command: "suspended" in service.command(1, words)[1])
        watcher.wait_for("suspended")
    job.expect_working()
    until(lambda: watcher.output, lambda: "suspended" not in watcher.output.splitlines()[-1])


def case_job_is_frozen_and_thawed(service):
    service.start()
    outlast_a_cut(service, Job(service))
    assert metric(fetch(service.site(1), "http://127.0.0.1:9478/metrics"), "driftlock_holds_resumed_total") >= 1
    until("the history has it", lambda: service.ask(1, "history", "job")["holds"][0].get("suspensions"))
    assert "shortest term" in service.command(1, "clients")[1]


def case_without_a_control_group(service):
    service.start()
    job = Job(service, before=WITHOUT_GROUPS)
    outlast_a_cut(service, job)
    with cut_off():
        job.expect_frozen()
        service.client().lock("job", wait=60).release()
    job.expect_lost()


def case_connections_outlast_the_cut_off(service):
    service.start()
    code, said = service.command(1, "run", "trial", "--cut-off", "--", "true")
    if code != 0:
        assert "--cut-off is not available" in said, said
        return print("NOT CHECKED:", said)
    return outlast_a_cut(service, Job(service, "--cut-off"))


def cut_a_job_off(service, program, *before):
    """Returns its `run` after the outage, in which nobody else has wanted the lock."""
    job = service.spawn([*before, "setpriv", f"--regid={GROUP}", "--clear-groups", *service.command_line(
        1, "run", "job", "--term", TERM, "--resume-within", "5m", "--wait", "60s", "--", sys.executable, "-uc",
        program)])
    job.wait_for("works")
    time.sleep(1)  # its record is stored
    with cut_off():
        job.wait_for("suspended|stopping the command")
        time.sleep(1)
    return job


def case_job_in_a_long_system_call_is_killed(service):
    """Only SIGKILL interrupts the filling of a large mapping. It stands for a large write, and needs no disk."""
    service.start(**PATIENT)
    for before in (), WITHOUT_GROUPS:
        job = cut_a_job_off(service, """if True:
            import ctypes, mmap
            PR_SET_THP_DISABLE = 41
            ctypes.CDLL(None).prctl(PR_SET_THP_DISABLE, 1, 0, 0, 0)
            print("works")
            mmap.mmap(-1, 1 << 39, mmap.MAP_PRIVATE | mmap.MAP_POPULATE, mmap.PROT_READ)""", *before)
        assert job.wait() == 123 and "does not let it freeze" in job.output, job.output


def case_busy_threads_are_frozen_and_thawed(service):
    service.start(**PATIENT)
    job = cut_a_job_off(service, """if True:
        import hashlib, threading
        for _ in range(8):
            threading.Thread(target=hashlib.pbkdf2_hmac, args=("sha1", b"", b"", 2**31 - 1)).start()
        print("works")""", "nice", *WITHOUT_GROUPS)
    job.wait_for("resumed")


def case_time_to_resume_ends(service):
    service.start()
    job = Job(service, within="3s")
    with cut_off():
        job.expect_frozen()
        job.expect_lost()
    until("the history has it", lambda: service.ask(1, "history", "job")["holds"][0].get("reason") == "not_resumed")


def case_signal_ends_a_frozen_job(service):
    service.start()
    job = Job(service)
    with cut_off():
        job.expect_frozen()
        job.process.send_signal(signal.SIGTERM)
        job.expect_lost(128 + signal.SIGTERM)
    assert service.command(1, "run", "job", "--try", "--", "true")[0] == 0


def case_stopped_run(service):
    service.start()
    job = Job(service)
    job.process.send_signal(signal.SIGSTOP)
    job.expect_frozen()
    job.process.send_signal(signal.SIGCONT)
    job.expect_working()
    job.process.send_signal(signal.SIGSTOP)
    job.expect_frozen()
    with service.client().lock("job", wait=60):
        job.process.send_signal(signal.SIGCONT)
        job.expect_lost()


def case_single_node_crashes(service):
    service.start(**PATIENT)
    job = Job(service, "--value", "address")
    rival = service.spawn(service.command_line(1, "lock", "job"))
    service.kill()
    job.expect_frozen()
    service.start()
    job.expect_working()
    assert "locked" not in rival.output and service.client().query("job").value == "address"


def case_successor_knows_of_a_grant(service):
    """The owner expires a holder, grants and frees the lock, and dies."""
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=1000)
    job = Job(service)
    with cut_off():
        job.expect_frozen()
        service.client().lock("job", wait=60).release()
        service.fail_over(service.ask(1, "cluster", "where", "job")["node"])
    job.expect_lost()


def case_forced_release_waits_for_etcd(service):
    """Otherwise a successor would find the hold's record, and let the holder resume after another has had the lock."""
    service.start_etcd()
    service.three_nodes()
    job = Job(service)
    with cut_off():
        job.expect_frozen()
        service.etcd.send_signal(signal.SIGSTOP)
        code, said = service.command(1, "force-release", "--now", "job")
        assert code == 3 and "stays taken" in said, said
        assert not service.grants()
        service.etcd.send_signal(signal.SIGCONT)
        service.client().lock("job", wait=60).release()
    job.expect_lost()


def case_successor_knows_of_no_grant(service):
    service.start_etcd()
    service.three_nodes(cluster__grace_ms=1000)
    job = Job(service)
    with cut_off():
        job.expect_frozen()
        service.fail_over(service.ask(1, "cluster", "where", "job")["node"])
    job.expect_working()


def case_python_lock(service):
    node = service.start(**PATIENT)
    client = service.client(term=1, resume_within=300)
    assert client.native == (os.environ.get("DRIFTLOCK_LIBRARY") != "none")
    kept, released = client.lock("kept", wait=60), client.lock("released", wait=60)
    token = kept.token
    node.send_signal(signal.SIGSTOP)
    until("it is suspended", lambda: not kept.still_held() and not released.still_held())
    for use in released.release, lambda: client.lock("kept"):
        with contextlib.suppress(driftlock.LockLost):
            use()
            raise AssertionError("a suspended lock counts as held")
    node.send_signal(signal.SIGCONT)
    assert kept.await_resume() and kept.token == token and not released.await_resume()
    until("the other lock is free", lambda: not client.query("released").holders)
    if client.native:
        run(["env", "-u", "IN_OWN_NETWORK", "DRIFTLOCK_LIBRARY=none", sys.executable, *sys.argv[:3], "python_lock"])


def case_holder_learns_that_it_cannot_resume(service):
    service.start(limits__kept_max=1)
    service.ask(1, "lock", "kept", "--detach", "--term", "1h")
    Job(service).process.wait_for("cannot be resumed")


def case_wrong_options(service):
    for words in (["--resume-within", "2h"], ["--resume-within", "1s", "--detach"]):
        code, said = service.command(1, "lock", "job", *words)
        assert code == 2 and "--resume-within" in said, said


if __name__ == "__main__":
    run_cases(globals())
