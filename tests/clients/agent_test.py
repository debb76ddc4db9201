"""The agent, requests to step down, longest holds and forecasts, with every client that is shipped.

usage: WORK=DIR [PROCESSES=N] agent_test.py DRIFTLOCKD DRIFTLOCK [CASE...]

Leases last ten minutes here, so a lock that comes free was freed by the agent.
"""
import collections
import concurrent.futures
import contextlib
import os
import pathlib
import random
import shutil
import signal
import socket
import subprocess
import sys
import time

from actors import LANGUAGES, actor
from harness import fetch, metric, until
from netns import Talker, run
from service import key_entry, run_cases
from toolchains import TOP, call

sys.path.insert(0, str(TOP / "tools/eval/scenarios"))
from limits import Group  # noqa: E402

WORK = pathlib.Path(os.environ["WORK"])
LONG_TERM = {"lease__term_default_ms": 600_000, "lease__term_max_ms": 600_000}
# Leaks in its control group until 98.5% of the limit is in use, slowly at the end. Arguments: the group, its limit.
LEAK = """
import sys, time
def share():
    stat = dict(line.split() for line in open(sys.argv[1] + "/memory.stat"))
    return int(stat.get("total_rss") or stat["anon"]) / int(sys.argv[2])
kept = []
while share() < 0.985:
    kept.append(bytes([1]) * (int(sys.argv[2]) // (20 if share() < 0.8 else 1000)))
    time.sleep(0.1)
time.sleep(600)
"""
State = collections.namedtuple("State", "held asked has_forecast")


def point_at(service, server="127.0.0.1:4780"):
    os.environ.update(DRIFTLOCK_SERVER=server, DRIFTLOCK_KEY_FILE=str(service.folder / "client"))


def start_actors(service, hold_max_ms=0, before=(), says="granted"):
    commands = {each: [*before, *actor(WORK, each), each, hold_max_ms] for each in LANGUAGES}
    started = {name: service.enter_context(Talker(command)) for name, command in commands.items()}
    for each in started.values():
        each.wait_for(says)
    return started


def state(program, line=""):
    program.forget()
    program.say(line)
    return State(*(word.lower() in ("1", "true") for word in program.wait_for("state (.*)")[1].split()))


def count(service, name, number=1):
    return metric(fetch(service.site(number), f"http://127.0.0.{number}:9478/metrics"), name)


def findings(service):
    return [each for client in service.ask(1, "clients")["clients"] for each in client.get("findings", [])]


def command(service, *words, before=()):
    return service.spawn([*before, *service.command_line(1, *words)])


def group(service, controller):
    made = Group(controller, "test")
    service.callback(made.remove)
    return made


def pidfds(process):
    """ls fails if the process closes another descriptor meanwhile."""
    return run(["ls", "-l", f"/proc/{process.pid}/fd"], check=False).count("pidfd")


def kill_and_take(holders, client):
    for holder in holders.values():
        holder.send_signal(signal.SIGKILL)
    for name in holders:
        client.lock(name, wait=60).release()


def case_death(service):
    """By an agent without privileges, over IPv6, for encrypted sessions, although the first notices are lost."""
    for name in ("keys", "client"):
        service.write(name, key_entry(encrypt=True, service="payments"))
    service.start(port__address="::1", **LONG_TERM)
    point_at(service, "[::1]:4780")
    service.folder.chmod(0o711)
    (service.folder / "agent").mkdir()
    shutil.chown(service.folder / "agent", "nobody")
    as_nobody = "import os, sys; f = os.open(sys.argv[1], 0); os.setuid(65534); os.execve(f, sys.argv[1:], os.environ)"
    service.start_agent(before=[sys.executable, "-c", as_nobody])
    holders, client = start_actors(service), service.client("[::1]:4780")
    own = client.lock("of the same key")
    call("nft", "add table inet lossy; add chain inet lossy in { type filter hook input priority 0; };"
         "add rule inet lossy in udp dport 4780 @th,448,16 0x1602 numgen inc mod 1000 < 10 counter drop")
    kill_and_take(holders, client)
    assert "packets 10 " in call("nft", "list table inet lossy")
    call("nft", "delete table inet lossy")
    own.release()
    assert count(service, "driftlock_sessions_died_total") == len(holders)
    service.nodes[1].wait_for("holder_died")


