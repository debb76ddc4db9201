"""Where scenarios run: nodes, a router and clients in three network namespaces, and the processes in them.
Whatever is made or started here is gone at the end."""

import contextlib
import ctypes
import importlib
import mmap
import os
import pathlib
import secrets
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Callable, Iterator, Sequence
from typing import Any, NamedTuple

sys.path.append(str(pathlib.Path(__file__).resolve().parents[3] / "tests/integration/support"))
_harness = importlib.import_module("harness")

NODE_ADDRESS = "10.77.1.1"
FIRST_PORT = 4780
_LIBC = ctypes.CDLL(None)
_LIBC.mmap.restype = ctypes.c_void_p
_PR_SET_PDEATHSIG, _CLONE_NEWNET = 1, 0x40000000


def tai_ns() -> int:
    """TAI as nodes and clients read it, even if the kernel was not told the offset."""
    tai, utc = time.clock_gettime_ns(time.CLOCK_TAI), time.time_ns()
    return tai if tai - utc > 10**9 else utc + 37 * 10**9


class Event(NamedTuple):
    at_ns: int
    name: str
    what: str
    session: int


class Stage(contextlib.ExitStack):
    def __init__(self, build: pathlib.Path, folder: pathlib.Path) -> None:
        super().__init__()
        self.build, self.folder = build, folder
        self.keys = folder / "keys.toml"
        self.events: list[Event] = []
        self._processes: list[subprocess.Popen[bytes]] = []
        self._losses: dict[int, float] = {}
        self._sites: dict[int, Any] = {}

    def set_up(self) -> None:
        self.folder.mkdir(parents=True, exist_ok=True)
        os.environ["DRIFTLOCK_AGENT"] = "none"
        self.keys.touch(0o600)
        self.keys.write_text(f'[[client]]\nid = 1\nname = "fleet"\nkey = "{secrets.token_hex(32)}"\n')
        # What healthy processes write must not wait for a disk that faults keep busy.
        self.memory = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(dir="/dev/shm")))
        self._pin(self.build / "tools/eval/driftlock-eval")
        self.told = self.enter_context(open(self.memory / "events.txt", "ab"))
        self._read = self.enter_context(open(self.memory / "events.txt", encoding="utf-8"))
        for role in "node", "router", "clients":
            subprocess.run(["ip", "netns", "add", self._namespace(role)], check=True)
            self.callback(subprocess.call, ["ip", "netns", "delete", self._namespace(role)])
        for number, role in enumerate(["node", "clients"], 1):
            self._ip("router", f"link add to-{role} type veth peer name eth0 netns {self._namespace(role)}")
            self._ip("router", f"address add 10.77.{number}.2/24 dev to-{role}", f"link set to-{role} up")
            self._ip(role, f"address add 10.77.{number}.1/24 dev eth0", "link set eth0 up",
                     f"route add default via 10.77.{number}.2")
        self._run("router", ["sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward"])

    def _pin(self, program: pathlib.Path) -> None:
        """Keeps the program and its libraries in memory: a throttled read of a shared page would stop all."""
        words = subprocess.check_output(["ldd", program], text=True).split()
        for path in [str(program), *(word for word in words if word.startswith("/"))]:
            with open(path, "rb") as file:
                size = ctypes.c_size_t(os.fstat(file.fileno()).st_size)
                address = _LIBC.mmap(None, size, mmap.PROT_READ, mmap.MAP_SHARED, file.fileno(), ctypes.c_long(0))
            if _LIBC.mlock(ctypes.c_void_p(address), size) != 0:
                print(f"{path} cannot be locked in memory: faults may stall healthy clients")

    def _namespace(self, role: str) -> str:
        return f"dl{os.getpid()}{role}"

    def _run(self, role: str, command: list[str], text: str = "") -> None:
        subprocess.run(["ip", "netns", "exec", self._namespace(role), *command], input=text, text=True, check=True)

    def _ip(self, role: str, *lines: str) -> None:
        self._run(role, ["ip", "-batch", "-"], "\n".join(lines) + "\n")

    def lose(self, session: int, share: float) -> None:
        """The router drops that share of a session's datagrams, each way. Session 0: of all datagrams."""
        self._losses[session] = share
        rules = [(f"meta l4proto udp @th,128,64 0x{each.to_bytes(8, 'little').hex()} " if each else "") +
                 f"numgen random mod 10000 <= {round(part * 10000) - 1} drop"
                 for each, part in self._losses.items() if part >= 1e-4]
        self._run("router", ["nft", "-f", "-"], "flush ruleset\ntable ip t {\nchain c {\n"
                  "type filter hook forward priority 0;\n" + "\n".join(rules) + "\n}\n}\n")

    def start(self, role: str, command: Sequence[object], output: int,
              first: Callable[[], None] | None = None) -> subprocess.Popen[bytes]:
        path = f"/run/netns/{self._namespace(role)}"

        def enter() -> None:
            if _LIBC.setns(os.open(path, os.O_RDONLY), _CLONE_NEWNET) != 0:
                raise OSError(f"cannot enter {path}")
            _LIBC.prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
            if first:
                first()
        process = subprocess.Popen([str(word) for word in command], stdout=output, preexec_fn=enter)
        self._processes.append(process)
        return process

    @contextlib.contextmanager
    def processes(self) -> Iterator[None]:
        """On exit, ends the processes that were started inside this context."""
        before = len(self._processes)
        try:
            yield
        finally:
            for process in self._processes[before:]:
                process.kill()
            self._losses.clear()
            while len(self._processes) > before:
                self._processes.pop().wait()

    def node(self, number: int, *settings: str) -> str:
        """Starts a node; returns its address."""
        site = self._sites[number] = _harness.Site(
            tempfile.mkdtemp(dir=self.memory), None, self.build / "src/node/driftlockd",
            self.build / "tools/driftlock/driftlock")
        site.settings |= {"auth.keys_file": self.keys, "admin.socket": self.memory / f"admin-{number}",
                          "metrics.address": "", "port.address": NODE_ADDRESS, "port.udp_port": FIRST_PORT + number,
                          "port.idle_sleep_us": 1000, "clock.trust_unsynchronized": True, "log.level": "error"}
        site.admin_socket = site.settings["admin.socket"]
        site.configure()
        daemon = site.daemon(*(word for setting in settings for word in ("--set", setting)))
        node = self.start("node", daemon.command, subprocess.PIPE)
        if not node.stdout or b"ready" not in node.stdout.readline():
            raise SystemExit("driftlockd does not start; its own message says why")
        return f"{NODE_ADDRESS}:{FIRST_PORT + number}"

    def ask(self, number: int, command: str, **question: object) -> Any:
        """Asks at a node's admin socket."""
        return self._sites[number].ask(command, **question)

    def findings(self, number: int) -> list[dict[str, Any]]:
        return [each for client in self.ask(number, "clients")["clients"] for each in client.get("findings", [])]

    def agent(self) -> subprocess.Popen[bytes]:
        """Starts an agent for the clients that start from now on."""
        path = self.memory / "agent.sock"
        os.environ["DRIFTLOCK_AGENT"] = str(path)
        agent = self.start("clients", [self.build / "tools/driftlock/driftlock", "agent"], subprocess.DEVNULL)
        while not path.exists():
            if agent.poll() is not None:
                raise SystemExit("the agent does not start; its own message says why")
            time.sleep(0.01)
        return agent

    def worker(self, server: str, name: str, arguments: Sequence[object],
               first: Callable[[], None] | None = None) -> subprocess.Popen[bytes]:
        return self.start("clients", [self.build / "tools/eval/driftlock-eval", "worker", "--server", server,
                                      "--key-file", self.keys, "--name", name, *arguments], self.told.fileno(), first)

    def read_events(self) -> list[Event]:
        for line in self._read.readlines():
            at_ns, name, what, session = line.split()
            self.events.append(Event(int(at_ns), name, what, int(session)))
        return self.events
