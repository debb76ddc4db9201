"""The leaders of docs/examples/short in C, C++ and Python: one that is killed, cut off or paused is followed by the
other one, and never do two lead. It says how soon the next one led; nothing is asserted on that.

usage: leader_test.py DRIFTLOCKD DRIFTLOCK C_LEADER CPP_LEADER PYTHON_LEADER
"""

import contextlib
import os
import pathlib
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time

from harness import Site, until

TOP = pathlib.Path(__file__).resolve().parents[3]


class Way:
    """From one client to the node; it can be cut."""

    def __init__(self, node_port):
        self._front = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._front.bind(("127.0.0.1", 0))
        self._back = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
        self._back.connect(("127.0.0.1", node_port))
        self.server = f"127.0.0.1:{self._front.getsockname()[1]}"
        self.is_cut = False
        self._client = None
        for work in (self._there, self._back_again):
            threading.Thread(target=work, daemon=True).start()

    def _there(self):
        while True:
            data, self._client = self._front.recvfrom(2048)
            if not self.is_cut:
                with contextlib.suppress(OSError):
                    self._back.send(data)

    def _back_again(self):
        while True:
            with contextlib.suppress(OSError):
                data = self._back.recv(2048)
                if not self.is_cut and self._client:
                    self._front.sendto(data, self._client)


def tokens(path):
    """Who has led, in the order in which it was written: all append to one file."""
    return [int(line.split()[0]) for line in path.read_text(encoding="utf-8").splitlines() if line.endswith("leads")]


def stops_asleep(process):
    """A program that is stopped between its check and its write writes once more, whatever its library does."""
    sleeps = {"x86_64": ("35", "219", "230"), "aarch64": ("101", "115", "128")}[os.uname().machine]
    process.send_signal(signal.SIGSTOP)
    os.waitpid(process.pid, os.WUNTRACED)
    if pathlib.Path(f"/proc/{process.pid}/syscall").read_text(encoding="ascii").split()[0] in sleeps:
        return True
    process.send_signal(signal.SIGCONT)
    return False


def change_leader(bench, language, command, fault):
    path = pathlib.Path(bench.folder) / f"{language}-{fault}"
    ways = [Way(bench.port), Way(bench.port)]
    with contextlib.ExitStack() as stack:
        output = stack.enter_context(open(path, "ab"))
        running = []
        for way in ways:
            environment = {**os.environ, **bench.environment, "DRIFTLOCK_SERVER": way.server,
                           "PYTHONPATH": str(TOP / "tools" / "python")}
            running.append(subprocess.Popen(command, stdout=output, env=environment))
            stack.callback(running[-1].wait)
            stack.callback(running[-1].kill)
            until(f"{language}: the first one leads", lambda: tokens(path))
        first = tokens(path)[-1]
        if fault == "killed":
            running[0].kill()
        elif fault == "paused":
            until("it is stopped in its sleep", lambda: stops_asleep(running[0]))
        else:
            ways[0].is_cut = True
        began = time.monotonic()
        until(f"{language}, {fault}: the next one leads", lambda: tokens(path)[-1] > first)
        took_s = time.monotonic() - began
        running[0].send_signal(signal.SIGCONT)
        time.sleep(1)
        led = tokens(path)
        assert led == sorted(led), f"{language}, {fault}: two lead"
        print(f"{language}: a leader that is {fault} is followed after {took_s:.2f} s", flush=True)


def main():
    leaders = {"C": [sys.argv[3]], "C++": [sys.argv[4]], "Python": [sys.executable, sys.argv[5]]}
    with tempfile.TemporaryDirectory() as directory:
        bench = Site.on_loopback(directory)
        with bench.daemon() as node:
            node.wait_for("ready:")
            for language, command in leaders.items():
                for fault in ("killed", "cut off", "paused"):
                    change_leader(bench, language, command, fault)


if __name__ == "__main__":
    main()