def case_agent_comes_late_and_restarts(service):
    service.start(**LONG_TERM)
    point_at(service)
    client = service.client()
    service.start_agent().stop()
    holders = start_actors(service)
    for is_last in False, True:
        agent = service.start_agent()
        until("all have registered", lambda of=agent: pidfds(of) == 5)
        if not is_last:
            agent.send_signal(signal.SIGKILL)
            agent.wait()
    code, said = service.command(1, "agent")
    assert code == 2 and "another agent" in said, said
    for garbage in b"x", b"DLW1" + bytes(70), bytes(30_000):
        with socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET) as stranger:
            stranger.connect(os.environ["DRIFTLOCK_AGENT"])
            stranger.send(garbage)
    assert all(client.query(name).holders == 1 for name in holders)
    kill_and_take(holders, client)


def case_death_during_a_failover(service):
    service.start_etcd()
    service.three_nodes(**LONG_TERM)
    point_at(service)
    service.start_agent()
    holders = start_actors(service)
    owner = next(number for number in service.nodes if service.ask(number, "status")["totals"]["grants"])
    client = service.client(f"127.0.0.{owner % 3 + 1}:4780")
    for holder in holders.values():
        holder.send_signal(signal.SIGSTOP)
    service.kill(owner)
    kill_and_take(holders, client)


def kill_unless_gone(pidfd):
    with contextlib.suppress(ProcessLookupError):
        signal.pidfd_send_signal(pidfd, signal.SIGKILL)
    os.close(pidfd)


def case_run(service):
    """The lock of `run` is free only if its whole command is gone. A lock delay and a detached lock stay."""
    service.start(**LONG_TERM)
    agent, client = service.start_agent(), service.client()
    assert service.command(1, "lock", "detached", "--detach", "--term", "5s")[0] == 0
    delayed = command(service, "lock", "delayed", "--lock-delay", "60s")
    delayed.wait_for("locked")
    delayed.send_signal(signal.SIGKILL)
    agent.wait_for(f"process {delayed.pid} ")
    for name in "both", "keeper":
        # The child reports only once it has left the process group, so the kernel does not kill it.
        script = "setsid sh -c 'echo pids $0 $$; exec sleep 100 >&- 2>&-' $PPID & wait"
        front = command(service, "run", name, "--", "sh", "-c", script)
        keeper, left = map(int, front.wait_for(r"pids (\d+) (\d+)").groups())
        if name == "both":
            service.callback(kill_unless_gone, os.pidfd_open(left))
            stray = pathlib.Path(f"/proc/{left}")
            front.send_signal(signal.SIGSTOP)
        os.kill(keeper, signal.SIGKILL)
        if name == "both":
            front.send_signal(signal.SIGKILL)
    client.lock("keeper", wait=60)
    assert not pathlib.Path(f"/proc/{left}").exists()
    container = command(service, "run", "container", "--", "sh", "-c", "echo runs; sleep 100",
                        before=["unshare", "--pid", "--kill-child", "--mount-proc"])
    container.wait_for("runs")
    kill_and_take({"container": container}, client)
    assert [client.query(name).holders for name in ("delayed", "detached")] == [1, 1]
    # The keeper's death wakes the front, which may end the whole command before its own death.
    assert client.query("both").holders == 1 or not stray.exists()


