"""`driftlock run` as a supervisor, over loopback: a terminal's keys, signals, pipes and scripts do what they do without
it, and nothing of a command runs on once another may have the lock.

usage: run_test.py DRIFTLOCKD DRIFTLOCK
"""

import os
import pathlib
import pty
import select
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import time

from harness import Site, until
from jobs_test import keeper_of
from netns import Process

COMMAND = sys.argv[2]
PATIENCE_S = 60


def runs(pid):
    try:
        with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
            return file.read().rsplit(")", 1)[1].split()[0] not in "ZX"
    except OSError:
        return False


def below(pid):
    """It and all that descend from it."""
    parents = {}
    for entry in filter(str.isdigit, os.listdir("/proc")):
        try:
            with open(f"/proc/{entry}/stat", encoding="utf-8") as file:
                parents[int(entry)] = int(file.read().rsplit(")", 1)[1].split()[1])
        except OSError:
            continue
    found = [pid]
    for one in found:
        found += [child for child, parent in parents.items() if parent == one]
    return found


class Terminal:
    """A shell command in a terminal of its own."""

    def __init__(self, bench, command, interactive=False):
        self.output = ""
        self.pid, self.descriptor = pty.fork()
        if self.pid == 0:
            shell = ["bash", "--norc", "--noprofile", *(["-i"] if interactive else ["-c", command])]
            os.execvpe("bash", shell, {**os.environ, **bench.environment, "PS1": "$ ", "D": COMMAND})
        if interactive:
            self.type(command + "\n")

    def type(self, keys):
        os.write(self.descriptor, keys.encode())

    def read_until(self, text):
        def seen():
            if select.select([self.descriptor], [], [], 0)[0]:
                try:
                    self.output += os.read(self.descriptor, 4096).decode(errors="replace")
                except OSError:  # the other side is closed
                    pass
            return text in self.output
        until(f"{text!r} after {self.output!r}", seen)

    def end(self):
        status = []

        def ended():
            if select.select([self.descriptor], [], [], 0)[0]:
                try:
                    self.output += os.read(self.descriptor, 4096).decode(errors="replace")
                except OSError:
                    pass
            pid, code = os.waitpid(self.pid, os.WNOHANG)
            status.append(code)
            return pid != 0
        until(f"an end after {self.output!r}", ended)
        os.close(self.descriptor)
        return os.waitstatus_to_exitcode(status[-1])


def keys_interrupt(bench):
    for command in ('"$D" run k -- sh -c "echo ready; exec sleep 300" </dev/null',
                    'echo x | "$D" run k -- sh -c "cat; echo ready; exec sleep 300" | cat',
                    '"$D" run k -- sh -c "echo ready; exec sleep 300"; echo "goes on"'):
        terminal = Terminal(bench, command)
        terminal.read_until("ready")
        terminal.type("\x03")
        assert terminal.end() != 0, terminal.output
        assert "goes on" not in terminal.output, "a script ends with the command that is interrupted"
        bench.call("run", "k", "--", "true")


def keys_suspend(bench):
    """Ctrl-Z and fg: the lock stays held for longer than a lease, and the command goes on."""
    command = """"$D" run z --term 4s -- sh -c 'echo ready; read line; echo got-$line'"""
    terminal = Terminal(bench, command, interactive=True)
    terminal.read_until("ready\r")
    terminal.type("\x1a")
    terminal.read_until("Stopped")
    time.sleep(6)
    bench.call("run", "z", "--try", "--", "true", code=124)
    terminal.type("fg\n")
    terminal.type("word\n")
    terminal.read_until("got-word")
    terminal.type("exit\n")
    terminal.end()


def one_sigcont_continues_the_job(bench):
    def is_stopped(pid):
        return pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()[0] == "T"

    # The kernel discards SIGTSTP in an orphaned process group, so `run` gets a group in this session.
    with subprocess.Popen([COMMAND, "run", "c", "--", "sh", "-c", "echo $$; exec sleep 300"], stdout=subprocess.PIPE,
                          env={**os.environ, **bench.environment}, preexec_fn=os.setpgrp) as front:
        try:
            both = front.pid, int(front.stdout.readline())
            for _ in range(10):
                front.send_signal(signal.SIGTSTP)
                until("both are stopped", lambda: all(map(is_stopped, both)))
                front.send_signal(signal.SIGCONT)
                until("both run", lambda: not any(map(is_stopped, both)))
        finally:
            front.kill()


