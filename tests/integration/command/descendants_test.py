"""The agent reports a holder's death only after its descendants have ended. The leases outlast each case.

usage: descendants_test.py DRIFTLOCKD DRIFTLOCK [CASE...]
"""
import pathlib
import signal
import sys
import time

from netns import Talker
from service import Service, driftlock, run_cases

# Takes the lock, and then runs each line of its input.
HOLDER = """
import os, subprocess, sys, driftlock
lock = driftlock.Client("127.0.0.1:4780", key_file=sys.argv[1], term=3000).lock("job", wait=60)
print("holds", flush=True)
for line in sys.stdin:
    exec(line)
"""
WAYS = {
    "a child": "subprocess.Popen(['sh', TOOL])",
    "a child in its own session": "subprocess.Popen(['sh', TOOL], start_new_session=True)",
    "a grandchild": "subprocess.Popen(['sh', '-c', f'sh {TOOL}; true'])",
    "an orphan": "os.system(f'sh {TOOL} &')",
    "a daemon": "os.system(f'setsid sh {TOOL} &')",
}


def start_holder(service: Service, *before: str) -> Talker:
    holder = service.own(Talker([*before, sys.executable, "-c", HOLDER, service.folder / "client"], None,
                                {"PYTHONPATH": str(pathlib.Path(driftlock.__file__).parents[1])}))
    holder.wait_for("holds", timeout_s=90)
    return holder


def start(service: Service, *before: str) -> None:
    service.start(lease__term_max_ms=3_600_000)
    service.start_agent("--no-probe", "--no-run-queue", before=before)


def case_the_lock_waits_for_each_kind_of_descendant(service: Service) -> None:
    start(service)
    working = service.folder / "working"
    tool = service.write("tool", f"echo works; for _ in $(seq 900); do [ -e {working} ] || exit; sleep 0.1; done")
    for way, statement in WAYS.items():
        for age_s in 0, 2.5:  # before and after the agent's next scan
            working.touch()
            holder = start_holder(service)
            time.sleep(1.2)  # the agent has the holder's will
            holder.say(f"TOOL = {tool!r}; {statement}")
            holder.wait_for("works")
            time.sleep(age_s)
            holder.send_signal(signal.SIGKILL)
            assert not service.grants(), f"{way} of {age_s} s works on"
            working.unlink()
            service.ask(1, "run", "job", "--wait", "60s", "--", "true")


def case_other_processes_do_not_count(service: Service) -> None:
    start(service)
    for before in [], ["setsid"]:
        holder = start_holder(service, *before)
        holder.say("subprocess.run(['true']); print('waited', flush=True)")
        holder.wait_for("waited")
        service.spawn(["sleep", "3000"])
        time.sleep(2.5)
        service.spawn(["sleep", "3000"])
        service.spawn(["setsid", "sh", "-c", "echo leads a session; exec sleep 3000"]).wait_for("leads")
        holder.send_signal(signal.SIGKILL)
        service.ask(1, "run", "job", "--wait", "60s", "--", "true")


def case_a_holder_that_the_agent_cannot_see_keeps_its_lease(service: Service) -> None:
    start(service, "unshare", "--pid", "--kill-child", "--mount-proc")
    holder = start_holder(service)
    time.sleep(1.2)  # the agent has the holder's will
    holder.send_signal(signal.SIGKILL)
    assert not service.grants()


if __name__ == "__main__":
    run_cases(globals())
