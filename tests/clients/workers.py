"""One small program for each client, which does work under locks through public calls, and the checker of that work.

A program reads commands from its input. ID names one of its clients, and times are in milliseconds (0: the default).

    open ID SERVER TERM TIMEOUT RESUME      connects: `opened`, or `refused` with the reason in its log. Its code names
                                            SERVER unless that is `-`, and whichever of CODE_KEY_FILE, CODE_CLIENT_ID
                                            and CODE_NAMESPACE its environment has
    lead ID LOCK STEP GRACE HOLD_MAX CLOSES takes part in an election. A leader says `begin`, closes its client if
                                            CLOSES is 1, says `told` once it must stop, finishes its step, and says
                                            `end`. `over` is the end of the election
    hold ID LOCK STEP GRACE 0 CLOSES        does a leader's work once, in the language's usual block; then `over`.
                                            GRACE is for the command, which kills its job after that time
    wrap ID LOCK STEP                       one step in a wrapped function that returns its work, instead of doing it
    drop ID LOCK                            keeps only a lock's token, and runs the garbage collector: `granted`
    pool ID LOCK                            tries a lock in a pool's process: `busy`, if the error names the holder
    wait ID LOCK LIMIT HOLD_MIN             waits for a lock, without a thread if it can: `granted` or `over`
    close ID                                `closed`
    abandon ID                              closes, and gives up the work: `closed`
    busy ID - TIME                          leaves the language's runtime no capacity for that time: `idle`

It answers with lines `ID WORD`. All programs append them to one file, so their order needs no clock."""
import contextlib
import functools
import os
import pathlib
import resource
import signal
import subprocess
import sys
import tempfile
import threading

import runtimes
from actors import compiled
from harness import until
from toolchains import TOP, call, go

CLIENTS = "c", "cpp", "python", "pure-python", "asyncio", "go", "rust", "java", "node", "command"
OTHER_SYSTEMS = "python-darwin", "python-win32", "go-wine"  # these have no agent
CRIU = "/usr/local/lib/driftlock-test/criu/criu"  # tools/test unpacks it for suite `runtimes`
SOURCES = TOP / "tests/clients/worker"
WORK = pathlib.Path(os.environ["WORK"])


@functools.cache
def program(client):
    if client in ("go", "rust"):
        return [compiled(WORK, client, "worker")]
    if client == "go-wine":
        go(WORK, "build", "-o", WORK / "worker.exe", SOURCES / "worker.go", GOOS="windows")
        wine = ["env", f"WINEPREFIX={WORK}/wine", "WINEDEBUG=-all", "/usr/lib/wine/wine64"]
        call(*wine, "wineboot")
        return [*wine, WORK / "worker.exe"]
    if client in OTHER_SYSTEMS:
        return ["env", f"PYTHONPATH={TOP}/tools/python", "DRIFTLOCK_LIBRARY=none", sys.executable,
                SOURCES / "as_system.py", client.removeprefix("python-")]
    if client == "java":
        classes = WORK / f"worker_java_{pathlib.Path(sys.argv[0]).stem}"
        call("javac", f"-J{runtimes.QUICK_START}", "-d", classes, SOURCES / "Worker.java",
             *runtimes.JAVA.glob("src/main/java/driftlock/*.java"))
        return ["java", runtimes.QUICK_START, "-XX:-UsePerfData", "-cp", classes,
                f"-Ddriftlock.native={WORK.parents[1]}/tools/portable", "Worker"]
    if client == "node":
        return [*runtimes.node(WORK), "--expose-gc", SOURCES / "worker.mjs"]
    if client == "command":
        return [sys.executable, SOURCES / "command.py", sys.argv[2]]
    if client in ("c", "cpp"):
        return [WORK / f"worker_{client}"]
    library = "none" if client == "pure-python" else ""  # the default: by LD_LIBRARY_PATH
    return ["env", f"PYTHONPATH={TOP}/tools/python", f"DRIFTLOCK_LIBRARY={library}", sys.executable,
            SOURCES / "worker.py", client]


def on_host(folder, **variables):
    """Words before a program: it sees the folder's files in /etc, and its code names only what `variables` says."""
    return ["unshare", "--mount", "sh", "-c", 'mount -t overlay overlay -o "lowerdir=$0:/etc" /etc && exec "$@"',
            folder, "env", "-u", "CODE_KEY_FILE", "-u", "CODE_NAMESPACE",
            *(f"{name}={value}" for name, value in variables.items())]