def case_a_killed_container_leaves_nothing(service):
    """It has an init above `lead`, a lock delay, and an interface that goes down with it."""
    run(["ip", "link", "add", "host0", "type", "veth", "peer", "name", "guest0"])
    run(["ip", "address", "add", "10.78.0.1/24", "dev", "host0"])
    run(["ip", "link", "set", "host0", "up"])
    service.start(port__address="10.78.0.1", **LONG_TERM)
    point_at(service, "10.78.0.1:4780")
    service.start_agent()
    init = ('echo made; until ip link set guest0 up 2>&-; do sleep 0.1; done; ip address add 10.78.0.2/24 dev guest0;'
            '"$0" lead job --lock-delay 1s -- sh -c "echo leads; exec sleep 600"; true')
    container = service.spawn(["unshare", "--net", "--pid", "--kill-child", "--mount-proc", "sh", "-c", init,
                               sys.argv[2]])
    container.wait_for("made")
    run(["ip", "link", "set", "guest0", "netns", str(container.pid)])
    container.wait_for("leads")
    until("the agent reports", lambda: count(service, "driftlock_sessions_with_agent"))
    run(["ip", "link", "set", "host0", "down"])
    container.send_signal(signal.SIGKILL)
    service.client("10.78.0.1:4780").lock("job", wait=60)
    until("its interface is gone", lambda: "host0" not in run(["ip", "link"]))


def case_a_stopped_agent_takes_few_descriptors(service):
    service.start(**LONG_TERM)
    agent = service.start_agent()
    agent.send_signal(signal.SIGSTOP)
    waiting = [service.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET | socket.SOCK_NONBLOCK))
               for _ in range(100)]
    assert sum(each.connect_ex(os.environ["DRIFTLOCK_AGENT"]) == 0 for each in waiting) <= 33
    holder = command(service, "lock", "job")
    holder.wait_for("locked")
    agent.send_signal(signal.SIGCONT)
    until("the holder has tried again", lambda: count(service, "driftlock_sessions_with_agent"))


def case_default_paths(service):
    """Clients find the agent through a read-only mount of its directory."""
    service.start(**LONG_TERM)
    point_at(service)
    private = ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /run && exec "$@"', "sh"]
    agent = service.start_agent(before=["env", "-u", "DRIFTLOCK_AGENT", *private])
    inside = ["env", "-u", "DRIFTLOCK_AGENT", "nsenter", f"--mount=/proc/{agent.pid}/ns/mnt", "unshare", "--mount",
              "sh", "-c", 'mount --bind -o ro /run/driftlock-agent /run/driftlock-agent && exec "$@"', "sh"]
    with service.client() as client:
        kill_and_take(start_actors(service, before=inside), client)


def case_step_down(service):
    service.start(**LONG_TERM)
    point_at(service)
    service.start_agent()
    failing, client = group(service, "memory"), service.client()
    failing.limit_memory(512 << 20)
    holders = start_actors(service)
    script = "trap 'echo asked' USR1; echo leads; while :; do sleep 1 & wait; done"
    leader = command(service, "lead", "lead", "--", "sh", "-c", script, before=failing.prefix())
    steps = "sleep 600 & trap 'kill $!; wait $!; echo asked, its step ends with $?' USR1; echo leads; wait; sleep 600"
    runner = command(service, "run", "run", "--step-down", "USR1", "--", "sh", "-c", steps, before=failing.prefix())
    unwanted = service.enter_context(Talker([*actor(WORK, "c"), "unwanted", 0]))
    for each in leader, runner, unwanted:
        each.wait_for("leads|granted")
    overtaken = service.enter_context(Talker([*actor(WORK, "c"), "c", 0]))
    until("it is first in the queue", lambda: client.query("c").waiters)
    for each in *holders.values(), unwanted, overtaken:
        failing.enter(each.pid)
    waiters = {name: command(service, "lock", name) for name in [*holders, "lead", "run"]}
    until("the agent reports", lambda: count(service, "driftlock_sessions_with_agent") >= 2 * len(waiters))
    assert not any(state(each).asked for each in holders.values())
    service.spawn([*failing.prefix(), sys.executable, "-c", LEAK, failing.path, 512 << 20])
    until(lambda: findings(service), lambda: any("runs out of memory in" in each["text"] and "asked to step down" in
                                                 each["text"] for each in findings(service)), timeout_s=120)
    until("C is asked", lambda: state(holders["c"]).asked)
    holders.pop("c").send_signal(signal.SIGKILL)
    waiters["c"].wait_for("locked")
    waiters["lead"].wait_for("locked")
    service.nodes[1].wait_for("a holder is asked to step down")
    assert int(runner.wait_for(r"asked, its step ends with (\d+)")[1]) == 128 + signal.SIGTERM
    for name, holder in holders.items():
        until(f"{name} is asked", lambda its=holder: state(its).asked)
        assert state(holder).held and client.query(name).waiters
    assert not state(unwanted).asked
    leader.wait_for("waits for the lock again")
    hold = service.ask(1, "history", "lead")["holds"][0]
    assert hold.get("reason") == "stepped_down" and f"process {waiters['lead'].pid}" in hold["successor"], hold
    logged = service.nodes[1].wait_for("a holder has stepped down.* key=lead .*")[0]
    said = leader.wait_for("stepped down: .*")[0]
    for words in service.command(1, "history", "lead")[1], logged, said:
        assert "runs out of memory in" in words and "of 512 MiB in use" in words, words
        assert f"process {waiters['lead'].pid}" in words, words


