"""The `driftlock` command against a real driftlockd over loopback: locks are held and handed on, codes
and signals pass through, a lost lease stops the command, a restarted node gives back what is held.

usage: driftlock_command.py DRIFTLOCKD DRIFTLOCK
"""

import contextlib
import os
import pty
import signal
import subprocess
import sys
import tempfile

from harness import Site, until

COMMAND = sys.argv[2]


def exit_of(process):
    return process._process.wait(timeout=60)  # pylint: disable=protected-access


def asks(bench):
    assert bench.call_json("ping", "-c", "1")[0]["round_trip_ns"] > 0
    remote = bench.call_json("clock", "--remote")[0]
    assert remote["earliest_ns"] < remote["latest_ns"]
    assert (remote["state"], remote["source"]) == ("SYNC", "system"), remote
    assert bench.call_json("status", "--admin", bench.admin_socket)[0]["epoch"] >= 1
    assert "nothing is locked" in bench.call("holders", "--admin", bench.admin_socket)
    assert bench.call_json("clock", "--admin", bench.admin_socket)[0]["state"] == "SYNC"


def codes(bench):
    assert bench.call("run", "a", "--", "sh", "-c", "echo $DRIFTLOCK_TOKEN").strip().isdigit()
    bench.call("run", "a", "--", "sh", "-c", "exit 7", code=7)
    bench.call("run", "a", "--", "sh", "-c", "kill -9 $$", code=128 + 9)
    bench.call("run", "a", "--", "/nonexistent", code=127)
    bench.call("--key-file", "/nonexistent", "lock", "a", code=2)
    bench.call("lock", "k" * 1025, code=2)


def answers(bench):
    """What people type by mistake is refused with its cause, or done as it is meant."""
    for arguments, code, part in (
            (["run", "", "--", "true"], 2, "needs a name"), (["lokc", "x"], 2, "did you mean `driftlock lock`"),
            (["--server", "127.0.0.1:70316", "ping"], 2, "a port is 1 to 65535"), (["run", "k"], 2, "-- COMMAND"),
            (["run", "k", "--permits", "2", "--", "true"], 2, "--permits-max"),
            (["run", "k", "--lock-delay", "61s", "--", "true"], 2, "60s at most"),
            (["force-release", "free", "--admin", bench.admin_socket], 1, "nobody holds it"),
            (["run", "k", "sh", "-c", "echo $#", "x", "[a,b]", "", "--", "--json"], 0, "4"),
            (["run", "--try", "--", "-dash", "echo", "runs"], 0, "runs"),
            (["holders", "--waiting", "--admin", bench.admin_socket], 0, "nobody waits"),
            (["holders", "free", "--admin", bench.admin_socket], 0, "free is free"), (["watch", "k", "--once"], 0, "k is free")):
        ended = subprocess.run([COMMAND, *arguments], capture_output=True, text=True, timeout=60, check=False,
                               env={**os.environ, **bench.environment})
        assert ended.returncode == code and part in ended.stdout + ended.stderr, (arguments, ended)
    with open("/dev/full", "w", encoding="utf-8") as full:
        ended = subprocess.run([COMMAND, "keygen"], stdout=full, stderr=subprocess.PIPE, text=True, check=False)
    assert ended.returncode == 5 and "No space left" in ended.stderr, ended
    with bench.client("lock", "busy") as holder:
        holder.wait_for("locked busy")
        with bench.client("lock", "busy", "--timeout", "2s") as waiter:
            assert f"process {holder.pid} on" in waiter.wait_for("still waiting for busy.*--wait").string


def wait_for_file(path):
    return f"until test -e {path}; do sleep 0.05; done"


def contends(bench):
    go, last = bench.folder / "go", bench.folder / "last"
    with bench.client("run", "a", "--", "sh", "-c", f"echo first; {wait_for_file(go)}; touch {last}") as first:
        first.wait_for("first")
        assert bench.call_json("lock", "a", "--try", code=1)[0]["error"] == "busy"
        bench.call("run", "a", "--wait", "100ms", "--", "true", code=124)
        with bench.client("run", "a", "--", "test", "-e", last) as second:
            bench.wait_for_a_waiter()
            go.touch()
            assert exit_of(second) == 0
        assert exit_of(first) == 0