class Journal:
    """The file of answers. An ID is LOCK/WHO."""

    def __init__(self, service):
        self.path = service.folder / "journal"
        self.file = service.enter_context(self.path.open("ab", buffering=0))
        # Wine writes to a file at an offset of its own, so its answers go through a pipe.
        from_pipe, self.pipe = os.pipe()
        os.set_blocking(from_pipe, False)
        self._from_pipe, self._copying = service.enter_context(open(from_pipe, "rb", buffering=0)), threading.Lock()
        service.callback(os.close, self.pipe)

    def _text(self):
        with self._copying:
            self.file.write(self._from_pipe.read() or b"")
        return self.path.read_text()

    def add(self, who, word):
        self._text()  # earlier answers go first
        self.file.write(f"{who} {word}\n".encode())

    def count(self, who, word):
        return self._text().count(f"{who} {word}\n")

    def expect(self, who, word, count=1):
        until(f"{who} says {word}", lambda: self.count(who, word) >= count)

    def check(self, lock):
        """No work begins while other work runs, and none is told twice. Returns who works now, or None."""
        working, is_told, killed = None, False, set()
        for line in self._text().split("\n")[:-1]:
            who, word = line.split()
            if not who.startswith(f"{lock}/") or who in killed:
                continue
            if word == "begin":
                assert working is None, f"{who} began while {working} still worked"
                working, is_told = who, False
            elif word == "told":
                assert who == working and not is_told, f"{who} was told twice"
                is_told = True
            elif word == "killed":
                killed.add(who)
            if word in ("end", "killed") and who == working:
                working = None
        return working


class Worker:
    """One process of a client's program."""

    def __init__(self, service, journal, client, before=()):
        self.client, self.log = client, service.folder / f"{client}.log"
        with self.log.open("ab") as log:
            self._process = subprocess.Popen(
                [*before, *program(client)], stdin=subprocess.PIPE, stderr=log, bufsize=0,
                stdout=journal.pipe if client == "go-wine" else journal.file,
                env={**os.environ, "CODE_KEY_FILE": str(service.folder / "client"), "CODE_NAMESPACE": "0"})
        self._pid, self._snapshot, self._input = self._process.pid, None, None
        service.callback(self.kill)

    def say(self, *words):
        self._process.stdin.write(" ".join(map(str, words)).encode() + b"\n")

    def fill_descriptors(self):
        """The program and the `driftlock` commands that it has started can open no further descriptor."""
        processes = [self._process.pid]
        for pid in processes:
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):  # a job's child may have ended
                for children in pathlib.Path(f"/proc/{pid}/task").glob("*/children"):
                    processes += map(int, children.read_text().split())
                used = set(map(int, os.listdir(f"/proc/{pid}/fd")))
                if pid == self._process.pid or os.path.basename(os.readlink(f"/proc/{pid}/exe")) == "driftlock":
                    limit = min(set(range(len(used) + 1)) - used)
                    resource.prlimit(pid, resource.RLIMIT_NOFILE, (limit, limit))

    def take_snapshot(self):
        """CRIU saves the program, which then ends. The program must lead a session."""
        self._snapshot = tempfile.mkdtemp(dir=self.log.parent)
        self._input = os.readlink(f"/proc/{self._pid}/fd/0")
        call(CRIU, "dump", "--tree", self._pid, "--images-dir", self._snapshot)
        self.kill()

    def start_copy(self):
        """A copy has the memory and the addresses of the snapshot, so only one can run at a time."""
        restored = pathlib.Path(self._snapshot, "pid")
        restored.unlink(missing_ok=True)
        with self.log.open("ab") as log:
            self._process = subprocess.Popen(
                [CRIU, "restore", "--images-dir", self._snapshot, "--pidfile", restored, "--inherit-fd",
                 f"fd[0]:{self._input}"], stdin=subprocess.PIPE, stdout=log, stderr=log, bufsize=0)
        until("CRIU restores it", lambda: restored.exists() or self._process.poll() is not None)
        assert self._process.poll() is None, self.log.read_text()[-1000:]

    def kill(self):
        if self._process.poll() is None:
            os.kill(self._pid, signal.SIGKILL)
        self._process.wait()
        self._process.stdin.close()
