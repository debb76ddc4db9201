"""The whole design, running: three nodes on DPDK with the eBPF probe, etcd, ptp4l, the agent and Prometheus."""

import contextlib
import json
import os
import pathlib
import shlex
import shutil
import signal
import socket
import urllib.request
from typing import Any

from .machines import HUB, Program, address, on, run, until

NODES = (1, 2, 3)
ETCD = f"http://{address(HUB)}:2379"
# All of it shares a few processors, perhaps in a build without optimization.
SETTINGS = ("probe.interface=eth0", "port.huge_pages=false", "port.idle_sleep_us=500", "cluster.ownership_ms=600",
            "metrics.show_locks=true")


class Appliance(contextlib.ExitStack):
    def __init__(self, build: pathlib.Path, folder: pathlib.Path) -> None:
        super().__init__()
        self.build, self.folder, self.files = build, folder, folder / "cluster"
        self.cli = build / "tools/driftlock/driftlock"
        self.nodes: dict[int, Program] = {}
        self.ptp4l: dict[int, Program] = {}
        for name in list(os.environ):
            if name.startswith(("DRIFTLOCK_", "ETCD_")) or name.lower().endswith("_proxy"):
                del os.environ[name]
        # DPDK and detached locks keep their files in these directories.
        os.environ.update(DRIFTLOCK_AGENT=str(folder / "agent.sock"), RUNTIME_DIRECTORY=str(folder),
                          XDG_RUNTIME_DIR=str(folder))

    def spawn(self, name: str, *words: object) -> Program:
        program = Program(self.folder / f"{name}.log", *words)
        self.callback(program.end, signal.SIGKILL)
        return program

    def command(self, client: str = "alice") -> list[str]:
        return [str(self.cli), f"--config={self.files}/client/client.toml", f"--key-file={self.folder}/{client}.key",
                f"--admin={self.files}/node1/admin.sock"]

    def ask(self, command: str, at: int = 1, **fields: object) -> Any:
        with socket.socket(socket.AF_UNIX) as admin:
            admin.connect(str(self.files / f"node{at}/admin.sock"))
            admin.sendall(json.dumps({"command": command, **fields}).encode() + b"\n")
            return json.loads(admin.makefile().readline())

    def prometheus(self, path: str) -> Any:
        with urllib.request.urlopen(f"http://{address(HUB)}:9090/api/v1/{path}", timeout=30) as answer:
            return json.load(answer)["data"]

    def configure(self) -> None:
        words = ["cluster", "init", *map(address, NODES), "--etcd", ETCD, "--dpdk", "--ptp", "measure", "-i", "eth0"]
        print("$ driftlock", *words, "...")
        run(self.cli, *words, "--in-place", "-o", self.files, *(f"--set={each}" for each in SETTINGS))
        keys = self.files / "node1/keys.toml"
        for name in "alice", "bob":
            (self.folder / f"{name}.key").write_text(run(self.cli, "keygen", "--name", name, "--add", keys))
            script = self.folder / name
            script.write_text(f"#!/bin/sh\nDRIFTLOCK_AGENT={shlex.quote(os.environ['DRIFTLOCK_AGENT'])} "
                              f'exec nsenter --target {os.getpid()} --net {shlex.join(self.command(name))} "$@"\n')
            script.chmod(0o700)
        for node in NODES[1:]:
            shutil.copy(keys, self.files / f"node{node}")
        shutil.copy(pathlib.Path(__file__).parents[1] / "monitoring/driftlock-rules.yml", self.files)

    def start_ptp4l(self, node: int, error_ns: int = 0) -> None:
        """Wrong latencies of the interface shift the time that ptp4l measures, and leave its path delay as it is."""
        if node in self.ptp4l:
            self.ptp4l[node].end()
        self.ptp4l[node] = self.spawn(
            f"ptp4l{node}", *on(node), "ptp4l", "-q", "-m", "-i", "eth0", "-f", self.files / f"node{node}/ptp4l.conf",
            f"--ingressLatency={error_ns}", f"--egressLatency={-error_ns}", "--logMinDelayReqInterval=-3",
            "--freq_est_interval=0")

    def start_node(self, node: int) -> None:
        self.nodes[node] = self.spawn(f"node{node}", *on(node), self.build / "src/node/driftlockd",
                                      "--config", self.files / f"node{node}/driftlockd.toml")
        self.nodes[node].line_with("driftlockd ready")

    def start(self) -> None:
        self.configure()
        etcd = self.spawn("etcd", "etcd", "--data-dir", self.folder / "etcd", "--listen-client-urls", ETCD,
                          "--advertise-client-urls", ETCD, "--listen-peer-urls", "http://127.0.0.1:2380")
        self.spawn("grandmaster", "ptp4l", "-q", "-m", "-S", "-2", "-i", "eth0", "--free_running=1",
                   "--logAnnounceInterval=-2", "--logSyncInterval=-3", "--logMinDelayReqInterval=-3",
                   "--clockClass=6", f"--uds_address={self.folder}/grandmaster")
        for node in NODES:
            self.start_ptp4l(node)
        prometheus = self.spawn("prometheus", "prometheus", "--config.file", self.files / "prometheus.yml",
                                "--storage.tsdb.path", self.folder / "prometheus")
        self.spawn("agent", self.cli, "agent", "--interface", "eth0").line_with("ready")
        etcd.line_with("ready to serve client requests")
        for node in NODES:
            self.start_node(node)
        prometheus.line_with("ready to receive web requests")
        self.settle()

    def slots(self) -> dict[int, int]:
        return {each["node"]: each["slots"] for each in self.ask("cluster")["nodes"]}

    def settle(self) -> None:
        until("three nodes to share the slots",
              lambda: sum(map(bool, self.slots().values())) == len(NODES) and self.ask("cluster")["settled"], 0.2)