def a_suspended_wait_starts_nothing(bench):
    with bench.client("lock", "w") as holder:
        holder.wait_for("locked")
        terminal = Terminal(bench, """"$D" run w -- sh -c 'echo ran-$((1 + 1))'""", interactive=True)
        bench.wait_for_a_waiter()
        terminal.type("\x1a")
        terminal.read_until("Stopped")
    bench.call("run", "w", "--", "true")
    terminal.type("echo looked-$((1 + 1))\n")
    terminal.read_until("looked-2")
    assert "ran-2" not in terminal.output
    terminal.type("fg; exit\n")
    terminal.read_until("ran-2")
    terminal.end()


def ends_with_its_supervisor(bench):
    """Whichever of the two processes is killed outright."""
    script = "setsid sleep 300 & sleep 300 | cat; true"
    for victim in ("front", "keeper"):
        with bench.client("run", "v", "--term", "4s", "--", "sh", "-c", f"echo ready; {script}") as running:
            running.wait_for("ready")
            until("all of it runs", lambda: len(below(keeper_of(running.pid))) >= 5)  # noqa: B023
            keeper, *job = below(keeper_of(running.pid))
            os.kill(running.pid if victim == "front" else keeper, signal.SIGKILL)
            bench.call("run", "v", "--", "true")
            left = [pid for pid in job if runs(pid)]
            assert not left, (victim, [open(f"/proc/{pid}/cmdline", encoding="utf-8").read() for pid in left])
            until("the keeper exits after its release", lambda: not runs(keeper))  # noqa: B023


def signals_end_all(bench):
    for number in (signal.SIGTERM, signal.SIGHUP, signal.SIGINT, signal.SIGQUIT):
        with bench.client("run", "s", "--", "sh", "-c", "echo ready; setsid sleep 300 & sleep 300; true") as running:
            running.wait_for("ready")
            until("all of it runs", lambda: len(below(keeper_of(running.pid))) >= 4)  # noqa: B023
            all_of_it = below(running.pid)
            os.kill(running.pid, number)
            until(f"{number}: all ends", lambda: not any(runs(pid) for pid in all_of_it))  # noqa: B023


def leaves_what_is_ignored(bench):
    """nohup: a closed terminal ends neither who waits nor who runs."""
    with bench.client("run", "n", "--", "sh", "-c", "echo ready; sleep 300") as holder:
        holder.wait_for("ready")
        with subprocess.Popen(["nohup", COMMAND, "run", "n", "--", "echo", "had it"], stdout=subprocess.PIPE,
                              stderr=subprocess.DEVNULL, stdin=subprocess.DEVNULL, text=True,
                              env={**os.environ, **bench.environment}) as waiter:
            bench.wait_for_a_waiter()
            waiter.send_signal(signal.SIGHUP)
            time.sleep(0.3)
            os.kill(holder.pid, signal.SIGTERM)
            assert waiter.communicate(timeout=PATIENCE_S)[0] == "had it\n"


def is_process_one(bench):
    """In a container: orphans are waited for, and the exit status is the command's."""
    if os.geteuid() != 0 or shutil.which("unshare") is None:
        print("process 1: skipped, it takes root and unshare")
        return
    script = "orphan=$(sleep 0.1 >&- & echo $!); while [ -e /proc/$orphan ]; do sleep 0.1; done; exit 7"
    ended = subprocess.run(["unshare", "--pid", "--fork", "--mount-proc", COMMAND, "run", "c", "--", "sh", "-c",
                            script], capture_output=True, text=True, timeout=PATIENCE_S, check=False,
                           env={**os.environ, **bench.environment})
    assert (ended.returncode, ended.stdout) == (7, ""), ended


