"""Control groups of version 2, with real limits and pressure, in a guest: what the agent sees, and what the node does.

usage: groups_test.py FOLDER PROGRAM...
"""

import json
import sys
import time

import image
from lab import Lab, need_qemu

GROUPS = "/sys/fs/cgroup"
SETTINGS = "--set auth.keys_file=/tmp/key --set node.state_directory=/tmp/state --set clock.trust_unsynchronized=true"
COMMAND = "driftlock --key-file /tmp/key"
# Grows by one mebibyte in half a second: grow FILE MEBIBYTES. The guest's files are in memory.
GROW = 'i=0; while [ $((i += 1)) -le $2 ]; do dd if=/dev/zero bs=1M count=1 2>/dev/null >>$1 || exit; sleep 0.5; done'


def until(guest, what, holds):
    deadline = time.monotonic() + 300
    while not (found := holds()):
        assert time.monotonic() < deadline, f"never: {what}\n{guest.run(f'{COMMAND} clients; tail /tmp/*.log')}"
        time.sleep(0.5)
    return found


def finding(guest, lock, cause):
    def named():
        answer = json.loads(guest.run(f"{COMMAND} --json clients").splitlines()[0])
        assert "clients" in answer, f"{answer}\n{guest.run('tail /tmp/*.log')}"
        return [each["what"] for client in answer["clients"] for each in client.get("findings", [])
                if each["cause"] == cause and lock in each["locks"]]
    return until(guest, f"{lock} is named for {cause}", named)[0]


def said(guest, name, words):
    return until(guest, f"{name} says {words}", lambda: words in guest.run(f"cat /tmp/{name}.log"))


def lead(guest, group, script, name=None, before=""):
    """The lock has the group's name."""
    guest.run(f"mkdir -p {GROUPS}/{group}; (echo 0 >{GROUPS}/{group}/cgroup.procs; exec {before} {COMMAND} lead "
              f"{group} -- sh -c 'echo leads; {script}') >/tmp/{name or group}.log 2>&1 &")
    said(guest, name or group, "leads")


def candidate(guest, lock):
    guest.run(f"{COMMAND} lead {lock} -- sh -c 'echo follows; exec sleep 9999' >/tmp/candidate.log 2>&1 &")


def limit(guest, group, file, value):
    guest.run(f"mkdir -p {GROUPS}/{group}; echo {value} >{GROUPS}/{group}/{file}")


def end(guest, group):
    guest.run(f"echo 1 >{GROUPS}/{group}/cgroup.kill; rm -f /tmp/data")


def leak(guest):
    """A step-down begins at 95% and takes up to two seconds, so the group grows by less than 1% a second."""
    limit(guest, "leak", "memory.max", "96M")
    lead(guest, "leak", "while sh /tmp/grow /tmp/data 1; do sleep 0.6; done")
    candidate(guest, "leak")
    told = finding(guest, "leak", "memory")
    said(guest, "candidate", "follows")
    assert "stepping down" in guest.run("cat /tmp/leak.log")
    assert "oom_kill 0" in guest.run(f"cat {GROUPS}/leak/memory.events")
    return told + "; it steps down before the kernel kills it"


def warm_up(guest):
    limit(guest, "warm_up", "memory.max", "64M")
    lead(guest, "warm_up", "sh /tmp/grow /tmp/data 48; sleep 20; echo serves; sleep 999")
    candidate(guest, "warm_up")
    said(guest, "warm_up", "serves")
    assert "stepping down" not in guest.run("cat /tmp/warm_up.log")
    return f"it serves with {int(guest.run(f'cat {GROUPS}/warm_up/memory.current')) >> 20} of 64 MiB"


def parent(guest):
    limit(guest, "parent", "memory.max", "64M")
    limit(guest, "parent", "cgroup.subtree_control", "+memory")
    limit(guest, "parent/child", "memory.max", "200M")
    lead(guest, "parent/child", "sh /tmp/grow /tmp/data 999", "parent")
    told = finding(guest, "parent/child", "memory")
    assert "parent" in told, told
    return told


def tasks(guest):
    limit(guest, "tasks", "pids.max", 80)
    lead(guest, "tasks", "while true; do sleep 999 & sleep 0.5; done")
    return finding(guest, "tasks", "threads")


def descriptors(guest):
    """This kernel does not count a process's descriptors for the agent."""
    lead(guest, "descriptors", 'ulimit -n 80; i=10; while eval "exec $((i += 1))</dev/null"; do sleep 0.5; done')
    return finding(guest, "descriptors", "descriptors")


def pressure(guest):
    """Above memory.high the kernel stalls the group, and kills nothing."""
    limit(guest, "pressure", "memory.high", "16M")
    lead(guest, "pressure", "sleep 15; dd if=/dev/zero of=/tmp/data bs=64k count=1000")
    candidate(guest, "pressure")
    said(guest, "pressure", "stepping down")
    said(guest, "node", "stalled on memory")
    return guest.run("grep -o 'is stalled on memory[^,]*' /tmp/node.log").splitlines()[0] + "; it steps down"


def namespace(guest):
    """An agent in a cgroup namespace of its own sees only its own group there."""
    mount = f"umount {GROUPS}; mount -t cgroup2 none {GROUPS}"
    guest.run(f"mkdir {GROUPS}/agent; (echo 0 >{GROUPS}/agent/cgroup.procs; DRIFTLOCK_AGENT=/tmp/agent exec "
              f"/bin/unshare --cgroup --mount sh -c '{mount}; exec driftlock agent') >/tmp/inner.log 2>&1 &")
    said(guest, "inner", "agent ready")
    lead(guest, "namespace", "sleep 999", before="env DRIFTLOCK_AGENT=/tmp/agent")
    said(guest, "inner", "cannot see a client's control group")
    return "the agent says that it cannot see the group"


def main():
    need_qemu()
    folder = sys.argv[1] + "-groups"
    with Lab(folder, *image.build(folder, *sys.argv[2:], "/usr/bin/unshare")) as lab:
        guest = lab.start("host", "10.0.0.1/24")
        guest.wait_until_up()
        guest.write("/tmp/grow", GROW)
        guest.run(f"mount -t cgroup2 none {GROUPS}; echo +memory +pids +cpu >{GROUPS}/cgroup.subtree_control;"
                  "umask 077; driftlock keygen >/tmp/key; mkdir -p /tmp/state /run/driftlock;"
                  f"driftlockd {SETTINGS} --set node.new_service=true --set lease.term_default_ms=60000 "
                  ">/tmp/node.log 2>&1 & driftlock agent >/tmp/agent.log 2>&1 &")
        said(guest, "node", "driftlockd ready")
        said(guest, "agent", "agent ready")
        for case in leak, warm_up, parent, tasks, descriptors, pressure, namespace:
            print(f"{case.__name__}: {case(guest)}", flush=True)
            end(guest, case.__name__)


if __name__ == "__main__":
    main()