def shows_who_waits(bench):
    # Each holds one lock and waits, inside, for the other's.
    nested = [COMMAND, "run", "{inner}", "--", "true"]
    both_hold = bench.folder / "both-hold"
    with bench.client("run", "x", "--", "sh", "-c",
                     f"echo ready; {wait_for_file(both_hold)}; exec " + " ".join(nested).format(inner="y")) as one, \
         bench.client("run", "y", "--", "sh", "-c",
                     f"echo ready; {wait_for_file(both_hold)}; exec " + " ".join(nested).format(inner="x")) as two:
        one.wait_for("ready")
        two.wait_for("ready")
        both_hold.touch()
        until("one waits", lambda: "waiting: test (" in bench.call("holders", "--waiting"))
        os.kill(one.pid, signal.SIGTERM)
        exit_of(one)
        assert exit_of(two) == 0, two.output


def shows_the_node_at_work(bench):
    with contextlib.ExitStack() as stack:
        holder = stack.enter_context(
            bench.client("run", "hot\033[2J", "--", "sh", "-c", "echo ready; sleep 30"))
        holder.wait_for("ready")  # or the other one would be the holder
        waiter = stack.enter_context(bench.client("lock", "hot\033[2J"))
        top = ["top", "--once", "--interval", "100ms", "--admin", bench.admin_socket]
        shown = until("top shows the waiter", lambda: (
            "  test (" in (text := bench.call(*top)) and " 1  " in text.splitlines()[7] and text))
        assert "\033" not in shown, "a lock's name is not obeyed by the terminal"
        assert r"0:hot\x1b[2J" in shown and "clock     SYNC  +-" in shown and "grants" in shown, shown
        found = bench.call_json(*top)[0]
        assert found["locks"][0]["waiters"] == 1 and "grants" in found["per_second"], found
        # On a terminal it goes on until it is told to end, and gives the screen back.
        with bench.client("top", "--interval", "50ms", "--admin", bench.admin_socket) as plain:
            plain.wait_for("hot")
            os.kill(plain.pid, signal.SIGINT)
            assert exit_of(plain) == 0 and "\033" not in plain.output, plain.output
        assert watch_on_terminal(bench).endswith("\033[?1049l")
        os.kill(waiter.pid, signal.SIGINT)
        exit_of(waiter)


def watch_on_terminal(bench):
    """What `top` writes to a terminal until it is interrupted there."""
    child, terminal = pty.fork()
    if child == 0:
        os.execve(COMMAND, [COMMAND, "top", "--interval", "50ms", "--admin", bench.admin_socket],
                  {**os.environ, **bench.environment})
    shown = b""
    interrupted = False
    try:
        while chunk := os.read(terminal, 65536):
            shown += chunk
            if not interrupted and shown.count(rb"hot\x1b") >= 3:
                os.write(terminal, b"\003")
                interrupted = True
    except OSError:  # the terminal's other side is closed
        pass
    assert os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == 0, shown
    return shown.decode()


def takes_only_the_lock_that_is_meant(bench):
    def force(*words, code):
        ended, said = bench.run_client(*words[:-1], "force-release", words[-1])
        assert ended == code, said
        return said

    for namespace, name in (0, "migrate"), (10, "migrate"), (11, "migrate"), (0, "11:migrate"):
        bench.call("-n", namespace, "lock", name, "--detach", "--term", "60s")
    assert "10:migrate" in bench.call("holders", "10:migrate")
    until("it is recorded", lambda: "10:migrate" in bench.call("history", "10:migrate"))
    assert "-n 10 migrate" in force("migrate", code=1)
    assert "-n 0 11:migrate" in force("11:migrate", code=1)
    assert "10:migrate, which was held by test" in force("10:migrate", code=0)
    force("-n", 0, "migrate", code=0)
    force("migrate", code=1)
    force("-n", 0, "11:migrate", code=0)
    force("11:migrate", code=0)
    bench.forget_detached()