def children_that_outlive_the_command(bench):
    """`run` waits for them, `lead` stops them, and either does the other if it is told to."""
    script = "setsid sleep 300 >&- 2>&- & echo child $!; exit 7"
    for words in ("run",), ("lead",), ("run", "--children", "stop"), ("run", "--children", "leave"):
        with bench.client(*words, "c", "--", "sh", "-c", script) as running:
            child = int(running.wait_for(r"child (\d+)")[1])
            if words == ("run",):
                running.wait_for("stays held")
                bench.call("run", "c", "--try", "--", "true", code=124)
                os.kill(child, signal.SIGKILL)
            assert running.wait() == 7, running.output
            assert runs(child) == ("leave" in words), words
            if "leave" in words:
                os.kill(child, signal.SIGKILL)


def a_reload_ends_nothing(bench):
    script = 'trap "(sleep 0.5; echo finished) & exit 0" HUP; echo ready; while :; do sleep 0.1; done'
    with bench.client("run", "h", "--", "sh", "-c", script) as running:
        running.wait_for("ready")
        os.kill(running.pid, signal.SIGHUP)
        assert running.wait() == 0 and "finished" in running.output, running.output


def a_reload_spares_the_workers(bench):
    script = 'sleep 300 & trap "sleep 0.2; kill -9 $!; wait $!; echo worker \\$?; exit" HUP USR1; echo ready; wait'
    for number in signal.SIGHUP, signal.SIGUSR1:
        with bench.client("run", "h", "--", "sh", "-c", script) as running:
            running.wait_for("ready")
            os.kill(running.pid, number)
            assert int(running.wait_for(r"worker (\d+)")[1]) == 128 + signal.SIGKILL


def an_interrupted_wait_for_children_fails(bench):
    with bench.client("run", "i", "--", "sh", "-c", "sleep 300 & exit 0") as running:
        running.wait_for("stays held")
        os.kill(running.pid, signal.SIGTERM)
        assert running.wait() == 128 + signal.SIGTERM, running.output


def a_signal_ends_the_wait_for_a_node(bench):
    for words in ("run", "m", "--", "true"), ("lock", "m"):
        with socket.socket(type=socket.SOCK_DGRAM) as mute:
            mute.bind(("127.0.0.1", 0))
            mute.settimeout(PATIENCE_S)
            with Process([COMMAND, "--server", f"127.0.0.1:{mute.getsockname()[1]}", "--timeout", "1h", *words],
                         environment=bench.environment) as waiting:
                mute.recv(2000)
                os.kill(waiting.pid, signal.SIGTERM)
                assert waiting.wait() == 128 + signal.SIGTERM, waiting.output


def passes_on_no_signal_state_of_its_own(bench):
    words = ["grep", "-E", "^Sig(Ign|Blk)", "/proc/self/status"]
    with Process(words) as alone, bench.client("run", "t", "--", *words) as within:
        assert (alone.wait(), alone.output) == (within.wait(), within.output)


def removes_what_a_killed_run_has_left(bench):
    left = pathlib.Path(tempfile.mkdtemp(prefix="driftlock-run-", dir="/tmp"))
    os.mkfifo(left / "pipe")
    os.utime(left, (0, 0))
    bench.call("run", "x", "--", "sh", "-ec", 'touch -d 2000-01-01 "${DRIFTLOCK_EXTEND%/*}"; "$0" run y -- true; '
               '"$0" extend', COMMAND)
    assert not left.exists()


def keeps_the_lock_delay_after_a_longest_hold(bench):
    with bench.client("run", "delayed", "--hold-max", "2s", "--lock-delay", "60s", "--", "sh", "-c",
                      "echo child $$; exec sleep 300") as running:
        child = int(running.wait_for(r"child (\d+)")[1])
        until("the command is stopped", lambda: not runs(child))
        bench.call("run", "delayed", "--wait", "500ms", "--", "true", code=124)
    bench.call("run", "delayed", "--try", "--", "true", code=124)


def does_not_wait_for_itself(bench):
    for outer, inner, code in (([], [], 125), (["--shared"], [], 125), (["--shared"], ["--shared"], 0),
                               (["--permits-max", "1"], ["--permits-max", "1"], 125),
                               (["--permits-max", "2"], ["--permits-max", "2"], 0)):
        ended, said = bench.run_client("run", *outer, "x", "--", COMMAND, "run", "between", "--",
                                       COMMAND, "run", *inner, "x", "--", "true")
        assert ended == code and ("would never end" in said) == (code != 0), (outer, inner, said)
    bench.call("run", "x", "--", COMMAND, "-n", "1", "run", "x", "--", "true")