def case_no_healthy_successor(service):
    """Both candidates are stopped."""
    service.start(**LONG_TERM)
    point_at(service)
    service.start_agent()
    leader = command(service, "lead", "job", "--", "sh", "-c", "echo leads $$; exec sleep 600")
    job = int(leader.wait_for(r"leads (\d+)")[1])
    waiter = service.enter_context(Talker([*actor(WORK, "c"), "job", 0]))
    until("the agent reports", lambda: count(service, "driftlock_sessions_with_agent") >= 2)
    waiter.send_signal(signal.SIGSTOP)
    service.callback(waiter.send_signal, signal.SIGCONT)
    time.sleep(3)
    os.kill(job, signal.SIGSTOP)
    until("the alert's gauge rises", lambda: count(service, "driftlock_holders_without_successor") == 1)
    assert any("no waiter is healthier" in each["text"] for each in findings(service)), findings(service)
    assert "stepping down" not in leader.output
    command(service, "lock", "job").wait_for("locked")
    until("the gauge falls", lambda: count(service, "driftlock_holders_without_successor") == 0)


def case_a_killed_leader_is_explained(service):
    service.start(**LONG_TERM)
    point_at(service)
    leader = command(service, "lead", "job", "--", "sh", "-c", "echo leads $$; exec sleep 600")
    job = int(leader.wait_for(r"leads (\d+)")[1])
    successor = command(service, "lead", "job", "--", "sh", "-c", "echo leads; exec sleep 600")
    until("it waits", lambda: service.client().query("job").waiters)
    os.kill(job, signal.SIGKILL)
    leader.wait_for("the command was killed by signal 9")
    successor.wait_for("leads")
    service.nodes[1].wait_for(f"a holder has failed.* key=job .*process {successor.pid}")
    assert service.command(1, "take-back", "job")[0] == 0
    until("the history has both reasons", lambda: {"failed", "taken_back"} <= {
        each.get("reason") for each in service.ask(1, "history", "job")["holds"]})
    assert service.nodes[1].stop() == 0


def case_frozen(service):
    service.start(**LONG_TERM)
    service.start_agent()
    freezer = group(service, "freezer")
    command(service, "lock", "job", before=freezer.prefix()).wait_for("locked")
    freezer.freeze(True)
    service.callback(freezer.freeze, False)
    until("it is named", lambda: any("is frozen" in each["text"] for each in findings(service)))
    assert service.client().query("job").holders == 1