def detaches(bench):
    taken = bench.call_json("lock", "d", "--detach", "--term", "60s")[0]
    assert oct(os.stat(taken["state_file"]).st_mode & 0o777) == "0o600"
    held = bench.call_json("holders", "--admin", bench.admin_socket)[0]["locks"]
    assert [(lock["key"], lock["holders"][0]["token"]) for lock in held] == [("d", taken["token"])]
    mine = bench.call_json("holders", "--mine")[0]["locks"]
    assert [(lock["key"], lock["mode"], lock["token"]) for lock in mine] == \
        [("d", "exclusive", taken["token"])], mine
    bench.call("lock", "d", "--detach", "--term", "60s", "--try", code=1)
    bench.call("lock", "d", "--try", code=1)
    bench.call("unlock", "d")
    bench.call("unlock", "d", code=2)
    again = bench.call_json("run", "d", "--", "true")[0]
    assert again["token"] > taken["token"]


def interrupts(bench):
    with bench.client("lock", "s") as holder:
        holder.wait_for("locked s")
        with bench.client("lock", "s") as waiter:
            bench.wait_for_a_waiter()
            os.kill(waiter.pid, signal.SIGINT)
            assert exit_of(waiter) == 130
        os.kill(holder.pid, signal.SIGINT)
        holder.wait_for("unlocked s")
        assert exit_of(holder) == 0
    script = "trap 'echo caught; exit 9' TERM; echo ready; sleep 30 & wait"
    with bench.client("run", "s", "--", "sh", "-c", script) as running:
        running.wait_for("ready")
        os.kill(running.pid, signal.SIGTERM)
        running.wait_for("caught")
        assert exit_of(running) == 9
    assert bench.call_json("run", "s", "--try", "--", "true")[-1]["exit"] == 0


def loses(bench, node):
    script = "trap 'echo asked' TERM; echo ready; while :; do sleep 0.1; done"
    with bench.client("run", "l", "--term", "2s", "--", "sh", "-c", script) as running:
        running.wait_for("ready")
        os.kill(node.pid, signal.SIGSTOP)
        try:
            running.wait_for("asked")
            assert exit_of(running) == 123
        finally:
            os.kill(node.pid, signal.SIGCONT)
    # Stopped past its lease: it knows before it says anything else.
    with bench.client("run", "m", "--term", "1s", "--", "sh", "-c", "echo ready; sleep 30") as running:
        running.wait_for("ready")
        os.kill(running.pid, signal.SIGSTOP)
        bench.call("run", "m", "--", "true")
        os.kill(running.pid, signal.SIGCONT)
        assert exit_of(running) == 123


def survives_restart(bench, node):
    script = "echo ready; sleep 6; echo done"
    with bench.client("run", "r", "--term", "4s", "--", "sh", "-c", script) as running:
        running.wait_for("ready")
        os.kill(node.pid, signal.SIGKILL)
        exit_of(node)
        with bench.daemon() as successor:
            successor.wait_for("ready:")
            epoch = bench.call_json("status", "--admin", bench.admin_socket)[0]["epoch"]
            assert epoch == 2, epoch
            running.wait_for("done")
            assert exit_of(running) == 0, running.output


def main():
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        with bench.daemon() as node:
            node.wait_for("ready:")
            for case in (asks, codes, answers, contends, shows_who_waits, shows_the_node_at_work, detaches,
                         takes_only_the_lock_that_is_meant, interrupts):
                case(bench)
                print(f"{case.__name__}: ok", flush=True)
            loses(bench, node)
            print("loses: ok", flush=True)
            survives_restart(bench, node)
            print("survives_restart: ok", flush=True)
        bench.call("ping", "--timeout", "300ms", code=3)


if __name__ == "__main__":
    main()
