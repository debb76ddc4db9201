"""Machines with the package. Each is a network namespace with its own /etc, /run and /var/lib, where a node's install
script runs. A test starts the units' commands; tests/hil/etcd_test.py has systemd do that."""

import json
import pathlib
import signal
import sys
from collections.abc import Callable
from typing import Any

from harness import until
from netns import Namespace, Process, run
from service import Service

DAEMON, COMMAND = (pathlib.Path(each).resolve() for each in sys.argv[1:3])
HOME = "/var/lib/driftlock-etcd"
PACKAGED = f"""set -e; umask 022
mount -t tmpfs none /run; mount -t tmpfs none /var/lib; mkdir /run/upper /run/work /run/bin
mount -t overlay none -o lowerdir=/etc,upperdir=/run/upper,workdir=/run/work /etc
echo driftlock:x:64999:64999::/:/bin/false >>/etc/passwd
printf '%s\\n' driftlock:x:64999: driftlock-lock:x:64998: driftlock-watch:x:64997:driftlock >>/etc/group
mkdir -p /etc/driftlock; install -d -o driftlock -g driftlock /run/driftlock /var/lib/driftlock
install {DAEMON} {COMMAND} "$(command -v etcd)" /run/bin
echo booted; exec sleep infinity"""
TRUSTING = ["--set", "clock.trust_unsynchronized=true"]


class Machine:
    def __init__(self, service: Service, number: int) -> None:
        self.service, self.number, self.address = service, number, f"10.78.0.{number}"
        network = service.enter_context(Namespace(f"own{number}"))
        run(["ip", "link", "add", f"to{number}", "up", "master", "br0", "type", "veth", "peer", "name", "eth0",
             "netns", network.name])
        service.callback(run, ["ip", "link", "delete", f"to{number}"])
        run(["sh", "-ec", f"ip address add {self.address}/24 dev eth0; ip link set eth0 up"], network)
        system = service.enter_context(Process(["unshare", "--mount", "sh", "-c", PACKAGED], network))
        system.wait_for("booted")
        self._inside = ["nsenter", "--target", str(system.pid), "--mount", "--net", "env", "PATH=/run/bin:/usr/bin"]

    def inside(self, *command: object) -> list[str]:
        """The command, as it is started on this machine."""
        return [*self._inside, *map(str, command)]

    def run(self, *command: object, check: bool = True) -> str:
        return str(run(self.inside(*command), timeout_s=150, check=check))

    def ask(self, *words: object) -> Any:
        return json.loads(self.run("driftlock", "--json", *words, check=False).splitlines()[0])

    def problems(self) -> dict[str, str]:
        return {each["cause"]: each["text"] for each in self.ask("status")["problems"]}

    def _unit(self, *command: str) -> Any:
        return self.service.spawn([*self._inside, "setpriv", "--reuid=driftlock", "--regid=driftlock", "--init-groups",
                                   *command])

    def start_etcd(self) -> None:
        self.etcd = self.service.nodes[f"{self.number}'s etcd"] = self._unit("driftlock", "cluster", "etcd")

    def start_node(self, waits: bool = True) -> None:
        self.node = self.service.nodes[self.number] = self._unit("driftlockd")
        if waits:
            self.node.wait_for("driftlockd ready")

    def start(self) -> None:
        self.start_etcd()
        self.start_node()

    def install(self, folder: pathlib.Path) -> None:
        self.run(folder / "install", "--no-start")
        self.start()

    def kill(self) -> None:
        for process in (self.etcd, self.node):
            process.send_signal(signal.SIGKILL)
            process.wait()

    def wipe(self) -> None:
        self.run("sh", "-c", f"rm -rf {HOME} /var/lib/driftlock/* /run/driftlock/* /etc/driftlock/*")

    def etcdctl(self, *words: str) -> Any:
        return json.loads(self.run("etcdctl", f"--endpoints=https://{self.address}:4790", f"--cacert={HOME}/ca.pem",
                                   f"--cert={HOME}/node.pem", f"--key={HOME}/node.pem", "-w", "json", *words))

    def leads(self) -> bool:
        status = self.etcdctl("endpoint", "status")[0]["Status"]
        return bool(status["leader"] == status["header"]["member_id"])

    def voters(self) -> dict[str, int]:
        return {each["peerURLs"][0]: each["ID"] for each in self.etcdctl("member", "list")["members"]
                if not each.get("isLearner")}

    def add(self, new: "Machine", *words: object) -> None:
        folder = self.service.folder / f"added{new.number}"
        self.run("driftlock", "cluster", "add", new.address, "-o", folder, *words)
        new.install(next(folder.iterdir()))


def settle(machines: list[Machine]) -> None:
    first = machines[0]
    until("all nodes are known", lambda: len(first.ask("cluster").get("nodes", [])) == len(machines))
    first.run("driftlock", "cluster", "settled", "--wait", "120s")
    until("all members vote", lambda: set(first.voters()) == {f"https://{each.address}:4791" for each in machines[:5]})
    until("no member is missed", lambda: "etcd_member" not in first.problems())


def found(service: Service, count: int = 3, *settings: str,
          before: Callable[[list[Machine]], None] = lambda machines: None) -> list[Machine]:
    run(["sh", "-ec", "ip link add br0 address 02:00:00:00:00:64 up type bridge; ip addr add 10.78.0.100/24 dev br0"])
    service.callback(run, ["ip", "link", "delete", "br0"])
    machines = [Machine(service, number + 1) for number in range(count)]
    before(machines)
    run([COMMAND, "cluster", "init", *(each.address for each in machines), "-o", service.folder / "made", *TRUSTING,
         "--set", "lease.unknown_past_ms=5000", *settings])
    for each in machines:
        each.install(service.folder / f"made/node{each.number}")
    settle(machines)
    machines[0].run("driftlock", "run", "first", "--wait", "100s", "--", "true")
    return machines
