"""An agent without options finds the interface and all lcores, and the node says where a slow client is slow.
The path is a pair of tun devices, between which a thread carries the packets."""

import collections
import fcntl
import os
import select
import signal
import struct
import sys
import threading
import time
import urllib.request
from typing import Any

from harness import metric, until
from netns import Namespace, run
from service import Service, driftlock, run_cases

NODE = "10.79.0.1"
TUNSETIFF, IFF_TUN_NO_PI = 0x400454CA, 0x1001
WORKER = """import driftlock, itertools, sys, time
with driftlock.Client(sys.argv[1], key_file=sys.argv[2]) as client:
    for turn in itertools.count():
        client.lock(f"job{turn % 16}", wait=60).release()
        print("turn", turn, flush=True)
        time.sleep(0.02)"""


class Tunnel:
    """Leads to a client's host, and delays what that host sends."""

    def __init__(self, service: Service) -> None:
        self.delay_s, self._is_open = 0.0, True
        host = service.enter_context(Namespace("paths"))
        self.inside = ["ip", "netns", "exec", host.name]
        self._ends = [os.open("/dev/net/tun", os.O_RDWR) for _ in range(2)]
        for end, name in zip(self._ends, (b"near", b"far")):
            fcntl.ioctl(end, TUNSETIFF, struct.pack("16sH22x", name, IFF_TUN_NO_PI))
            service.callback(os.close, end)
        run(["sh", "-ec", f"ip link set far netns {host.name}; ip addr add {NODE}/24 dev near; ip link set near up"])
        run(["sh", "-ec", "ip addr add 10.79.0.2/24 dev far; ip link set far up"], host)
        carrier = threading.Thread(target=self._carry)
        carrier.start()
        service.callback(carrier.join)
        service.callback(setattr, self, "_is_open", False)

    def _carry(self) -> None:
        near, far = self._ends
        held: collections.deque[tuple[float, bytes]] = collections.deque()
        while self._is_open:
            ready = select.select(self._ends, [], [], max(held[0][0] - time.monotonic(), 0) if held else 0.1)[0]
            if near in ready:
                os.write(far, os.read(near, 2048))
            if far in ready:
                held.append((time.monotonic() + self.delay_s, os.read(far, 2048)))
            while held and held[0][0] <= time.monotonic():
                os.write(near, held.popleft()[1])


def start(service: Service, *before_agent: str) -> tuple[Tunnel, Any, Any]:
    tunnel = Tunnel(service)
    service.start(port__address=NODE, port__udp_port=5000, port__lcores=4, node__new_service=True)
    agent = service.start_agent(before=[*tunnel.inside, *before_agent])
    worker = service.spawn([*tunnel.inside, "env", f"PYTHONPATH={driftlock.__path__[0]}/..", sys.executable, "-c",
                            WORKER, f"{NODE}:5000", service.folder / "client"])
    worker.wait_for("turn 16")
    return tunnel, agent, worker


def clients(service: Service) -> str:
    return str(run([sys.argv[2], "--admin", service.folder / "n1.sock", "clients"]))


def timed_sessions() -> float:
    page = urllib.request.urlopen("http://127.0.0.1:9478/metrics").read().decode()
    return float(metric(page, "driftlock_profiles_with_path"))


def case_with_the_probe(service: Service) -> None:
    tunnel, _, _ = start(service)
    until("all four sessions are timed", lambda: timed_sessions() == 4)
    tunnel.delay_s = 0.02
    until("the path is named", lambda: "slow on the path" in clients(service))
    print(clients(service))
    tunnel.delay_s = 0.0

    def after_a_stall() -> str:
        service.nodes[1].send_signal(signal.SIGSTOP)
        time.sleep(0.15)
        service.nodes[1].send_signal(signal.SIGCONT)
        return clients(service)
    until("the node is named", lambda: "slow at the node" in after_a_stall())


def case_without_the_right_to_probe(service: Service) -> None:
    tunnel, agent, worker = start(service, "setpriv", "--bounding-set=-bpf,-sys_admin,-net_admin")
    agent.wait_for("requests on far are not timed.*CAP_BPF")
    tunnel.delay_s = 0.02
    worker.wait_for(f"turn {worker.output.count('turn') + 250}", 120)
    assert timed_sessions() == 0 and not any(each in clients(service) for each in ("path", "slow -"))
    print(clients(service))


if __name__ == "__main__":
    run_cases(globals())