def tells_a_held_lock_from_a_wrong_request(bench):
    with bench.client("lock", "pool", "--permits-max", "1") as holder:
        holder.wait_for("locked")
        bench.call("run", "pool", "--try", "--permits-max", "1", "--", "true", code=124)
        bench.call("run", "pool", "--try", "--permits-max", "2", "--", "true", code=125)


def is_extended_by_another_user(bench):
    other = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] if os.geteuid() == 0 else []
    pipe = bench.call("run", "e", "--", *other, "sh", "-ec", 'echo >"$DRIFTLOCK_EXTEND"; echo "$DRIFTLOCK_EXTEND"')
    assert not os.path.exists(os.path.dirname(pipe)), pipe


def starts_nothing_that_it_cannot_stop(bench):
    if os.geteuid() != 0:
        print("without /proc: skipped, it takes root")
        return
    for before in (["unshare", "--pid", "--fork"],
                   ["unshare", "--mount", "sh", "-c", 'mount -t tmpfs none /proc && exec "$@"', "sh"]):
        ended = subprocess.run([*before, COMMAND, "run", "blind", "--", "echo", "it runs"], capture_output=True,
                               text=True, timeout=PATIENCE_S, check=False, env={**os.environ, **bench.environment})
        assert (ended.returncode, ended.stdout) == (125, "") and "/proc" in ended.stderr, ended


def leads_again(bench):
    """`lead` stands again where the lease was lost, and ends with its command."""
    state = os.path.join(bench.folder, "lead")
    script = f"test -e {state} && exit 3; touch {state}; echo leads; exec sleep 300"
    with bench.client("lead", "boss", "--term", "4s", "--", "sh", "-c", script) as leader:
        leader.wait_for("leads")
        bench.call("force-release", "--now", "boss")
        assert leader._process.wait(timeout=PATIENCE_S) == 3, leader.output  # pylint: disable=protected-access


def leads_once_whatever_the_status(bench: Site) -> None:
    """123 is also the status for a lost lease, and 124 and 125 are driftlock's own too."""
    for status in (123, 124, 125):
        rounds = os.path.join(bench.folder, f"rounds{status}")
        script = f"test -e {rounds} && exit 7; touch {rounds}; exit {status}"
        with bench.client("lead", "chief", "--", "sh", "-c", script) as leader:
            assert leader._process.wait(timeout=PATIENCE_S) == status, leader.output


def main():
    for each in (signal.SIGINT, signal.SIGQUIT):  # a shell has what it starts in the background ignore them
        if signal.getsignal(each) == signal.SIG_IGN:
            signal.signal(each, signal.SIG_DFL)
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        with bench.client("--timeout", "200ms", "lead", "early", "--", "echo", "it leads") as early:
            early.wait_for("trying again")
            with bench.daemon() as node:
                node.wait_for("ready:")
                early.wait_for("it leads")
        with bench.daemon() as node:
            node.wait_for("ready:")
            bench.call("run", "ready", "--wait", "30s", "--", "true")
            for case in (keys_interrupt, keys_suspend, ends_with_its_supervisor, signals_end_all,
                         leaves_what_is_ignored, is_process_one, children_that_outlive_the_command,
                         keeps_the_lock_delay_after_a_longest_hold, starts_nothing_that_it_cannot_stop, leads_again,
                         does_not_wait_for_itself, tells_a_held_lock_from_a_wrong_request, is_extended_by_another_user,
                         leads_once_whatever_the_status, a_reload_ends_nothing, an_interrupted_wait_for_children_fails,
                         a_signal_ends_the_wait_for_a_node, passes_on_no_signal_state_of_its_own,
                         removes_what_a_killed_run_has_left, a_suspended_wait_starts_nothing,
                         a_reload_spares_the_workers, one_sigcont_continues_the_job):
                case(bench)
                print(f"{case.__name__}: ok", flush=True)


if __name__ == "__main__":
    main()
