"""Machines on one machine: network namespaces on a bridge, their programs, and control groups.

This process moves into namespaces of its own first. So the kernel removes all interfaces and mounts when it ends,
however it ends.
"""

import contextlib
import ctypes
import os
import pathlib
import selectors
import signal
import socket
import subprocess
import threading
import time
from collections.abc import Callable
from typing import TypeVar

CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000
HUB = 100  # the machine of this process: clients, etcd, the grandmaster, Prometheus
HOST = 50  # a client's machine whose link can be pulled
T = TypeVar("T")


class Failure(Exception):
    """The appliance cannot go on."""


def address(machine: int) -> str:
    return f"10.213.78.{machine}"


def on(machine: int) -> list[str]:
    return [] if machine == HUB else ["ip", "netns", "exec", f"node{machine}"]


def run(*words: object) -> str:
    ended = subprocess.run([str(word) for word in words], capture_output=True, text=True, timeout=120)
    if ended.returncode != 0:
        raise Failure(f"{' '.join(ended.args)} failed: {ended.stdout}{ended.stderr}")
    return ended.stdout


def until(what: str, check: Callable[[], T | None], pause_s: float = 0.02) -> T:
    deadline = time.monotonic() + 120
    while not (found := check()):
        if time.monotonic() > deadline:
            raise Failure(f"waited two minutes for {what}")
        time.sleep(pause_s)
    return found


def make_network(nodes: tuple[int, ...]) -> None:
    """Gives each machine an interface eth0. Call it before any thread starts."""
    if ctypes.CDLL(None, use_errno=True).unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
        raise Failure(f"no namespaces here (a container needs --privileged): {os.strerror(ctypes.get_errno())}")
    run("mount", "--make-rprivate", "/")
    run("mount", "--mkdir", "-t", "tmpfs", "none", "/run/netns")
    run("ip", "link", "set", "lo", "up")
    run("ip", "link", "add", "switch", "up", "arp", "off", "type", "bridge")
    for machine in (HUB, HOST, *nodes):
        run("ip", "link", "add", f"port{machine}", "up", "master", "switch", "type", "veth", "peer", "name", "new")
        if machine != HUB:
            run("ip", "netns", "add", f"node{machine}")
            run("ip", "link", "set", "new", "netns", f"node{machine}")
        run(*on(machine), "ip", "link", "set", "new", "name", "eth0", "up")
        run(*on(machine), "ip", "address", "add", f"{address(machine)}/24", "dev", "eth0")
        # A veth leaves checksums to hardware that is not there.
        run(*on(machine), "ethtool", "-K", "eth0", "tx", "off")


class Door:
    """A TCP port on the real loopback that leads into the appliance. Make it before make_network()."""

    def __init__(self, machine: int, port: int) -> None:
        self._inside = (address(machine), port)
        try:
            self._listener = socket.create_server(("127.0.0.1", port))
        except OSError:
            self._listener = socket.create_server(("127.0.0.1", 0))
        self.url = f"http://127.0.0.1:{self._listener.getsockname()[1]}/"

    def open(self) -> None:
        threading.Thread(target=self._accept, daemon=True).start()

    def _accept(self) -> None:
        while True:
            threading.Thread(target=self._relay, args=(self._listener.accept()[0],), daemon=True).start()

    def _relay(self, outer: socket.socket) -> None:
        with (contextlib.suppress(OSError), outer, socket.create_connection(self._inside) as inner,
              selectors.DefaultSelector() as selector):
            selector.register(outer, selectors.EVENT_READ, (outer, inner))
            selector.register(inner, selectors.EVENT_READ, (inner, outer))
            while True:
                source, sink = selector.select()[0][0].data
                if not (data := source.recv(65536)):
                    return
                sink.sendall(data)


class Program:
    """A program that ends with this process, and that the kernel does not let set a clock."""

    def __init__(self, log: pathlib.Path, *words: object) -> None:
        self._log = log
        with log.open("w") as output:
            self.process = subprocess.Popen(
                ["setpriv", "--pdeathsig=KILL", "--bounding-set=-sys_time", "--inh-caps=-sys_time", *map(str, words)],
                stdin=subprocess.DEVNULL, stdout=output, stderr=output, start_new_session=True)

    def lines(self) -> list[str]:
        """The whole lines that the program has printed."""
        return self._log.read_text(errors="replace").split("\n")[:-1]

    def line_with(self, text: str) -> str:
        """Waits until the program has printed such a line."""
        def find() -> str | None:
            has_ended = self.process.poll() is not None
            said = self._log.read_text(errors="replace")
            if has_ended and text not in said:
                raise Failure(f"{self._log.stem} has ended:\n{said[-2000:]}")
            return next((line for line in self.lines() if text in line), None)
        return until(f"{self._log.stem} to print '{text}'", find)

    def end(self, by: signal.Signals = signal.SIGTERM) -> int:
        self.process.send_signal(by)
        with contextlib.suppress(subprocess.TimeoutExpired):
            return self.process.wait(10)
        self.process.kill()
        return self.process.wait()


class Freezer(contextlib.ExitStack):
    """Freezes children of this process until it is closed. Unlike SIGSTOP, no signal continues them."""

    def __init__(self, *processes: int) -> None:
        super().__init__()
        lines = pathlib.Path("/proc/self/cgroup").read_text().splitlines()
        mount = run("findmnt", "--first-only", "--noheadings", "--output=TARGET", "--types=cgroup2").strip()
        own = pathlib.Path(mount + next(line[3:] for line in lines if line.startswith("0::")))
        group = own / f"driftlock-appliance-{os.getpid()}-frozen"
        group.mkdir()
        self.callback(group.rmdir)
        (group / "cgroup.freeze").write_text("1")
        for pid in processes:
            (group / "cgroup.procs").write_text(str(pid))
            self.callback((own / "cgroup.procs").write_text, str(pid))


class MemoryGroup:
    """A control group with a memory limit, in version 1 or 2."""

    def __init__(self, limit_bytes: int) -> None:
        parent, limit_file = self._place()
        self.path = parent / f"driftlock-appliance-{os.getpid()}"
        self.path.mkdir()
        (self.path / limit_file).write_text(str(limit_bytes))
        self.prefix = ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.path / "cgroup.procs")]

    @staticmethod
    def _place() -> tuple[pathlib.Path, str]:
        lines = [line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines()]
        own = {name: path for _, names, path in lines for name in names.split(",")}
        root = pathlib.Path("/sys/fs/cgroup/memory" if "memory" in own else "/sys/fs/cgroup")
        group = root / own.get("memory", own.get("", "")).lstrip("/")
        # In version 2 a group that has processes cannot limit its children, so the nearest one above does.
        for each in (group, *group.parents):
            if (each / "memory.limit_in_bytes").exists():
                return each, "memory.limit_in_bytes"
            if (control := each / "cgroup.subtree_control").exists() and "memory" in control.read_text().split():
                return each, "memory.max"
        raise Failure(f"no control group below {root} can limit memory; is it mounted?")

    def remove(self) -> None:
        until("the control group to be empty", lambda: not (self.path / "cgroup.procs").read_text())
        self.path.rmdir()