def case_longest_hold(service):
    service.start(namespaces__rules="7: hold_max_ms=500", **LONG_TERM)
    point_at(service)
    holders = start_actors(service, hold_max_ms=6000)
    runner = command(service, "run", "run", "--hold-max", "6s", "--", sys.argv[2], "run", "inner", "--", "sh", "-c",
                     'for _ in 1 2 3 4 5 6 7; do "$0" extend; sleep 1; done; echo hangs; sleep 600', sys.argv[2])
    while "hangs" not in runner.output:
        assert runner.running() and all(state(each, "extend").held for each in holders.values()), runner.output
        time.sleep(0.5)
    for namespace, limited in (7, start_actors(service, before=["env", "DRIFTLOCK_NAMESPACE=7"])), (0, holders):
        for name, holder in limited.items():
            service.client(namespace=namespace).lock(name, wait=60)
            assert not state(holder, "extend").held, name
            assert service.ask(1, "-n", namespace, "history", name)["holds"][0].get("reason") == "longest_hold", name
    assert service.command(1, "-n", 7, "lock", "detached", "--detach", "--term", "10m")[0] == 0
    service.client(namespace=7).lock("detached", wait=60)
    assert runner.wait() == 123 and "held for too long" in runner.output, runner.output


def case_long_wait_and_forecast(service):
    service.start(predict__long_wait_ms=300)
    point_at(service)
    client = service.client()
    leader = client.lock("leader")
    command(service, "lead", "leader", "--", "true")
    until("the candidate waits", lambda: client.query(leader.key).waiters)
    time.sleep(0.4)
    assert not findings(service)
    locks = [client.lock(name) for name in LANGUAGES]
    waiters = start_actors(service, says="asks")
    until("a first hold is reported", lambda: any(each["cause"] == "long_wait" for each in findings(service)))
    for lock in locks:
        until("it waits", lambda name=lock.key: client.query(name).waiters)
        lock.release()
        assert state(waiters[lock.key]).has_forecast, lock.key


def case_restless(service):
    processes, seed = int(os.environ.get("PROCESSES", 300)), random.randrange(1 << 30)
    service.start(limits__sessions_max=20_000, log__level="error")
    point_at(service)
    agent, freezer, truth, restarts = service.start_agent(), group(service, "freezer"), service.write("truth", ""), 0

    def run_one(number):
        before = [[], [], freezer.prefix(), ["unshare", "--pid", "--fork"]][number % 4]
        return subprocess.call([*before, WORK / "restless", truth, str(seed + number)], timeout=120)

    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        runs = [pool.submit(run_one, number) for number in range(processes)]
        while not runs[-1].done():
            for frozen in True, False:
                freezer.freeze(frozen)
                time.sleep(random.uniform(0, 0.03 if frozen else 0.15))
            if random.random() < 0.15:
                agent.send_signal(signal.SIGKILL)
                agent.wait()
                agent, restarts = service.start_agent("--no-run-queue"), restarts + 1
    ends, died = collections.Counter(each.result() for each in runs), count(service, "driftlock_sessions_died_total")
    print(f"seed {seed}: {processes} processes, {restarts} restarts of the agent, {died:.0f} deaths reported; "
          f"two holders {ends[2]}, locks lost {ends[3]}")
    assert set(ends) <= {0, -signal.SIGKILL} and died > 0, ends


def case_a_stranger_gets_no_will(service):
    """The listener is another user's. It gets wills only once the folder shows that it may listen there."""
    service.start()
    point_at(service)
    folder = service.folder / "public"
    folder.mkdir()
    folder.chmod(0o1777)
    os.environ["DRIFTLOCK_AGENT"] = str(folder / "socket")
    listener = service.enter_context(socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET))
    listener.bind(os.environ["DRIFTLOCK_AGENT"])
    os.seteuid(4782)
    listener.listen(1000)
    os.seteuid(0)
    listener.settimeout(60)
    started = start_actors(service)

    def callers(gets_will):
        seen = set()
        while len(seen) < len(started):
            with listener.accept()[0] as caller:
                has_will = bool(caller.recv(4096))
                assert gets_will or not has_will
                if has_will == gets_will:
                    seen.add(caller.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED, 12))
    callers(gets_will=False)
    folder.chmod(0o755)
    callers(gets_will=True)


if __name__ == "__main__":
    run_cases(globals())
