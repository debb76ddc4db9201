"""`driftlock run --cut-off`: no packet of a job arrives once another has the lock, although `run` itself is frozen or
killed. Without the option, the same jobs write on.

usage: [FREEZES=N] cut_off_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""

import concurrent.futures
import contextlib
import os
import pathlib
import select
import signal
import socket
import sys
import time

from harness import until
from netns import Namespace, Process, run
from service import run_cases

# Each write is the time just before its send(), so a packet that was already on its way does not count as late.
JOB = """
import contextlib, os, socket, sys, time
udp, tcp = socket.socket(type=socket.SOCK_DGRAM), socket.create_connection((sys.argv[1], int(sys.argv[2])))
udp.connect((sys.argv[1], int(sys.argv[3])))
tcp.setblocking(False)
print("keeper", os.getppid(), "job", os.getpid(), flush=True)
for count in range(6000):
    for each in udp, tcp:
        with contextlib.suppress(OSError):
            each.send(b"%020d" % time.monotonic_ns())
    print("wrote", time.monotonic_ns(), flush=True)
    time.sleep(0.02)
"""


def own_group():
    path = next(line[3:] for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines() if line[:3] == "0::")
    mount = next(line.split()[1] for line in pathlib.Path("/proc/mounts").read_text().splitlines() if "cgroup2" in line)
    return pathlib.Path(mount + path)


@contextlib.contextmanager
def frozen(name, *processes):
    group = own_group() / f"frozen-{os.getpid()}-{name}"
    group.mkdir()
    try:
        (group / "cgroup.freeze").write_text("1")
        for pid in processes:
            (group / "cgroup.procs").write_text(str(pid))
        yield
    finally:
        for pid in (group / "cgroup.procs").read_text().split():
            (own_group() / "cgroup.procs").write_text(pid)
        until("the group is empty", lambda: "populated 0" in (group / "cgroup.events").read_text())
        group.rmdir()


def written_times(source):
    data = b""
    with contextlib.suppress(BlockingIOError, ConnectionError):
        while more := source.recv(65536, socket.MSG_DONTWAIT):
            data += more
    return [int(data[at:at + 20]) for at in range(0, len(data) - 19, 20)]


def bytes_until_end(tcp):
    tcp.settimeout(60)
    count = 0
    with contextlib.suppress(ConnectionResetError):
        while more := tcp.recv(65536):
            count += len(more)
    return count


def late_writes(service, client, name, address, options, namespace):
    """Over UDP and over TCP."""
    with socket.create_server((address, 0)) as listener, socket.socket(type=socket.SOCK_DGRAM) as udp:
        udp.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 20)
        udp.bind((address, 0))
        listener.settimeout(60)
        inside = ["ip", "netns", "exec", namespace.name] if namespace else []
        command = service.command_line(1, "run", name, "--term", "2s", *options, "--", *inside, sys.executable, "-c",
                                       JOB, address, listener.getsockname()[1], udp.getsockname()[1])
        with Process(command) as front, listener.accept()[0] as tcp:
            keeper = int(front.wait_for(r"keeper (\d+)")[1])
            until("it writes under its lock", lambda: written_times(udp))
            with frozen(name, front.pid, keeper), client.lock(name, wait=60):
                granted_ns = time.monotonic_ns()
                written_times(udp)
                until("it tries again", lambda: sum(int(line[6:]) > granted_ns for line in front.output.splitlines()
                                                    if line.startswith("wrote ")) >= 10)
                late = [sum(each > granted_ns for each in written_times(source)) for source in (udp, tcp)]
            if options and not namespace:
                assert bytes_until_end(tcp) == 0, "the resource sees the end of the connection, and nothing else"
            return late


def need_cut_off(service):
    service.start()
    until("the node grants", service.grants)
    code, said = service.command(1, "run", "probe", "--cut-off", "--", "true")
    assert ("is available" in service.doctor(1, "cut_off")[1]) == (code == 0), said
    if code != 0:
        print(f"skipped: {said}")
        sys.exit(77)


def case_frozen_past_the_lease(service):
    need_cut_off(service)
    client = service.client()
    with Namespace("job") as namespace, concurrent.futures.ThreadPoolExecutor(4) as pool:
        run(["ip", "link", "add", "resource", "type", "veth", "peer", "name", "job", "netns", namespace.name])
        for where, interface, address in (None, "resource", "10.77.0.1/24"), (namespace, "job", "10.77.0.2/24"):
            run(["ip", "address", "add", address, "dev", interface], where)
            run(["ip", "link", "set", interface, "up"], where)
        paths = ("127.0.0.1", None), ("10.77.0.1", namespace)
        for options, count in (["--cut-off"], int(os.environ.get("FREEZES", 4))), ([], 2):
            jobs = [pool.submit(late_writes, service, client, f"job{len(options)}-{number}", paths[number % 2][0],
                                options, paths[number % 2][1]) for number in range(count)]
            late = [each for job in jobs for each in job.result()]
            print(f"{count} freezes with {options}: {sum(late)} late writes", flush=True)
            assert not any(late) if options else all(late), late


def case_queued_data_stays_behind(service):
    """The resource reads nothing until another has the lock, so the job's socket has a queue."""
    need_cut_off(service)
    fill = ("import os, socket, sys, time; tcp = socket.create_connection(('127.0.0.1', int(sys.argv[1])));"
            "tcp.setblocking(False); print('keeper', os.getppid(), 'queued', tcp.send(bytes(1 << 24)), flush=True);"
            "time.sleep(120)")
    with socket.socket() as listener:
        listener.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        listener.bind(("127.0.0.1", 0))
        listener.listen()
        front = service.spawn(service.command_line(1, "run", "job", "--term", "2s", "--cut-off", "--", sys.executable,
                                                   "-c", fill, listener.getsockname()[1]))
        keeper, queued = map(int, front.wait_for(r"keeper (\d+) queued (\d+)").groups())
        with listener.accept()[0] as tcp:
            with frozen("killed", front.pid, keeper), service.client().lock("job", wait=60):
                os.kill(keeper, signal.SIGKILL)
                tcp.settimeout(2)
                arrived = 0
                with contextlib.suppress(TimeoutError, ConnectionResetError):
                    while more := tcp.recv(65536):
                        arrived += len(more)
            assert arrived <= 16384 < queued, (arrived, queued)


