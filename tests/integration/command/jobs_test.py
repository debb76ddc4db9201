"""A job of `driftlock run` is gone before its lock is, whatever the job does and whichever process of `run` fails.

usage: [JOBS=N] [SEED=N] jobs_test.py DRIFTLOCKD DRIFTLOCK UNRULY_JOB

As root, it runs the jobs once with a control group and once as a user who can have none.
"""

import concurrent.futures
import contextlib
import ctypes
import fcntl
import os
import pathlib
import random
import shutil
import signal
import sys
import tempfile

from harness import Site, until
from netns import Process
from service import driftlock

NOBODY = 65534
# What is sent to the front and to the keeper.
SIGNALS = {"front stopped": (signal.SIGSTOP, 0), "front killed": (signal.SIGKILL, 0), "told": (signal.SIGTERM, 0),
           "keeper killed": (0, signal.SIGKILL), "both stopped": (signal.SIGSTOP, signal.SIGSTOP),
           "front stopped, keeper killed": (signal.SIGSTOP, signal.SIGKILL),
           "keeper stopped, front killed": (signal.SIGKILL, signal.SIGSTOP)}
FAULTS = [*SIGNALS, "longest hold", "wrapper ends", "keeper stuck", "both killed"]
# If both are killed, the kernel ends only the job's process group. A command may ignore a signal that is passed on.
HABITS = {"both killed": "fit", "told": "fdth"}


def is_gone(resource):
    with resource.open() as file:
        try:
            fcntl.flock(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            return False
    return True


def keeper_of(front):
    return int(pathlib.Path(f"/proc/{front}/task/{front}/children").read_text().split()[0])


def stick(keeper, resource):
    """A debugger holds the keeper's main thread, which no signal continues, until the job is gone."""
    seize, interrupt, detach = 0x4206, 0x4207, 17
    libc = ctypes.CDLL(None)
    if libc.ptrace(seize, keeper, None, None) != 0:
        return os.kill(keeper, signal.SIGKILL)  # tracing is forbidden here
    libc.ptrace(interrupt, keeper, None, None)
    os.waitpid(keeper, 0x40000000)  # __WALL
    until("the front kills the job", lambda: is_gone(resource))
    libc.ptrace(detach, keeper, None, None)


def inflict(fault, front, resource):
    if fault == "keeper stuck":
        stick(keeper_of(front), resource)
    elif fault == "both killed":
        keeper = keeper_of(front)
        files = [each.readlink() for each in pathlib.Path(f"/proc/{front}/fd").iterdir()]
        os.kill(front, signal.SIGKILL)
        with contextlib.suppress(ProcessLookupError):
            os.kill(keeper, signal.SIGKILL)
        for pipe in (each for each in files if each.parent.name.startswith("driftlock-run-")):
            shutil.rmtree(pipe.parent, ignore_errors=True)  # nobody else is left to remove it
    elif fault in SIGNALS:
        to_front, to_keeper = SIGNALS[fault]
        keeper = keeper_of(front)
        order = [(keeper, to_keeper), (front, to_front)]
        for pid, number in order if to_keeper == signal.SIGSTOP else reversed(order):
            if number:  # the first signal may have ended the other process already
                os.kill(pid, number)


def late_writes(bench, client, prefix, name, fault, habits):
    resource = bench.folder / name
    resource.touch()
    resource.chmod(0o666)
    options = ["--hold-max", "1s", "--grace", "0"] if fault == "longest hold" else ["--grace", "700ms"]
    # Without a terminal, a job has a process group of its own.
    command = ["setsid", *prefix, bench.folder / "driftlock", "run", name, "--term", "3s", *options, "--",
               bench.folder / "job", resource, habits]
    with Process(command, environment=bench.environment) as run:
        until(lambda: f"{name} writes: {run.output}", lambda: resource.stat().st_size or not run.running())
        inflict(fault, run.pid, resource)
        with client.lock(name, wait=60):
            at_grant = resource.stat().st_size
            until(f"{name} is gone ({fault}, {habits})", lambda: is_gone(resource), 30)
        assert fault != "wrapper ends" or (at_grant >= 100 and run.wait() == 0), (habits, at_grant, run.output)
        if run.running():
            run.send_signal(signal.SIGCONT)
    return resource.stat().st_size - at_grant


def unruly_jobs(bench, prefix, label):
    seed = int(os.environ.get("SEED", random.randrange(1 << 30)))
    draw, jobs = random.Random(seed), []
    for number in range(int(os.environ.get("JOBS", 2 * len(FAULTS)))):
        fault = FAULTS[number % len(FAULTS)]
        habits = "".join(each for each in HABITS.get(fault, "fdith") if draw.random() < 0.6)
        jobs.append((f"{label}{number}", fault, habits + ("w" if fault == "wrapper ends" else "-")))
    with driftlock.Client(bench.server, key_file=bench.folder / "own.key") as client, \
            concurrent.futures.ThreadPoolExecutor(6) as pool:
        late = list(pool.map(lambda job: late_writes(bench, client, prefix, *job), jobs))
    wrong = [(job, count) for job, count in zip(jobs, late, strict=True) if count]
    print(f"{label}: seed {seed}, {len(jobs)} jobs, {len(wrong)} wrote after the next grant", flush=True)
    assert not wrong, wrong


def main():
    os.environ["DRIFTLOCK_AGENT"] = "none"
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        bench.folder.chmod(0o755)
        for source, name in (sys.argv[2], "driftlock"), (sys.argv[3], "job"), (bench.keys, "own.key"):
            shutil.copy(source, bench.folder / name)
        with bench.daemon() as node:
            node.wait_for("ready:")
            bench.call("run", "ready", "--wait", "30s", "--", "true")
            unruly_jobs(bench, [], "own")
            if os.geteuid() == 0:
                os.chown(bench.keys, NOBODY, NOBODY)
                unruly_jobs(bench, ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups"], "nobody")


if __name__ == "__main__":
    main()
