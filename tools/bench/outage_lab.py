"""The machines of outages.py: three nodes with a member of etcd each, and two hosts, in namespaces on one switch."""

import fcntl
import importlib
import socket
import struct
import sys
import time
from typing import Any, NamedTuple

from services import support

netns = importlib.import_module("netns")
NODES, HOSTS = (1, 2, 3), (11, 12)
SIOCSIFFLAGS, LINK_DOWN, LINK_UP = 0x8914, 0x1002, 0x1003
# The job writes every 5 ms. The file's order is that of the writes, and needs no clock.
JOB = 'exec 3<> <(:) >>"$1"; while :; do echo "$0 $DRIFTLOCK_TOKEN $EPOCHREALTIME"; read -r -t 0.005 -u 3; done'


def address(machine: int) -> str:
    return f"10.214.0.{machine}"


def set_links(flags: int, *machines: int) -> None:
    with socket.socket(type=socket.SOCK_DGRAM) as control:
        for machine in machines:
            fcntl.ioctl(control, SIOCSIFFLAGS, struct.pack("16sH22x", f"port{machine}".encode(), flags))


class Write(NamedTuple):
    host: int
    token: int
    time_s: float


class Election:
    """One candidate on each host, and the resource that records every write of their jobs."""

    def __init__(self, lab: "Lab", name: str, *options: str, term_ms: int = 100,
                 job: tuple[Any, ...] = ("bash", "-c", JOB)) -> None:
        self.name, self._path, self._writes = name, lab.service.folder / f"{name}.writes", list[Write]()
        self._path.touch()
        self._file = lab.service.enter_context(self._path.open())
        self.candidates = {host: lab.talk(host, [
            sys.argv[2], "--server", ",".join(map(address, NODES)), "--key-file", lab.service.folder / "client",
            *options, "lead", name, f"--term={term_ms}ms", "--resume-within=30s", "--", *job, host,
            self._path]) for host in HOSTS}
        self.next_write()

    def writes(self) -> list[Write]:
        self._writes += [Write(int(host), int(token), float(at)) for host, token, at in map(str.split, self._file)]
        return self._writes

    def next_write(self) -> Write:
        count = len(self.writes())
        support.until("a job writes", lambda: len(self.writes()) > count)
        return self._writes[-1]

    def longest_pause_s(self, first: int) -> float:
        times = [each.time_s for each in self.writes()[first - 1:]]
        return max(later - earlier for earlier, later in zip(times, times[1:]))

    def falling_tokens(self) -> int:
        """Any overlap of two jobs shows as one."""
        writes = self.writes()
        return sum(later.token < earlier.token for earlier, later in zip(writes, writes[1:]))

    def block_bytes(self, host: int) -> int:
        """The size of the file of outage_job.py's large blocks, or 0."""
        path = self._path.with_name(f"{self._path.name}.{host}")
        return path.stat().st_size if path.exists() else 0

    def stop(self) -> None:
        for each in self.candidates.values():
            each.stop()


class Lab:
    """All settings are the defaults, but for the sizes of tables, the clock's assumed error and `settings`."""

    def __init__(self, service: Any, **settings: Any) -> None:
        self.service = service
        self._spaces = {each: service.enter_context(netns.Namespace(f"m{each}")) for each in NODES + HOSTS}
        netns.run("ip link add switch up type bridge".split())
        service.callback(netns.run, "ip link delete switch".split())
        for machine, space in self._spaces.items():
            netns.run(f"ip link add port{machine} up master switch type veth peer eth0 netns {space.name}".split())
            service.callback(netns.run, f"ip link delete port{machine}".split())
            netns.add_address(space, "eth0", f"{address(machine)}/24")
            netns.run("ip link set eth0 up".split(), space)
        service.start_etcd_members({node: address(node) for node in NODES}, self._spaces)
        service.etcd_url = ",".join(f"http://{address(node)}:2379" for node in NODES)
        for node in NODES:
            site = service.site(node)
            site.namespace = self._spaces[node]
            del site.settings["cluster.ownership_ms"], site.settings["cluster.drain_ms"]
            service.start(node, port__address=address(node), **settings)
        service.settled()

    def start_peers(self) -> None:
        """Redis and PostgreSQL, on the first node's machine."""
        folder = self.service.folder
        self.spawn(1, ["redis-server", "--protected-mode", "no", "--save", "", "--dir", folder]).wait_for("Ready")
        shortest = [f"--tcp_keepalives_{name}=1" for name in ("idle", "interval", "count")]
        self.service.start_postgresql(address(1), *shortest, namespace=self._spaces[1])

    def spawn(self, machine: int, command: list[Any]) -> Any:
        return self.service.spawn(["ip", "netns", "exec", self._spaces[machine].name, *command])

    def talk(self, machine: int, command: list[Any]) -> Any:
        return self.service.enter_context(netns.Talker(command, self._spaces[machine]))

    def owner_of(self, lock: str) -> int:
        return int(self.service.ask(next(iter(self.service.nodes)), "cluster", "where", lock)["node"])

    def await_candidate(self, election: Election) -> None:
        """Until one job works and the other candidate waits."""
        def waits() -> bool:
            code, said = self.service.command(1, "--json", "holders", "--waiting", election.name)
            return code == 0 and f'"{election.name}"' in said
        support.until("a candidate waits", waits)
        time.sleep(0.1)
        election.next_write()