def case_a_healthy_job_sends_all_before_the_release(service):
    need_cut_off(service)
    fill = ("import os, socket, sys; tcp = socket.create_connection(('::1', int(sys.argv[1]))); tcp.setblocking(False);"
            "print('job', os.getpid(), 'queued', tcp.send(bytes(1 << 24)))")
    with socket.create_server(("::1", 0), family=socket.AF_INET6) as listener:
        front = service.spawn(service.command_line(1, "run", "job", "--cut-off", "--grace", "10m", "--", sys.executable,
                                                   "-c", fill, listener.getsockname()[1]))
        job, queued = map(int, front.wait_for(r"job (\d+) queued (\d+)").groups())
        until("the job has ended", lambda: not os.path.exists(f"/proc/{job}"))
        assert service.command(1, "run", "job", "--try", "--", "true")[0] == 124
        with listener.accept()[0] as tcp:
            assert (bytes_until_end(tcp), front.wait()) == (queued, 0)


def case_the_control_group_ends_with_both_processes(service):
    need_cut_off(service)  # and so a control group
    front = service.spawn(service.command_line(1, "run", "job", "--cut-off", "--", "sh", "-c",
                                               "setsid sh -c 'echo pids $0 $$; exec sleep 100' $PPID & wait"))
    keeper, escaped = map(int, front.wait_for(r"pids (\d+) (\d+)").groups())
    ended = os.pidfd_open(escaped)
    with frozen("both", front.pid, keeper):
        both = [os.pidfd_open(each) for each in (front.pid, keeper)]
        for each in both:
            signal.pidfd_send_signal(each, signal.SIGKILL)
        assert all(select.select([each], [], [], 60)[0] for each in (*both, ended))


def case_refused_without_the_privileges(service):
    service.start()
    said = run(["setpriv", "--bounding-set=-all", "--inh-caps=-all",
                *service.command_line(1, "run", "job", "--cut-off", "--", "echo", "it runs")], check=False)
    assert "--cut-off is not available" in said and "it runs" not in said, said


if __name__ == "__main__":
    run_cases(globals())
